// The features of the admin calls.
import { growthInAdmin } from '../../features/growth/admin/feature.ts'
import type { AdminFeature } from './admin-feature.ts'

// biome-ignore format: each feature has its own line
export const ADMIN_FEATURES: readonly AdminFeature[] = [
  growthInAdmin,
]
