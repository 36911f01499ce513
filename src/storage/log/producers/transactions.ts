// Tracks the transactions of one partition from its batches in log order: which are open, which were aborted, and where
// the last stable offset is.
//
// Pure. Owner: the shard of the partition. A marker is settled once it is below the high watermark and in a segment.
// Until then consumers and checkpoints must see its transaction as open, so the producer's state before the marker is
// kept.
//
// Invariants: `#open` is in the order of first offsets, and `#markers` in the order of the log.
import { getInt64Little, setInt64Little } from '../../../base/lib/int64.ts'
import {
  batchBaseOffset,
  batchIsControl,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
} from '../../../base/wire/record-batch.ts'
import type { AbortedTransaction } from './aborted-transactions.ts'
import { EndedTransactions } from './ended-transactions.ts'
import { type IdTable, NO_CELL } from './id-table.ts'
import { readMarker } from './transaction-marker.ts'

/**
 * The producers as a checkpoint row has them, little-endian: for each an i64 id, an i32 epoch, an i32 coordinator
 * epoch, the i64 first offset of its open transaction, and an i64 timestamp.
 */
export type StoredTransactions = Uint8Array
export const STORED_TRANSACTION_BYTES = 32

/** A producer that has, or had, a transaction in the partition. */
export interface TransactionalProducer {
  readonly producerId: number
  readonly epoch: number
  /** The epoch of the coordinator that wrote the last marker; -1 before the first marker. */
  readonly coordinatorEpoch: number
  /** The first offset of the open transaction; -1 if none is open. */
  readonly firstOffset: number
  /** The timestamp of the open transaction's first batch, or of the last marker if none is open. */
  readonly timestampMs: number
}

interface UnsettledMarker {
  readonly offset: number
  readonly producerId: number
  /** The producer as it was before the marker; undefined if it was unknown. */
  readonly before: TransactionalProducer | undefined
}

export class Transactions {
  /** A producer that is in `#open` too has moved on since. */
  #ended = new EndedTransactions()
  readonly #open = new Map<number, TransactionalProducer>()
  #markers: UnsettledMarker[] = []
  /** Markers before this offset are settled or were never seen, so the state at an earlier offset is unknown. */
  settledOffset = 0

  /** The producers as they were when the log ended at `endOffset`. */
  static of(producers: StoredTransactions, endOffset: number): Transactions {
    const transactions = new Transactions()
    transactions.settledOffset = endOffset
    transactions.#load(producers)
    return transactions
  }

  /** Producers with an open transaction, the oldest transaction first. */
  get open(): Iterable<TransactionalProducer> {
    return this.#open.values()
  }

  get openCount(): number {
    return this.#open.size
  }

  get ended(): EndedTransactions {
    return this.#ended
  }

  isOpen(producerId: number): boolean {
    return this.#open.has(producerId)
  }

  producer(producerId: number): TransactionalProducer | undefined {
    const open = this.#open.get(producerId)
    const entry = open === undefined ? this.#ended.find(producerId) : NO_CELL
    if (entry === NO_CELL) return open
    return {
      producerId,
      epoch: this.#ended.epochOf(entry),
      coordinatorEpoch: this.#ended.coordinatorEpochOf(entry),
      firstOffset: -1,
      timestampMs: this.#ended.timestampMsOf(entry),
    }
  }

