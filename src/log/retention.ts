// Says which segments of a log retention deletes, by Kafka's rules. The oldest go first, and none goes after one that stays:
//
//   - segments that have no record left, because the log begins behind them, whatever the cleanup policy;
//   - with `delete`, segments without which the log still has retention.bytes;
//   - with `delete`, segments whose largest timestamp is older than retention.ms. If the records have no timestamp, the file's counts.
//
// The active segment goes too, unless it is empty. Records that consumers may not read yet stay. A follower's log begins where its
// leader's does.
//
// Pure, and without an allocation, since each log is asked in turn and most are idle.
import type { PartitionLog } from './partition-log.ts'
import type { Segment } from './segment/segment.ts'

/** How many of the oldest segments go at `timeMs`. A segment whose age is not known stays: see `undatedSegment`. */
export function expiredCount(log: PartitionLog, timeMs: number): number {
  const { config, segments } = log
  let count = 0
  while (count + 1 < segments.length && segments[count + 1]!.baseOffset <= log.logStartOffset) count++
  if (!config.cleanupPolicy.delete || !log.partition.isLeader) return count
  if (config.retentionBytes !== Number.POSITIVE_INFINITY) count = expiredBySize(log, count)
  if (config.retentionMs === Number.POSITIVE_INFINITY) return count
  while (mayGo(log, count) && timeMs - dateOf(segments[count]!) > config.retentionMs) count++
  return count
}

/** The next segment after the `count` that go, if its age decides and has to be found out first; else null. */
export function undatedSegment(log: PartitionLog, count: number): Segment | null {
  const { cleanupPolicy, retentionMs } = log.config
  if (
    !cleanupPolicy.delete ||
    !log.partition.isLeader ||
    retentionMs === Number.POSITIVE_INFINITY ||
    !mayGo(log, count)
  )
    return null
  const segment = log.segments[count]!
  return dateOf(segment) === Number.POSITIVE_INFINITY ? segment : null
}

function expiredBySize(log: PartitionLog, first: number): number {
  const { segments } = log
  // A power cut may take uncommitted bytes, and retention.bytes have to be left after it too.
  let bytes = -uncommittedBytes(log)
  for (let i = first; i < segments.length; i++) bytes += segments[i]!.appendedBytes
  let spareBytes = bytes - log.config.retentionBytes
  let count = first
  while (mayGo(log, count) && spareBytes >= segments[count]!.appendedBytes) {
    spareBytes -= segments[count]!.appendedBytes
    count++
  }
  return count
}

/** Counts the bytes beyond the high watermark, in memory and in files: a power cut may take them. */
function uncommittedBytes({ tail, segments, writes, highWatermark }: PartitionLog): number {
  const end = writes.syncedEnd
  let bytes = 0
  for (let i = (tail?.count ?? 0) - 1; i >= 0 && tail!.at(i).nextOffset > highWatermark; i--)
    bytes += tail!.at(i).length
  if (end === null) return bytes
  for (let i = segments.length - 1; i >= 0 && segments[i]!.baseOffset >= end.segment.baseOffset; i--) {
    bytes += segments[i]!.drainedBytes
  }
  return bytes - end.bytes
}

/** Whether there is a segment at `index` that has records, all of which consumers may read. */
function mayGo({ segments, endOffset, highWatermark }: PartitionLog, index: number): boolean {
  if (index >= segments.length) return false
  const isActive = index === segments.length - 1
  if (isActive && segments[index]!.appendedBytes === 0) return false
  return highWatermark >= (isActive ? endOffset : segments[index + 1]!.baseOffset)
}

/** The time from which the segment's age counts; Infinity while that is not known. */
function dateOf(segment: Segment): number {
  if (segment.largestTimestamp >= 0) return segment.largestTimestamp
  const { fileDate } = segment
  return fileDate !== null && fileDate.bytes === segment.appendedBytes ? fileDate.ms : Number.POSITIVE_INFINITY
}
