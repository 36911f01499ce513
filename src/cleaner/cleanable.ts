// What of a compacted log is to be cleaned, and how much it needs it, by Apache Kafka's rules. Pure: it looks at a log and
// changes nothing. It is asked of every compacted log in turn, so it makes nothing of those that are clean.
//
// Whole segments are cleaned, from the log's start on: what was cleaned before comes first, then the dirty part. Left alone
// are the active segment, what is not decided yet (beyond the last stable offset), and from the first dirty segment on with
// a record that is younger than min.compaction.lag.ms.
//
// The segment that holds the last stable offset keeps all its batches: consumers of committed records wait for their position to
// get there, and it does so only by the batches before.
import type { PartitionLog } from '../log/partition-log.ts'
import type { Segment } from '../log/segment/segment.ts'

export interface Cleanable {
  readonly log: PartitionLog
  readonly dirtyOffset: number
  /** The base offset of the first segment that is left alone. */
  readonly endOffset: number
  readonly dirtyBytes: number
  /** Of all that would be read, what is dirty. */
  readonly dirtyRatio: number
  /** It is time: dirty enough, or with a dirty record that is older than max.compaction.lag.ms. */
  readonly isDue: boolean
}

/** Null when nothing of it can be cleaned at `timeMs`. */
export function cleanable(log: PartitionLog, timeMs: number): Cleanable | null {
  const dirtyOffset = firstDirtyOffset(log)
  if (log.active.baseOffset <= dirtyOffset) return null
  const endOffset = firstOffsetLeftAlone(log, dirtyOffset, timeMs)
  if (endOffset <= dirtyOffset) return null
  let bytes = 0
  let dirtyBytes = 0
  for (const [i, segment] of log.segments.entries()) {
    if (segment.baseOffset >= endOffset) break
    // The segment that the dirty part begins in counts twice.
    if (segment.baseOffset < dirtyOffset) bytes += segment.appendedBytes
    if (log.segments[i + 1]!.baseOffset > dirtyOffset) dirtyBytes += segment.appendedBytes
  }
  bytes += dirtyBytes
  if (dirtyBytes === 0) return null
  const dirtyRatio = dirtyBytes / bytes
  const isDue = dirtyRatio > log.config.minCleanableDirtyRatio || hasOldDirt(log, dirtyOffset, timeMs)
  return { log, dirtyOffset, endOffset, dirtyBytes, dirtyRatio, isDue }
}

/** Its dirty segments, if the decision takes their times. */
export function segmentsToDate(log: PartitionLog): readonly Segment[] {
  const { minCompactionLagMs, maxCompactionLagMs } = log.config
  if (minCompactionLagMs === 0 && maxCompactionLagMs === Number.POSITIVE_INFINITY) return []
  return dirtySegments(log, firstDirtyOffset(log))
}

function firstDirtyOffset({ cleanOffset, logStartOffset, endOffset }: PartitionLog): number {
  return cleanOffset > endOffset ? logStartOffset : Math.max(cleanOffset, logStartOffset)
}

/** But for the active one. */
function dirtySegments({ segments }: PartitionLog, dirtyOffset: number): Segment[] {
  return segments.filter((_, i) => i + 1 < segments.length && segments[i + 1]!.baseOffset > dirtyOffset)
}

function firstOffsetLeftAlone(log: PartitionLog, dirtyOffset: number, timeMs: number): number {
  const { minCompactionLagMs } = log.config
  const { lastStableOffset, segments } = log
  let last = log.active.baseOffset <= lastStableOffset ? log.active : log.segmentOf(lastStableOffset)
  if (minCompactionLagMs > 0) {
    const isYoung = ({ largestTimestamp }: Segment) => largestTimestamp > timeMs - minCompactionLagMs
    const young = dirtySegments(log, dirtyOffset).find(isYoung)
    if (young !== undefined && young.baseOffset < last.baseOffset) last = young
  }
  return segments[0] === last ? 0 : last.baseOffset
}

function hasOldDirt(log: PartitionLog, dirtyOffset: number, timeMs: number): boolean {
  const { maxCompactionLagMs } = log.config
  if (maxCompactionLagMs === Number.POSITIVE_INFINITY) return false
  return dirtySegments(log, dirtyOffset).some(
    ({ firstTimestamp }) => firstTimestamp > 0 && firstTimestamp < timeMs - maxCompactionLagMs,
  )
}
