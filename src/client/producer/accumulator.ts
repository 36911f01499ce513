// Gathers records into batches, for the engine and for the network. Hot: a record that nobody awaits costs no
// allocation.
//
// Owner: the calling thread. A partition has at most one open batch. It closes when it is full, by a flush, when memory
// is short, or at the end of the event loop's turn. While its partition has many batches in flight it keeps gathering
// instead.
import { Pool } from '../../base/lib/pool.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { clearTimeout, setImmediate, setTimeout } from '../../base/lib/timers.ts'
import { type EngineError, RecordTooLargeError, withUnstored } from '../log/errors.ts'
import type { RecordInput } from '../log/records.ts'
import { AwaitedRecords } from './awaited-records.ts'
import { type AppendLog, type AppendTarget, Batch, type BatchCondition } from './batch.ts'
import { BatchWriter } from './batch-writer.ts'

/** This many records of one turn share a reading of the clock, which takes as long as encoding a record. */
const RECORDS_PER_CLOCK_READ = 16
/** The budget counts this much for the objects of a closed batch, and for a promise with its handlers. */
const BATCH_OVERHEAD_BYTES = 1024
const PROMISE_BYTES = 400
/** Callers stop above the first share of a limit and go on below the second, so that they make full batches. */
const FULL_SHARE = 0.75
const RESUMING_SHARE = 0.5

export interface AccumulatorOptions {
  /** `room` keeps the memory below this. */
  readonly roomBytes: number
  /** A send, which cannot be told to wait, is refused at this. */
  readonly bytesMax: number
  readonly batchBytes: number
  /** A batch that nobody awaits waits this long for more records. */
  readonly lingerMs: number
  readonly inFlightMax: number
  /** Schedules the closing of awaited batches. */
  readonly soon: (close: () => void) => unknown
  /** No more batches close for now. */
  readonly publish?: () => void
}

/** These may stamp further records of this turn with a time that they have read earlier in it. */
const inTurn = new Set<Accumulator>()

export class Accumulator {
  readonly options: AccumulatorOptions
  // This is an array because batches come and go all the time. A Set would keep allocating new tables, each referenced
  // by the old one, which keeps finished batches alive until the next full collection.
  readonly #open: Batch[] = []
  readonly #writers: Pool<BatchWriter>
  /** The records that have got their result. */
  acknowledgedCount = 0
  failedCount = 0
  /** The topics with failures that only a flush or the closing can report. */
  readonly #failedLogs = new Set<AppendLog>()
  /** The records of all batches that were ever closed. */
  #closedRecordCount = 0
  #heldBytes = 0
  #unsettledCount = 0
  #wallMs = 0
  #recordsUntilClock = 0
  #isClosingAwaited = false
  #lingering: NodeJS.Timeout | undefined
  #roomWaiters: (() => void)[] = []
  #failure: EngineError | null = null
  #onSettled: (() => void) | null = null

  constructor(options: AccumulatorOptions) {
    this.options = options
    this.#writers = new Pool(() => new BatchWriter(), options.roomBytes / options.batchBytes / 4)
  }

  /** No later record of this thread gets a timestamp from before the call. */
  static dropClockReadings(): void {
    for (const each of inTurn) each.#recordsUntilClock = 0
  }

