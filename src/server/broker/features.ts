// The features of the control thread.
import { growthOnControl } from '../../features/growth/control/feature.ts'
import { mirrorOnControl } from '../../features/mirror/control/feature.ts'
import { tierOnControl } from '../../features/tier/control/feature.ts'
import type { ControlFeature } from './control-feature.ts'

// biome-ignore format: each feature has its own line
export const CONTROL_FEATURES: readonly ControlFeature[] = [
  growthOnControl,
  mirrorOnControl,
  tierOnControl,
]
