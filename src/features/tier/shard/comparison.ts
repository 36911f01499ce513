// Compares a batch of a replica's log with the batch that its tier has at the same offset.
//
// A replica may evict a segment only if the tier has the same records. Leader epochs, by which Kafka's replicas compare
// their logs, cannot prove that alone: a node that was restored from a backup uses its old epochs again, for other
// records. So the replica also compares a fingerprint, which is the batch's CRC. It compares only one batch, because
// comparing all would mean downloading the tier. Logs that agree on one batch are taken to agree on all before it.
//
// Owner: the shard. tier-view.ts and tier-leader.ts compare batches, and the mirror uses `headerAt`.
import type { Disk } from '../../../base/lib/env.ts'
import { BATCH_HEADER_BYTES } from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { batchHeaders } from '../../../storage/log/segment/index-files.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'
import { type CallTier, placeOf } from '../service/contract.ts'
import { fingerprintOf, type Manifest } from '../service/format/manifest.ts'

export interface LocalReadOptions {
  disk: Disk
  storage: Storage
}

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

/**
 * Resolves to the header of the first batch on this disk that ends at `offset` or later, within that offset's segment.
 * Resolves to null if there is none. A batch that is only in memory is first written to its segment.
 */
export async function headerAt(log: PartitionLog, offset: number, options: LocalReadOptions): Promise<DataView | null> {
  const { storage } = options
  if (offset >= log.drainedOffset) await log.durable(offset + 1)
  await storage.drainer.drainTo(log, offset + 1)

  // The read takes its turn among the changes to the log's files, so that the cleaner cannot replace the segment.
  return storage.fileChanges.run(log, () => readHeader(log, offset, options))
}

async function readHeader(log: PartitionLog, offset: number, options: LocalReadOptions): Promise<DataView | null> {
  const { disk, storage } = options
  if (log.isClosed || offset < log.localStartOffset) return null

  const segment = log.segmentOf(offset)
  if (log.damage?.segments.get(segment.baseOffset)?.state === 'absent') return null
  const file = await disk.open(segment.path, 'read')
  try {
    let { offsetIndex } = segment
    if (offsetIndex === null) {
      const indexes = await storage.indexes.load(disk, segment, file, log.config.indexIntervalBytes)
      offsetIndex = indexes.offsets
    }

    const startPosition = offsetIndex.floorPosition(offset - segment.baseOffset)
    for await (const { lastOffset, position } of batchHeaders(file, startPosition, segment.drainedBytes)) {
      if (lastOffset < offset) continue

      const header = new Uint8Array(BATCH_HEADER_BYTES)
      await file.read(header, position)
      return new DataView(header.buffer)
    }
    return null
  } finally {
    await file.close()
  }
}
