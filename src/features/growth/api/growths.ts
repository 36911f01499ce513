// Describes the growths of topics from this node's metadata, for a private call. Runs on the control thread.
import { Operation } from '../../../base/model/acl.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import type { ControlContext } from '../../../server/api/define-api.ts'
import { isGroupAllowed, isTopicAllowed, silently } from '../../../server/api/permissions.ts'
import { grownTopicIds, growthOf, releasedGroups, storedGrowthOf } from '../metadata/growths.ts'
import type { TopicGrowth } from '../model/growth.ts'

export function describeGrowths(names: readonly string[], context: ControlContext): TopicGrowth[] {
  const { image } = context
  const rights = silently(context)
  const topics =
    names.length === 0
      ? grownTopicIds(image).flatMap((topicId) => (storedGrowthOf(image, topicId) && image.topics.byId(topicId)) ?? [])
      : [...new Set(names)].flatMap((name) => image.topics.byName(name) ?? [])

  return topics
    .filter(({ name }) => isTopicAllowed(rights, Operation.Describe, name))
    .map((topic) => {
      const { name, topicId } = topic
      const partitionCount = image.topics.partitionCountOf(topic)
      const growth = growthOf(image, topicId)
      const stored = storedGrowthOf(image, topicId)
      const released = stored === null ? [] : releasedGroups(image, topicId)
      return {
        topic: name,
        topicId,
        partitionCount,
        growth,
        ...(stored !== null &&
          stored !== growth && { comingGrowth: stored, offline: offlineFrom(partitionCount, topic) }),
        released: released.filter(({ group }) => isGroupAllowed(rights, Operation.Describe, group)),
      }
    })
}

function offlineFrom(first: number, topic: TopicImage): NonNullable<TopicGrowth['offline']> {
  const partitions = topic.partitions.flatMap(({ leader }, partition) =>
    partition >= first && leader < 0 ? partition : [],
  )
  const brokers = new Set(partitions.flatMap((partition) => topic.partitions[partition]!.replicas))
  return { partitions, brokers: [...brokers].sort((a, b) => a - b) }
}
