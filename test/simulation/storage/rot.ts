// Corrupts fsynced bytes. If recovery needs them, it must report that or do without.
import { CHECKPOINT_SLOTS, readCheckpoints } from '../../../src/storage/journal/checkpoint.ts'
import { decodePartHeader, PART_HEADER_BYTES } from '../../../src/storage/journal/checkpoint-part.ts'
import {
  decodeWriteHeader,
  isTableIntact,
  paddedLength,
  WRITE_ALIGNMENT,
} from '../../../src/storage/journal/write-format.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import type { History } from './history.ts'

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

export type Rotten = 'one file' | 'both copies'

/** Damages the files of a node whose journals are sealed. Resolves to null if it found nothing to damage. */
export async function rot(disk: FakeDisk, history: History, random: () => number): Promise<Rotten | null> {
  const dice = random() % 10
  if (dice === 0) return loseEnd(disk, lastWrites(disk), random)
  if (dice === 1) return flipIn(disk, lastWrites(disk), random)
  if (dice < 4) return flipIn(disk, await uncheckpointedEnds(disk, history), random)
  const places = journalsAndCheckpoints(disk)
  if (dice < 7) return flipIn(disk, places, random)
  const writes = places.filter(({ path }) => path.includes('.journal-'))
  return dice === 7 ? loseEnd(disk, writes, random) : zeroOne(disk, writes, random)
}

/** Removes a file, cuts it short at one of the places, or overwrites it with zeros from there on. */
function loseEnd(disk: FakeDisk, places: readonly Place[], random: () => number): Rotten | null {
  const place = places[random() % Math.max(places.length, 1)]
  if (place === undefined) return null
  const bytes = disk.bytesOf(place.path).slice()
  const dice = random() % 3
  if (dice === 0) disk.drop(place.path)
  else disk.setBytes(place.path, dice === 1 ? bytes.subarray(0, place.from) : bytes.fill(0, place.from))
  return 'one file'
}

function zeroOne(disk: FakeDisk, places: readonly Place[], random: () => number): Rotten | null {
  const place = places[random() % Math.max(places.length, 1)]
  if (place === undefined) return null
  disk.setBytes(
    place.path,
    disk
      .bytesOf(place.path)
      .slice()
      .fill(0, place.from, place.from + WRITE_ALIGNMENT),
  )
  return 'one file'
}

/** Each journal's last write. */
function lastWrites(disk: FakeDisk): Place[] {
  const last = new Map<string, JournalWrite>()
  for (const path of disk.names.keys()) {
    const journal = /^(.+\.journal)-\d+$/.exec(path)?.[1]
    if (journal === undefined) continue
    for (const write of writesIn(disk, path)) {
      const known = last.get(journal)
      const isLater = known === undefined || (write.runEpoch - known.runEpoch || write.sequence - known.sequence) > 0
      if (isLater) last.set(journal, write)
    }
  }
  return Array.from(last.values(), ({ path, position, byteLength }) => ({ path, from: position, length: byteLength }))
}

/** The last byte of each segment that a journaled log has written to since its row, once or by a drain. */
async function uncheckpointedEnds(disk: FakeDisk, history: History): Promise<Place[]> {
  const places: Place[] = []
  for (const row of (await readCheckpoints(disk, 'data', crc32c)).flatMap(({ partitions }) => partitions)) {
    const topic = history.topics.find(({ id }) => id === row.topicId)
    if (topic === undefined || row.isWalked || topic.isTruncatedIn(history.runs)) continue
    for (const [path, { live }] of disk.names) {
      if (!path.startsWith(`data/${topic.name}-${row.partition}/`) || !path.endsWith('.log')) continue
      const baseOffset = Number(path.slice(-24, -4))
      const checkpointedBytes = baseOffset === row.segmentBaseOffset ? row.segmentBytes : 0
      const isDeleted = baseOffset < topic.partitions[row.partition]!.requestedStart || topic.kind === 'retained'
      if (baseOffset < row.segmentBaseOffset || live.length <= checkpointedBytes || isDeleted) continue
      places.push({ path, from: live.length - 1, length: 1 })
    }
  }
  return places
}

/** The journal writes, the checkpoint files, and both files of each checkpoint that the journal names. */
function journalsAndCheckpoints(disk: FakeDisk): Place[] {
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
  return places
}

function flipIn(disk: FakeDisk, places: readonly Place[], random: () => number): Rotten | null {
  const place = places[random() % Math.max(places.length, 1)]
  if (place === undefined || place.length === 0) return null
  const position = place.from + (random() % place.length)
  const bit = 1 << (random() % 8)
  for (const path of place.copy === undefined ? [place.path] : [place.path, place.copy]) {
    const bytes = disk.bytesOf(path).slice()
    bytes[position]! ^= bit
    disk.setBytes(path, bytes)
  }
  return place.copy === undefined ? 'one file' : 'both copies'
}

/** A checkpoint's parts up to `generation`, each with the file that has it too. */
function partsIn(disk: FakeDisk, path: string, runEpoch: number, generation: number): Place[] {
  const places: Place[] = []
  const bytes = disk.bytesOf(path)
  const copy = path.replace(/\d+$/, (number) => `${Number(number) ^ CHECKPOINT_SLOTS}`)
  for (let from = 0; from < bytes.length;) {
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
  for (let position = 0; position < bytes.length;) {
    const header = decodeWriteHeader(words, position, bytes.length)
    const isWrite = header !== null && isTableIntact(bytes, words, position, header, crc32c)
    if (isWrite) writes.push({ path, position, ...header })
    position += isWrite ? paddedLength(header.byteLength) : WRITE_ALIGNMENT
  }
  return writes
}
