// Tracks the epoch and the last batches of each idempotent producer of a partition, to recognise a retry and to reject
// a gap in the sequence (KIP-98, KIP-360).
//
// Pure. Owner: the shard of the partition. Call `check` before an append, and `record` after it and on replay. The
// state at an earlier offset is this one without the later batches.
//
// Invariant: until a producer expires, it is in `table` or its batches are covered by `forgotten`.
import { LIMITS } from '../../../base/config/limits.ts'
import { PRODUCER_FORGOTTEN, SEQUENCE_DUPLICATE } from '../../../base/model/append-results.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { type ForgottenProducers, joined, mayRepeat, NONE_FORGOTTEN, withoutExpired } from './forgotten-producers.ts'
import { type IdTableCopy, NO_CELL } from './id-table.ts'
import { beyondCaps, expiredIn, producersByOwner, rangesOf } from './idle-producers.ts'
import { capsWithin, NO_OWNER, type ProducerCaps, type ProducerCensus } from './producer-shares.ts'
import { BATCHES_RECOGNISED, BEGAN_WITH_MARKER, IS_SHARED, ProducerTable, SEQUENCE_LIMIT } from './producer-table.ts'
import type { Transactions } from './transactions.ts'

/** A partition keeps as many ranges of forgotten ids as it has producers, and at least this many. */
const FORGOTTEN_RANGES_MIN = 64

export interface ProducerBatch {
  readonly baseOffset: number
  readonly maxTimestamp: number
  /** The checksum of the batch, as a signed number. Checkpoints and snapshots lack it, and it is 0 then. */
  readonly crc: number
}

export interface ProducerLastRecord {
  readonly epoch: number
  /** The offset of its last record; -1 if a marker with a new epoch has come since. */
  readonly lastOffset: number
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

/** The state as JSON, in which a tier keeps it for a replica that begins its log there. */
export interface ProducerSeed {
  readonly producers: readonly SnapshotProducer[]
  /** It has the numbers of `ForgottenProducers`, and is absent without any. */
  readonly forgottenProducers?: readonly number[] | undefined
}

/** It learns of every change in the number of producers, for the node's limit. */
export interface ProducerTally {
  add(count: number): void
  onForgotten(count: number): void
}

/** `check` returns this, SEQUENCE_DUPLICATE, PRODUCER_FORGOTTEN or a Kafka error code. */
export const SEQUENCE_OK = 0

/** The whole state as plain data, in which it goes to another thread. */
export interface ProducersCopy {
  readonly table: IdTableCopy
  readonly forgotten: ForgottenProducers
}

export class ProducerState {
  /** Other files change these two only while they load a new state. */
  table: ProducerTable
  forgotten: ForgottenProducers
  /** The base offset and timestamp of the original batch, after `check` has found a duplicate. */
  duplicateOffset = -1
  duplicateTimestamp = -1
  #tally: ProducerTally | null = null

  /** It takes over the copy's memory, which may be shared with its clones. So a copy serves one state. */
  constructor(copy?: ProducersCopy) {
    this.table = new ProducerTable(copy?.table)
    this.forgotten = copy?.forgotten.length ? copy.forgotten : NONE_FORGOTTEN
  }

  copy(): ProducersCopy {
    return { table: this.table.copy(), forgotten: this.forgotten }
  }

  get size(): number {
    return this.table.size
  }

  get isEmpty(): boolean {
    return this.size === 0 && this.forgotten.length === 0
  }

  /** The producers leave the tally that they were in, and count in this one from now on. */
  countIn(tally: ProducerTally | null): void {
    this.#tally?.add(-this.size)
    this.#tally = tally
    tally?.add(this.size)
  }

  /** -1 if the producer is unknown. */
  epochOf(producerId: number): number {
    const producer = this.table.find(producerId)
    return producer === NO_CELL ? -1 : this.table.epochOf(producer)
  }

  lastRecordOf(producerId: number): ProducerLastRecord | undefined {
    const { table } = this
    const producer = table.find(producerId)
    if (producer === NO_CELL) return undefined
    const newest = table.newestOf(producer)
    const hasBatch = table.batchCountOf(producer) > 0
    const lastOffset = hasBatch ? table.baseOffsetOf(newest) + table.offsetDeltaOf(newest) : -1
    return { epoch: table.epochOf(producer), lastOffset }
  }

  // --- appending ----------------------------------------------------------------------------------------------------

