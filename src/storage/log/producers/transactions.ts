// Tracks the transactions of one partition from its batches in log order: which are open, which were aborted, and where
// the last stable offset is.
//
// Pure. Owner: the shard of the partition. A marker is settled once it is below the high watermark and in a segment.
// Until then consumers and checkpoints must see its transaction as open, so the producer's state before the marker is
// kept.
//
// Invariants: `#open` is in the order of first offsets, and `#markers` in the order of the log.
import {
  batchBaseOffset,
  batchIsControl,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
} from '../../../base/wire/record-batch.ts'
import type { AbortedTransaction } from './aborted-transactions.ts'
import { readMarker } from './transaction-marker.ts'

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
  readonly #producers = new Map<number, TransactionalProducer>()
  readonly #open = new Map<number, TransactionalProducer>()
  #markers: UnsettledMarker[] = []
  /** Markers before this offset are settled or were never seen, so the state at an earlier offset is unknown. */
  settledOffset = 0

  /** The producers as they were when the log ended at `endOffset`. */
  static of(producers: readonly TransactionalProducer[], endOffset: number): Transactions {
    const transactions = new Transactions()
    transactions.settledOffset = endOffset
    transactions.#load(producers)
    return transactions
  }

  /** Producers with an open transaction, the oldest transaction first. */
  get open(): Iterable<TransactionalProducer> {
    return this.#open.values()
  }

  isOpen(producerId: number): boolean {
    return this.#open.has(producerId)
  }

  producer(producerId: number): TransactionalProducer | undefined {
    return this.#producers.get(producerId)
  }

  get producers(): Iterable<TransactionalProducer> {
    return this.#producers.values()
  }

  /** Applies the next transactional batch, which must be complete. Returns the transaction that it aborts, or null. */
  add(bytes: Uint8Array, view: DataView, at: number): AbortedTransaction | null {
    const producerId = batchProducerId(view, at)
    if (batchIsControl(view, at)) return this.#end(producerId, bytes, view, at)
    if (this.#open.has(producerId)) return null
    this.#put({
      producerId,
      epoch: batchProducerEpoch(view, at),
      coordinatorEpoch: this.#producers.get(producerId)?.coordinatorEpoch ?? -1,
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
  asOf(endOffset: number): TransactionalProducer[] {
    const producers = new Map(this.#producers)
    for (let i = this.#markers.length - 1; i >= 0 && this.#markers[i]!.offset >= endOffset; i--) {
      const { producerId, before } = this.#markers[i]!
      if (before === undefined) producers.delete(producerId)
      else producers.set(producerId, before)
    }
    return Array.from(producers.values(), (producer) =>
      producer.firstOffset < endOffset ? producer : { ...producer, firstOffset: -1 },
    ).filter(({ firstOffset, coordinatorEpoch }) => firstOffset >= 0 || coordinatorEpoch >= 0)
  }

  /** Reopens the transactions whose markers were truncated. `offset` must not be before `settledOffset`. */
  truncateFrom(offset: number): void {
    const producers = this.asOf(offset)
    this.#producers.clear()
    this.#open.clear()
    this.#markers = this.#markers.filter((marker) => marker.offset < offset)
    this.#load(producers)
  }

  /** Forgets producers whose last transaction ended before `beforeMs`. */
  expire(beforeMs: number): void {
    for (const [producerId, { timestampMs }] of this.#producers) {
      if (timestampMs < beforeMs && !this.#open.has(producerId)) this.#producers.delete(producerId)
    }
  }

  forgetEnded(): void {
    this.expire(Number.POSITIVE_INFINITY)
  }

  #firstOpenOffset(): number {
    for (const { firstOffset } of this.#open.values()) return firstOffset
    return Number.POSITIVE_INFINITY
  }

  #end(producerId: number, bytes: Uint8Array, view: DataView, at: number): AbortedTransaction | null {
    const marker = readMarker(bytes, view, at)
    if (marker === null) return null
    const offset = batchBaseOffset(view, at)
    const before = this.#producers.get(producerId)
    this.#markers.push({ offset, producerId, before })
    this.#open.delete(producerId)
    this.#producers.set(producerId, {
      producerId,
      epoch: batchProducerEpoch(view, at),
      coordinatorEpoch: marker.coordinatorEpoch,
      firstOffset: -1,
      timestampMs: batchMaxTimestamp(view, at),
    })
    const firstOffset = before?.firstOffset ?? -1
    if (marker.isCommit || firstOffset < 0) return null
    const lastStableOffset = Math.min(this.#firstOpenOffset(), offset + 1)
    return { producerId, firstOffset, lastOffset: offset, lastStableOffset }
  }

  #load(producers: readonly TransactionalProducer[]): void {
    for (const producer of [...producers].sort((a, b) => a.firstOffset - b.firstOffset)) this.#put(producer)
  }

  #put(producer: TransactionalProducer): void {
    this.#producers.set(producer.producerId, producer)
    if (producer.firstOffset >= 0) this.#open.set(producer.producerId, producer)
  }
}
