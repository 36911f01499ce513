// The features of the admin calls.
import { growthInAdmin } from '../../features/growth/admin/feature.ts'
import { mirrorInAdmin } from '../../features/mirror/admin/feature.ts'
import { tierInAdmin } from '../../features/tier/admin/feature.ts'
import type { AdminFeature } from './admin-feature.ts'

// biome-ignore format: each feature has its own line
export const ADMIN_FEATURES: readonly AdminFeature[] = [
  growthInAdmin,
  mirrorInAdmin,
  tierInAdmin,
]
