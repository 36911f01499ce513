// Watches the metadata for topics that grow with their keys in order. It is all of this folder that a shard has until
// there is one.
//
// Owner: the shard.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import type { ShardCore } from '../../../server/shard/shard-core.ts'
import type { LogManager } from '../../../storage/shard-storage/log-manager.ts'
import type { Routes } from '../../../storage/shard-storage/routes.ts'
import { grownTopicIdOf, grownTopicIds, hasGrown, storedGrowthOf } from '../metadata/growths.ts'
import type { GrownTopics } from './grown-topics.ts'
import { growthPolicyIn } from './growth-policy.ts'

export class GrowthListener implements ImageListener {
  readonly #image: ImageView
  readonly #routes: Routes
  readonly #manager: LogManager
  readonly #grownTopics: () => GrownTopics
  /** The topics that the current batch has changed. It is null until the shard is open. */
  #changed: Set<Uuid> | null = null

  constructor({ image, routes }: ShardCore, manager: LogManager, grownTopics: () => GrownTopics) {
    this.#image = image
    this.#routes = routes
    this.#manager = manager
    this.#grownTopics = grownTopics
  }

  /** The logs are recovered, and the journal is open. */
  open(): void {
    this.#changed = new Set()
    for (const topicId of grownTopicIds(this.#image)) this.#grownTopics().onChanged(topicId, false)
  }

  hiddenConfigChanged(name: string): void {
    const topicId = grownTopicIdOf(name)
    if (topicId === undefined) return
    this.#changed?.add(topicId)
    // One batch may have the cuts of thousands of parents, and the first notice applies them all.
    const topic = this.#image.topics.byId(topicId)
    if (topic === undefined) return
    const applied = growthPolicyIn(this.#manager.policiesOf(topic.name))?.stored ?? null
    if (applied !== storedGrowthOf(this.#image, topicId)) this.#manager.reconfigure(topic.name)
  }

  partitionChanged({ topicId }: TopicImage, partition: number): void {
    const route = hasGrown(this.#image, topicId) ? this.#routes.topicById(topicId)?.partitions[partition] : undefined
    if (route !== undefined) this.#grownTopics().plainProducers.onPartitionChanged(route)
  }

  batchApplied(): void {
    if (this.#changed === null || this.#changed.size === 0) return
    for (const topicId of this.#changed) this.#grownTopics().onChanged(topicId, true)
    this.#changed.clear()
  }
}
