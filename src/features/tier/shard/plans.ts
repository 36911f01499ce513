// Decides what a replica of a tiered partition uploads, evicts and compacts. The other files of this folder carry the
// decisions out.
//
// A run is a range of batches that the tier has stored, usually those of one segment. To evict a segment is to remove
// it from this disk while the tier keeps its records. A hole is a range of offsets that this disk has lost to damage.
//
// Pure: these functions read the log and change nothing. Except where they say otherwise, the log must be tiered, so
// that `log.tier` is not null.

import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { keyDropOf } from '../../../storage/log/policy-answers.ts'
import { bytesFrom } from '../../../storage/log/retention.ts'
import type { Segment } from '../../../storage/log/segment/segment.ts'
import { dateOfRun, runsWithin, type TieredRun } from '../../../storage/log/tier-state.ts'
import type { Manifest, Run } from '../service/format/manifest.ts'
import type { Compaction } from '../service/partition/compaction.ts'

/**
 * One upload has at most this many segments, and takes no further one when it has reached this many bytes. Its segments
 * share one write of the manifest, but none of them can be evicted before that write. Both limits trade the one against
 * the other, and were chosen, not measured.
 */
const UPLOAD_SEGMENTS_MAX = 16
const UPLOAD_BYTES_MAX = 2 ** 30

/**
 * The offsets of a sealed segment that become one run. They may be only a part of the segment, because the neighbouring
 * runs may come from an earlier leader, and replicas roll their segments at different offsets.
 */
export interface SealedRange {
  readonly segment: Segment
  readonly baseOffset: number
  readonly endOffset: number
  readonly segmentEndOffset: number
}

// --- uploads --------------------------------------------------------------------------------------------------------

/**
 * Returns the offset up to which the sealed segments are due for their upload. A topic may delay uploads by a copy lag.
 * A segment is then due when it is old enough, or when enough bytes follow it.
 */
export function uploadDueOffset(log: PartitionLog, wallMs: number, isDiskNearlyFull: boolean): number {
  const { segments, tier, active } = log
  const { copyLagMs, copyLagBytes } = log.config.tiering
  // A disk that is short of space does not wait, because only an upload lets it evict.
  if (copyLagMs === 0 || isDiskNearlyFull) return active.baseOffset

  let laterBytes = bytesFrom(log, 0)
  for (let i = 0; i + 1 < segments.length; i++) {
    const { baseOffset, appendedBytes, largestTimestamp } = segments[i]!
    const endOffset = segments[i + 1]!.baseOffset
    laterBytes -= appendedBytes

    // A segment with a timestamp in the future is not young, or it could hold up all uploads for any length of time.
    const isYoung = largestTimestamp <= wallMs && wallMs - largestTimestamp < copyLagMs
    const isWithinCopyLag = isYoung && laterBytes < copyLagBytes
    if (isWithinCopyLag && endOffset > tier!.endOffset) return baseOffset
  }
  return active.baseOffset
}

/**
 * Returns the ranges for the next upload, whatever the copy lag. The first begins at `tierEndOffset`, which may lie
 * within a segment. They end at the last stable offset at the latest, so that all their records are committed and all
 * their transactions are decided. They also end before any damage. An urgent upload does not wait for an open
 * transaction, and takes the part of a segment that lies before it.
 */
export function uploadableRanges(log: PartitionLog, tierEndOffset: number, isUrgent = false): SealedRange[] {
  const { segments, lastStableOffset, highWatermark, damage } = log
  const cutOffset = isUrgent && lastStableOffset < highWatermark ? lastStableOffset : Number.POSITIVE_INFINITY
  const ranges: SealedRange[] = []
  let bytes = 0

  for (let i = 0; i + 1 < segments.length; i++) {
    if (ranges.length >= UPLOAD_SEGMENTS_MAX || bytes >= UPLOAD_BYTES_MAX) break

    const segment = segments[i]!
    if (segment.baseOffset >= cutOffset) break
    const segmentEndOffset = segments[i + 1]!.baseOffset
    const endOffset = Math.min(segmentEndOffset, cutOffset)
    if (endOffset <= tierEndOffset || endOffset > lastStableOffset) continue
    if (damage?.segments.has(segment.baseOffset)) break
    const passesHole = endOffset > log.readableUpTo(tierEndOffset)
    if (passesHole) break

    const baseOffset = ranges.at(-1)?.endOffset ?? tierEndOffset
    ranges.push({ segment, baseOffset, endOffset, segmentEndOffset })
    bytes += segment.appendedBytes
  }
  return ranges
}