  /** See `SEQUENCE_OK` for the results. After SEQUENCE_DUPLICATE, see `duplicateOffset`. */
  check(
    producerId: number,
    epoch: number,
    baseSequence: number,
    recordCount: number,
    isTransactional = false,
    owner = NO_OWNER,
  ): number {
    const { table } = this
    const producer = table.find(producerId)
    const isKnown = producer !== NO_CELL
    if (isKnown && epoch < table.epochOf(producer)) return ErrorCode.InvalidProducerEpoch
    const isNewEpoch = isKnown && epoch > table.epochOf(producer)

    // A producer that has expired, or is new to this partition, may start at any sequence (KIP-360).
    let isInOrder = baseSequence === 0 || !isKnown || !(isNewEpoch || table.hasFlag(producer, BEGAN_WITH_MARKER))
    if (isKnown && !isNewEpoch && table.batchCountOf(producer) > 0) {
      const original = table.findBatch(producer, baseSequence, sequenceAfter(baseSequence, recordCount - 1))
      if (original !== NO_CELL) {
        this.duplicateOffset = table.baseOffsetOf(original)
        this.duplicateTimestamp = table.maxTimestampOf(original)
        return SEQUENCE_DUPLICATE
      }
      if (baseSequence === sequenceAfter(table.lastSequenceOf(table.newestOf(producer)), 1)) return SEQUENCE_OK
      if (baseSequence >= table.baseSequenceOf(table.oldestOf(producer))) return ErrorCode.OutOfOrderSequenceNumber
      isInOrder = false
    }

    // A known producer may have come back after it was forgotten. A transaction retries only while it is open, and its
    // producer is not forgotten then. Its coordinator refuses a late copy, unless another of that epoch is open.
    if (!isTransactional && mayRepeat(this.forgotten, producerId, epoch, baseSequence, owner)) return PRODUCER_FORGOTTEN
    return isInOrder ? SEQUENCE_OK : ErrorCode.OutOfOrderSequenceNumber
  }

  /** Returns the recent batch with this epoch and these sequences, or null. */
  findBatch(producerId: number, epoch: number, baseSequence: number, recordCount: number): ProducerBatch | null {
    const { table } = this
    const producer = table.find(producerId)
    if (producer === NO_CELL || table.epochOf(producer) !== epoch) return null
    const batch = table.findBatch(producer, baseSequence, sequenceAfter(baseSequence, recordCount - 1))
    if (batch === NO_CELL) return null
    return { baseOffset: table.baseOffsetOf(batch), maxTimestamp: table.maxTimestampOf(batch), crc: table.crcOf(batch) }
  }

  noteDuplicate(original: ProducerBatch): void {
    this.duplicateOffset = original.baseOffset
    this.duplicateTimestamp = original.maxTimestamp
  }

  /** The producer must be known. */
  markShared(producerId: number): void {
    this.table.setFlag(this.table.find(producerId), IS_SHARED)
  }

  isShared(producerId: number): boolean {
    const producer = this.table.find(producerId)
    return producer !== NO_CELL && this.table.hasFlag(producer, IS_SHARED)
  }

  /** A producer keeps its first owner, so that no other user can make it count as theirs. */
  record(
    producerId: number,
    epoch: number,
    baseSequence: number,
    recordCount: number,
    baseOffset: number,
    maxTimestamp: number,
    nowMs: number,
    crc = 0,
    owner = NO_OWNER,
  ): void {
    const { table } = this
    let producer = table.find(producerId)
    if (producer === NO_CELL) producer = this.#add(producerId, epoch)
    else if (table.epochOf(producer) !== epoch) table.beginEpoch(producer, epoch)
    if (owner !== NO_OWNER && table.ownerOf(producer) === NO_OWNER) table.setOwner(producer, owner)
    table.setLastWriteMs(producer, nowMs)
    table.addBatch(producer, baseSequence, sequenceAfter(baseSequence, recordCount - 1), baseOffset, maxTimestamp, crc)
  }

  /** Restores an unknown producer with its epoch, but none of the batches that it may have written. */
  resume(producerId: number, epoch: number, lastWriteMs: number): void {
    this.table.setLastWriteMs(this.#add(producerId, epoch), lastWriteMs)
  }

  /**
   * Records a transaction marker. A new epoch restarts the sequences. The producer may be unknown here. A replay may
   * bring markers of epochs that are fenced already: see stored-producers.ts.
   */
  recordMarker(producerId: number, epoch: number, nowMs: number): void {
    const { table } = this
    const known = table.find(producerId)
    const producer = known === NO_CELL ? this.#add(producerId, epoch) : known
    table.setLastWriteMs(producer, nowMs)
    if (known !== NO_CELL && table.epochOf(producer) >= epoch) return
    table.beginEpoch(producer, epoch)
    table.setFlag(producer, BEGAN_WITH_MARKER)
  }

  #add(producerId: number, epoch: number): number {
    const producer = this.table.add(producerId)
    this.table.beginEpoch(producer, epoch)
    this.#tally?.add(1)
    return producer
  }

