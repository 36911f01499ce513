// The write side of the engine. It places closed batches in the arena, lends each to the partition's shard by one
// message, and handles the response.
//
// Owner: the calling thread. If the arena is full, batches wait in order until the shards release memory. They count
// against the accumulator's budget: that is the back-pressure, which `append` reports.

import type { Crc32c } from '../../base/lib/crc32c.ts'
import { Pool } from '../../base/lib/pool.ts'
import { Queue } from '../../base/lib/queue.ts'
import { nextTick, setTimeout } from '../../base/lib/timers.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { produceApi } from '../../base/wire/generated/00-produce.ts'
import { sealBatch } from '../../base/wire/record-batch.ts'
import { appendError, type EngineError, OffsetConflictError } from '../../client/log/errors.ts'
import { Accumulator } from '../../client/producer/accumulator.ts'
import type { Batch, BatchSink } from '../../client/producer/batch.ts'
import { errorOnWire, isRecordError } from '../../server/api/record-errors.ts'
import { ProduceMessage, ProduceResponseMessage } from '../../server/shard/cross-shard/messages/produce.ts'
import type { Requester } from '../../server/shard/cross-shard/shard-channels.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'
import type { CallerChannels } from './caller-channels.ts'

/** A full arena is polled at this interval, since other threads release memory without a message. */
const ROOM_RETRY_MS = 1
/** After this many polls, the shards are asked to drain. */
const RELIEVE_RETRIES = 5
const IN_FLIGHT_MAX = 16
/** An append has no timeout. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

export interface AppendsOptions {
  caller: CallerChannels
  crc32c: Crc32c
  arenaBytes: number
  batchBytes: number
  lingerMs: number
  metadataVersion: () => number
}

type Waiting = [batch: Batch, bytes: Buffer, route: PartitionRoute, acks: number]

export class Appends {
  readonly accumulator: Accumulator
  readonly response = new ProduceResponseMessage()
  readonly #options: AppendsOptions
  readonly #request = new ProduceMessage()
  readonly #waiting = new Queue<Waiting>()
  readonly #sent: SentBatch[] = []
  readonly #sentPool: Pool<SentBatch> = new Pool(() => new SentBatch(this))
  #roomRetries = 0
  #isLookingForRoom = false
  #failure: EngineError | null = null

  constructor(options: AppendsOptions) {
    this.#options = options
    const { caller, arenaBytes, batchBytes, lingerMs } = options
    const roomBytes = Math.max(arenaBytes / 8, batchBytes * 8)
    this.accumulator = new Accumulator({
      roomBytes,
      batchBytes,
      lingerMs,
      bytesMax: roomBytes + arenaBytes,
      inFlightMax: IN_FLIGHT_MAX,
      // Callers that were acknowledged together have appended again by then.
      soon: nextTick,
      publish: () => this.#failure === null && caller.publish(),
    })
  }

  sinkOf(route: PartitionRoute, acksOf: () => number): BatchSink {
    return (batch, bytes) => {
      if (this.#failure !== null) return this.accumulator.settle(batch, this.#failure)
      const acks = acksOf()
      sealBatch(bytes, this.#options.crc32c)
      if (this.#waiting.length === 0 && this.#send(batch, bytes, route, acks)) return
      this.#waiting.push([batch, Buffer.from(bytes), route, acks])
      this.#lookForRoom()
    }
  }

  /** Messages came from the shards, which may have released memory. */
  onTick(): void {
    if (this.#waiting.length === 0) return
    while (this.#waiting.length > 0 && this.#send(...this.#waiting.peek()!)) this.#waiting.shift()
    this.#options.caller.publish()
    if (this.#waiting.length > 0) this.#lookForRoom()
    else this.#roomRetries = 0
  }

  /** Rejects everything that is pending, since no more responses will come. */
  fail(reason: EngineError): void {
    this.#failure ??= reason
    this.accumulator.refuse(reason)
    for (const { batch } of this.#sent.splice(0)) this.accumulator.settle(batch!, reason)
    while (this.#waiting.length > 0) this.accumulator.settle(this.#waiting.shift()![0], reason)
  }

  onResponded(sent: SentBatch, error: number, baseOffset: number): void {
    const batch = sent.batch!
    const last = this.#sent.pop()!
    if (last !== sent) {
      this.#sent[sent.index] = last
      last.index = sent.index
    }
    // The shard has not released a batch that it rejected for its records.
    if (isRecordError(error)) this.#options.caller.arena.release(sent.block)
    sent.batch = null
    this.#sentPool.give(sent)
    this.accumulator.settle(batch, resultOf(batch, errorOnWire(error), baseOffset))
  }

  /** Returns false if the arena has no room now. */
  #send(batch: Batch, bytes: Buffer, route: PartitionRoute, acks: number): boolean {
    const { caller, metadataVersion } = this.#options
    const offset = caller.place(bytes)
    if (offset < 0) return false
    this.accumulator.release(batch)
    const sent = this.#sentPool.take()
    sent.batch = batch
    sent.block = caller.arena.blockOf(offset)
    sent.index = this.#sent.push(sent) - 1
    const request = this.#request
    request.ticket = caller.channels.issueTicket(route.shard, sent)
    request.handle = route.handle
    request.metadataVersion = metadataVersion()
    request.arena = caller.own
    request.block = sent.block
    request.offset = offset
    request.length = bytes.length
    request.acks = acks
    request.timeoutMs = TIMEOUT_MS_MAX
    request.apiVersion = produceApi.maxVersion
    request.expectedOffset = batch.expectedOffset
    caller.send(route.shard, request)
    return true
  }

  #lookForRoom(): void {
    if (this.#isLookingForRoom) return
    this.#isLookingForRoom = true
    this.#options.caller.publish()
    if (this.#roomRetries++ % RELIEVE_RETRIES === 0) this.#options.caller.relieve()
    setTimeout(() => {
      this.#isLookingForRoom = false
      this.onTick()
    }, ROOM_RETRY_MS)
  }
}

function resultOf({ target, expectedOffset }: Batch, error: number, offset: number): number | EngineError {
  if (error === ErrorCode.None) return offset
  if (error === ErrorCode.OffsetOutOfRange) return new OffsetConflictError(target.name, expectedOffset, offset)
  return appendError(error, target.name)
}

/** A batch in flight, which is lent to the shard until its response. The objects are pooled. */
class SentBatch implements Requester {
  readonly #owner: Appends
  batch: Batch | null = null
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
