// The write side of the engine: records into batches, batches into the arena, one message each to the shard that owns the
// partition, and its answer.
//
// Owner: the calling thread. A partition has one open batch at most. It is sealed when it has `batchBytes`, after `lingerMs`,
// when someone awaits one of its records, by a flush, or when too many others are open; then its bytes are placed in the
// arena and lent to the shard, which appends them where they lie. With no room in the arena the batch stays, full, until
// the shards have given some back: that is the back-pressure, and `append` says so.
//
// Memory: the arena, and the batches that are open: OPEN_BATCHES_MAX of about `batchBytes`.

import { errorOfRecords, isOfRecords } from '../api/record-errors.ts'
import type { Crc32c } from '../lib/crc32c.ts'
import { Pool } from '../lib/pool.ts'
import { clearTimeout, nextTick, setImmediate, setTimeout } from '../lib/timers.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { ProduceAnswer, ProduceMessage } from '../shard/cross-shard/messages/produce.ts'
import type { Asker } from '../shard/cross-shard/shard-channels.ts'
import type { PartitionRoute } from '../storage/routes.ts'
import { produceApi } from '../wire/generated/00-produce.ts'
import type { AwaitedAppend } from './awaited-append.ts'
import { AwaitedRecords } from './awaited-records.ts'
import { BatchWriter } from './batch-writer.ts'
import type { CallingPeer } from './calling-peer.ts'
import { appendError, type EngineError, RecordTooLargeError } from './errors.ts'
import { FlushGroup } from './flush-group.ts'
import type { RecordInput } from './records.ts'

const OPEN_BATCHES_MAX = 64
/** How often room is looked for while there is none: other threads give back what they were lent without a word. */
const ROOM_RETRY_MS = 1
/** How often they are asked to. */
const RELIEVE_RETRIES = 5
/** Records of a batch that share a reading of the clock, if they have no time of their own. */
const RECORDS_A_READING = 16
/** A writer that a single long record has made this much longer than a batch is not kept. */
const WRITER_KEPT_FACTOR = 4
/** A program waits for its promise as long as it likes. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

/** What partitions of one log have in common. */
export interface AppendLog {
  /** What a flush of now waits for. */
  group: FlushGroup
  readonly acks: number
  readonly batchBytesMax: number
}

/** A partition as appends know it. */
export interface AppendTarget {
  readonly log: AppendLog
  readonly route: PartitionRoute
  /** For messages: topic and number. */
  readonly name: string
  /** Where the partition ends, as far as answers have said. */
  acknowledgedOffset: number
  open: OpenBatch | null
  /** Resolves when the records that are awaited and found no room have their places; null if there are none. */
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
  peer: CallingPeer
  crc32c: Crc32c
  /** What a batch is sealed at. */
  batchBytes: number
  lingerMs: number
  metadataVersion: () => number
  wallMs: () => number
}

export class Appends {
  readonly #options: AppendsOptions
  readonly #request = new ProduceMessage()
  readonly answer = new ProduceAnswer()
  // Arrays, since batches come and go all the time: a Set takes a new table every so often, to which the old one points, and
  // what was open by then is kept with it until the next full collection.
  /** Oldest first. */
  readonly #open: OpenBatch[] = []
  readonly #sent: SentBatch[] = []
  readonly #sentPool: Pool<SentBatch> = new Pool(() => new SentBatch(this))
  readonly #writers: Pool<BatchWriter>
  /** A batch that is full found none. */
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

  /** False, and nothing has changed, when there is no room for the record now: `room` says when there is. */
  append(target: AppendTarget, record: RecordInput): boolean {
    const batch = this.#put(target, record, false)
    if (batch === null) return false
    this.#sealFull(batch)
    return true
  }

  /** The same for one of several records that are awaited together. */
  appendOf(awaited: AwaitedAppend, target: AppendTarget, record: RecordInput): boolean {
    const batch = this.#put(target, record, true)
    if (batch === null) return false
    this.#awaitedOf(batch).join(awaited, batch.writer.recordCount - 1)
    this.#sealFull(batch)
    return true
  }

  /** The same for a record that is awaited: the offset that it gets; null where there is no room. */
  appendAwaited(target: AppendTarget, record: RecordInput): Promise<number> | null {
    const batch = this.#put(target, record, true)
    if (batch === null) return null
    const offset = this.#awaitedOf(batch).offsetOf(batch.writer.recordCount - 1)
    this.#sealFull(batch)
    return offset
  }

  /** Resolves when a record is likely to find room: at once, as a rule. */
  room(): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    if (!this.#isShortOfRoom) return Promise.resolve()
    return new Promise<void>((resolve) => this.#roomWaiters.push(resolve)).then(() => {
      if (this.#failure !== null) throw this.#failure
    })
  }

