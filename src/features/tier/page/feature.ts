// Joins tiered storage to the console's page.
import { bytes } from '../../../apps/console/page/format.ts'
import type { PageFeature } from '../../../apps/console/page/page-feature.ts'
import type { Status } from '../../../apps/console/responses.ts'
import type { StatusOfTier } from '../model/status.ts'

export const tierOnPage: PageFeature = {
  statusNotes: ({ tier }: Status & StatusOfTier) => (tier?.waitsFor ? [`The upload of ${tier.waitsFor}.`] : []),
  statusFacts: ({ tier }: Status & StatusOfTier) =>
    tier === undefined ? {} : { 'In the tier': bytes(tier.tieredBytes), 'Not uploaded': bytes(tier.pendingBytes) },
}
