// The calls that the engine and a connected cluster share.
import { checkOptions, checkWholeNumber } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import type { Consumer } from './consumer.ts'
import type { BatchOptions, ConsumedBatch, ConsumeOptions } from './consuming.ts'
import type { ConsumedRecord } from './delivered.ts'
import type { Job } from './job.ts'
import type { Handler } from './member-options.ts'
import type { SchemaChoice } from './schemas.ts'
import type { Topic } from './topic.ts'
import type { Transaction, TransactionOptions } from './transaction.ts'
import type { WorkOptions } from './working.ts'

/** The options of `Log.close`. */
export interface CloseOptions {
  /**
   * After this time it waits no longer, and rejects if anything was left undone. Handlers are aborted two seconds
   * earlier, or at half of a shorter limit, so that what they have finished can be committed.
   */
  readonly timeoutMs?: number
}

/** The counters of the records that a log has sent or appended, since it was opened. */
export interface LogStats {
  /** The records that are stored. */
  readonly acknowledged: number
  /** The records that were taken, and have failed afterwards. */
  readonly failed: number
  /** The records that have no result yet. */
  readonly pending: number
}

/** @internal A listener such as `process.on('SIGTERM', close)` passes other arguments than options. */
export function closeTimeoutOf(options: CloseOptions | undefined): number | undefined {
  if (typeof options !== 'object' || options === null) return undefined
  if (options.timeoutMs === undefined) return undefined
  checkOptions('close', options, { timeoutMs: null })
  checkWholeNumber('timeoutMs', options.timeoutMs, 0, TIMER_MS_MAX)
  return options.timeoutMs
}

/** The options of `Log.topic`. */
export interface LogTopicOptions {
  /** The number of partitions of a new topic. An existing topic must have as many. */
  readonly partitions?: number
  /** The configs of a new topic, by Kafka's names: `retention.ms`, `cleanup.policy` … */
  readonly config?: Readonly<Record<string, string | number | boolean>>
  /** Encodes values by a schema of the registry. `true` takes the latest version of the subject `TOPIC-value`. */
  readonly schema?: boolean | SchemaChoice
}

/** An `Engine`, or what `connect` returns. Code that takes a `Log` runs on both. */
export interface Log {
  /** Opens a topic, and creates it if needed. */
  topic<Value = Uint8Array | string>(name: string, options?: LogTopicOptions): Promise<Topic<Value>>
  /** Joins a consumer group, and calls the handler for each record. A handler that throws is called again. */
  consume<Value = Buffer>(options: ConsumeOptions, handler: Handler<ConsumedRecord<Value>>): Consumer
  /** Works like `consume`, and passes all that is fetched of a partition at once. */
  consumeBatches<Value = Buffer>(options: BatchOptions, handler: Handler<ConsumedBatch<Value>>): Consumer
  /** Joins a share group. A handler that returns accepts its job, and one that throws releases it. */
  work<Value = Buffer>(options: WorkOptions, handler: Handler<Job<Value>>): Consumer
  /**
   * Commits what the body sends when it returns, and aborts that if it throws. Transactions of one id run one at a
   * time.
   */
  transaction<Result>(
    id: string,
    body: (tx: Transaction) => Result | Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result>
  /** Resolves when there is room for more records. */
  ready(): Promise<void>
  /** Closes the consumers, and waits for transactions and unacknowledged records. It is safe to call this twice. */
  close(options?: CloseOptions): Promise<void>
}