  /** Hands over all that is open of the log; or, null, of all logs. What finds no room now follows when there is. */
  sealAll(log: AppendLog | null): void {
    for (const batch of this.#open.slice()) if (log === null || batch.target.log === log) this.seal(batch)
    this.#options.peer.publish()
  }

  /** Resolves when all that the log was given is as safe as it promises; what was refused of it rejects. */
  async flush(log: AppendLog): Promise<void> {
    if (this.#failure !== null) throw this.#failure
    const { group } = log
    log.group = new FlushGroup()
    this.sealAll(log)
    await group.done()
  }

  /** Takes no more, and hands over what it has: resolves when all of it is answered. */
  async settle(reason: EngineError): Promise<void> {
    this.#failure ??= reason
    this.sealAll(null)
    if (this.#open.length + this.#sent.length > 0) await new Promise<void>((resolve) => (this.#onSettled = resolve))
  }

  /** Something came from the shards. */
  onTick(): void {
    if (this.#isShortOfRoom) this.#retry()
  }

  /** Nothing is answered any more. */
  fail(reason: EngineError): void {
    this.#failure ??= reason
    for (const { group, awaited } of [...this.#open, ...this.#sent]) {
      group?.leave(reason)
      awaited?.reject(reason)
    }
    for (const { target } of this.#open) target.open = null
    this.#open.length = 0
    this.#sent.length = 0
    // It would keep the process.
    clearTimeout(this.#lingering as NodeJS.Timeout)
    this.#endRoom()
  }

  /** Hands the batch over, for `publish`; false when there is no room for it now: it follows when there is. */
  seal(batch: OpenBatch): boolean {
    const { peer, metadataVersion } = this.#options
    const { target, writer } = batch
    batch.isFull = true
    const bytes = writer.finish()
    const offset = peer.place(bytes)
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
    sent.block = peer.arena.blockOf(offset)
    sent.index = this.#sent.push(sent) - 1
    this.#forget(batch)
    const request = this.#request
    request.ticket = peer.peers.issueTicket(sent)
    request.handle = target.route.handle
    request.metadataVersion = metadataVersion()
    request.arena = peer.own
    request.block = sent.block
    request.offset = offset
    request.length = bytes.length
    request.acks = target.log.acks
    request.timeoutMs = TIMEOUT_MS_MAX
    request.apiVersion = produceApi.maxVersion
    peer.send(target.route.shard, request)
    return true
  }

  onAnswered(sent: SentBatch, error: number, baseOffset: number): void {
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
      // Records that were refused for what they are: they are still held.
      if (isOfRecords(error)) this.#options.peer.arena.release(sent.block)
      const refusal = appendError(isOfRecords(error) ? errorOfRecords(error) : error, target.name)
      group!.leave(refusal)
      awaited?.reject(refusal)
    }
    sent.group = null
    sent.awaited = null
    this.#sentPool.give(sent)
    if (this.#onSettled !== null && this.#open.length + this.#sent.length === 0) this.#onSettled()
  }

  /** The batch that the record is in now; null, and nothing has changed, when there is no room. */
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

  /** The batch leaves with others that are full by the end of this turn of the event loop. */
  #sealSoon(batch: OpenBatch): boolean {
    if (!this.seal(batch)) return false
    this.#options.peer.publishSoon()
    return true
  }

  /** Null when too many are open and the oldest finds no room. */
  #begin(target: AppendTarget, isAwaited: boolean): OpenBatch | null {
    if (this.#open.length >= OPEN_BATCHES_MAX && !this.#sealSoon(this.#open[0]!)) return null
    const writer = this.#writers.take()
    writer.begin(target.log.batchBytesMax)
    const batch: OpenBatch = { target, writer, group: target.log.group, isFull: false, awaited: null }
    batch.group.join()
    this.#open.push(batch)
    target.open = batch
    // A batch that is awaited leaves with this turn.
    if (!isAwaited) this.#linger()
    return batch
  }

  /** False if the record has no place beside those that are in the batch. Throws for one that has no place anywhere. */
  #add(batch: OpenBatch, record: RecordInput): boolean {
    const { writer, target } = batch
    try {
      // A reading of the clock takes as long as the record.
      if (writer.recordCount % RECORDS_A_READING === 0) writer.nowMs = this.#options.wallMs()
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

  /** For a batch with a record that is awaited: it leaves with this turn. */
  #awaitedOf(batch: OpenBatch): AwaitedRecords {
    if (batch.awaited !== null) return batch.awaited
    batch.awaited = new AwaitedRecords()
    if (!this.#isSealingAwaited) {
      this.#isSealingAwaited = true
      // Behind what this turn goes on to append: those whose records were answered together come back together.
      nextTick(this.#sealAwaited)
    }
    return batch.awaited
  }

  readonly #sealAwaited = (): void => {
    this.#isSealingAwaited = false
    for (const open of this.#open.slice()) if (open.awaited !== null) this.seal(open)
    this.#options.peer.publish()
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
    this.#options.peer.publish()
    if (this.#roomRetries++ % RELIEVE_RETRIES === 0) this.#options.peer.relieve()
    setTimeout(() => {
      this.#isLookingForRoom = false
      this.#retry()
    }, ROOM_RETRY_MS)
  }

  #retry(): void {
    for (const batch of this.#open.slice()) if (batch.isFull && !this.seal(batch)) return
    this.#options.peer.publish()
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

/** A batch on its way: lent to the shard until it answers. Pooled. */
class SentBatch implements Asker {
  readonly #owner: Appends
  target!: AppendTarget
  group: FlushGroup | null = null
  awaited: AwaitedRecords | null = null
  recordCount = 0
  block = 0
  /** Among those that are on their way. */
  index = 0

  constructor(owner: Appends) {
    this.#owner = owner
  }

  onAnswer(words: Int32Array, at: number): void {
    const { error, baseOffset } = this.#owner.answer.read(words, at)
    this.#owner.onAnswered(this, error, baseOffset)
  }
}
