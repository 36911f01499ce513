// An idempotent producer for one partition that behaves as Apache Kafka's Java producer: it retries a batch with the
// same sequence number until it is acknowledged. After a failure it sends one batch at a time, the oldest first, until
// all that failed are through.
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ProduceResponse, produceApi, readProduceResponse } from '../../../src/base/wire/generated/00-produce.ts'
import { type Client, PRODUCE_BY_NAME, writeProduce } from '../../kit/client.ts'
import type { ClientHistory } from '../../kit/client-history.ts'
import { initProducerId, recordBatch } from '../lib/records.ts'
import { type Brokers, backoffMs, Leadership, type PartitionOptions, withTimeout } from './leadership.ts'

const TRACE_EVENTS_MAX = 30
const FOREVER = Number.POSITIVE_INFINITY
const STALE_METADATA = new Set<number>([
  ...[ErrorCode.UnknownTopicOrPartition, ErrorCode.LeaderNotAvailable, ErrorCode.NotLeaderOrFollower],
  ...[ErrorCode.KafkaStorageError, ErrorCode.FencedLeaderEpoch],
])
const RETRIABLE = new Set<number>([
  ...[...STALE_METADATA, ErrorCode.RequestTimedOut, ErrorCode.UnknownLeaderEpoch],
  ...[ErrorCode.NotEnoughReplicas, ErrorCode.NotEnoughReplicasAfterAppend],
])

export interface ProducerOptions extends PartitionOptions {
  readonly history: ClientHistory
  readonly inFlightMax: number
  /** The least time between two batches. */
  readonly intervalMs: number
  readonly keyBytes?: number
  /** The topic may lose acknowledged records. The producer then continues with a new producer id. */
  readonly isLossy?: boolean
}

interface Batch {
  readonly value: string
  sequence: number
  attempt: number
  failures: number
  leaderEpoch: number
  retryAtMs: number
  isInFlight: boolean
}

export class Producer {
  /** `TOPIC-PARTITION`. */
  readonly name: string
  readonly leadership: Leadership
  readonly unexpectedErrors: string[] = []
  intervalMs: number
  acknowledgedCount = 0
  /** The broker that has sent the last acknowledgement. */
  acknowledgedBy = -1
  readonly #options: ProducerOptions
  #identity: { producerId: number; producerEpoch: number } | null = null
  #sequence = 0
  #sentCount = 0
  /** The unacknowledged batches, in the order of their sequence numbers. */
  readonly #pending: Batch[] = []
  #isStopped = false
  #isAbandoned = false
  #done = Promise.resolve()
  #wake = () => {}
  #nextAtMs = 0
  #acknowledgedAtMs = 0
  #gap = { startedMs: 0, longestMs: 0, events: [] as string[] }

