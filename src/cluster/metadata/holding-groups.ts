// Finds the groups that hold a topic's retention by their own config, `millrace.retention.hold.topics`. Pure.
import { listOf } from '../../base/config/config-value.ts'
import { HELD_TOPICS } from '../../base/config/groups/group-configs.ts'
import { type ConfigsImage, RESOURCE_GROUP } from './configs.ts'

export class HoldingGroups {
  readonly #configs: ConfigsImage
  readonly #topicsByGroup = new Map<string, ReadonlySet<string>>()
  readonly #groupsByTopic = new Map<string, Set<string>>()

  constructor(configs: ConfigsImage) {
    this.#configs = configs
    for (const { type, name } of configs.all()) if (type === RESOURCE_GROUP) this.update(name)
  }

  of(topic: string): string[] {
    return [...(this.#groupsByTopic.get(topic) ?? [])]
  }

  /** The group's configs have changed. Returns the topics that it has begun or ceased to hold. */
  update(group: string): ReadonlySet<string> {
    const topics = new Set(listOf(this.#configs.of(RESOURCE_GROUP, group)?.get(HELD_TOPICS) ?? ''))
    const changed = topics.symmetricDifference(this.#topicsByGroup.get(group) ?? new Set<string>())
    if (topics.size > 0) this.#topicsByGroup.set(group, topics)
    else this.#topicsByGroup.delete(group)

    for (const topic of changed) {
      const groups = this.#groupsByTopic.getOrInsert(topic, new Set())
      if (topics.has(topic)) groups.add(group)
      else groups.delete(group)
      if (groups.size === 0) this.#groupsByTopic.delete(topic)
    }
    return changed
  }
}
