// Truncates a log whose last records are only in memory and in the journal, which is typical of records that a new
// leader lacks. Producers with acks=all wait meanwhile, so this path costs one fsync and changes no file.
// truncations.ts handles all other cases.
//
// Owner: the shard. Nothing is appended meanwhile, and everything is durable.
import type { DiskFile } from '../../../base/lib/env.ts'
import { ENTRY_TRUNCATE } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { batchHeaders } from '../../log/segment/index-files.ts'
import { Segment } from '../../log/segment/segment.ts'
import type { Tail } from '../../log/tail.ts'
import type { Drainer } from '../write/drainer.ts'
import type { JournalEntryWriter } from '../write/journal-entry-writer.ts'

export interface TailTruncationsOptions {
  readonly drainer: Pick<Drainer, 'isWriting' | 'onTruncated'>
  readonly entries: Pick<JournalEntryWriter, 'write'>
  /** Resolves to null if the segment is gone. */
  readonly withFile: <Result>(segment: Segment, use: (file: DiskFile) => Promise<Result>) => Promise<Result | null>
}

/** Truncates the log before the batch that contains `offset`. Resolves to false if that needs the full procedure. */
export async function truncateTail(
  log: PartitionLog,
  offset: number,
  options: TailTruncationsOptions,
): Promise<boolean> {
  const { drainer, entries } = options
  const { tail, active } = log
  const index = tail?.indexOf(offset) ?? -1
  // Transactions and offset gaps need what the files know.
  if (tail === null || index < 0 || log.isSparse || log.transactions !== null || !canTruncate(active, tail, index)) {
    return false
  }
  const { baseOffset, position } = tail.at(index)
  if (log.producers?.reachesBefore(baseOffset) === false) return false
  const times = await timesBefore(active, tail, index, options)
  if (times === null) return false
  let isDone = false
  await entries.write(log, ENTRY_TRUNCATE, baseOffset, () => {
    // The files may have the records or their index entries by now. The journal entry covers them too.
    const isInFiles = log.drainedOffset > baseOffset || active.hasStoredBeyond(position, baseOffset)
    if (log.isClosed || drainer.isWriting(log) || isInFiles) return
    isDone = true
    drainer.onTruncated(log, log.truncateTail(baseOffset, position, times))
  })
  return isDone
}

/**
 * Whether the batches from `index` on are journaled, are in the active segment but not its first, and are in no index
 * file.
 */
function canTruncate(active: Segment, tail: Tail, index: number): boolean {
  const first = tail.at(index)
  for (let i = index; i < tail.count; i++) if (tail.at(i).sequence <= 0) return false
  return first.segment === active && first.position > 0 && !active.hasStoredBeyond(first.position, first.baseOffset)
}

/** Returns a segment with the timestamps of the active one before the batch at `index`, or null if the log is gone. */
async function timesBefore(active: Segment, tail: Tail, index: number, { withFile }: TailTruncationsOptions) {
  const { baseOffset, position } = tail.at(index)
  const counted = new Segment(active.identity, active.baseOffset, 0)
  const times = active.timeIndex!
  for (let i = times.count - 1; i >= 0 && counted.largestTimestamp < 0; i--) {
    const relativeOffset = times.offsetAt(i)
    if (relativeOffset < baseOffset - active.baseOffset) counted.countTimestamp(times.timestampAt(i), relativeOffset)
  }
  for (let i = 0; i < index; i++) {
    const { segment, maxTimestamp, nextOffset } = tail.at(i)
    if (segment === active) counted.countTimestamp(maxTimestamp, nextOffset - 1 - active.baseOffset)
  }
  // Count the batches in the file that follow the last index entry.
  const { drainedBytes } = active
  const start = active.offsetIndex!.floorBoundary(position - 1)
  if (start >= drainedBytes) return counted
  return withFile(active, async (file) => {
    for await (const { maxTimestamp, lastOffset } of batchHeaders(file, start, drainedBytes)) {
      counted.countTimestamp(maxTimestamp, lastOffset - active.baseOffset)
    }
    return counted
  })
}
