// The features of the Node API.
import { type GrowthCalls, growthInNodeApi } from '../../../features/growth/node-api/feature.ts'
import type { NodeApiFeature } from './node-api-feature.ts'

export * from '../../../features/growth/node-api/exports.ts'

/** The calls that features add to `Admin`. */
// biome-ignore format: each feature has its own line
export type FeatureCalls = object
  & GrowthCalls

// biome-ignore format: each feature has its own line
const NODE_API_FEATURES: readonly NodeApiFeature[] = [
  growthInNodeApi,
]

// The package exports all names of this file, and a default is none of them.
export default NODE_API_FEATURES
