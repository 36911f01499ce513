// The options with which a program opens a topic.

import { KnownNames } from '../../base/config/names.ts'
import type { KeyHash } from '../../base/model/key-hashes.ts'
import { InvalidTopicError } from '../../client/log/errors.ts'
import type { Notify } from '../../client/routing/retries.ts'
import type { SchemaChoice } from './schemas.ts'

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

/** @internal The configs of a topic that exists are not set. But a name that it cannot have must not pass for that. */
export function checkConfigNames(topic: string, config: object, known: readonly string[], notify: Notify): void {
  for (const name of Object.keys(config).filter((each) => !known.includes(each))) {
    const meant = new KnownNames(known).likelyMeant(name)
    if (meant !== undefined) throw new InvalidTopicError(`${topic} has no config ${name}: did you mean ${meant}?`)
    notify(`${topic} has no config ${name}`)
  }
}
