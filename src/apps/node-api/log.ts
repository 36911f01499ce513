// The calls that the engine and a connected cluster share.

import type { LogAdmin } from './admin/admin.ts'
import type { CloseOptions } from './close-options.ts'
import type { Consumer } from './consumer.ts'
import type { BatchOptions, ConsumedBatch, ConsumeOptions } from './consuming.ts'
import type { DeliveredRecord } from './delivered.ts'
import type { FeatureLogCalls } from './features.ts'
import type { Handler } from './member-options.ts'
import type { Topic } from './topic.ts'
import type { LogTopicOptions } from './topic-options.ts'
import type { Transaction, TransactionOptions } from './transaction.ts'
import type { Decoded, JsonOptions, TopicArguments } from './values.ts'
import type { Job } from './work/job.ts'
import type { WorkOptions } from './work/work-options.ts'

/** The counters of the records that a log has sent or appended, since it was opened. */
export interface LogStats {
  /** The records that are stored. */
  readonly acknowledged: number
  /** The records that were taken, and have failed afterwards. */
  readonly failed: number
  /** The records that have no result yet. */
  readonly pending: number
}

/** An `Engine`, or what `connect` returns. Code that takes a `Log` runs on both. */
export interface Log extends FeatureLogCalls {
  /** Manages topics, configs, groups and offsets. */
  readonly admin: LogAdmin
  /** The same call with the option `json`. */
  topic<Value = unknown>(name: string, options: LogTopicOptions & JsonOptions<Value>): Promise<Topic<Value>>
  /** Opens a topic, and creates it if needed. */
  topic<Value = Uint8Array | string>(
    name: string,
    ...options: TopicArguments<LogTopicOptions, Value>
  ): Promise<Topic<Value>>
  /** The same call with the option `json`. */
  consume<Value = unknown>(
    options: ConsumeOptions & JsonOptions<Value>,
    handler: Handler<DeliveredRecord<Value>>,
  ): Consumer
  /** Joins a consumer group, and calls the handler for each record. A handler that throws is called again. */
  consume<Value = Buffer>(options: ConsumeOptions & Decoded<Value>, handler: Handler<DeliveredRecord<Value>>): Consumer
  /** The same call with the option `json`. */
  consumeBatches<Value = unknown>(
    options: BatchOptions & JsonOptions<Value>,
    handler: Handler<ConsumedBatch<Value>>,
  ): Consumer
  /** Works like `consume`, and passes all that is fetched of a partition at once. */
  consumeBatches<Value = Buffer>(
    options: BatchOptions & Decoded<Value>,
    handler: Handler<ConsumedBatch<Value>>,
  ): Consumer
  /** The same call with the option `json`. */
  work<Value = unknown>(options: WorkOptions & JsonOptions<Value>, handler: Handler<Job<Value>>): Consumer
  /** Joins a share group. A handler that returns accepts its job, and one that throws releases it. */
  work<Value = Buffer>(options: WorkOptions & Decoded<Value>, handler: Handler<Job<Value>>): Consumer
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
  /** Returns the counters of the records that were sent or appended. */
  stats(): LogStats
  /** Closes the consumers, and waits for transactions and unacknowledged records. It is safe to call this twice. */
  close(options?: CloseOptions): Promise<void>
}
