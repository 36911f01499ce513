// Finds the first record of a range that a group would be given. Markers, aborted records and the offsets that were
// deleted or compacted away do not count.
//
// Owner: the shard of the log.

import { viewOf } from '../../../base/lib/view-of.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { batchIsControl } from '../../../base/wire/record-batch.ts'
import type { BatchCursor, BatchCursorOptions } from '../../../server/shard/share/batch-cursor.ts'
import { isCompacted, offsetsIn } from '../../../server/shard/share/batch-records.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { AwaitedCursor } from './awaited-cursor.ts'
import type { FoundOffset, OffsetRange } from './parent-calls.ts'

/** The search lets the shard turn to other work after this many batches. */
const BATCHES_PER_TURN = 1000

export async function nextRecordIn(
  log: PartitionLog,
  { fromOffset, toOffset }: OffsetRange,
  options: BatchCursorOptions & { readonly yieldTurn: () => Promise<void> },
): Promise<FoundOffset> {
  const cursor = new AwaitedCursor(log, options)
  try {
    for (let offset = fromOffset, count = 1; ; count++) {
      if (log.isClosed || !log.partition.isLeader) return failure(ErrorCode.NotLeaderOrFollower)
      offset = Math.max(offset, log.logStartOffset)
      if (offset >= toOffset || endsForGood(log, offset)) return found(toOffset)
      if (offset >= log.lastStableOffset) return found(offset)

      if (!cursor.seek(offset, true, true)) {
        const error = await cursor.finishRead()
        if (error !== ErrorCode.None) return failure(error)
        continue
      }
      const first = firstRecordOf(cursor, offset)
      if (first !== null) return found(Math.min(first, toOffset))
      offset = cursor.lastOffset + 1
      cursor.forgetBefore(offset)
      if (count % BATCHES_PER_TURN === 0) await options.yieldTurn()
    }
  } finally {
    cursor.close()
  }
}

/**
 * An unclean election or a restore may leave a log that ends before its cut. Whatever is appended then is no stray. A
 * mirror has yet to copy the rest, however, and a damaged replica may get it back.
 */
export function endsForGood(log: PartitionLog, offset: number): boolean {
  return offset >= log.endOffset && !log.config.isCopy && log.damage === null
}

/** Returns the first offset from `offset` on in the cursor's batch that has a committed record, or null. */
function firstRecordOf(cursor: BatchCursor, offset: number): number | null {
  if (cursor.length === 0 || cursor.isAborted()) return null
  const batch = cursor.bytes()
  if (batchIsControl(viewOf(batch), 0)) return null
  const offsets = isCompacted(batch) ? offsetsIn(batch) : null
  if (offsets === null) return Math.max(offset, cursor.firstOffset)
  return [...offsets].find((each) => each >= offset) ?? null
}

function found(offset: number): FoundOffset {
  return { error: ErrorCode.None, offset }
}

function failure(error: ErrorCode): FoundOffset {
  return { error, offset: -1 }
}
