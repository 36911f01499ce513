// The features that have settings or topic configs.
import { growthInConfig } from '../../features/growth/config/feature.ts'
import { mirrorInConfig } from '../../features/mirror/config/feature.ts'
import { tierInConfig } from '../../features/tier/config/feature.ts'
import type { ConfigFeature, Joined } from './config-feature.ts'

// biome-ignore format: each feature has its own line
const FEATURES = [
  growthInConfig,
  mirrorInConfig,
  tierInConfig,
] as const

export const CONFIG_FEATURES: readonly ConfigFeature[] = FEATURES
export type OfFeatures<Member extends keyof ConfigFeature> = Joined<(typeof FEATURES)[number], Member>
