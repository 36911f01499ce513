// The calls that the engine and a connected cluster share.

import type { KeyHash } from '../../base/model/key-hashes.ts'
import type { LogAdmin } from './admin/admin.ts'
import type { CloseOptions } from './close-options.ts'
import type { Consumer } from './consumer.ts'
import type { BatchOptions, ConsumedBatch, ConsumeOptions } from './consuming.ts'
import type { DeliveredRecord } from './delivered.ts'
import type { Handler } from './member-options.ts'
import type { SchemaChoice } from './schemas.ts'
import type { Topic } from './topic.ts'
import type { Transaction, TransactionOptions } from './transaction.ts'
import type { Decoded, JsonOptions, TopicArguments } from './values.ts'
import type { Job } from './work/job.ts'
import type { WorkOptions } from './work/working.ts'

/** The counters of the records that a log has sent or appended, since it was opened. */
export interface LogStats {
  /** The records that are stored. */
  readonly acknowledged: number
  /** The records that were taken, and have failed afterwards. */
  readonly failed: number
  /** The records that have no result yet. */
  readonly pending: number
}

/** The options of `Log.topic`. */
export interface LogTopicOptions {
  /** The number of partitions of a new topic. An existing topic must have at least as many. */
  readonly partitions?: number | undefined
  /** The replication factor of a new topic. The default is the brokers'. An engine always keeps one copy. */
  readonly replicas?: number | undefined
  /** The configs of a new topic, by Kafka's names: `retention.ms`, `cleanup.policy` … */
  readonly config?: Readonly<Record<string, string | number | boolean>> | undefined
  /** Encodes values by a schema of the registry. `true` takes the latest version of the subject `TOPIC-value`. */
  readonly schema?: boolean | SchemaChoice | undefined
  /**
   * The hash that gives a key its partition: `murmur2` as in Java's client, `crc32` as in librdkafka, or `fnv1a` as in
   * Sarama. The default is `murmur2`, unless the topic takes keys only by another hash.
   */
  readonly partitioner?: KeyHash | undefined
}

/** An `Engine`, or what `connect` returns. Code that takes a `Log` runs on both. */
export interface Log {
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
