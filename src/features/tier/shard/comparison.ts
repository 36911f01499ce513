// Compares a batch of a replica's log with the batch that its tier has at the same offset.
//
// A replica may evict a segment only if the tier has the same records. Leader epochs, by which Kafka's replicas compare
// their logs, cannot prove that alone: a node that was restored from a backup uses its old epochs again, for other
// records. So the replica also compares a fingerprint, which is the batch's CRC. It compares only one batch, because
// comparing all would mean downloading the tier. Logs that agree on one batch are taken to agree on all before it.
//
// Owner: the shard. tier-view.ts and tier-leader.ts compare batches.

import { fingerprintOf } from '../../../base/wire/batch-fingerprint.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { LocalReadOptions } from '../../../storage/shard-storage/header-at.ts'
import { headerAt } from '../../../storage/shard-storage/header-at.ts'
import { type CallTier, placeOf } from '../service/contract.ts'
import type { Manifest } from '../service/format/manifest.ts'

export interface ComparisonOptions extends LocalReadOptions {
  /** Calls the node's tier thread, which does all requests to the store. */
  call: CallTier
}

/**
 * Compares the batches that have `offset`. The result is unknown if either side has deleted or compacted that batch.
 */
export async function compareBatchAt(
  log: PartitionLog,
  manifest: Manifest,
  offset: number,
  options: ComparisonOptions,
): Promise<'same' | 'different' | 'unknown'> {
  if (offset < Math.max(log.localStartOffset, manifest.startOffset)) return 'unknown'

  const header = await headerAt(log, offset, options)
  const localFingerprint = header === null ? null : fingerprintOf(header, offset)
  if (localFingerprint === null) return 'unknown'

  // The manifest may have the fingerprint of a run's last batch, which saves a download.
  const runEndingThere = manifest.runs.findLast(({ endOffset }) => endOffset === offset + 1)
  let tierFingerprint = runEndingThere?.lastFingerprint
  if (tierFingerprint === undefined) tierFingerprint = await options.call('fingerprintAt', placeOf(log), offset)
  if (tierFingerprint === null) return 'unknown'

  return tierFingerprint === localFingerprint ? 'same' : 'different'
}
