// Counts the partitions that this broker leads, with or without an open log. It follows the changes of the metadata, so
// that a load report need not visit the partitions of the whole cluster.
//
// Owner: the control thread.
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'

export class LedPartitions implements ImageListener {
  count = 0
  readonly #nodeId: number
  readonly #byTopic = new Map<TopicImage, Set<number>>()

  constructor(image: MetadataImage, nodeId: number) {
    this.#nodeId = nodeId
    for (const topic of image.topics.all()) {
      for (const [partition, { leader }] of topic.partitions.entries()) {
        if (leader === nodeId) this.partitionChanged(topic, partition)
      }
    }
    image.listen(this)
  }

  partitionAdded(topic: TopicImage, partition: number): void {
    this.partitionChanged(topic, partition)
  }

  partitionChanged(topic: TopicImage, partition: number): void {
    const led = this.#byTopic.get(topic)
    if (topic.partitions[partition]?.leader !== this.#nodeId) {
      if (led?.delete(partition)) this.count--
    } else if (!led?.has(partition)) {
      this.#byTopic.set(topic, (led ?? new Set<number>()).add(partition))
      this.count++
    }
  }

  topicDeleted(topic: TopicImage): void {
    this.count -= this.#byTopic.get(topic)?.size ?? 0
    this.#byTopic.delete(topic)
  }
}
