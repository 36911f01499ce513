// A shard's checkpoint says how far the segments of each partition are synced, and from which journal group on a start has to replay.
//
// Two slots, written in turn. A slot is a base with a row for every partition, and deltas behind it with the rows that changed
// since: a checkpoint costs what changed. A torn delta is where the slot ends; while a base is written the other slot holds.
// The bytes are in checkpoint-part.ts.
//
// Each slot is two files with the same bytes, for what rots looks as what was torn: from one file alone nobody could tell that
// a later checkpoint had been there. Nothing relies on a checkpoint before both have it; so the later one of what the two say
// is the last that anything relies on, whichever of them is damaged.
//
// Invariant: a run's checkpoints count only once every shard of that run has one. A start that got no further leaves the
// run before it as it was: its checkpoints in the other slots, its journals untouched.
import type { Crc32c } from '../lib/crc32c.ts'
import type { Disk, DiskFile } from '../lib/env.ts'
import type { ProducerBatch } from '../log/producers/producer-state.ts'
import type { TransactionalProducer } from '../log/producers/transactions.ts'
import {
  decodeBody,
  decodePartHeader,
  type IsWanted,
  PART_BASE,
  PART_DELTA,
  PART_HEADER_BYTES,
  type PartHeader,
  type TakeBare,
} from './checkpoint-part.ts'

/** A partition's row. */
export interface PartitionCheckpoint {
  topicId: string
  partition: number
  /**
   * Recovery believes the segments beyond `drainedOffset` as far as they are whole, because the journal may not have those batches. If
   * not set, the journal has everything beyond.
   */
  isWalked?: true
  /** Offsets may be missing between its batches, and in them. */
  isSparse?: true
  logStartOffset: number
  /** Everything before it is in segments, synced. */
  drainedOffset: number
  /** Not before the drained offset was it this; it may be more by now. */
  highWatermark: number
  /** The base offset of the segment that `drainedOffset` falls in, and where in its file. */
  segmentBaseOffset: number
  segmentBytes: number
  segmentFirstTimestamp: number
  segmentLargestTimestamp: number
  segmentLargestTimestampOffset: number
  leaderEpochs: [number, number][]
  producers: { producerId: number; epoch: number; lastTimestamp: number; batches: ProducerBatch[] }[]
  /** The release that wrote the row follows transactions. An earlier one did not, so its row says nothing of them. */
  followsTransactions?: boolean
  /** Only for a log that had transactions: as they were at the drained offset. */
  transactions?: { producers: readonly TransactionalProducer[]; abortedSegments: readonly number[] }
  /** Batches that follow the drained offset and that only this row has: the last run's journal had them. */
  kept?: Uint8Array
}

/** The content of a shard's slot, base and deltas together. */
export interface Checkpoint {
  /** Counts the starts of this data directory. */
  runEpoch: number
  shard: number
  /** How many the run has. */
  shards: number
  /** Grows with every checkpoint of a run. */
  generation: number
  slot: number
  /** Groups before it are in the segments, or again in later groups. */
  replayFromSequence: number
  /** Groups before it were synced by then: if one is not there, it is damaged. */
  unsyncedSequence: number
  partitions: PartitionCheckpoint[]
  /** A file of the slot that is damaged, though it was synced. The other file has the same. Null if none is known. */
  damagedPath: string | null
}

export const CHECKPOINT_SLOTS = 2
/** Files of a slot. */
export const CHECKPOINT_COPIES = 2

/** Names of a shard's checkpoints and journals: the first group is its number. */
export const SHARD_FILE = /^millrace-shard-(\d+)\.(?:checkpoint|journal)-\d+$/

export function checkpointPath(directory: string, shard: number, slot: number, copy: number): string {
  return `${directory}/millrace-shard-${shard}.checkpoint-${copy * CHECKPOINT_SLOTS + slot}`
}

export function journalPath(directory: string, shard: number, file: number): string {
  return `${directory}/millrace-shard-${shard}.journal-${file}`
}

/**
 * Reads the latest checkpoint of each shard, with the partitions that are wanted, from the last run that wrote any. Empty if no run has.
 */
export async function readCheckpoints(
  disk: Disk,
  directory: string,
  checksum: Crc32c,
  isWanted: IsWanted = () => true,
  takeBare: TakeBare | null = null,
): Promise<Checkpoint[]> {
  const runs = new Map<number, Map<number, Slot>>()
  for (const shard of await shardsOnDisk(disk, directory)) {
    for (let number = 0; number < CHECKPOINT_SLOTS; number++) {
      const slot = await readSlot(disk, directory, shard, number, checksum)
      if (slot === null || slot.last.shard !== shard) continue
      const { runEpoch, generation } = slot.last
      const run = runs.get(runEpoch) ?? new Map<number, Slot>()
      runs.set(runEpoch, run)
      const other = run.get(shard)
      if (other === undefined || other.last.generation < generation) run.set(shard, slot)
    }
  }
  let last: Slot[] = []
  for (const run of runs.values()) {
    const slots = [...run.values()]
    const { shards, runEpoch } = slots[0]!.last
    if (slots.length === shards && runEpoch > (last[0]?.last.runEpoch ?? 0)) last = slots
  }
  return last.map((slot) => checkpointIn(slot, isWanted, takeBare))
}

