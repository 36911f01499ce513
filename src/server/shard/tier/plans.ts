// Decides what a replica of a tiered partition uploads, evicts and compacts. Pure.

import type { Manifest, Run } from '../../../services/tier/format/manifest.ts'
import type { Compaction } from '../../../services/tier/partition/compaction.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Segment } from '../../../storage/log/segment/segment.ts'
import { dateOfRun, runsWithin, type TieredRun } from '../../../storage/log/tier-state.ts'

/** One manifest write takes at most this many runs, or the first that exceed these bytes. */
const UPLOADS_MAX = 16
const UPLOAD_BYTES_MAX = 2 ** 30

export interface Sealed {
  readonly segment: Segment
  readonly baseOffset: number
  readonly endOffset: number
  readonly segmentEndOffset: number
}

/**
 * Returns the offset up to which the sealed segments have reached their copy lag. A disk that is short of space does
 * not wait, and neither does a segment with a timestamp in the future.
 */
export function dueEnd(log: PartitionLog, wallMs: number, isShort: boolean): number {
  const { segments, tier, active } = log
  const { copyLagMs, copyLagBytes } = log.config.tiering
  if (copyLagMs === 0 || isShort) return active.baseOffset
  let laterBytes = bytesFrom(log, 0)
  for (let i = 0; i + 1 < segments.length; i++) {
    const { baseOffset, appendedBytes, largestTimestamp } = segments[i]!
    laterBytes -= appendedBytes
    const isYoung = largestTimestamp <= wallMs && wallMs - largestTimestamp < copyLagMs
    if (isYoung && laterBytes < copyLagBytes && segments[i + 1]!.baseOffset > tier!.endOffset) return baseOffset
  }
  return active.baseOffset
}

/**
 * Returns the next sealed segments below the last stable offset, and before any damage. The first begins at `from`,
 * which may lie within it.
 */
export function uploadable(log: PartitionLog, from: number): Sealed[] {
  const { segments, lastStableOffset, damage } = log
  const found: Sealed[] = []
  for (let i = 0, bytes = 0; i + 1 < segments.length && found.length < UPLOADS_MAX && bytes < UPLOAD_BYTES_MAX; i++) {
    const endOffset = segments[i + 1]!.baseOffset
    if (endOffset <= from || endOffset > lastStableOffset) continue
    if (damage?.segments.has(segments[i]!.baseOffset) || endOffset > log.readableUpTo(from)) break
    found.push({
      segment: segments[i]!,
      baseOffset: found.at(-1)?.endOffset ?? from,
      endOffset,
      segmentEndOffset: endOffset,
    })
    bytes += segments[i]!.appendedBytes
  }
  return found
}

/** Returns the parts of the sealed segments between two offsets. */
export function sealedWithin({ segments }: PartitionLog, from: number, to: number): Sealed[] {
  return segments.slice(1).flatMap(({ baseOffset: segmentEndOffset }, i) => {
    const baseOffset = Math.max(from, segments[i]!.baseOffset)
    const endOffset = Math.min(to, segmentEndOffset)
    return baseOffset < endOffset ? { segment: segments[i]!, baseOffset, endOffset, segmentEndOffset } : []
  })
}

/**
 * Returns the first damaged run that the log can upload again, or none. The compacted runs after it come along, because
 * they may have lost the tombstones of values that the log still has.
 */
export function replaceable(
  log: PartitionLog,
  { runs, startOffset, cleanOffset }: Manifest,
  isDamaged: (run: Run) => boolean,
): Run[] {
  const first = runs.find((run) => isDamaged(run) && Math.max(run.baseOffset, startOffset) >= log.localStartOffset)
  return first === undefined ? [] : runsWithin(runs, first.baseOffset, Math.max(first.endOffset, cleanOffset))
}

/**
 * Returns the local start that local retention asks for, up to `endMax`. A disk that is short of space keeps nothing
 * that the tier has.
 */
export function evictableEnd(log: PartitionLog, endMax: number, timeMs: number, isShort: boolean): number {
  const { segments, tier, config } = log
  const limit = config.tiering.copies ? Math.min(tier!.endOffset, log.lastStableOffset, endMax) : 0
  const runs = runsWithin(tier!.runs, log.localStartOffset, limit)
  // A run with timestamps in the future ages by its file's time.
  const youngOffset =
    runs.find((run) => timeMs - Math.min(dateOfRun(run), run.writtenMs) <= config.tiering.localRetentionMs)
      ?.baseOffset ?? limit
  let spareBytes = bytesFrom(log, 0) - config.tiering.localRetentionBytes
  let end = log.localStartOffset
  for (let i = 1; i < segments.length && segments[i]!.baseOffset <= limit; i++) {
    spareBytes -= segments[i - 1]!.appendedBytes
    if (!isShort && spareBytes < 0 && segments[i]!.baseOffset > youngOffset) break
    end = Math.max(end, segments[i]!.baseOffset)
  }
  // The tier serves what it has of a hole once that is evicted, even if the rest of the segment must stay.
  const lastHole = log.damage?.holes.findLast(({ from }) => from < limit)
  if (lastHole === undefined) return end
  return Math.max(end, Math.min(limit, log.endOffsetOf(log.segmentOf(lastHole.to - 1))))
}

/** Counts the bytes that the log would evict if its disk were short of space. */
export function evictableBytesOf(log: PartitionLog): number {
  if (log.tier === null) return 0
  const end = evictableEnd(log, Number.POSITIVE_INFINITY, 0, true)
  return bytesFrom(log, log.localStartOffset) - bytesFrom(log, end)
}

/** Counts the bytes of the segments that end after the offset. */
export function bytesFrom({ segments, endOffset }: PartitionLog, offset: number): number {
  return segments.reduce(
    (sum, { appendedBytes }, i) => sum + ((segments[i + 1]?.baseOffset ?? endOffset) > offset ? appendedBytes : 0),
    0,
  )
}

export function bytesOf(runs: readonly TieredRun[]): number {
  return runs.reduce((sum, { bytes }) => sum + bytes, 0)
}

/** Returns null if no pass is due. A replica that is behind may still need the tombstones. */
export function compactionOf(
  log: PartitionLog,
  { runs, cleanOffset }: Manifest,
  timeMs: number,
  areAllInSync: boolean,
): Compaction | null {
  const {
    cleanupPolicy,
    minCompactionLagMs,
    maxCompactionLagMs,
    minCleanableDirtyRatio,
    deleteRetentionMs,
    segmentBytes,
  } = log.config
  if (!cleanupPolicy.compact || log.config.tiering.isPaused) return null
  const young = runs.findIndex((run) => minCompactionLagMs > 0 && dateOfRun(run) > timeMs - minCompactionLagMs)
  const old = young < 0 ? runs : runs.slice(0, young)
  const dirty = old.filter(({ endOffset }) => endOffset > cleanOffset)
  if (
    bytesOf(dirty) <= bytesOf(old) * minCleanableDirtyRatio &&
    !dirty.some((run) => dateOfRun(run) < timeMs - maxCompactionLagMs)
  )
    return null
  const keptOffset = areAllInSync ? Math.min(log.localStartOffset, log.retentionHold?.readOffset ?? log.endOffset) : 0
  return { endOffset: old.at(-1)!.endOffset, keptOffset, timeMs, deleteRetentionMs, groupBytes: segmentBytes }
}
