// One broker's view of the cluster, in the shapes that the shard's classes need. Each broker learns of changes at its
// own time.
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { PartitionImage, TopicImage } from '../../../src/cluster/metadata/topics.ts'
import { Routes } from '../../../src/storage/shard-storage/routes.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import type { Leadership, Partition } from './partitions.ts'

/** Every broker is a replica of every partition. */
const ALL = [1, 2, 3]

interface KnownTopic extends Omit<TopicImage, 'partitions'> {
  readonly partitions: PartitionImage[]
}

export class Metadata {
  readonly features = new Map<string, number>()
  readonly routes = new Routes(1)
  readonly image: MetadataImage
  readonly #topics = new Map<string, KnownTopic>()

  /** Starts with the current state. `isAlive` returns whether a broker responds. */
  constructor(partitions: readonly Partition[], level: number, isAlive: (id: number) => boolean) {
    this.features.set('transaction.version', level)
    for (const partition of partitions) this.#add(partition)
    const { features } = this
    const byName = (name: string) => this.#topics.get(name)
    const byId = (id: string) => [...this.#topics.values()].find(({ topicId }) => topicId === id)
    const topics = {
      byName,
      byId,
      shownByName: byName,
      partitionCountOf: (topic?: KnownTopic) => topic?.partitions.length ?? 0,
      internalPartitions: (name: string) => byName(name)?.partitions ?? [],
    }
    this.image = {
      features,
      topics,
      configs: new MetadataImage().configs,
      // Every partition has several replicas here, so no broker's epoch matters.
      brokers: { isAlive, get: () => undefined },
    } as unknown as MetadataImage
  }

  topic(name: string): TopicImage {
    return this.#topics.get(name)!
  }

  /** Returns false if the broker already has this leader epoch or a newer one. */
  learn({ topic, number }: Partition, { leader, leaderEpoch }: Leadership): boolean {
    const { partitions } = this.#topics.get(topic)!
    if (partitions[number]!.leaderEpoch >= leaderEpoch) return false
    partitions[number] = { ...partitions[number]!, leader, leaderEpoch }
    return true
  }

  #add({ topic: name, number, leader, leaderEpoch }: Partition): void {
    let topic = this.#topics.get(name)
    if (topic === undefined) {
      topic = { name, topicId: uuid(this.#topics.size + 1), partitions: [] } as KnownTopic
      this.#topics.set(name, topic)
      this.routes.addTopic(topic)
    }
    // The leader stands for the whole ISR.
    topic.partitions.push({ leader, leaderEpoch, replicas: ALL, isr: [] } as unknown as PartitionImage)
    this.routes.addPartition(topic, number)
  }
}
