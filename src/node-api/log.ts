// The calls that the engine and a connected cluster share.
import type { Consumer, Handler } from './consumer.ts'
import type { BatchOptions, ConsumedBatch, ConsumedRecord, ConsumeOptions } from './consuming.ts'
import type { SchemaChoice } from './schemas.ts'
import type { Topic } from './topic.ts'
import type { Transaction, TransactionOptions } from './transaction.ts'
import type { Job, WorkOptions } from './working.ts'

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
  /** Commits what the body sends when it returns, and aborts that if it throws. Transactions of one id run one at a time. */
  transaction<Result>(
    id: string,
    body: (tx: Transaction) => Result | Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result>
  /** Resolves when there is room for more records. */
  ready(): Promise<void>
  /** Closes the consumers, and waits for transactions and unacknowledged records. It is safe to call this twice. */
  close(): Promise<void>
}
