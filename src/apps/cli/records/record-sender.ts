// The command's use of the producer: it counts the records, and stops at the first that fails.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { RefusedError } from '../../../client/client.ts'
import { AppendRefusedError, type EngineError, RecordTooLargeError } from '../../../client/log/errors.ts'
import { IdempotentIdentity } from '../../../client/producer/identity.ts'
import { accumulatorWithin, Sender } from '../../../client/producer/sender.ts'
import type { TopicTargets } from '../../../client/producer/topic-targets.ts'
import type { RecordHeader } from '../../../client/records.ts'
import { Failures, RETRY_TIMEOUT_MS } from '../../../client/routing/retries.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { InputError } from '../terminal.ts'

const UNWRITTEN_BYTES_MAX = 16 << 20

export interface OutgoingRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
  /** The default is the present time. */
  readonly timestampMs?: number | undefined
  /** Null leaves the choice to the sender. */
  readonly partition: number | null
}

export class RecordSender {
  writtenCount = 0
  /** These records were sent, and no response says whether they are written. */
  uncertainCount = 0
  readonly #targets: TopicTargets
  /** It is aborted with the first failure that is not retried. */
  readonly #failing: AbortController

  static async start(leaders: TopicLeaders, failing: AbortController, codec: number): Promise<RecordSender> {
    const identity = new IdempotentIdentity(leaders.router)
    await new Failures('a producer id', leaders.router.notify).retry(failing.signal, () => identity.prepare([]))
    return new RecordSender(leaders, identity, failing, codec)
  }

  private constructor(leaders: TopicLeaders, identity: IdempotentIdentity, failing: AbortController, codec: number) {
    const onSettled = (recordCount: number, failure: EngineError | null) => {
      if (failure === null) this.writtenCount += recordCount
      else failing.abort(failure.cause ?? new InputError(failure.message))
      if (failure?.mayBeWritten) this.uncertainCount += recordCount
    }
    const accumulator = accumulatorWithin(Number.POSITIVE_INFINITY, UNWRITTEN_BYTES_MAX)
    const sender = new Sender(
      { router: leaders.router, accumulator, codec, timeoutMs: RETRY_TIMEOUT_MS, onSettled },
      identity,
    )
    failing.signal.addEventListener('abort', () => sender.stop(new AppendRefusedError('an earlier record has failed')))
    this.#targets = sender.targetsOf(leaders)
    this.#failing = failing
  }

  add({ key, value, headers, timestampMs, partition }: OutgoingRecord): void {
    const targets = this.#targets
    if (partition !== null && partition >= targets.sinks.partitionCount())
      throw new RefusedError(ErrorCode.UnknownTopicOrPartition, `${targets.sinks.name} has no partition ${partition}`)
    const target = partition === null ? targets.ofKey(key) : targets.at(partition)
    try {
      targets.accumulator.put(target, { key, value, headers, timestamp: timestampMs })
    } catch (error) {
      throw error instanceof RecordTooLargeError ? new RefusedError(ErrorCode.MessageTooLarge, error.message) : error
    }
  }

  /** Resolves when more records may come. */
  room(): Promise<void> {
    return this.#targets.accumulator.room()
  }

  /**
   * Resolves when every record is written. Before it rejects, the batches in flight get their responses, so the counts
   * are final.
   */
  async end(): Promise<void> {
    await this.#targets.flush().finally(() => this.#failing.signal.throwIfAborted())
  }
}
