// Finds out whether a replica's disk has the records that its tier has lost. Having their offsets does not show that,
// because a follower may have copied an incomplete run through its leader.
//
// Owner: the shard. It reads only the headers of batches.

import type { Disk } from '../../../base/lib/env.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import type { OffsetRange } from '../../../base/model/damage.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchLastOffset,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { batchHeaders } from '../../../storage/log/segment/index-files.ts'
import type { LocalReadOptions } from '../../../storage/shard-storage/header-at.ts'
import { headerAt } from '../../../storage/shard-storage/header-at.ts'
import type { Manifest } from '../service/format/manifest.ts'
import type { SealedRange } from './plans.ts'

/**
 * Resolves to the names of the incomplete runs of whose lost records the log has none, although it has their offsets.
 */
export async function findCopiedRuns(
  log: PartitionLog,
  { runs }: Manifest,
  options: LocalReadOptions,
): Promise<Set<string>> {
  const names = new Set<string>()
  for (const { name, endOffset, lostOffsets } of runs) {
    // A repair of the log may yet bring the records.
    if (lostOffsets === undefined || endOffset > log.endOffset || log.damage !== null) continue
    let hasRecords = false
    for (const range of lostOffsets) hasRecords ||= await hasRecordsIn(log, range, options)
    if (!hasRecords) names.add(name)
  }
  return names
}

async function hasRecordsIn(log: PartitionLog, { from, to }: OffsetRange, options: LocalReadOptions): Promise<boolean> {
  for (let offset = from; ;) {
    offset = Math.max(offset, log.localStartOffset)
    if (offset >= Math.min(to, log.endOffset)) return false
    const segmentEndOffset = log.endOffsetOf(log.segmentOf(offset))
    const header = await headerAt(log, offset, options)
    if (header !== null && batchRecordCount(header, 0) > 0) return batchBaseOffset(header, 0) < to
    offset = header === null ? segmentEndOffset : batchLastOffset(header, 0) + 1
  }
}

/** Resolves to whether every offset of the range is in a batch with records. The segment must be drained. */
export function hasAllRecordsIn({ segment, baseOffset, endOffset }: SealedRange, disk: Disk): Promise<boolean> {
  return withFile(disk, segment.path, async (file) => {
    let expected = baseOffset
    for await (const header of batchHeaders(file, 0, segment.drainedBytes)) {
      if (header.lastOffset < expected) continue
      if (header.baseOffset > expected || header.length === BATCH_HEADER_BYTES) return false
      expected = header.lastOffset + 1
      if (expected >= endOffset) return true
    }
    return false
  })
}
