// The features of the Node API.
import { type GrowthCalls, growthInNodeApi } from '../../features/growth/node-api/feature.ts'
import { type TableCalls, tableInNodeApi } from '../../features/table/node-api/feature.ts'
import type { NodeApiFeature } from './node-api-feature.ts'

export * from '../../features/growth/node-api/exports.ts'
export * from '../../features/table/node-api/exports.ts'

/** The calls that features add to `Admin`. */
// biome-ignore format: each feature has its own line
export type FeatureCalls = object
  & GrowthCalls

/** The calls that features add to `Log`. */
// biome-ignore format: each feature has its own line
export type FeatureLogCalls = Record<never, never>
  & TableCalls

// biome-ignore format: each feature has its own line
const NODE_API_FEATURES: readonly NodeApiFeature[] = [
  growthInNodeApi,
  tableInNodeApi,
]

// The package exports all names of this file, and a default is none of them.
export default NODE_API_FEATURES
