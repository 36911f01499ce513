// Kafka's `<offset>.snapshot`: a log's producer state at that offset. Big-endian:
//
//   0  i16  version               then for each producer, 46 bytes:
//   2  u32  CRC-32C of the rest    0  i64  producer id         22  i32  offset delta: its first record lies so far
//                                                              before
//   6  i32  producers              8  i16  epoch               26  i64  timestamp
//                                 10  i32  last sequence       34  i32  coordinator epoch, -1 for none
//                                 14  i64  last offset         38  i64  first offset of its transaction, -1 for none
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { getInt64, setInt64 } from '../../../base/lib/int64.ts'
import type { LogIdentity } from '../identity.ts'
import { CELL_NUMBERS, CELL_WORDS, LAST_WORD, NO_CELL } from '../producers/id-table.ts'
import { type ProducerSeed, ProducerState, type SnapshotProducer } from '../producers/producer-state.ts'
import {
  BASE_OFFSET,
  BASE_SEQUENCE,
  COUNT_MASK,
  EPOCH,
  LAST_SEQUENCE,
  MAX_TIMESTAMP,
  NEWEST,
  ProducerTable,
  SEQUENCE_LIMIT,
  STATE,
} from '../producers/producer-table.ts'
import type { Transactions } from '../producers/transactions.ts'
import { type Segment, segmentPath } from './segment.ts'
import { writeSpareFile } from './spare-file.ts'

const VERSION = 1
const CRC_FROM = 6
const HEADER_BYTES = 10
const PRODUCER_BYTES = 46
const NO_PRODUCERS = new ProducerTable()
const SNAPSHOT = /^\d{20}\.snapshot$/

interface SnapshotSource {
  readonly identity: LogIdentity
  readonly segments: readonly Segment[]
  readonly endOffset: number
  readonly producers: ProducerState | null
  readonly transactions: Transactions | null
  readonly localProducersFrom?: number
  readonly damage?: object | null
}

/** Throws if the snapshot is torn or corrupt, or has an unknown version. */
export function decodeProducerSnapshot(bytes: Uint8Array, path: string, crc32c: Crc32c): Generator<SnapshotProducer> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (bytes.length < HEADER_BYTES) throw new Error(`${path}: ${bytes.length} bytes are too few for a producer snapshot`)
  if (view.getInt16(0) !== VERSION) throw new Error(`${path}: version ${view.getInt16(0)} is not ${VERSION}`)
  const count = view.getInt32(CRC_FROM)
  const isIntact =
    bytes.length === HEADER_BYTES + count * PRODUCER_BYTES &&
    crc32c(bytes, CRC_FROM, bytes.length - CRC_FROM, 0) === view.getUint32(2)
  if (!isIntact) throw new Error(`${path}: the producer snapshot is corrupt`)
  return producersIn(bytes)
}

export function* producersIn(snapshot: Uint8Array): Generator<SnapshotProducer> {
  const view = new DataView(snapshot.buffer, snapshot.byteOffset, snapshot.byteLength)
  for (let at = HEADER_BYTES; at < snapshot.length; at += PRODUCER_BYTES) {
    yield {
      producerId: getInt64(view, at),
      epoch: view.getInt16(at + 8),
      lastSequence: view.getInt32(at + 10),
      lastOffset: getInt64(view, at + 14),
      offsetDelta: view.getInt32(at + 22),
      timestamp: getInt64(view, at + 26),
      coordinatorEpoch: view.getInt32(at + 34),
      transactionFirstOffset: getInt64(view, at + 38),
    }
  }
}

/**
 * Encodes the current producer state, except for the checksum. Each timestamp is that of the producer's newest record
 * or marker.
 */
