// Corrupts fsynced bytes. If recovery needs them, it must report that or do without.
import { CHECKPOINT_SLOTS } from '../../../src/journal/checkpoint.ts'
import { decodePartHeader, PART_HEADER_BYTES } from '../../../src/journal/checkpoint-part.ts'
import { decodeWriteHeader, isTableIntact, paddedLength, WRITE_ALIGNMENT } from '../../../src/journal/write-format.ts'
import { crc32c } from '../../raft/crc32c.ts'
import type { FakeDisk } from '../../raft/fake-disk.ts'

interface JournalWrite {
  readonly path: string
  readonly position: number
  readonly byteLength: number
  readonly runEpoch: number
  readonly sequence: number
  readonly checkpointGeneration: number
}

interface Place {
  readonly path: string
  readonly from: number
  readonly length: number
  /** Another file with the same bytes, which is corrupted too. Recovery must detect that. */
  readonly copy?: string
}

/**
 * Flips a bit in a journal write, in a checkpoint file, or in both files of a checkpoint that the journal names. The
 * last write is spared, since corruption there cannot be told from a torn write. Returns false if there is nothing to
 * corrupt.
 */
export function rot(disk: FakeDisk, random: () => number): boolean {
  const paths = [...disk.names.keys()]
  const journals = new Set(
    paths.map((path) => /^(.+\.journal)-\d+$/.exec(path)?.[1]).filter((each) => each !== undefined),
  )
  const places: Place[] = []
  for (const journal of journals) {
    const writes = paths.filter((path) => path.startsWith(`${journal}-`)).flatMap((path) => writesIn(disk, path))
    const run = Math.max(...writes.map(({ runEpoch }) => runEpoch))
    const last = Math.max(...writes.filter(({ runEpoch }) => runEpoch === run).map(({ sequence }) => sequence))
    const whole = writes.filter(({ runEpoch, sequence }) => runEpoch === run && sequence < last)
    for (const { path, position, byteLength } of whole) places.push({ path, from: position, length: byteLength })
    const generation = Math.max(...whole.map(({ checkpointGeneration }) => checkpointGeneration))
    for (const path of paths.filter((each) => each.startsWith(journal.replace('journal', 'checkpoint')))) {
      places.push(...partsIn(disk, path, run, generation))
    }
  }
  for (const path of paths.filter((each) => /\.checkpoint-\d+$/.test(each))) {
    places.push({ path, from: 0, length: disk.bytesOf(path).length })
  }
  const place = places[random() % Math.max(places.length, 1)]
  if (place === undefined || place.length === 0) return false
  const position = place.from + (random() % place.length)
  const bit = 1 << (random() % 8)
  for (const path of place.copy === undefined ? [place.path] : [place.path, place.copy]) {
    const bytes = disk.bytesOf(path).slice()
    bytes[position]! ^= bit
    disk.setBytes(path, bytes)
  }
  return true
}

/** A checkpoint's parts up to `generation`, each with the file that has it too. */
function partsIn(disk: FakeDisk, path: string, runEpoch: number, generation: number): Place[] {
  const places: Place[] = []
  const bytes = disk.bytesOf(path)
  const copy = path.replace(/\d+$/, (number) => `${Number(number) ^ CHECKPOINT_SLOTS}`)
  for (let from = 0; from < bytes.length; ) {
    const header = decodePartHeader(bytes.subarray(from), path, crc32c)
    if (header === null || header.runEpoch !== runEpoch || header.generation > generation) break
    const length = PART_HEADER_BYTES + header.bodyBytes
    const isSame = disk.names.has(copy) && isWhole(disk.bytesOf(copy), bytes, from, length)
    if (isSame) places.push({ path, from, length, copy })
    from += length
  }
  return places
}

function isWhole(copy: Uint8Array, bytes: Uint8Array, from: number, length: number): boolean {
  return Buffer.compare(copy.subarray(from, from + length), bytes.subarray(from, from + length)) === 0
}

function writesIn(disk: FakeDisk, path: string): JournalWrite[] {
  const writes: JournalWrite[] = []
  const bytes = disk.bytesOf(path).slice()
  const words = new Int32Array(bytes.buffer)
  for (let position = 0; position < bytes.length; ) {
    const header = decodeWriteHeader(words, position, bytes.length)
    const isWrite = header !== null && isTableIntact(bytes, words, position, header, crc32c)
    if (isWrite) writes.push({ path, position, ...header })
    position += isWrite ? paddedLength(header.byteLength) : WRITE_ALIGNMENT
  }
  return writes
}
