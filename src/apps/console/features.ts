// The features of the console's server.
import { growthInConsole } from '../../features/growth/console/feature.ts'
import { tableInConsole } from '../../features/table/console/feature.ts'
import type { ConsoleFeature } from './console-feature.ts'

// biome-ignore format: each feature has its own line
export const CONSOLE_FEATURES: readonly ConsoleFeature[] = [
  growthInConsole,
  tableInConsole,
]
