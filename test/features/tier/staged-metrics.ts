// The metrics of a mock tier, for the alerts and the manual.

import { tierMetrics } from '../../../src/features/tier/control/metrics.ts'
import type { TierReport } from '../../../src/features/tier/service/contract.ts'
import { totalOf } from '../../../src/features/tier/service/contract.ts'

export const healthy = () => stagedTier({ pendingMs: 30_000 })
export const failing = () => stagedTier({ pendingMs: 2_000_000, failures: 1 })

function stagedTier(report: Partial<TierReport>) {
  return tierMetrics({ ...totalOf([report]), uploaded: 0, downloaded: 0, cached: 0 })
}
