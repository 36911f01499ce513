// Adds what the logs of a grown topic need to know of its growth to their settings. Pure.
import type { TopicSettings } from '../../base/config/topic-configs.ts'
import { hashIdOf } from '../../base/model/key-hashes.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { ImageView } from '../../cluster/metadata/image.ts'
import { growthOf, storedGrowthOf } from '../../features/growth/metadata/growths.ts'
import { type Growth, hasCuts, isUnfinished } from '../../features/growth/model/growth.ts'
import { isMoving } from '../../features/growth/model/key-moves.ts'

export function withGrowth(config: TopicSettings, image: ImageView, topic: string): TopicSettings {
  const topicId = image.topics.byName(topic)?.topicId
  const stored = storedGrowthOf(image, topicId)
  if (stored === null) return config

  const growth = growthOf(image, topicId)
  const grown = { ...config, growth, movingGrowth: movingGrowthOf(image, topicId!), hasUnspentCuts: hasCuts(stored) }
  // Only decompressed keys can be hashed. A topic that accepts strays needs that only until its parents are cut.
  if (growth === null || (config.acceptsStrays && !isUnfinished(growth))) return grown
  return { ...grown, checksRecords: true, keyHashId: hashIdOf(growth.hash) }
}

export function movingGrowthOf(image: ImageView, topicId: Uuid): Growth | null {
  const stored = storedGrowthOf(image, topicId)
  return stored !== null && isMoving(stored) ? stored : null
}
