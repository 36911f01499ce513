// Compares a replica's records with its tier's. Leader epochs cannot do that alone: a node that was restored from a
// backup uses its epochs again.
//
// Owner: the shard. Logs that agree on one batch are taken to agree on all before it.
import type { Disk } from '../../../base/lib/env.ts'
import { BATCH_HEADER_BYTES } from '../../../base/wire/record-batch.ts'
import { type CallTier, placeOf } from '../../../services/tier/contract.ts'
import { fingerprintOf, type Manifest } from '../../../services/tier/format/manifest.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { batchHeaders } from '../../../storage/log/segment/index-files.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'

export interface ComparisonOptions {
  call: CallTier
  disk: Disk
  storage: Storage
}

/** The result is unknown if either side has deleted or compacted the batch with this offset. */
export async function compareAt(
  log: PartitionLog,
  manifest: Manifest,
  offset: number,
  options: ComparisonOptions,
): Promise<'same' | 'different' | 'unknown'> {
  if (offset < Math.max(log.localStartOffset, manifest.startOffset)) return 'unknown'
  const header = await headerAt(log, offset, options)
  const local = header && fingerprintOf(header, offset)
  if (local === null) return 'unknown'
  const listed = manifest.runs.findLast(({ endOffset }) => endOffset === offset + 1)?.lastFingerprint
  const tiered = listed === undefined ? await options.call('fingerprintAt', placeOf(log), offset) : listed
  if (tiered === null) return 'unknown'
  return tiered === local ? 'same' : 'different'
}

/** Resolves to the header of the first batch on this disk that reaches `offset`, or to null. */
export async function headerAt(
  log: PartitionLog,
  offset: number,
  { disk, storage }: Omit<ComparisonOptions, 'call'>,
): Promise<DataView | null> {
  if (offset >= log.drainedOffset) await log.durable(offset + 1)
  await storage.drainer.drainTo(log, offset + 1)
  // The cleaner cannot replace the segment meanwhile.
  return storage.fileChanges.run(log, async () => {
    if (log.isClosed || offset < log.localStartOffset) return null
    const segment = log.segmentOf(offset)
    const file = await disk.open(segment.path, 'read')
    try {
      const index =
        segment.offsetIndex ?? (await storage.indexes.load(disk, segment, file, log.config.indexIntervalBytes)).offsets
      for await (const { lastOffset, position } of batchHeaders(
        file,
        index.floorPosition(offset - segment.baseOffset),
        segment.drainedBytes,
      )) {
        if (lastOffset < offset) continue
        const header = new Uint8Array(BATCH_HEADER_BYTES)
        await file.read(header, position)
        return new DataView(header.buffer)
      }
      return null
    } finally {
      await file.close()
    }
  })
}