export function snapshotOf(producers: ProducerState | null, transactions: Transactions | null): Uint8Array {
  const table = producers?.table ?? NO_PRODUCERS
  const countMax = table.size + (transactions === null ? 0 : transactions.openCount + transactions.ended.size)
  // A field that is not written is -1, which stands for none.
  const bytes = new Uint8Array(HEADER_BYTES + countMax * PRODUCER_BYTES).fill(0xff)
  const view = new DataView(bytes.buffer)
  const places = new Int32Array(transactions === null ? 0 : table.cellCount)
  let end = encodeProducers(view, table, places)
  if (transactions !== null) end = addTransactions(view, end, transactions, table, places)
  view.setInt16(0, VERSION)
  view.setInt32(CRC_FROM, (end - HEADER_BYTES) / PRODUCER_BYTES)
  return end === bytes.length ? bytes : bytes.subarray(0, end)
}

/** Writes the producers without their transactions, and notes each one's place if there is room. Returns their end. */
function encodeProducers(view: DataView, { numbers, words, cellCount }: ProducerTable, places: Int32Array): number {
  let at = HEADER_BYTES
  for (let cell = 0; cell < cellCount; cell++) {
    if (words[cell * CELL_WORDS + LAST_WORD]! >= 0) continue
    if (cell < places.length) places[cell] = at
    setInt64(view, at, numbers[cell * CELL_NUMBERS]!)
    view.setInt16(at + 8, words[cell * CELL_WORDS + EPOCH]!)
    let offsetDelta = 0
    if ((words[cell * CELL_WORDS + STATE]! & COUNT_MASK) !== 0) {
      const batch = words[cell * CELL_WORDS + NEWEST]!
      const lastSequence = words[batch * CELL_WORDS + LAST_SEQUENCE]!
      offsetDelta = (lastSequence - words[batch * CELL_WORDS + BASE_SEQUENCE]!) & (SEQUENCE_LIMIT - 1)
      view.setInt32(at + 10, lastSequence)
      setInt64(view, at + 14, numbers[batch * CELL_NUMBERS + BASE_OFFSET]! + offsetDelta)
      setInt64(view, at + 26, numbers[batch * CELL_NUMBERS + MAX_TIMESTAMP]!)
    }
    view.setInt32(at + 22, offsetDelta)
    at += PRODUCER_BYTES
  }
  return at
}

/**
 * Adds the transactions to the producers, which are at `places`, and returns the snapshot's new end. A coordinator's
 * records have no sequences, so their producer may still need a place.
 */
function addTransactions(
  view: DataView,
  start: number,
  transactions: Transactions,
  table: ProducerTable,
  places: Int32Array,
): number {
  let end = start
  const placeOf = (producerId: number, epoch: number, timestampMs: number): number => {
    const producer = table.find(producerId)
    if (producer !== NO_CELL) return places[producer]!
    setInt64(view, end, producerId)
    view.setInt16(end + 8, epoch)
    view.setInt32(end + 22, 0)
    setInt64(view, end + 26, timestampMs)
    end += PRODUCER_BYTES
    return end - PRODUCER_BYTES
  }
  const { ended } = transactions
  const isOpenAgain = new Uint8Array(ended.cellCount)
  for (const { producerId, epoch, coordinatorEpoch, firstOffset, timestampMs } of transactions.open) {
    const entry = ended.find(producerId)
    if (entry !== NO_CELL) isOpenAgain[entry] = 1
    const at = placeOf(producerId, epoch, timestampMs)
    view.setInt32(at + 34, coordinatorEpoch)
    setInt64(view, at + 38, firstOffset)
  }
  for (let entry = 0; entry < ended.cellCount; entry++) {
    if (!ended.isEntry(entry) || isOpenAgain[entry] === 1) continue
    const at = placeOf(ended.idOf(entry), ended.epochOf(entry), -1)
    setInt64(view, at + 26, ended.timestampMsOf(entry))
    view.setInt32(at + 34, ended.coordinatorEpochOf(entry))
  }
  return end
}

/**
 * Restores the producer state from a snapshot. Record timestamps may be arbitrarily old, so every producer counts as
 * active now.
 */