  /** Applies the next transactional batch, which must be complete. Returns the transaction that it aborts, or null. */
  add(bytes: Uint8Array, view: DataView, at: number): AbortedTransaction | null {
    const producerId = batchProducerId(view, at)
    if (batchIsControl(view, at)) return this.#end(producerId, bytes, view, at)
    if (this.#open.has(producerId)) return null
    this.#open.set(producerId, {
      producerId,
      epoch: batchProducerEpoch(view, at),
      coordinatorEpoch: this.producer(producerId)?.coordinatorEpoch ?? -1,
      firstOffset: batchBaseOffset(view, at),
      timestampMs: batchMaxTimestamp(view, at),
    })
    return null
  }

  /**
   * Returns the first offset of the oldest transaction that has no marker below `highWatermark`; Infinity if there is
   * none.
   */
  firstUnstableOffset(highWatermark: number): number {
    let first = this.#firstOpenOffset()
    for (let i = this.#markers.length - 1; i >= 0 && this.#markers[i]!.offset >= highWatermark; i--) {
      const firstOffset = this.#markers[i]!.before?.firstOffset ?? -1
      if (firstOffset >= 0) first = Math.min(first, firstOffset)
    }
    return first
  }

  /** Returns the offset at which read_committed consumers stop. */
  lastStableOffset(highWatermark: number, logStartOffset: number): number {
    return Math.max(logStartOffset, Math.min(highWatermark, this.firstUnstableOffset(highWatermark)))
  }

  /** Settles the markers before `offset`, and forgets the state before them. */
  settle(offset: number): void {
    let count = 0
    while (count < this.#markers.length && this.#markers[count]!.offset < offset) count++
    if (count === 0) return
    this.settledOffset = this.#markers[count - 1]!.offset + 1
    this.#markers.splice(0, count)
  }

  /** The producers as they were when the log ended at `endOffset`, which is not before `settledOffset`. */
  asOf(endOffset: number): StoredTransactions {
    const ended = this.#ended
    const changed = new Map<number, TransactionalProducer | undefined>(this.#open)
    for (let i = this.#markers.length - 1; i >= 0 && this.#markers[i]!.offset >= endOffset; i--) {
      changed.set(this.#markers[i]!.producerId, this.#markers[i]!.before)
    }
    const bytes = new Uint8Array((changed.size + ended.size) * STORED_TRANSACTION_BYTES)
    const view = new DataView(bytes.buffer)
    const isChanged = new Uint8Array(ended.cellCount)
    let at = 0
    for (const [producerId, producer] of changed) {
      const entry = ended.find(producerId)
      if (entry !== NO_CELL) isChanged[entry] = 1
      if (producer === undefined) continue
      const { epoch, coordinatorEpoch, firstOffset, timestampMs } = producer
      at = store(view, at, producerId, epoch, coordinatorEpoch, firstOffset < endOffset ? firstOffset : -1, timestampMs)
    }
    for (let i = 0; i < ended.cellCount; i++) {
      if (!ended.isEntry(i) || isChanged[i] === 1) continue
      at = store(view, at, ended.idOf(i), ended.epochOf(i), ended.coordinatorEpochOf(i), -1, ended.timestampMsOf(i))
    }
    return bytes.subarray(0, at)
  }

  /** Reopens the transactions whose markers were truncated. `offset` must not be before `settledOffset`. */
  truncateFrom(offset: number): void {
    const producers = this.asOf(offset)
    this.#ended = new EndedTransactions()
    this.#open.clear()
    this.#markers = this.#markers.filter((marker) => marker.offset < offset)
    this.#load(producers)
  }

  /** Forgets producers whose last transaction ended before `beforeMs`. */
  expire(beforeMs: number): void {
    const ended = this.#ended
    this.#ended = ended.keep((entry) => ended.timestampMsOf(entry) >= beforeMs)
  }

  /** Forgets the ended transactions of all but these producers. */
  keepEnded(producers: IdTable): void {
    const ended = this.#ended
    this.#ended = ended.keep((entry) => producers.find(ended.idOf(entry)) !== NO_CELL)
  }

  forgetEnded(): void {
    if (this.#ended.size > 0) this.#ended = new EndedTransactions()
  }

  #firstOpenOffset(): number {
    for (const { firstOffset } of this.#open.values()) return firstOffset
    return Number.POSITIVE_INFINITY
  }

  #end(producerId: number, bytes: Uint8Array, view: DataView, at: number): AbortedTransaction | null {
    const marker = readMarker(bytes, view, at)
    if (marker === null) return null
    const offset = batchBaseOffset(view, at)
    const before = this.producer(producerId)
    this.#markers.push({ offset, producerId, before })
    this.#open.delete(producerId)
    this.#ended.set(producerId, batchProducerEpoch(view, at), marker.coordinatorEpoch, batchMaxTimestamp(view, at))
    const firstOffset = before?.firstOffset ?? -1
    if (marker.isCommit || firstOffset < 0) return null
    const lastStableOffset = Math.min(this.#firstOpenOffset(), offset + 1)
    return { producerId, firstOffset, lastOffset: offset, lastStableOffset }
  }

  #load(bytes: StoredTransactions): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    const count = bytes.length / STORED_TRANSACTION_BYTES
    const open: TransactionalProducer[] = []
    this.#ended.reserve(count, count)
    for (let at = 0; at < bytes.length; at += STORED_TRANSACTION_BYTES) {
      const producerId = getInt64Little(view, at)
      const epoch = view.getInt32(at + 8, true)
      const coordinatorEpoch = view.getInt32(at + 12, true)
      const firstOffset = getInt64Little(view, at + 16)
      const timestampMs = getInt64Little(view, at + 24)
      if (firstOffset < 0) this.#ended.set(producerId, epoch, coordinatorEpoch, timestampMs)
      else open.push({ producerId, epoch, coordinatorEpoch, firstOffset, timestampMs })
    }
    open.sort((a, b) => a.firstOffset - b.firstOffset)
    for (const producer of open) this.#open.set(producer.producerId, producer)
  }
}

/** Returns where the next producer begins. One that has neither an open transaction nor a marker is left out. */
function store(
  view: DataView,
  at: number,
  producerId: number,
  epoch: number,
  coordinatorEpoch: number,
  firstOffset: number,
  timestampMs: number,
): number {
  if (firstOffset < 0 && coordinatorEpoch < 0) return at
  setInt64Little(view, at, producerId)
  view.setInt32(at + 8, epoch, true)
  view.setInt32(at + 12, coordinatorEpoch, true)
  setInt64Little(view, at + 16, firstOffset)
  setInt64Little(view, at + 24, timestampMs)
  return at + STORED_TRANSACTION_BYTES
}