  // --- expiring and forgetting --------------------------------------------------------------------------------------

  /**
   * Removes the producers that have neither written since `beforeMs` nor an open transaction, without a trace
   * (producer.id.expiration.ms). If there are any, `beforeChange` is called first.
   */
  expire(beforeMs: number, transactions: Transactions | null = null, beforeChange?: () => void): void {
    const expired = expiredIn(this.table, beforeMs, transactions)
    const forgotten = withoutExpired(this.forgotten, beforeMs)
    if (expired.length === 0 && forgotten === this.forgotten) return
    beforeChange?.()
    this.forgotten = forgotten
    this.#remove(expired)
  }

  addTo(census: ProducerCensus): void {
    for (const [owner, { length }] of producersByOwner(this.table)) census.getOrInsert(owner, []).push(length)
  }

  /** Forgets the producers beyond their owners' caps. If there are any, `beforeChange` is called first. */
  forget(caps: ProducerCaps, transactions: Transactions | null, beforeChange?: () => void): void {
    const idle = beyondCaps(this.table, caps, transactions)
    if (idle.length === 0) return
    beforeChange?.()
    const ranges = rangesOf(this.table, idle)
    this.#remove(idle)
    this.addForgotten(ranges)
    transactions?.keepEnded(this.table)
    this.#tally?.onForgotten(idle.length)
  }

  /** Whether the partition has more producers than one may have. `makeRoom` mends that. */
  isOverfull(transactions: Transactions | null): boolean {
    const excess = this.size - LIMITS.partitionProducersMax
    return excess > 0 && excess > (transactions?.openCount ?? 0)
  }

  makeRoom(transactions: Transactions | null, beforeChange?: () => void): void {
    if (!this.isOverfull(transactions)) return
    const census: ProducerCensus = new Map()
    this.addTo(census)
    this.forget(capsWithin([census], LIMITS.partitionProducersMax), transactions, beforeChange)
  }

  #remove(producers: readonly number[]): void {
    for (const producer of producers) this.table.remove(producer)
    if (this.table.isMostlyFree) this.table = this.table.compacted()
    this.#tally?.add(-producers.length)
  }

  /** These count as forgotten too. */
  addForgotten(ranges: ForgottenProducers): void {
    this.forgotten = joined(this.forgotten, ranges, Math.max(FORGOTTEN_RANGES_MIN, this.size))
  }

  // --- truncating ---------------------------------------------------------------------------------------------------

  /**
   * Copies what `other`, a state of the same log, knows about the batches before `offset`. A snapshot has only each
   * producer's newest batch, and neither owners nor forgotten producers.
   */
  recall(other: ProducerState, offset: number): void {
    const { table } = this
    const known = other.table
    for (let from = 0; from < known.cellCount; from++) {
      if (!known.isEntry(from)) continue
      const count = known.batchCountBefore(from, offset)
      if (count > 0 && table.find(known.idOf(from)) === NO_CELL) {
        this.resume(known.idOf(from), known.epochOf(from), known.lastWriteMsOf(from))
      }
      const producer = table.find(known.idOf(from))
      if (producer === NO_CELL) continue
      table.setOwner(producer, known.ownerOf(from))
      const hasMore = Math.min(count, BATCHES_RECOGNISED) > table.batchCountOf(producer)
      if (hasMore && table.epochOf(producer) === known.epochOf(from)) table.takeBatches(producer, known, from, count)
    }
    this.addForgotten(other.forgotten)
  }

  /**
   * Whether this state has each producer's last batch before `offset`. A producer's very first batch has no
   * predecessor.
   */
  reachesBefore(offset: number): boolean {
    const { table } = this
    for (let cell = 0; cell < table.cellCount; cell++) {
      if (!table.isEntry(cell) || table.batchCountOf(cell) === 0) continue
      const oldest = table.oldestOf(cell)
      if (table.baseOffsetOf(oldest) < offset) continue
      if (table.epochOf(cell) > 0 || table.baseSequenceOf(oldest) > 0) return false
    }
    return true
  }

  /** Drops the truncated batches from `offset` on. The caller has checked `reachesBefore`. */
  truncateFrom(offset: number): void {
    const { table } = this
    for (let cell = 0; cell < table.cellCount; cell++) {
      if (table.isEntry(cell)) table.keepBatches(cell, table.batchCountBefore(cell, offset))
    }
  }
}

/** Sequences run 0 … 2^31-1 and wrap to 0. */
export function sequenceAfter(sequence: number, step: number): number {
  return (sequence + step) & (SEQUENCE_LIMIT - 1)
}