export function stateOf(rows: Iterable<SnapshotProducer>, nowMs: number): ProducerState {
  const producers = new ProducerState()
  for (const { producerId, epoch, lastSequence, lastOffset, offsetDelta, timestamp } of rows) {
    if (producerId < 0) continue
    if (lastSequence < 0) producers.resume(producerId, epoch, nowMs)
    else {
      const baseSequence = (lastSequence - offsetDelta + SEQUENCE_LIMIT) % SEQUENCE_LIMIT
      const baseOffset = lastOffset - offsetDelta
      producers.record(producerId, epoch, baseSequence, offsetDelta + 1, baseOffset, timestamp, nowMs)
    }
  }
  return producers
}

export function stateOfSeed({ producers, forgottenProducers }: ProducerSeed, nowMs: number): ProducerState {
  const state = stateOf(producers, nowMs)
  if (forgottenProducers !== undefined) state.forgotten = new Float64Array(forgottenProducers)
  return state
}

export function seedOf(state: ProducerState): ProducerSeed {
  const producers = [...producersIn(snapshotOf(state, null))]
  return state.forgotten.length > 0 ? { producers, forgottenProducers: [...state.forgotten] } : { producers }
}

/**
 * Stores the producer state at the segment's base offset, once. A later truncation rebuilds the state from there. There
 * is no fsync, because a torn snapshot costs no more than a missing one.
 */
export async function storeSegmentSnapshot(disk: Disk, segment: Segment, crc32c: Crc32c): Promise<void> {
  const { producers, baseOffset, identity } = segment
  if (producers === null) return
  segment.producers = null
  await writeSnapshot(disk, segmentPath(identity.directory, baseOffset, 'snapshot'), producers, crc32c)
}

/**
 * Stores the producer state of an idle, fully drained log. Apache Kafka loads this snapshot before it reads batches.
 */
export async function storeProducerSnapshot(disk: Disk, log: SnapshotSource, crc32c: Crc32c): Promise<void> {
  const { identity, producers, transactions, endOffset, segments } = log
  // Where another cluster's producers end, a snapshot must say that there are no producers. Without one, Apache Kafka
  // would find the copied ones in the batches, and an earlier snapshot lists them.
  const endsWithForeign = endOffset === log.localProducersFrom
  if ((producers === null && transactions === null && !endsWithForeign) || endOffset === 0) return
  // An operator may be about to put an absent directory back.
  if (log.damage && !(await disk.exists(identity.directory))) return
  const path = segmentPath(identity.directory, endOffset, 'snapshot')
  if (!endsWithForeign && (await disk.exists(path))) return
  const bases = new Set(segments.map(({ baseOffset }) => baseOffset))
  const older = snapshotOffsets(await disk.list(identity.directory)).filter(
    (offset) => !bases.has(offset) && offset !== endOffset,
  )
  await writeSnapshot(disk, path, snapshotOf(producers, transactions), crc32c)
  for (const offset of older) await disk.remove(segmentPath(identity.directory, offset, 'snapshot'))
}

/**
 * Removes the snapshots beyond `endOffset`: other batches will take those offsets, and a snapshot must never describe
 * batches that are not in the log. `names` lists the directory.
 */
export async function removeLaterSnapshots(
  disk: Disk,
  directory: string,
  names: readonly string[],
  endOffset: number,
): Promise<void> {
  const later = snapshotOffsets(names).filter((offset) => offset > endOffset)
  for (const offset of later) await disk.remove(segmentPath(directory, offset, 'snapshot'))
  if (later.length > 0) await disk.syncDirectory(directory)
}

/** The offsets of the snapshots among these files. */
export function snapshotOffsets(names: readonly string[]): number[] {
  return names.filter((name) => SNAPSHOT.test(name)).map((name) => Number(name.slice(0, 20)))
}

function writeSnapshot(disk: Disk, path: string, bytes: Uint8Array, crc32c: Crc32c): Promise<void> {
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(2, crc32c(bytes, CRC_FROM, bytes.length - CRC_FROM, 0))
  return writeSpareFile(disk, path, bytes)
}