/** Returns the parts of the sealed segments that lie between two offsets. */
export function sealedRangesWithin(log: PartitionLog, fromOffset: number, toOffset: number): SealedRange[] {
  const { segments } = log
  const ranges: SealedRange[] = []
  for (let i = 0; i + 1 < segments.length; i++) {
    const segment = segments[i]!
    const segmentEndOffset = segments[i + 1]!.baseOffset
    const baseOffset = Math.max(fromOffset, segment.baseOffset)
    const endOffset = Math.min(toOffset, segmentEndOffset)
    if (baseOffset < endOffset) ranges.push({ segment, baseOffset, endOffset, segmentEndOffset })
  }
  return ranges
}

/**
 * Returns the runs that the log should upload again, or none. They begin with the first damaged run whose records are
 * all on this disk. The compacted runs after it come along: the log may still have values that the tier's compaction
 * has removed, and those runs may have lost the tombstones for them.
 */
export function replaceableRuns(log: PartitionLog, manifest: Manifest, isDamaged: (run: Run) => boolean): Run[] {
  const { runs, startOffset, cleanOffset } = manifest
  const isOnDisk = (run: Run) => Math.max(run.baseOffset, startOffset) >= log.localStartOffset
  const damagedRun = runs.find((run) => isDamaged(run) && isOnDisk(run))
  if (damagedRun === undefined) return []

  return runsWithin(runs, damagedRun.baseOffset, Math.max(damagedRun.endOffset, cleanOffset))
}

/** Returns the first damaged run that a follower may upload again: see tier-follower.ts. */
export function restorableRun(
  log: PartitionLog,
  manifest: Manifest,
  isDamaged: (run: Run) => boolean,
): Run | undefined {
  if (log.config.cleanupPolicy.compact || log.cleanOffset > 0 || log.damage !== null || manifest.cleanOffset > 0)
    return undefined

  const confirmedOffset = Math.min(log.tier!.endOffset, log.lastStableOffset)
  return replaceableRuns(log, manifest, (run) => run.endOffset <= confirmedOffset && isDamaged(run))[0]
}

// --- eviction -------------------------------------------------------------------------------------------------------

/**
 * Returns the offset up to which the log should evict, which becomes its local start offset. It evicts only records
 * that the tier has, that are stable, and that lie before `offsetMax`. Within those, `local.retention.ms` and
 * `local.retention.bytes` decide, and either is enough. A disk that is nearly full evicts them all.
 */
export function evictionEndOffset(
  log: PartitionLog,
  offsetMax: number,
  timeMs: number,
  isDiskNearlyFull: boolean,
): number {
  const { segments, tier } = log
  const { copies, localRetentionBytes } = log.config.tiering
  const limitOffset = copies ? Math.min(tier!.endOffset, log.lastStableOffset, offsetMax) : 0
  const expiredEndOffset = locallyExpiredEndOffset(log, limitOffset, timeMs)

  let evictionEnd = log.localStartOffset
  let excessBytes = bytesFrom(log, 0) - localRetentionBytes
  for (let i = 0; i + 1 < segments.length; i++) {
    const segmentEndOffset = segments[i + 1]!.baseOffset
    if (segmentEndOffset > limitOffset) break

    excessBytes -= segments[i]!.appendedBytes
    const isRetained = excessBytes < 0 && segmentEndOffset > expiredEndOffset
    if (isRetained && !isDiskNearlyFull) break
    evictionEnd = Math.max(evictionEnd, segmentEndOffset)
  }

  // The tier serves the records of a hole only once they count as evicted. So the log evicts past a hole whatever its
  // local retention, as far as the tier goes, even if the rest of the hole's segment must stay.
  const lastHole = log.damage?.holes.findLast((hole) => hole.from < limitOffset)
  if (lastHole === undefined) return evictionEnd
  const holeSegmentEndOffset = log.endOffsetOf(log.segmentOf(lastHole.to - 1))
  return Math.max(evictionEnd, Math.min(limitOffset, holeSegmentEndOffset))
}

