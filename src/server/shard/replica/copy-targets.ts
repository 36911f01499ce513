// Knows which brokers are receiving a copy for a reassignment, anywhere in the cluster.
//
// Owner: the shard. It keeps an entry for each partition that has adding replicas, and nothing for the others.
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'

export class CopyTargets implements ImageListener {
  readonly #reassigned = new Map<TopicImage, Set<number>>()
  /** It is null when a reassignment has changed since it was last computed. */
  #brokerIds: Set<number> | null = null

  has(brokerId: number): boolean {
    this.#brokerIds ??= this.#collect()
    return this.#brokerIds.has(brokerId)
  }

  partitionAdded(topic: TopicImage, partition: number): void {
    this.partitionChanged(topic, partition)
  }

  partitionChanged(topic: TopicImage, partition: number): void {
    const partitions = this.#reassigned.get(topic)
    if (topic.partitions[partition]!.addingReplicas.length > 0) {
      this.#reassigned.set(topic, (partitions ?? new Set<number>()).add(partition))
      this.#brokerIds = null
    } else if (partitions?.delete(partition)) {
      if (partitions.size === 0) this.#reassigned.delete(topic)
      this.#brokerIds = null
    }
  }

  topicDeleted(topic: TopicImage): void {
    if (this.#reassigned.delete(topic)) this.#brokerIds = null
  }

  #collect(): Set<number> {
    const brokerIds = new Set<number>()
    for (const [topic, partitions] of this.#reassigned)
      for (const partition of partitions)
        for (const id of topic.partitions[partition]!.addingReplicas) brokerIds.add(id)
    return brokerIds
  }
}
