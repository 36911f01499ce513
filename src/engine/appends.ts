// The write side of the engine. It puts records into batches and batches into the arena, sends one message for each to
// the partition's shard, and handles the response.
//
// Owner: the calling thread. A partition has at most one open batch. The batch is sealed when it has `batchBytes`,
// after `lingerMs`, when one of its records is awaited, by a flush, or when too many others are open. Its bytes are
// then placed in the arena and lent to the shard, which appends them in place. If the arena is full, the batch waits
// until the shards release memory: that is the back-pressure, which `append` reports.
//
// Memory: the arena, and up to OPEN_BATCHES_MAX open batches of about `batchBytes`.

import { errorOnWire, isRecordError } from '../api/record-errors.ts'
import type { Crc32c } from '../lib/crc32c.ts'
import { Pool } from '../lib/pool.ts'
import { clearTimeout, nextTick, setImmediate, setTimeout } from '../lib/timers.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { ProduceMessage, ProduceResponseMessage } from '../shard/cross-shard/messages/produce.ts'
import type { Requester } from '../shard/cross-shard/shard-channels.ts'
import type { PartitionRoute } from '../storage/routes.ts'
import { produceApi } from '../wire/generated/00-produce.ts'
import type { AwaitedAppend } from './awaited-append.ts'
import { AwaitedRecords } from './awaited-records.ts'
import { BatchWriter } from './batch-writer.ts'
import type { CallerChannels } from './caller-channels.ts'
import { appendError, type EngineError, RecordTooLargeError } from './errors.ts'
import { FlushGroup } from './flush-group.ts'
import type { RecordInput } from './records.ts'

const OPEN_BATCHES_MAX = 64
/** A full arena is polled at this interval, since other threads release memory without a message. */
const ROOM_RETRY_MS = 1
/** After this many polls, the shards are asked to drain. */
const RELIEVE_RETRIES = 5
/** This many records without a timestamp share one reading of the clock. */
const RECORDS_PER_CLOCK_READ = 16
/** A writer is not pooled if a long record has grown it to this many times the batch size. */
const WRITER_KEPT_FACTOR = 4
/** An append has no timeout. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

/** The state that the partitions of one topic share. */
export interface AppendLog {
  /** The batches that the next flush waits for. */
  group: FlushGroup
  readonly acks: number
  readonly batchBytesMax: number
}

/** The append state of one partition. */
export interface AppendTarget {
  readonly log: AppendLog
  readonly route: PartitionRoute
  /** The topic and the partition's number, for messages. */
  readonly name: string
  /** The end offset of the last acknowledged batch. */
  acknowledgedOffset: number
  open: OpenBatch | null
  /** Resolves when the awaited records that found no room are in batches; null if there are none. */
  turn: Promise<void> | null
}

/** A batch that takes records, or is full and waits for room in the arena. */
export interface OpenBatch {
  readonly target: AppendTarget
  readonly writer: BatchWriter
  readonly group: FlushGroup
  isFull: boolean
  awaited: AwaitedRecords | null
}

export interface AppendsOptions {
  caller: CallerChannels
  crc32c: Crc32c
  /** A batch is sealed at this size. */
  batchBytes: number
  lingerMs: number
  metadataVersion: () => number
  wallMs: () => number
}

export class Appends {
  readonly #options: AppendsOptions
  readonly #request = new ProduceMessage()
  readonly response = new ProduceResponseMessage()
  // These are arrays because batches come and go all the time. A Set would keep allocating new tables, each referenced
  // by the old one, which keeps finished batches alive until the next full collection. `#open` has the oldest first.
  readonly #open: OpenBatch[] = []
  readonly #sent: SentBatch[] = []
  readonly #sentPool: Pool<SentBatch> = new Pool(() => new SentBatch(this))
  readonly #writers: Pool<BatchWriter>
  /** A full batch has found no room in the arena. */
  #isShortOfRoom = false
  #roomWaiters: (() => void)[] = []
  #roomRetries = 0
  #isLookingForRoom = false
  #lingering: NodeJS.Timeout | NodeJS.Immediate | null = null
  #isSealingAwaited = false
  #failure: EngineError | null = null
  #onSettled: (() => void) | null = null

  constructor(options: AppendsOptions) {
    this.#options = options
    this.#writers = new Pool(() => new BatchWriter(options.crc32c), OPEN_BATCHES_MAX)
  }

  /** Returns false, and changes nothing, if there is no room for the record now. `room` resolves when there is. */
  append(target: AppendTarget, record: RecordInput): boolean {
    const batch = this.#put(target, record, false)
    if (batch === null) return false
    this.#sealFull(batch)
    return true
  }

  /** Appends one of several records that are awaited together, as `append` does. */
  appendOf(awaited: AwaitedAppend, target: AppendTarget, record: RecordInput): boolean {
    const batch = this.#put(target, record, true)
    if (batch === null) return false
    this.#awaitedOf(batch).join(awaited, batch.writer.recordCount - 1)
    this.#sealFull(batch)
    return true
  }

