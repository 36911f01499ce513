// The topics that `Broker.start` and `Cluster.start` create.
import { checkOptions } from '../../base/config/options.ts'
import { BROKER_DEFAULT } from '../../base/model/protocol-values.ts'

/** A topic with more than a name. What it leaves out has the broker's default. */
export interface TopicSpec {
  /** The topic's name. */
  readonly name: string
  /** The default is `num.partitions`. */
  readonly partitions?: number
  /** The default is `default.replication.factor`. */
  readonly replicationFactor?: number
  /** Topic configs by Kafka's names, such as `{ 'cleanup.policy': 'compact' }`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
}

/** A topic's name, or its description. */
export type GivenTopic = string | TopicSpec

/** @internal Throws a TypeError that names the call, and says what is wrong with its topics. */
export function checkTopics(call: string, topics: unknown): void {
  if (!Array.isArray(topics)) throw new TypeError(`${call}: topics is not an array`)
  for (const topic of topics.filter((each) => typeof each !== 'string')) {
    checkOptions(`a topic of ${call}`, topic, {
      name: ['string'],
      partitions: ['number'],
      replicationFactor: ['number'],
      config: ['object'],
    })
    if (topic.name === undefined) throw new TypeError(`a topic of ${call} has no name`)
    if (![topic.partitions, topic.replicationFactor].every((count = 1) => Number.isInteger(count) && count > 0))
      throw new TypeError(`${call}: partitions and replicationFactor of ${topic.name} must be whole numbers above 0`)
  }
}

/** @internal */
export function newTopics(topics: readonly GivenTopic[]) {
  return topics.map((topic) => {
    const {
      name,
      partitions = BROKER_DEFAULT,
      replicationFactor = BROKER_DEFAULT,
      config = {},
    } = typeof topic === 'string' ? { name: topic } : topic
    const configs = Object.entries(config).map(([name, value]) => ({ name, value: `${value}` }))
    return { name, partitionCount: partitions, replicationFactor, assignments: [], configs }
  })
}
