// Finds the cleanable range and the dirty ratio of a compacted log, by Apache Kafka's rules. Pure. It runs for every
// compacted log in turn, so it allocates nothing for a clean one.
//
// Whole segments are cleaned, from the log start on: first the part that was cleaned before, then the dirty part. The
// uncleanable part is the active segment, everything beyond the last stable offset, and everything from the first dirty
// segment with a record younger than min.compaction.lag.ms.
//
// The segment that contains the last stable offset keeps all its batches. Consumers with read_committed wait for their
// position to reach that offset, and only the batches before it take them there.
import type { KeyDrop } from '../log/key-drop.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { keyDropOf } from '../log/policy-answers.ts'
import type { Segment } from '../log/segment/segment.ts'

export interface Cleanable {
  readonly log: PartitionLog
  readonly dirtyOffset: number
  /** The base offset of the first uncleanable segment. */
  readonly endOffset: number
  readonly dirtyBytes: number
  /** The dirty share of the bytes that a pass would read. */
  readonly dirtyRatio: number
  /** Whether the log exceeds min.cleanable.dirty.ratio, or has a dirty record older than max.compaction.lag.ms. */
  readonly isDue: boolean
  /** The pass only drops the keys that have moved to other partitions. */
  readonly drop?: KeyDrop
}

/** Returns null if nothing can be cleaned at `timeMs`. The records from `keptOffset` on are uncleanable too. */
export function cleanable(log: PartitionLog, timeMs: number, keptOffset = Number.POSITIVE_INFINITY): Cleanable | null {
  const dirtyOffset = firstDirtyOffset(log)
  if (log.active.baseOffset <= dirtyOffset) return null
  const endOffset = firstUncleanableOffset(log, dirtyOffset, timeMs, keptOffset)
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
  const isDue = dirtyRatio > log.config.minCleanableDirtyRatio || exceedsMaxLag(log, dirtyOffset, timeMs)
  return { log, dirtyOffset, endOffset, dirtyBytes, dirtyRatio, isDue }
}

/** Returns the pass that the log's `KeyDrop` needs, or null if there is none or it has to wait. It is due at once. */
export function droppable(log: PartitionLog): Cleanable | null {
  const { segments } = log
  const drop = keyDropOf(log)
  if (drop === null || drop.isDoneOnDisk) return null
  const endOffset = segments.find(({ baseOffset }) => baseOffset >= drop.endOffset)?.baseOffset
  if (endOffset === undefined || endOffset > cleanableLimit(log)) return null
  return { log, dirtyOffset: endOffset, endOffset, dirtyBytes: 0, dirtyRatio: 1, isDue: true, drop }
}

/** The dirty segments, if a compaction lag is set and so their timestamps are needed. */
export function segmentsToDate(log: PartitionLog): readonly Segment[] {
  const { minCompactionLagMs, maxCompactionLagMs } = log.config
  if (minCompactionLagMs === 0 && maxCompactionLagMs === Number.POSITIVE_INFINITY) return []
  return dirtySegments(log, firstDirtyOffset(log))
}

function firstDirtyOffset({ cleanOffset, localStartOffset, endOffset }: PartitionLog): number {
  return cleanOffset > endOffset ? localStartOffset : Math.max(cleanOffset, localStartOffset)
}

/** The dirty segments, without the active one. */
function dirtySegments({ segments }: PartitionLog, dirtyOffset: number): Segment[] {
  return segments.filter((_, i) => i + 1 < segments.length && segments[i + 1]!.baseOffset > dirtyOffset)
}

/** A restore would lose a key whose newer record is not uploaded. */
function cleanableLimit({ tier, config, lastStableOffset, localStartOffset }: PartitionLog): number {
  if (tier === null || !config.tiering.copies) return lastStableOffset
  return Math.min(lastStableOffset, Math.max(tier.endOffset, localStartOffset))
}

function firstUncleanableOffset(log: PartitionLog, dirtyOffset: number, timeMs: number, keptOffset: number): number {
  const { minCompactionLagMs } = log.config
  const { segments } = log
  const limit = Math.min(cleanableLimit(log), Math.max(keptOffset, log.localStartOffset))
  let last = log.active.baseOffset <= limit ? log.active : log.segmentOf(limit)
  if (minCompactionLagMs > 0) {
    const isYoung = ({ largestTimestamp }: Segment) => largestTimestamp > timeMs - minCompactionLagMs
    const young = dirtySegments(log, dirtyOffset).find(isYoung)
    if (young !== undefined && young.baseOffset < last.baseOffset) last = young
  }
  return segments[0] === last ? 0 : last.baseOffset
}

function exceedsMaxLag(log: PartitionLog, dirtyOffset: number, timeMs: number): boolean {
  const { maxCompactionLagMs } = log.config
  if (maxCompactionLagMs === Number.POSITIVE_INFINITY) return false
  return dirtySegments(log, dirtyOffset).some(
    ({ firstTimestamp }) => firstTimestamp > 0 && firstTimestamp < timeMs - maxCompactionLagMs,
  )
}
