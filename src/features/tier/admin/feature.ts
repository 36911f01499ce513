// Joins tiered storage to the admin calls.
import type { AdminFeature } from '../../../client/admin/admin-feature.ts'
import { judgeTier } from './health.ts'

export const tierInAdmin: AdminFeature = {
  survey: async (_client, _cluster, brokers) => judgeTier(brokers),
}
