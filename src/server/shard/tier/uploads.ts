// Makes sealed segments ready for the tier's thread: whole on disk, and described with their aborted transactions.
//
// Owner: the shard.

import type { Aborted } from '../../../services/tier/format/run-index.ts'
import type { Upload } from '../../../services/tier/partition/upload.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { AbortedSearch } from '../../../storage/log/read/aborted-search.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'
import { Outdated } from './guard.ts'
import type { Sealed } from './plans.ts'
import type { TierFiles } from './tier-files.ts'

export interface UploadsOptions {
  storage: Storage
  tierFiles: TierFiles
  aborted: AbortedSearch
}

export async function prepareUploads(
  log: PartitionLog,
  sealed: readonly Sealed[],
  { storage, tierFiles, aborted }: UploadsOptions,
): Promise<Upload[]> {
  if (log.tier!.stored === null) await tierFiles.change(log, (stored) => stored)
  await storage.drainer.drainTo(log, sealed.at(-1)!.segmentEndOffset)
  await storage.drainer.syncLog(log).catch((error) => storage.onFailure(error))
  const uploads: Upload[] = []
  for (const { segment, baseOffset, endOffset, segmentEndOffset } of sealed) {
    uploads.push({
      identity: log.identity,
      path: segment.path,
      bytes: segment.appendedBytes,
      baseOffset,
      endOffset,
      segmentEndOffset,
      hasProducers: log.producers !== null,
      localProducersFrom: log.localProducersFrom,
      hasGaps: log.hasGaps,
      lastEpoch: log.leaderEpochs.at(endOffset - 1),
      aborted: await abortedWithin(log, aborted, baseOffset, endOffset),
    })
  }
  return uploads
}

async function abortedWithin(log: PartitionLog, search: AbortedSearch, from: number, to: number): Promise<Aborted[]> {
  const all = new Map<number, Aborted>()
  for (let offset = from; offset < to; ) {
    const { found, limit } = await search.load(log, offset)
    if (limit <= offset) throw new Outdated()
    for (const { producerId, firstOffset, lastOffset } of found)
      if (firstOffset < to) all.set(lastOffset, { producerId, firstOffset, lastOffset })
    offset = limit
  }
  return [...all.values()]
}
