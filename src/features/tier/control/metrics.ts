// The metrics of tiered storage, for a whole node.

import { counter, type Family, gauge } from '../../../base/observe/prometheus.ts'
import type { TierReport, TierTraffic } from '../service/contract.ts'

export function tierMetrics(facts: TierReport & TierTraffic): Family[] {
  return [
    gauge('tier_bytes', 'Bytes in the tier, of the partitions that this broker leads.', [{ value: facts.tieredBytes }]),
    gauge('tier_pending_bytes', 'Bytes of those partitions that are not uploaded yet, with their active segments.', [
      { value: facts.pendingBytes },
    ]),
    gauge('tier_pending_seconds', 'Time for which the oldest sealed segment has waited for its upload.', [
      { value: facts.pendingMs / 1000 },
    ]),
    gauge('tier_failures', 'Uploads, reads and deletions that are failing. `millrace status` shows the error.', [
      { value: facts.failures },
    ]),
    counter('tier_uploaded_bytes_total', 'Bytes of records sent to the store.', [{ value: facts.uploaded }]),
    counter('tier_downloaded_bytes_total', 'Bytes of records requested from the store.', [{ value: facts.downloaded }]),
    gauge('tier_cache_bytes', 'Bytes in the cache of downloaded chunks.', [{ value: facts.cached }]),
  ]
}
