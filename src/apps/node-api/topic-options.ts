// The options with which a program opens a topic.

import type { KeyHash } from '../../base/model/key-hashes.ts'
import type { SchemaChoice } from './schemas.ts'

/** The options of `Log.topic`. */
export interface LogTopicOptions {
  /** The number of partitions of a new topic. An existing topic must have at least as many. */
  readonly partitions?: number | undefined
  /** The replication factor of a new topic, by default the brokers'. An existing one must have at least as many. */
  readonly replicas?: number | undefined
  /**
   * The configs of a new topic, by Kafka's names: `retention.ms`, `cleanup.policy` … An existing topic must give at
   * least as much. It gets those that nobody has set.
   */
  readonly config?: Readonly<Record<string, string | number | boolean>> | undefined
  /** Encodes values by a schema of the registry. `true` takes the latest version of the subject `TOPIC-value`. */
  readonly schema?: boolean | SchemaChoice | undefined
  /**
   * The hash that gives a key its partition: `murmur2` as in Java's client, `crc32` as in librdkafka, or `fnv1a` as in
   * Sarama. The default is `murmur2`, unless the topic takes keys only by another hash.
   */
  readonly partitioner?: KeyHash | undefined
}
