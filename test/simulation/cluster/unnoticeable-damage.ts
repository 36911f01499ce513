// Names the damage that leaves no trace on a replica's disk, so that the simulation does not cause it. Each kind is one
// of the "Limits" in docs/bad-disk.md.
import { dirname } from 'node:path'
import { BATCH_HEADER_BYTES } from '../../../src/base/wire/record-batch.ts'
import { decodeWriteHeader, paddedLength, WRITE_ALIGNMENT } from '../../../src/storage/journal/write-format.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { FIELD } from '../../kit/damage.ts'

const OS_SEGMENT = /-os-\d+\/\d+\.log$/
const JOURNAL = /\.journal-\d+$/

interface Harm {
  readonly path: string
  readonly position: number
  readonly harm: string
}

/** `isSealed` says that the manifests name the last write of each journal. */
export function isUnnoticeable(disk: FakeDisk, { path, position, harm }: Harm, isSealed: boolean): boolean {
  const isCut = harm === 'truncated' || harm === 'removed'
  // Until it is sealed, a damaged last write looks like a torn one.
  if (JOURNAL.test(path)) return !isSealed && !isCut && isInLastWrite(disk, path, position)
  if (!isNewestOsSegment(disk, path)) return false
  // Nothing but its segments says where an `os` log ends, and in which of the recent leader epochs.
  return isCut || (harm === 'flipped' && position === lastBatchPosition(disk, path) + FIELD.leaderEpoch)
}

function isInLastWrite(disk: FakeDisk, path: string, position: number): boolean {
  const shardPrefix = path.replace(/\d+$/, '')
  const writes = [...disk.names.keys()]
    .filter((name) => name.startsWith(shardPrefix))
    .flatMap((name) => writesIn(disk, name))
  const last = writes.sort((a, b) => a.runEpoch - b.runEpoch || a.sequence - b.sequence).at(-1)
  return last?.path === path && position >= last.start && position < last.start + paddedLength(last.byteLength)
}

function writesIn(disk: FakeDisk, path: string) {
  const bytes = new Uint8Array(disk.bytesOf(path))
  const words = new Int32Array(bytes.buffer, 0, bytes.length >> 2)
  const writes = []
  for (let start = 0; start < bytes.length; start += WRITE_ALIGNMENT) {
    const header = decodeWriteHeader(words, start, bytes.length)
    if (header !== null) writes.push({ ...header, path, start })
  }
  return writes
}

function isNewestOsSegment(disk: FakeDisk, path: string): boolean {
  const isNewer = (other: string) =>
    other > path && dirname(other) === dirname(path) && OS_SEGMENT.test(other) && disk.bytesOf(other).some(Boolean)
  return OS_SEGMENT.test(path) && ![...disk.names.keys()].some(isNewer)
}

/** The segment may be damaged already, so only its batch lengths are followed, as far as they lead. */
function lastBatchPosition(disk: FakeDisk, path: string): number {
  const bytes = Buffer.from(disk.bytesOf(path))
  let last = 0
  for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length; at += 12 + bytes.readUInt32BE(at + 8)) last = at
  return last
}
