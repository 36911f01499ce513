// Tracks the epoch and the last batches of each idempotent producer of a partition, to recognise a retry and to reject
// a gap in the sequence (KIP-98, KIP-360).
//
// Pure. Owner: the shard of the partition. Call `check` before an append, and `record` after it and on replay. The
// state at an earlier offset is this one without the later batches.
import { SEQUENCE_DUPLICATE } from '../../../base/model/append-results.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Transactions } from './transactions.ts'

/**
 * A producer has at most this many batches in flight. Apache Kafka recognises a retry of any of them, and so does
 * `check`.
 */
const BATCHES_RECOGNISED = 5
/** A truncation may remove all batches that were in flight. The one before them then gives the next sequence. */
const BATCHES_REMEMBERED = BATCHES_RECOGNISED + 1
const SEQUENCE_LIMIT = 2 ** 31

export interface ProducerBatch {
  baseSequence: number
  lastSequence: number
  baseOffset: number
  maxTimestamp: number
  /** The checksum of the batch, as a signed number. Checkpoints and snapshots lack it. */
  crc?: number | undefined
}

/** A producer as a `.snapshot` file has it: see segment/producer-snapshot.ts. */
export interface SnapshotProducer {
  readonly producerId: number
  readonly epoch: number
  readonly lastSequence: number
  readonly lastOffset: number
  readonly offsetDelta: number
  readonly timestamp: number
  readonly coordinatorEpoch: number
  readonly transactionFirstOffset: number
}

interface Producer {
  epoch: number
  lastTimestamp: number
  /** Oldest first. */
  batches: ProducerBatch[]
  /**
   * The epoch began with a marker, so its first sequence must be 0. Otherwise a producer without batches may send any
   * sequence.
   */
  beganWithMarker: boolean
  /** Two producers use this id: see server/shard/produce/site-sequences.ts. Only the leader's memory has this. */
  isShared?: boolean
}

/** `check` returns this, SEQUENCE_DUPLICATE or a Kafka error code. */
export const SEQUENCE_OK = 0

/** The whole state as plain data, in which it goes to another shard. */
export type ProducersCopy = Map<number, Producer>

export class ProducerState {
  readonly #producers: Map<number, Producer>
  /** The base offset and timestamp of the original batch, after `check` has found a duplicate. */
  duplicateOffset = -1
  duplicateTimestamp = -1

  constructor(copy: ProducersCopy = new Map()) {
    this.#producers = copy
  }

  /** The copy must be posted before the state changes, because it shares objects with it. */
  copy(): ProducersCopy {
    return this.#producers
  }

  get size(): number {
    return this.#producers.size
  }

  /** -1 if the producer is unknown. */
  epochOf(producerId: number): number {
    return this.#producers.get(producerId)?.epoch ?? -1
  }

  /** Returns SEQUENCE_OK, SEQUENCE_DUPLICATE (then see `duplicateOffset`), or the error code that rejects the batch. */
  check(producerId: number, epoch: number, baseSequence: number, recordCount: number): number {
    const producer = this.#producers.get(producerId)
    // A producer that is unknown to this partition (expired, or new here) may start at any sequence (KIP-360).
    if (producer === undefined) return SEQUENCE_OK
    if (epoch < producer.epoch) return ErrorCode.InvalidProducerEpoch
    if (epoch > producer.epoch) return baseSequence === 0 ? SEQUENCE_OK : ErrorCode.OutOfOrderSequenceNumber
    const original = recentBatchOf(producer, baseSequence, recordCount)
    if (original !== null) {
      this.noteDuplicate(original)
      return SEQUENCE_DUPLICATE
    }
    const newest = producer.batches.at(-1)
    if (newest === undefined && !producer.beganWithMarker) return SEQUENCE_OK
    const expected = newest === undefined ? 0 : sequenceAfter(newest.lastSequence, 1)
    return baseSequence === expected ? SEQUENCE_OK : ErrorCode.OutOfOrderSequenceNumber
  }

  /** Returns the recent batch with this epoch and these sequences, or null. */
  findBatch(producerId: number, epoch: number, baseSequence: number, recordCount: number): ProducerBatch | null {
    const producer = this.#producers.get(producerId)
    return producer?.epoch === epoch ? recentBatchOf(producer, baseSequence, recordCount) : null
  }

  noteDuplicate(original: ProducerBatch): void {
    this.duplicateOffset = original.baseOffset
    this.duplicateTimestamp = original.maxTimestamp
  }

  /** The producer must be known. */
  markShared(producerId: number): void {
    this.#producers.get(producerId)!.isShared = true
  }

  isShared(producerId: number): boolean {
    return this.#producers.get(producerId)?.isShared === true
  }

  record(
    producerId: number,
    epoch: number,
    baseSequence: number,
    recordCount: number,
    baseOffset: number,
    maxTimestamp: number,
    nowMs: number,
    crc?: number,
  ): void {
    let producer = this.#producers.get(producerId)
    if (producer === undefined) {
      producer = { epoch, lastTimestamp: nowMs, batches: [], beganWithMarker: false }
      this.#producers.set(producerId, producer)
    }
    if (producer.epoch !== epoch) {
      producer.epoch = epoch
      producer.batches.length = 0
    }
    producer.lastTimestamp = nowMs
    const lastSequence = sequenceAfter(baseSequence, recordCount - 1)
    // The oldest entry is reused, so a steady producer allocates nothing per batch.
    const full = producer.batches.length === BATCHES_REMEMBERED
    const entry: ProducerBatch = full
      ? producer.batches[0]!
      : { baseSequence: 0, lastSequence: 0, baseOffset: 0, maxTimestamp: 0, crc }
    if (full) producer.batches.copyWithin(0, 1)
    else producer.batches.push(entry)
    producer.batches[producer.batches.length - 1] = entry
    entry.baseSequence = baseSequence
    entry.lastSequence = lastSequence
    entry.baseOffset = baseOffset
    entry.maxTimestamp = maxTimestamp
    entry.crc = crc
  }

