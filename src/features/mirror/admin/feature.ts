// Joins mirrors to the admin calls.
import type { AdminFeature } from '../../../client/admin/admin-feature.ts'
import { unknownOf } from '../../../client/routing/brokers.ts'
import { judgeMirrors, surveyMirrors } from './health.ts'

export const mirrorInAdmin: AdminFeature = {
  survey: async (_, cluster, brokers) => judgeMirrors(await surveyMirrors(cluster, brokers).catch(unknownOf)),
}