  /** Appends an awaited record. Returns a promise of its offset, or null if there is no room. */
  appendAwaited(target: AppendTarget, record: RecordInput): Promise<number> | null {
    const batch = this.#put(target, record, true)
    if (batch === null) return null
    const offset = this.#awaitedOf(batch).offsetOf(batch.writer.recordCount - 1)
    this.#sealFull(batch)
    return offset
  }

  /** Resolves when a record is likely to find room, which is usually at once. */
  room(): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    if (!this.#isShortOfRoom) return Promise.resolve()
    return new Promise<void>((resolve) => this.#roomWaiters.push(resolve)).then(() => {
      if (this.#failure !== null) throw this.#failure
    })
  }

  /**
   * Sends the open batches of `log`, or of all logs for null. A batch that finds no room now is sent when there is
   * some.
   */
  sealAll(log: AppendLog | null): void {
    for (const batch of this.#open.slice()) if (log === null || batch.target.log === log) this.seal(batch)
    this.#options.caller.publish()
  }

  /** Resolves when all records given to the log are as durable as it promises. Rejects if one of them was rejected. */
  async flush(log: AppendLog): Promise<void> {
    if (this.#failure !== null) throw this.#failure
    const { group } = log
    log.group = new FlushGroup()
    this.sealAll(log)
    await group.done()
  }

  /** Accepts no more records, sends the open batches, and resolves when all have their responses. */
  async settle(reason: EngineError): Promise<void> {
    this.#failure ??= reason
    this.sealAll(null)
    if (this.#open.length + this.#sent.length > 0) await new Promise<void>((resolve) => (this.#onSettled = resolve))
  }

  /** Messages came from the shards, which may have released memory. */
  onTick(): void {
    if (this.#isShortOfRoom) this.#retry()
  }

  /** Rejects everything that is pending, since no more responses will come. */
  fail(reason: EngineError): void {
    this.#failure ??= reason
    for (const { group, awaited } of [...this.#open, ...this.#sent]) {
      group?.leave(reason)
      awaited?.reject(reason)
    }
    for (const { target } of this.#open) target.open = null
    this.#open.length = 0
    this.#sent.length = 0
    // The timer would keep the process alive.
    clearTimeout(this.#lingering as NodeJS.Timeout)
    this.#endRoom()
  }

  /** Queues the batch for `publish`. Returns false if there is no room for it now; it is then sent when there is. */
  seal(batch: OpenBatch): boolean {
    const { caller, metadataVersion } = this.#options
    const { target, writer } = batch
    batch.isFull = true
    const bytes = writer.finish()
    const offset = caller.place(bytes)
    if (offset < 0) {
      this.#isShortOfRoom = true
      this.#lookForRoom()
      return false
    }
    const sent = this.#sentPool.take()
    sent.target = target
    sent.group = batch.group
    sent.awaited = batch.awaited
    sent.recordCount = writer.recordCount
    sent.block = caller.arena.blockOf(offset)
    sent.index = this.#sent.push(sent) - 1
    this.#forget(batch)
    const request = this.#request
    request.ticket = caller.channels.issueTicket(sent)
    request.handle = target.route.handle
    request.metadataVersion = metadataVersion()
    request.arena = caller.own
    request.block = sent.block
    request.offset = offset
    request.length = bytes.length
    request.acks = target.log.acks
    request.timeoutMs = TIMEOUT_MS_MAX
    request.apiVersion = produceApi.maxVersion
    caller.send(target.route.shard, request)
    return true
  }

  onResponded(sent: SentBatch, error: number, baseOffset: number): void {
    const { target, group, awaited, recordCount } = sent
    const last = this.#sent.pop()!
    if (last !== sent) {
      this.#sent[sent.index] = last
      last.index = sent.index
    }
    if (error === ErrorCode.None) {
      target.acknowledgedOffset = Math.max(target.acknowledgedOffset, baseOffset + recordCount)
      group!.leave(null)
      awaited?.resolve(baseOffset)
    } else {
      // The shard has not released a batch that it rejected for its records.
      if (isRecordError(error)) this.#options.caller.arena.release(sent.block)
      const failure = appendError(isRecordError(error) ? errorOnWire(error) : error, target.name)
      group!.leave(failure)
      awaited?.reject(failure)
    }
    sent.group = null
    sent.awaited = null
    this.#sentPool.give(sent)
    if (this.#onSettled !== null && this.#open.length + this.#sent.length === 0) this.#onSettled()
  }

  /** Returns the batch that now has the record. Returns null, and changes nothing, if there is no room. */
  #put(target: AppendTarget, record: RecordInput, isAwaited: boolean): OpenBatch | null {
    if (this.#failure !== null) throw this.#failure
    let batch = target.open
    if (batch?.isFull && !this.#sealSoon(batch)) return null
    batch = target.open ?? this.#begin(target, isAwaited)
    if (batch === null || this.#add(batch, record)) return batch
    if (!this.#sealSoon(batch)) return null
    batch = this.#begin(target, isAwaited)
    if (batch !== null) this.#add(batch, record)
    return batch
  }

  #sealFull(batch: OpenBatch): void {
    if (batch.writer.byteLength >= this.#options.batchBytes) this.#sealSoon(batch)
  }

  /** The batch is published with the others that fill up in this turn of the event loop. */
  #sealSoon(batch: OpenBatch): boolean {
    if (!this.seal(batch)) return false
    this.#options.caller.publishSoon()
    return true
  }

  /** Returns null if too many batches are open and the oldest finds no room. */
  #begin(target: AppendTarget, isAwaited: boolean): OpenBatch | null {
    if (this.#open.length >= OPEN_BATCHES_MAX && !this.#sealSoon(this.#open[0]!)) return null
    const writer = this.#writers.take()
    writer.begin(target.log.batchBytesMax)
    const batch: OpenBatch = { target, writer, group: target.log.group, isFull: false, awaited: null }
    batch.group.join()
    this.#open.push(batch)
    target.open = batch
    // An awaited batch is sent at the end of this turn anyway.
    if (!isAwaited) this.#linger()
    return batch
  }

  /** Returns false if the record does not fit into this batch. Throws if it would fit into none. */
  #add(batch: OpenBatch, record: RecordInput): boolean {
    const { writer, target } = batch
    try {
      // A reading of the clock takes as long as encoding the record.
      if (writer.recordCount % RECORDS_PER_CLOCK_READ === 0) writer.nowMs = this.#options.wallMs()
      if (writer.add(record)) return true
      if (writer.recordCount > 0) return false
      const { batchBytesMax } = target.log
      throw new RecordTooLargeError(
        `${target.name} takes no record that is longer than ${batchBytesMax} bytes, batch and all`,
      )
    } catch (error) {
      // A batch without records could not be sealed.
      if (writer.recordCount === 0) {
        batch.group.leave(null)
        this.#forget(batch)
      }
      throw error
    }
  }

  #forget(batch: OpenBatch): void {
    const { target, writer } = batch
    this.#open.splice(this.#open.indexOf(batch), 1)
    target.open = null
    if (writer.capacityBytes <= this.#options.batchBytes * WRITER_KEPT_FACTOR) this.#writers.give(writer)
  }

  /** Returns the batch's awaited records, and has the batch sent at the end of this turn. */
  #awaitedOf(batch: OpenBatch): AwaitedRecords {
    if (batch.awaited !== null) return batch.awaited
    batch.awaited = new AwaitedRecords()
    if (!this.#isSealingAwaited) {
      this.#isSealingAwaited = true
      // The seal comes after this turn's further appends, since callers that were acknowledged together append together
      // again.
      nextTick(this.#sealAwaited)
    }
    return batch.awaited
  }

  readonly #sealAwaited = (): void => {
    this.#isSealingAwaited = false
    for (const open of this.#open.slice()) if (open.awaited !== null) this.seal(open)
    this.#options.caller.publish()
  }

  #linger(): void {
    if (this.#lingering !== null) return
    const { lingerMs } = this.#options
    const onDue = () => {
      this.#lingering = null
      this.sealAll(null)
    }
    this.#lingering = lingerMs === 0 ? setImmediate(onDue) : setTimeout(onDue, lingerMs)
  }

  #lookForRoom(): void {
    if (this.#isLookingForRoom) return
    this.#isLookingForRoom = true
    this.#options.caller.publish()
    if (this.#roomRetries++ % RELIEVE_RETRIES === 0) this.#options.caller.relieve()
    setTimeout(() => {
      this.#isLookingForRoom = false
      this.#retry()
    }, ROOM_RETRY_MS)
  }

  #retry(): void {
    for (const batch of this.#open.slice()) if (batch.isFull && !this.seal(batch)) return
    this.#options.caller.publish()
    this.#endRoom()
  }

  #endRoom(): void {
    this.#isShortOfRoom = false
    this.#roomRetries = 0
    const waiters = this.#roomWaiters
    this.#roomWaiters = []
    for (const resolve of waiters) resolve()
  }
}

/** A batch in flight, which is lent to the shard until its response. The objects are pooled. */
class SentBatch implements Requester {
  readonly #owner: Appends
  target!: AppendTarget
  group: FlushGroup | null = null
  awaited: AwaitedRecords | null = null
  recordCount = 0
  block = 0
  /** The batch's index in `#sent`. */
  index = 0

  constructor(owner: Appends) {
    this.#owner = owner
  }

  onResponse(words: Int32Array, at: number): void {
    const { error, baseOffset } = this.#owner.response.read(words, at)
    this.#owner.onResponded(this, error, baseOffset)
  }
}