/** A slot by the file that has more of it. */
interface Slot {
  readonly number: number
  readonly path: string
  readonly parts: readonly Part[]
  readonly last: PartHeader
  readonly damagedPath: string | null
}

/** Null when there is no whole base. */
async function readSlot(
  disk: Disk,
  directory: string,
  shard: number,
  number: number,
  checksum: Crc32c,
): Promise<Slot | null> {
  const files: Slot[] = []
  const baseless: string[] = []
  for (let copy = 0; copy < CHECKPOINT_COPIES; copy++) {
    const path = checkpointPath(directory, shard, number, copy)
    if (!(await disk.exists(path))) continue
    const parts = await readParts(disk, path, checksum)
    const last = parts.at(-1)?.header
    if (last === undefined) baseless.push(path)
    else files.push({ number, path, parts, last, damagedPath: null })
  }
  files.sort((a, b) => b.last.runEpoch - a.last.runEpoch || b.last.generation - a.last.generation)
  const [most, other] = files
  if (most === undefined) return null
  const isOfSameRun = other?.last.runEpoch === most.last.runEpoch
  const otherGeneration = isOfSameRun ? other.last.generation : most.parts[0]!.header.generation - 1
  // Only the last part may have been under way to one of them.
  const isDamaged = otherGeneration < most.last.generation - 1
  return { ...most, damagedPath: isDamaged ? (other?.path ?? baseless[0] ?? null) : null }
}

function checkpointIn(
  { number, path, parts, last, damagedPath }: Slot,
  isWanted: IsWanted,
  takeBare: TakeBare | null,
): Checkpoint {
  const partitions: PartitionCheckpoint[] = []
  const known = new Map<string, Set<number>>()
  const isNews: IsWanted = (topicId, partition) =>
    known.get(topicId)?.has(partition) !== true && isWanted(topicId, partition)
  // From the last one on, which has the last word.
  for (const { header, body } of [...parts].reverse()) {
    const isBase = header.kind === PART_BASE
    const { rows, removed } = decodeBody(body, header, path, isNews, isBase ? takeBare : null)
    for (const row of rows) partitions.push(row)
    if (isBase) break
    for (const { topicId, partition } of [...rows, ...removed]) {
      const numbers = known.get(topicId)
      if (numbers === undefined) known.set(topicId, new Set([partition]))
      else numbers.add(partition)
    }
  }
  const { runEpoch, shard, shards, generation, replayFromSequence, unsyncedSequence } = last
  return {
    runEpoch,
    shard,
    shards,
    generation,
    slot: number,
    replayFromSequence,
    unsyncedSequence,
    partitions,
    damagedPath,
  }
}

async function readParts(disk: Disk, path: string, checksum: Crc32c): Promise<Part[]> {
  const file = await disk.open(path, 'read')
  try {
    const parts: Part[] = []
    for await (const part of partsIn(file, checksum)) parts.push(part)
    return parts
  } finally {
    await file.close()
  }
}

/** A file's base and the deltas that go on from it, as far as they are whole. */
export async function* partsIn(file: DiskFile, checksum: Crc32c): AsyncGenerator<Part> {
  const size = await file.size()
  let last = await readPart(file, 0, size, checksum)
  if (last?.header.kind !== PART_BASE) return
  for (;;) {
    yield last
    const next = await readPart(file, last.end, size, checksum)
    if (next === null || !isNext(next.header, last.header)) return
    last = next
  }
}

function isNext(delta: PartHeader, before: PartHeader): boolean {
  return (
    delta.kind === PART_DELTA &&
    delta.generation === before.generation + 1 &&
    delta.runEpoch === before.runEpoch &&
    delta.shard === before.shard &&
    delta.shards === before.shards
  )
}

export interface Part {
  header: PartHeader
  /** As `decodeBody` takes it. */
  body: Uint8Array
  end: number
}

/** Null when no whole part begins there. */
async function readPart(file: DiskFile, position: number, size: number, checksum: Crc32c): Promise<Part | null> {
  const head = new Uint8Array(PART_HEADER_BYTES)
  const headBytes = await file.read(head, position)
  const header = decodePartHeader(head.subarray(0, headBytes), file.path, checksum)
  const start = position + PART_HEADER_BYTES
  if (header === null || !(header.bodyBytes >= 0 && header.bodyBytes <= size - start)) return null
  const body = new Uint8Array(header.bodyBytes)
  if ((await file.read(body, start)) < body.length) return null
  if (checksum(body, 0, body.length, 0) !== header.bodyChecksum) return null
  return { header, body, end: start + body.length }
}

/** Numbers of the shards that left a checkpoint or a journal in the directory, whatever the shard count is now. */
export async function shardsOnDisk(disk: Disk, directory: string): Promise<number[]> {
  const shards = new Set<number>()
  for (const name of await disk.list(directory)) {
    const match = SHARD_FILE.exec(name)
    if (match !== null) shards.add(Number(match[1]))
  }
  return [...shards].sort((a, b) => a - b)
}
