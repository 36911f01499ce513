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
import { ProducerState, type SnapshotProducer } from '../producers/producer-state.ts'
import type { Transactions } from '../producers/transactions.ts'
import { type Segment, segmentPath } from './segment.ts'
import { writeSpareFile } from './spare-file.ts'

const VERSION = 1
const CRC_FROM = 6
const HEADER_BYTES = 10
const PRODUCER_BYTES = 46
const SEQUENCES = 2 ** 31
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
export function decodeProducerSnapshot(bytes: Uint8Array, path: string, crc32c: Crc32c): SnapshotProducer[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (bytes.length < HEADER_BYTES) throw new Error(`${path}: ${bytes.length} bytes are too few for a producer snapshot`)
  if (view.getInt16(0) !== VERSION) throw new Error(`${path}: version ${view.getInt16(0)} is not ${VERSION}`)
  const count = view.getInt32(CRC_FROM)
  const isIntact =
    bytes.length === HEADER_BYTES + count * PRODUCER_BYTES &&
    crc32c(bytes, CRC_FROM, bytes.length - CRC_FROM, 0) === view.getUint32(2)
  if (!isIntact) throw new Error(`${path}: the producer snapshot is corrupt`)
  return Array.from({ length: count }, (_, i) => {
    const at = HEADER_BYTES + i * PRODUCER_BYTES
    return {
      producerId: getInt64(view, at),
      epoch: view.getInt16(at + 8),
      lastSequence: view.getInt32(at + 10),
      lastOffset: getInt64(view, at + 14),
      offsetDelta: view.getInt32(at + 22),
      timestamp: getInt64(view, at + 26),
      coordinatorEpoch: view.getInt32(at + 34),
      transactionFirstOffset: getInt64(view, at + 38),
    }
  })
}

export function encodeProducerSnapshot(producers: readonly SnapshotProducer[], crc32c: Crc32c): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + producers.length * PRODUCER_BYTES)
  const view = new DataView(bytes.buffer)
  view.setInt16(0, VERSION)
  view.setInt32(CRC_FROM, producers.length)
  for (const [i, producer] of producers.entries()) {
    const at = HEADER_BYTES + i * PRODUCER_BYTES
    setInt64(view, at, producer.producerId)
    view.setInt16(at + 8, producer.epoch)
    view.setInt32(at + 10, producer.lastSequence)
    setInt64(view, at + 14, producer.lastOffset)
    view.setInt32(at + 22, producer.offsetDelta)
    setInt64(view, at + 26, producer.timestamp)
    view.setInt32(at + 34, producer.coordinatorEpoch)
    setInt64(view, at + 38, producer.transactionFirstOffset)
  }
  view.setUint32(2, crc32c(bytes, CRC_FROM, bytes.length - CRC_FROM, 0))
  return bytes
}

/** Takes a snapshot of the current producer state. Each timestamp is that of the producer's newest record or marker. */
export function snapshotOf(producers: ProducerState | null, transactions: Transactions | null): SnapshotProducer[] {
  const rows: SnapshotProducer[] = []
  for (const { producerId, epoch, batch } of producers?.newest() ?? []) {
    const offsetDelta = batch === undefined ? 0 : (batch.lastSequence - batch.baseSequence + SEQUENCES) % SEQUENCES
    rows.push({
      producerId,
      epoch,
      lastSequence: batch?.lastSequence ?? -1,
      lastOffset: batch === undefined ? -1 : batch.baseOffset + offsetDelta,
      offsetDelta,
      timestamp: batch?.maxTimestamp ?? -1,
      coordinatorEpoch: -1,
      transactionFirstOffset: -1,
    })
  }
  return transactions === null ? rows : withTransactions(rows, transactions)
}

/** Adds the transactions. A producer without a batch since its last marker gets a row for the marker alone. */
function withTransactions(rows: readonly SnapshotProducer[], { producers }: Transactions): SnapshotProducer[] {
  const all = new Map(rows.map((row) => [row.producerId, row]))
  for (const { producerId, epoch, coordinatorEpoch, firstOffset, timestampMs } of producers) {
    const known = all.get(producerId) ?? {
      producerId,
      epoch,
      lastSequence: -1,
      lastOffset: -1,
      offsetDelta: 0,
      timestamp: timestampMs,
    }
    const timestamp = firstOffset < 0 ? timestampMs : known.timestamp
    all.set(producerId, { ...known, timestamp, coordinatorEpoch, transactionFirstOffset: firstOffset })
  }
  return [...all.values()]
}

/**
 * Restores the producer state from a snapshot. Record timestamps may be arbitrarily old, so every producer counts as
 * active now.
 */
export function stateOf(rows: readonly SnapshotProducer[], nowMs: number): ProducerState {
  const producers = new ProducerState()
  for (const { producerId, epoch, lastSequence, lastOffset, offsetDelta, timestamp } of rows) {
    if (lastSequence < 0) producers.resume(producerId, epoch, nowMs)
    else {
      const baseSequence = (lastSequence - offsetDelta + SEQUENCES) % SEQUENCES
      const baseOffset = lastOffset - offsetDelta
      producers.record(producerId, epoch, baseSequence, offsetDelta + 1, baseOffset, timestamp, nowMs)
    }
  }
  return producers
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

function writeSnapshot(
  disk: Disk,
  path: string,
  producers: readonly SnapshotProducer[],
  crc32c: Crc32c,
): Promise<void> {
  return writeSpareFile(disk, path, encodeProducerSnapshot(producers, crc32c))
}
