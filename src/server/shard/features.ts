// The features of a shard.
import { growthOnShard } from '../../features/growth/shard/feature.ts'
import { mirrorOnShard } from '../../features/mirror/shard/feature.ts'
import { tableOnShard } from '../../features/table/shard/feature.ts'
import { tierOnShard } from '../../features/tier/shard/feature.ts'
import type { ShardFeature } from './shard-feature.ts'

// biome-ignore format: each feature has its own line
export const SHARD_FEATURES: readonly ShardFeature[] = [
  growthOnShard,
  mirrorOnShard,
  tierOnShard,
  tableOnShard,
]
