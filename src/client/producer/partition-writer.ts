// One partition of a producer. It turns the results of its queue into those of the program's records.
import { realClock } from '../../base/lib/real-env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { RefusedError } from '../client.ts'
import {
  AppendRefusedError,
  type EngineError,
  inDoubt,
  OffsetConflictError,
  RecordTooLargeError,
} from '../log/errors.ts'
import type { TopicPartition } from '../partitions.ts'
import { NO_LEADER } from '../routing/metadata.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import type { OutgoingBatch } from './outgoing-batch.ts'
import { isTooLarge, PartitionQueue, type QueueResults } from './partition-queue.ts'

type Settle = (batch: OutgoingBatch, result: number | EngineError) => void

export class PartitionWriter implements QueueResults<OutgoingBatch>, TopicPartition {
  readonly leaders: TopicLeaders
  readonly topic: string
  readonly partition: number
  readonly queue: PartitionQueue<OutgoingBatch> = new PartitionQueue(this)
  /** The broker that has the batches in flight. */
  sentTo = NO_LEADER
  /** A timeout counts from here, if the batch is older. */
  progressMs = 0
  /** Why the last attempt has failed; null after an acknowledgement. */
  lastError: Error | null = null
  isNotified = false
  readonly #settle: Settle

  constructor(leaders: TopicLeaders, partition: number, settle: Settle) {
    this.leaders = leaders
    this.topic = leaders.topic
    this.partition = partition
    this.#settle = settle
  }

  get leaderId(): number {
    return this.leaders.leadershipOf(this.partition).leaderId
  }

  /** Returns how long the oldest batch has waited without progress. */
  stalledMs(nowMs: number): number {
    return nowMs - Math.max(this.queue.oldest?.sinceMs ?? nowMs, this.progressMs)
  }

  giveUp(error: EngineError): void {
    this.#fail(this.queue.giveUp(), error)
  }

  giveUpAll(error: EngineError): void {
    while (this.queue.oldest !== undefined) this.giveUp(error)
  }

  onWritten(batch: OutgoingBatch, baseOffset: number): void {
    this.progressMs = realClock.nowMs()
    this.lastError = null
    this.isNotified = false
    this.#settle(batch, baseOffset)
  }

  onFailed(batch: OutgoingBatch, errorCode: number, endOffset: number): void {
    const { name } = batch.whole.target
    if (errorCode === ErrorCode.OffsetOutOfRange)
      this.#fail(batch, new OffsetConflictError(name, batch.expectedOffset, endOffset))
    else if (isTooLarge(errorCode)) {
      const limit = errorCode === ErrorCode.MessageTooLarge ? 'max.message.bytes' : 'segment.bytes'
      const what = `a ${batch.recordCount === 1 ? 'record' : 'batch'} of ${batch.byteLength} bytes`
      const cause = new RefusedError(errorCode, `${this.topic} rejects ${what}: it exceeds ${limit}`)
      this.#fail(batch, new RecordTooLargeError(cause.message, { cause }))
    } else this.#fail(batch, this.refusal(this.lastError ?? new RefusedError(errorCode, null)))
  }

  refusal(cause: Error): EngineError {
    return new AppendRefusedError(`${this.topic}-${this.partition}: ${cause.message}`, { cause })
  }

  split(batch: OutgoingBatch): OutgoingBatch[] {
    const { log } = batch.whole.target
    log.batchBytes = Math.min(log.batchBytes, batch.byteLength >> 1)
    return batch.halves()
  }

  #fail(batch: OutgoingBatch, error: EngineError): void {
    this.#settle(batch, batch.isInDoubt ? inDoubt(error) : error)
  }
}
