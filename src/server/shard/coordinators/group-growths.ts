// Shows the growths in the metadata image to group machines.
//
// Owner: the shard.

import type { Settings } from '../../../base/config/settings.ts'
import { additionsOf, extendedTopicIds, growthOf, hasGrown, releasedUpTo } from '../../../cluster/metadata/growths.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { GroupGrowths } from '../../../groups/coordinator/groups/growth/contract.ts'

/** The shards of one node get a batch of metadata within milliseconds of each other. */
const SHARD_LAG_MS_MAX = 1000

/**
 * How long a coordinator is given to learn of a growth. This is an assumption and not a bound: a broker that hears
 * nothing for so long is fenced as a rule, but its metadata can also fall behind while it is not.
 */
export function metadataLagMsMax(settings: Settings): number {
  return SHARD_LAG_MS_MAX + (settings.cluster === null ? 0 : settings['broker.session.timeout.ms'])
}

export function groupGrowths(image: ImageView, settings: Settings): GroupGrowths {
  const idOf = (topic: string) => image.topics.shownByName(topic)?.topicId ?? ''
  return {
    metadataLagMsMax: metadataLagMsMax(settings),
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
