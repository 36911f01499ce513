// Joins growth to the console's server.
import type { ConsoleFeature } from '../../../apps/console/console-feature.ts'
import { grow, growthOf, releaseGroup } from './growth.ts'

export const growthInConsole: ConsoleFeature = {
  endpoints: { growth: growthOf },
  changes: {
    'grow-topic': Object.assign(grow, { hasDryRun: true }),
    'release-group': releaseGroup(true),
    'hold-group': releaseGroup(false),
  },
}
