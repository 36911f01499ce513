// Prepares sealed segments for their upload. The tier thread reads a segment from its file, and cannot see the log. So
// the segment must be complete on the disk, and everything else that the upload needs goes along as plain data. That
// includes the aborted transactions, which a read_committed consumer of the tier must be told.
//
// Owner: the shard. tier-leader.ts calls it with the ranges that plans.ts has picked.

import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { NONE_FORGOTTEN } from '../../../storage/log/producers/forgotten-producers.ts'
import type { AbortedSearch } from '../../../storage/log/read/aborted-search.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'
import type { Aborted } from '../service/format/run-index.ts'
import type { Upload } from '../service/partition/upload.ts'
import { Outdated } from './guard.ts'
import type { SealedRange } from './plans.ts'
import type { TierFiles } from './tier-files.ts'

export interface UploadsOptions {
  storage: Storage
  tierFiles: TierFiles
  abortedSearch: AbortedSearch
}

/**
 * Resolves to one upload for each range. There must be at least one range. The log may change meanwhile, and its disk
 * may fail, so the caller must check its guard before it uses the result.
 */
export async function prepareUploads(
  log: PartitionLog,
  ranges: readonly SealedRange[],
  { storage, tierFiles, abortedSearch }: UploadsOptions,
): Promise<Upload[]> {
  // The tier file is what tells a restarted broker that this log has used its tier.
  if (log.tier!.stored === null) await tierFiles.store(log)

  await storage.drainer.drainTo(log, ranges.at(-1)!.segmentEndOffset)
  await storage.drainer.syncLog(log).catch((error) => storage.onFailure(error))

  const uploads: Upload[] = []
  for (const { segment, baseOffset, endOffset, segmentEndOffset } of ranges) {
    uploads.push({
      identity: log.identity,
      path: segment.path,
      bytes: segment.appendedBytes,
      baseOffset,
      endOffset,
      segmentEndOffset,
      hasProducers: log.producers !== null,
      forgottenProducers: log.producers?.forgotten ?? NONE_FORGOTTEN,
      localProducersFrom: log.localProducersFrom,
      hasGaps: log.hasGaps,
      lastEpoch: log.leaderEpochs.at(endOffset - 1),
      aborted: await findAbortedTransactions(log, abortedSearch, baseOffset, endOffset),
    })
  }
  return uploads
}

/** Resolves to every aborted transaction that overlaps the offsets, even if its marker lies beyond them. */
async function findAbortedTransactions(
  log: PartitionLog,
  search: AbortedSearch,
  baseOffset: number,
  endOffset: number,
): Promise<Aborted[]> {
  // One search lists only as many transactions as fit a fetch response, and the next may find some of them again.
  const byMarkerOffset = new Map<number, Aborted>()
  let searchOffset = baseOffset
  while (searchOffset < endOffset) {
    const { found: transactions, limit: searchedUpToOffset } = await search.load(log, searchOffset)
    // A search ends at the last stable offset, so these offsets are not stable now.
    if (searchedUpToOffset <= searchOffset) throw new Outdated()

    for (const { producerId, firstOffset, lastOffset } of transactions) {
      if (firstOffset < endOffset) byMarkerOffset.set(lastOffset, { producerId, firstOffset, lastOffset })
    }
    searchOffset = searchedUpToOffset
  }
  return [...byMarkerOffset.values()]
}
