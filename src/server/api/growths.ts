// Describes the growths of topics from this node's metadata, for a private call. Runs on the control thread.
import { Operation } from '../../base/model/acl.ts'
import type { TopicGrowth } from '../../base/model/growth.ts'
import { grownTopicIds, growthOf, releasedGroups } from '../../cluster/metadata/growths.ts'
import type { ControlContext } from './define-api.ts'
import { isGroupAllowed, isTopicAllowed, silently } from './permissions.ts'

export function describeGrowths(names: readonly string[], context: ControlContext): TopicGrowth[] {
  const { image } = context
  const rights = silently(context)
  const topics =
    names.length === 0
      ? grownTopicIds(image).flatMap((topicId) => (growthOf(image, topicId) && image.topics.byId(topicId)) ?? [])
      : [...new Set(names)].flatMap((name) => image.topics.byName(name) ?? [])

  return topics
    .filter(({ name }) => isTopicAllowed(rights, Operation.Describe, name))
    .map(({ name, topicId, partitions }) => {
      const growth = growthOf(image, topicId)
      const released = growth === null ? [] : releasedGroups(image, topicId)
      return {
        topic: name,
        topicId,
        partitionCount: partitions.length,
        growth,
        released: released.filter(({ group }) => isGroupAllowed(rights, Operation.Describe, group)),
      }
    })
}