/** Returns the offset up to which the runs on this disk have passed `local.retention.ms`, at most `limitOffset`. */
function locallyExpiredEndOffset(log: PartitionLog, limitOffset: number, timeMs: number): number {
  const runsOnDisk = runsWithin(log.tier!.runs, log.localStartOffset, limitOffset)
  const firstRetainedRun = runsOnDisk.find((run) => {
    // A run with timestamps in the future ages by the time of its file, or it would never leave the disk.
    const ageMs = timeMs - Math.min(dateOfRun(run), run.writtenMs)
    return ageMs <= log.config.tiering.localRetentionMs
  })
  return firstRetainedRun?.baseOffset ?? limitOffset
}

/** Returns the bytes that the log would evict if its disk were nearly full. */
export function evictableBytesOf(log: PartitionLog): number {
  // An incomplete run stays on the disk, and so does all that follows it: see evictions.ts.
  const keptRun = log.tier!.runs.find(
    (run) => run.isPartial && Math.max(run.baseOffset, log.logStartOffset) >= log.localStartOffset,
  )
  const endOffset = evictionEndOffset(log, keptRun?.baseOffset ?? Number.POSITIVE_INFINITY, 0, true)
  return bytesFrom(log, log.localStartOffset) - bytesFrom(log, endOffset)
}

// --- compaction -----------------------------------------------------------------------------------------------------

/**
 * Returns the compaction of the tier that is due, or null. The rules are those of Kafka's log cleaner, with runs in the
 * place of segments.
 */
export function dueCompaction(
  log: PartitionLog,
  { runs, cleanOffset }: Manifest,
  timeMs: number,
  areAllInSync: boolean,
  doubtMs = 0,
  youngAfterMs = timeMs - log.config.minCompactionLagMs,
): Compaction | null {
  const { config } = log
  const keyDrop = keyDropOf(log)
  const { minCompactionLagMs, maxCompactionLagMs, minCleanableDirtyRatio } = config
  if (!config.cleanupPolicy.compact || config.tiering.isPaused) return null

  const deleteRetentionMs = config.keepsTombstones ? null : config.deleteRetentionMs + doubtMs
  const job = { timeMs, deleteRetentionMs, groupBytes: config.segmentBytes }
  // The drop on the disk has waited until all those records were uploaded.
  if (keyDrop?.isDoneOnDisk && !keyDrop.isDoneInTier) {
    const endOffset = runs.findLast(({ baseOffset }) => baseOffset < keyDrop.endOffset)?.endOffset ?? 0
    return { ...job, endOffset, keptOffset: 0, movedKeys: keyDrop.keys }
  }

  const isTooYoung = (run: Run) => minCompactionLagMs > 0 && dateOfRun(run) > youngAfterMs
  const firstYoungIndex = runs.findIndex(isTooYoung)
  const cleanableRuns = firstYoungIndex < 0 ? runs : runs.slice(0, firstYoungIndex)
  const dirtyRuns = cleanableRuns.filter((run) => run.endOffset > cleanOffset)

  const isMostlyClean = bytesOf(dirtyRuns) <= bytesOf(cleanableRuns) * minCleanableDirtyRatio
  const isOverdue = dirtyRuns.some((run) => dateOfRun(run) < timeMs - maxCompactionLagMs)
  if (isMostlyClean && !isOverdue) return null

  // Either reason to compact needs a dirty run, so there is a last cleanable one.
  const { endOffset } = cleanableRuns.at(-1)!
  const keptOffset = firstKeptTombstoneOffset(log, areAllInSync)
  return { ...job, endOffset, keptOffset }
}

/**
 * Tombstones stay where this disk still has the log, and where a slow consumer group has yet to read. All of them stay
 * while a replica is out of sync, because it may still need any of them.
 */
function firstKeptTombstoneOffset(log: PartitionLog, areAllInSync: boolean): number {
  if (!areAllInSync) return 0

  const slowGroupOffset = log.retentionHold?.readOffset ?? log.endOffset
  return Math.min(log.localStartOffset, slowGroupOffset)
}

// --- sizes ----------------------------------------------------------------------------------------------------------

export function bytesOf(runs: readonly TieredRun[]): number {
  return runs.reduce((totalBytes, run) => totalBytes + run.bytes, 0)
}