  constructor(brokers: Brokers, options: ProducerOptions) {
    this.name = `${options.topic}-${options.partition}`
    this.intervalMs = options.intervalMs
    this.#options = options
    this.leadership = new Leadership(brokers, options, (event) => this.#trace(event))
  }

  run(): void {
    this.#acknowledgedAtMs = performance.now()
    this.#done = this.#run()
  }

  /** Sends no new batch. Resolves to whether all batches were acknowledged in time. */
  async stop(timeoutMs: number): Promise<boolean> {
    this.#isStopped = true
    this.#wake()
    const isDone = await Promise.race([this.#done.then(() => true), sleep(timeoutMs, false, { ref: false })])
    this.#isAbandoned = true
    this.#wake()
    this.leadership.close()
    return isDone
  }

  /** Changes `intervalMs`, and sends the next batch at once. A pause so far does not count as a gap. */
  setInterval(intervalMs: number): void {
    this.intervalMs = intervalMs
    this.#nextAtMs = 0
    if (this.#pending.length === 0) this.#acknowledgedAtMs = performance.now()
    this.#wake()
  }

  /** Resets `gapMs` and `trace`. */
  beginGap(): void {
    this.#gap = { startedMs: performance.now(), longestMs: 0, events: [] }
  }

  /** The longest time without an acknowledgement, including the present wait. */
  get gapMs(): number {
    return Math.max(this.#gap.longestMs, performance.now() - this.#acknowledgedAtMs)
  }

  /** The first errors and leader changes, each with its time in milliseconds. */
  get trace(): string {
    return this.#gap.events.join('; ')
  }

  #trace(event: string): void {
    const { events, startedMs } = this.#gap
    if (events.length < TRACE_EVENTS_MAX) events.push(`${(performance.now() - startedMs).toFixed(0)}: ${event}`)
  }

  async #run(): Promise<void> {
    while (!this.#isAbandoned && (!this.#isStopped || this.#pending.length > 0)) {
      const client = await this.leadership.connect(() => this.#isAbandoned)
      if (client === null) return
      this.#identity ??= await withTimeout(client, initProducerId(client)).catch(() => null)
      if (this.#identity === null) await sleep(backoffMs(0, this.#options.random))
      else await this.#wait(this.#sendNext(client))
    }
  }

  /** Sends a batch if one is due. Returns how long to wait unless a response arrives. */
  #sendNext(client: Client): number {
    const nowMs = performance.now()
    if (this.#pending.some(({ failures }) => failures > 0)) {
      const oldest = this.#pending[0]!
      if (oldest.isInFlight) return FOREVER
      // A retry to a new leader needs no backoff.
      const waitMs = this.leadership.leaderEpoch > oldest.leaderEpoch ? 0 : oldest.retryAtMs - nowMs
      if (waitMs <= 0) this.#send(client, oldest)
      return waitMs
    }
    if (this.#isStopped || this.#pending.length >= this.#options.inFlightMax) return FOREVER
    if (nowMs < this.#nextAtMs) return this.#nextAtMs - nowMs
    this.#nextAtMs = nowMs + this.intervalMs
    const state = { attempt: 0, failures: 0, leaderEpoch: -1, retryAtMs: 0, isInFlight: false }
    const batch = { value: `${this.name}:${this.#sentCount++}`, sequence: this.#sequence++, ...state }
    this.#pending.push(batch)
    this.#options.history.sending(this.name, this.name, batch.value)
    this.#send(client, batch)
    return 0
  }

  async #send(client: Client, batch: Batch): Promise<void> {
    const { topic, partition, keyBytes = 0 } = this.#options
    const { leaderId, leaderEpoch } = this.leadership
    const attempt = ++batch.attempt
    batch.isInFlight = true
    batch.leaderEpoch = leaderEpoch
    const keys = keyBytes > 0 ? [Buffer.alloc(keyBytes, 'k')] : []
    const bytes = recordBatch([batch.value], { ...this.#identity, baseSequence: batch.sequence, keys })
    const request = client.request(produceApi.key, PRODUCE_BY_NAME, writeProduce(topic, [[partition, bytes]]))
    const reader = await withTimeout(client, request).catch((error) => {
      this.#trace(`node ${leaderId}: ${error.message}`)
      this.leadership.requestUpdate()
      return null
    })
    // A new producer id makes the responses to earlier attempts void.
    if (attempt === batch.attempt) {
      if (reader === null) this.#retry(batch)
      else this.#onResponse(batch, readProduceResponse(reader, PRODUCE_BY_NAME, new ProduceResponse()), leaderId)
    }
    this.#wake()
  }

  #onResponse(batch: Batch, { responses }: ProduceResponse, from: number): void {
    const { errorCode, baseOffset, currentLeader } = responses.at(0).partitionResponses.at(0)
    const isOutOfOrder = errorCode === ErrorCode.OutOfOrderSequenceNumber
    const isOldest = batch === this.#pending[0]
    if (errorCode === ErrorCode.None) this.#acknowledge(batch, baseOffset, from)
    else if (errorCode === ErrorCode.DuplicateSequenceNumber) this.#acknowledge(batch, -1, from)
    else if (isOutOfOrder && isOldest && this.#options.isLossy) this.#resetIdentity()
    else {
      const { leaderId, leaderEpoch } = currentLeader
      this.#trace(`node ${from}: error ${errorCode}, leader ${leaderId} in epoch ${leaderEpoch}`)
      // All batches behind a failed one are out of order.
      if (!RETRIABLE.has(errorCode) && !(isOutOfOrder && !isOldest))
        this.unexpectedErrors.push(`${batch.value} got error ${errorCode} from node ${from}`)
      if (STALE_METADATA.has(errorCode)) this.leadership.requestUpdate()
      this.leadership.update(leaderId, leaderEpoch)
      this.#retry(batch)
    }
  }

  #acknowledge(batch: Batch, offset: number, from: number): void {
    this.#options.history.acknowledged(this.name, batch.value, offset)
    this.#pending.splice(this.#pending.indexOf(batch), 1)
    if (from !== this.acknowledgedBy) this.#trace(`acknowledged by node ${from}`)
    this.#gap.longestMs = this.gapMs
    this.#acknowledgedAtMs = performance.now()
    this.acknowledgedBy = from
    this.acknowledgedCount++
  }

  #retry(batch: Batch): void {
    batch.isInFlight = false
    batch.retryAtMs = performance.now() + backoffMs(batch.failures++, this.#options.random)
  }

  /** The log has lost earlier batches, so the pending ones start a new sequence. */
  #resetIdentity(): void {
    this.#identity = null
    this.#sequence = 0
    for (const batch of this.#pending) {
      batch.sequence = this.#sequence++
      batch.attempt++
      this.#retry(batch)
    }
  }

  async #wait(ms: number): Promise<void> {
    if (ms <= 0) return
    let timer: NodeJS.Timeout | undefined
    await new Promise<void>((resolve) => {
      this.#wake = resolve
      if (ms !== FOREVER) timer = setTimeout(resolve, ms)
    })
    clearTimeout(timer)
  }
}