  /** Restores a producer whose epoch is known, but none of the batches that it may have written. */
  resume(producerId: number, epoch: number, lastTimestamp: number): void {
    this.#producers.set(producerId, { epoch, lastTimestamp, batches: [], beganWithMarker: false })
  }

  /**
   * Records a transaction marker. A new epoch restarts the sequences. The producer may be unknown here. A replay may
   * bring markers of epochs that are fenced already: see `asOf`.
   */
  recordMarker(producerId: number, epoch: number, nowMs: number): void {
    const producer = this.#producers.get(producerId)
    if (producer !== undefined && producer.epoch >= epoch) producer.lastTimestamp = nowMs
    else this.#producers.set(producerId, { epoch, lastTimestamp: nowMs, batches: [], beganWithMarker: true })
  }

  /** The offset of each producer's last record; -1 if its last batch was a marker. */
  *lastOffsets(): Generator<{ producerId: number; epoch: number; lastOffset: number }> {
    for (const [producerId, { epoch, batches }] of this.#producers) {
      const last = batches.at(-1)
      const lastOffset =
        last === undefined ? -1 : last.baseOffset + sequenceAfter(last.lastSequence, SEQUENCE_LIMIT - last.baseSequence)
      yield { producerId, epoch, lastOffset }
    }
  }

  /** Whether some producer has neither written since `beforeMs` nor an open transaction. */
  hasExpired(beforeMs: number, transactions: Transactions | null = null): boolean {
    for (const [id, { lastTimestamp }] of this.#producers) {
      if (lastTimestamp < beforeMs && transactions?.isOpen(id) !== true) return true
    }
    return false
  }

  /** Forgets those producers (producer.id.expiration.ms). */
  expire(beforeMs: number, transactions: Transactions | null = null): void {
    for (const [id, { lastTimestamp }] of this.#producers) {
      if (lastTimestamp < beforeMs && transactions?.isOpen(id) !== true) this.#producers.delete(id)
    }
  }

  /**
   * Copies the batches before `offset` from `other`, a state of the same log. A snapshot has only each producer's
   * newest batch.
   */
  recall(other: ProducerState, offset: number): void {
    for (const { producerId, epoch, batches } of other.asOf(offset)) {
      const producer = this.#producers.get(producerId)
      if (producer?.epoch === epoch && batches.length > producer.batches.length) producer.batches = batches
    }
  }

  /**
   * Whether this state has each producer's last batch before `offset`. A producer's very first batch has no
   * predecessor.
   */
  reachesBefore(offset: number): boolean {
    for (const { epoch, batches } of this.#producers.values()) {
      const oldest = batches[0]
      if (oldest === undefined || oldest.baseOffset < offset) continue
      if (epoch > 0 || oldest.baseSequence > 0) return false
    }
    return true
  }

  /** Forgets the truncated batches from `offset` on. The caller has checked `reachesBefore`. */
  truncateFrom(offset: number): void {
    for (const { batches } of this.#producers.values()) {
      while (batches.length > 0 && batches.at(-1)!.baseOffset >= offset) batches.pop()
    }
  }

  /** Each producer with its newest batch; undefined if it has written none in its epoch. */
  *newest(): Generator<{ producerId: number; epoch: number; lastTimestamp: number; batch: ProducerBatch | undefined }> {
    for (const [producerId, { epoch, lastTimestamp, batches }] of this.#producers) {
      yield { producerId, epoch, lastTimestamp, batch: batches.at(-1) }
    }
  }

  /**
   * Copies the state without the batches from `endOffset` on. A producer that is left with none keeps its epoch,
   * because older epochs stay fenced whatever is lost.
   */
  *asOf(
    endOffset: number,
  ): Generator<{ producerId: number; epoch: number; lastTimestamp: number; batches: ProducerBatch[] }> {
    for (const [producerId, { epoch, lastTimestamp, batches }] of this.#producers) {
      const before = batches.filter((batch) => batch.baseOffset < endOffset).slice(-BATCHES_RECOGNISED)
      // The entries are copied, because `record` reuses them.
      yield { producerId, epoch, lastTimestamp, batches: before.map((batch) => ({ ...batch })) }
    }
  }
}

function recentBatchOf({ batches }: Producer, baseSequence: number, recordCount: number): ProducerBatch | null {
  const lastSequence = sequenceAfter(baseSequence, recordCount - 1)
  const oldest = Math.max(0, batches.length - BATCHES_RECOGNISED)
  for (let i = batches.length - 1; i >= oldest; i--) {
    const batch = batches[i]!
    if (batch.baseSequence === baseSequence && batch.lastSequence === lastSequence) return batch
  }
  return null
}

/** Sequences run 0 … 2^31-1 and wrap to 0. */
export function sequenceAfter(sequence: number, step: number): number {
  return (sequence + step) % SEQUENCE_LIMIT
}
