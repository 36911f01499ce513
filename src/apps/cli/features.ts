// The features of the command.
import { growthInCommand } from '../../features/growth/cli/feature.ts'
import { mirrorInCommand } from '../../features/mirror/cli/feature.ts'
import { tableInCommand } from '../../features/table/cli/feature.ts'
import { tierInCommand } from '../../features/tier/cli/feature.ts'
import type { CommandFeature } from './command-feature.ts'

// biome-ignore format: each feature has its own line
export const COMMAND_FEATURES: readonly CommandFeature[] = [
  tableInCommand,
  growthInCommand,
  tierInCommand,
  mirrorInCommand,
]