  /** Throws the error that has ended the appends. */
  check(): void {
    if (this.#failure !== null) throw this.#failure
  }

  /** The number of records that have no result yet. */
  get pendingCount(): number {
    const openCount = this.#open.reduce((sum, { recordCount }) => sum + recordCount, 0)
    return openCount + this.#closedRecordCount - this.acknowledgedCount - this.failedCount
  }

  /** The error of the appends that have failed since their topics' last flushes, or null. */
  get unreported(): EngineError | null {
    const logs = [...this.#failedLogs].filter(({ unreported }) => unreported !== null)
    const count = logs.reduce((sum, { unflushed }) => sum + unflushed.failedCount, 0)
    return logs.length === 0 ? null : withUnstored(logs[0]!.unreported!, count)
  }

  isWithin(bytesMax: number): boolean {
    if (this.#heldBytes < bytesMax) return true
    this.check()
    this.closeAll(null)
    return this.#heldBytes < bytesMax * FULL_SHARE
  }

  /** Returns the batch whose last record this now is. No result comes before the caller's next call. */
  put(target: AppendTarget, record: RecordInput): Batch {
    let batch = target.open ?? this.#begin(target)
    if (!this.#add(batch, record)) {
      this.#close(batch)
      batch = this.#begin(target)
      this.#add(batch, record)
    }
    if (batch.writer!.byteLength >= target.log.batchBytes) this.#close(batch)
    return batch
  }

  /** Makes one batch of the records, which is stored only at the expected offset, or only if the condition holds. */
  putAt(target: AppendTarget, records: readonly RecordInput[], expected: number | BatchCondition): Batch {
    if (target.open !== null) this.#close(target.open)
    const batch = this.#begin(target)
    try {
      if (!records.every((record) => this.#add(batch, record)))
        throw new RecordTooLargeError(
          `a conditional append to ${target.name} must fit into ${target.log.batchBytesMax} bytes`,
        )
    } catch (error) {
      if (batch.writer !== null) this.#discard(batch)
      throw error
    }
    if (typeof expected === 'number') batch.expectedOffset = expected
    else batch.condition = expected
    this.#close(batch)
    return batch
  }

  /** Returns the batch's awaited records, to which the caller adds `promises`. The batch no longer lingers. */
  awaitRecords(batch: Batch, promises: number): AwaitedRecords {
    this.#charge(batch, promises * PROMISE_BYTES)
    if (batch.awaited !== null) return batch.awaited
    batch.awaited = new AwaitedRecords()
    if (!this.#isClosingAwaited) this.options.soon(this.#closeAwaited)
    this.#isClosingAwaited = true
    return batch.awaited
  }

  /** Resolves when a record is likely to find room, which is usually at once. */
  async room(): Promise<void> {
    this.check()
    const { roomBytes } = this.options
    if (this.#heldBytes < roomBytes * FULL_SHARE) return
    this.closeAll(null)
    if (this.#heldBytes < roomBytes * RESUMING_SHARE) return
    await new Promise<void>((resolve) => this.#roomWaiters.push(resolve))
    this.check()
  }

  /** Closes the open batches of `log`, or of all logs for null. */
  closeAll(log: AppendLog | null): void {
    this.#closeIf(({ target }) => log === null || target.log === log)
  }

  /** The batch's bytes have gone to memory that has its own limit. */
  release(batch: Batch): void {
    this.#charge(batch, -batch.heldBytes)
    if (this.#heldBytes < this.options.roomBytes * RESUMING_SHARE) this.#wake()
  }

  /** Gives records of the batch the offset of their first, or an error. A batch that was split gets several results. */
  settle(batch: Batch, result: number | EngineError, first = 0, count = batch.recordCount): void {
    const { target, awaited, flush } = batch
    awaited?.settle(first, first + count, target.partition, result)
    if (typeof result === 'number') {
      target.acknowledgedOffset = Math.max(target.acknowledgedOffset, result + count)
      this.acknowledgedCount += count
    } else this.#onFailed(batch, result, count)
    batch.settledCount += count
    const isWhole = batch.settledCount === batch.recordCount
    flush.leave(Number(isWhole), result)
    if (!isWhole) return
    this.release(batch)
    target.closedCount--
    if (target.open !== null) this.#endTurnSoon()
    if (--this.#unsettledCount === 0) this.#onSettled?.()
  }

  /** Accepts no more records, and closes the open batches. */
  refuse(reason: EngineError): void {
    this.#failure ??= reason
    this.closeAll(null)
    clearTimeout(this.#lingering)
    this.#wake()
  }

  /** Resolves when every closed batch has its result. */
  async settled(): Promise<void> {
    if (this.#unsettledCount > 0) await new Promise<void>((resolve) => (this.#onSettled = resolve))
  }

  #onFailed({ target: { log }, awaited, flush, recordCount }: Batch, error: EngineError, count: number): void {
    this.failedCount += count
    flush.failedCount += count
    if (flush !== log.unflushed || awaited?.count === recordCount) return
    log.unreported ??= error
    this.#failedLogs.add(log)
  }

  #begin(target: AppendTarget): Batch {
    this.check()
    const writer = this.#writers.take()
    writer.begin(target.log.batchBytesMax)
    const batch = new Batch(target, writer)
    batch.index = this.#open.push(batch) - 1
    target.open = batch
    this.#charge(batch, writer.capacityBytes)
    return batch
  }

  /** Returns false if the record does not fit into this batch. Throws if it would fit into none. */
  #add(batch: Batch, record: RecordInput): boolean {
    const writer = batch.writer!
    const { capacityBytes } = writer
    if (--this.#recordsUntilClock < 0) this.#readClock()
    writer.nowMs = this.#wallMs
    try {
      if (!writer.add(record)) return batch.recordCount > 0 ? false : tooLarge(batch.target)
    } catch (error) {
      if (batch.recordCount === 0) this.#discard(batch)
      throw error
    }
    batch.recordCount++
    if (writer.capacityBytes !== capacityBytes) this.#charge(batch, writer.capacityBytes - capacityBytes)
    return true
  }

  #readClock(): void {
    this.#wallMs = realClock.wallMs()
    this.#recordsUntilClock = RECORDS_PER_CLOCK_READ - 1
    this.#endTurnSoon()
  }

  #close(batch: Batch): void {
    const bytes = batch.writer!.finish()
    this.#discard(batch)
    this.#charge(batch, bytes.length + BATCH_OVERHEAD_BYTES)
    batch.flush.join()
    batch.target.closedCount++
    this.#unsettledCount++
    this.#closedRecordCount += batch.recordCount
    batch.target.sink(batch, bytes)
  }

  /** Takes the batch's writer, and its place among the open ones. */
  #discard(batch: Batch): void {
    const writer = batch.writer!
    const last = this.#open.pop()!
    if (last !== batch) this.#open[batch.index] = last
    last.index = batch.index
    batch.target.open = batch.writer = null
    this.#charge(batch, -writer.capacityBytes)
    if (writer.capacityBytes <= this.options.batchBytes * 4) this.#writers.give(writer)
  }

  #charge(batch: Batch, bytes: number): void {
    batch.heldBytes += bytes
    this.#heldBytes += bytes
  }

  #wake(): void {
    if (this.#roomWaiters.length > 0) for (const resolve of this.#roomWaiters.splice(0)) resolve()
  }

  #closeIf(isDue: (batch: Batch) => boolean): void {
    for (const batch of this.#open.filter(isDue)) this.#close(batch)
    this.options.publish?.()
  }

  #endTurnSoon(): void {
    if (!inTurn.has(this)) setImmediate(this.#endTurn)
    inTurn.add(this)
  }

  readonly #mayLeave = ({ target }: Batch): boolean => target.closedCount < this.options.inFlightMax
  readonly #isAwaited = (batch: Batch): boolean => batch.awaited !== null && this.#mayLeave(batch)

  readonly #endTurn = (): void => {
    const { lingerMs } = this.options
    inTurn.delete(this)
    this.#recordsUntilClock = 0
    this.#closeIf(lingerMs === 0 ? this.#mayLeave : this.#isAwaited)
    if (lingerMs === 0 || this.#open.length === 0) return
    this.#lingering ??= setTimeout(() => {
      this.#lingering = undefined
      this.closeAll(null)
    }, lingerMs)
  }

  readonly #closeAwaited = (): void => {
    this.#isClosingAwaited = false
    this.#closeIf(this.#isAwaited)
  }
}

function tooLarge({ name, log }: AppendTarget): never {
  throw new RecordTooLargeError(`${name} takes no record that is longer than ${log.batchBytesMax} bytes, batch and all`)
}
