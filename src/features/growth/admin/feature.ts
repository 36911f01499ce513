// Joins growth to the admin calls.

import type { AdminFeature } from '../../../client/admin/admin-feature.ts'
import { TRAVELLING_GROWTH } from './travelling.ts'

export const growthInAdmin: AdminFeature = {
  travelling: TRAVELLING_GROWTH,
}
