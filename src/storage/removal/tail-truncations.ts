// Cuts a log whose last records are in memory and in the journal only, as those are that a new leader does not have. That takes one sync,
// and no file changes, while producers with acks=all wait. Any other cut is made by truncations.ts.
//
// Owner: the shard. Nothing is appended meanwhile, and everything is durable.
import type { DiskFile } from '../../lib/env.ts'
import { ENTRY_TRUNCATE } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { batchHeaders } from '../../log/segment/index-files.ts'
import { Segment } from '../../log/segment/segment.ts'
import type { Tail } from '../../log/tail.ts'
import type { Drainer } from '../write/drainer.ts'
import type { JournalEntryWriter } from '../write/journal-entry-writer.ts'

export interface TailTruncationsOptions {
  readonly drainer: Pick<Drainer, 'isWriting' | 'onCut'>
  readonly records: Pick<JournalEntryWriter, 'write'>
  /** Null if the segment is gone. */
  readonly withFile: <Result>(segment: Segment, use: (file: DiskFile) => Promise<Result>) => Promise<Result | null>
}

/** Cuts the log before the batch that holds `offset`. Resolves to false if that takes more. */
export async function cutTail(log: PartitionLog, offset: number, options: TailTruncationsOptions): Promise<boolean> {
  const { drainer, records } = options
  const { tail, active } = log
  const index = tail?.indexOf(offset) ?? -1
  // Of transactions, and of offsets that are missing, the files know more.
  if (tail === null || index < 0 || log.isSparse || log.transactions !== null || !isCuttable(active, tail, index)) {
    return false
  }
  const { baseOffset, position } = tail.at(index)
  if (log.producers?.reachesBefore(baseOffset) === false) return false
  const times = await timesBefore(active, tail, index, options)
  if (times === null) return false
  let isDone = false
  await records.write(log, ENTRY_TRUNCATE, baseOffset, () => {
    // The files may have the records by now, or their index entries. The journal's record holds for them, too.
    const isInFiles = log.drainedOffset > baseOffset || active.hasStoredBeyond(position, baseOffset)
    if (log.isClosed || drainer.isWriting(log) || isInFiles) return
    isDone = true
    drainer.onCut(log, log.cutTail(baseOffset, position, times))
  })
  return isDone
}

/** The batches from `index` on are in the active segment, behind others, and in the journal; and no index file has an entry of them. */
function isCuttable(active: Segment, tail: Tail, index: number): boolean {
  const first = tail.at(index)
  for (let i = index; i < tail.count; i++) if (tail.at(i).sequence <= 0) return false
  return first.segment === active && first.position > 0 && !active.hasStoredBeyond(first.position, first.baseOffset)
}

/** A segment that has counted the timestamps of the active one before the batch at `index`. Null if the log is gone. */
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
  // What is in the file, and came after the last entry of its indexes.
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
