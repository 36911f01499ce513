// Shows the growths in the metadata image to group machines.
//
// Owner: the shard.

import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { GroupGrowths } from '../coordinator/contract.ts'
import { additionsOf, extendedTopicIds, growthOf, hasGrown, releasedUpTo } from '../metadata/growths.ts'

export function groupGrowths(image: ImageView): GroupGrowths {
  const idOf = (topic: string) => image.topics.shownByName(topic)?.topicId ?? ''
  return {
    extendedTopics: () => extendedTopicIds(image).flatMap((topicId) => image.topics.byId(topicId)?.name ?? []),
    hasGrown: (topic) => hasGrown(image, idOf(topic)),
    growthOf: (topic) => growthOf(image, idOf(topic)),
    releasedUpTo: (topic, groupId) => releasedUpTo(image, idOf(topic), groupId),
    // A long batch of metadata comes in slices, and its partitions count only with the last.
    additionsOf: (topic) => {
      const count = image.topics.partitionCountOf(image.topics.byName(topic))
      return additionsOf(image, idOf(topic)).filter(({ to }) => to <= count)
    },
    leaderEpochOf: (topic, partition) => partitionOf(image.topics.byName(topic), partition)?.leaderEpoch ?? -1,
    leaderOf: (topic, partition) => partitionOf(image.topics.byName(topic), partition)?.leader ?? -1,
  }
}
