// Decides which segments retention deletes, by Kafka's rules. It goes from the oldest, and stops at the first one that
// stays:
//
//   - segments that lie before the log start offset, whatever the cleanup policy;
//   - segments that a policy of the log declares expired;
//   - with `delete`, segments without which the log still has retention.bytes;
//   - with `delete`, segments whose largest timestamp is older than retention.ms. Without timestamps, the file's time
//     counts.
//
// The active segment is deleted too, unless it is empty. Records beyond the high watermark stay. A follower takes its
// log start offset from its leader.
//
// Pure, and free of allocations unless segments are evicted, because every log is checked in turn and most are idle.

import type { PartitionLog } from './partition-log.ts'
import { expiredBefore } from './policy-answers.ts'
import { positionOf } from './read/commit-limit.ts'
import type { Segment } from './segment/segment.ts'
import type { Retained } from './tier-state.ts'

/**
 * Returns how many of the oldest segments have expired at `timeMs`. A segment of unknown age stays: see
 * `undatedSegment`.
 */
export function expiredCount(log: PartitionLog, timeMs: number): number {
  const { config, retained: segments } = log
  let count = 0
  while (count + 1 < segments.length && segments[count + 1]!.baseOffset <= log.logStartOffset) count++
  const expiredEnd = expiredBefore(log)
  while (
    expiredEnd > 0 &&
    mayGo(log, segments, count) &&
    (segments[count + 1]?.baseOffset ?? log.endOffset) <= expiredEnd
  )
    count++
  if (!config.cleanupPolicy.delete || !log.partition.isLeader) return count
  if (config.retentionBytes !== Number.POSITIVE_INFINITY) count = expiredBySize(log, segments, count)
  if (config.retentionMs === Number.POSITIVE_INFINITY) return count
  while (mayGo(log, segments, count) && timeMs - dateOf(segments[count]!) > config.retentionMs) count++
  return count
}

/**
 * Returns the segment after the `count` expired ones if its age decides and must be looked up first; otherwise null.
 */
export function undatedSegment(log: PartitionLog, count: number): Segment | null {
  const segments = log.retained
  if (!expiresByAge(log) || !mayGo(log, segments, count)) return null
  // An evicted run always has a date.
  const segment = segments[count] as Segment
  return dateOf(segment) === Number.POSITIVE_INFINITY ? segment : null
}

/**
 * Yields each segment whose age decides and must be looked up first. It goes on if that segment has then turned out to
 * be expired.
 */
export function* undatedSegments(log: PartitionLog, timeMs: number): Generator<Segment> {
  const segments = [...log.retained]
  for (let i = expiredCount(log, timeMs); expiresByAge(log) && mayGo(log, segments, i); i++) {
    const segment = segments[i] as Segment
    if (dateOf(segment) === Number.POSITIVE_INFINITY) yield segment
    if (timeMs - dateOf(segment) <= log.config.retentionMs) return
  }
}

function expiresByAge({ config, partition }: PartitionLog): boolean {
  return config.cleanupPolicy.delete && partition.isLeader && config.retentionMs !== Number.POSITIVE_INFINITY
}

function expiredBySize(log: PartitionLog, segments: readonly Retained[], first: number): number {
  // A power cut may lose uncommitted bytes, and retention.bytes must be left even then.
  let bytes = -uncommittedBytes(log)
  for (let i = first; i < segments.length; i++) bytes += segments[i]!.appendedBytes
  let spareBytes = bytes - log.config.retentionBytes
  let count = first
  while (mayGo(log, segments, count) && spareBytes >= segments[count]!.appendedBytes) {
    spareBytes -= segments[count]!.appendedBytes
    count++
  }
  return count
}

/** Counts the bytes beyond the high watermark, in memory and in files. */
function uncommittedBytes(log: PartitionLog): number {
  const { tail, segments, highWatermark, promisedOffset } = log
  let bytes = 0
  for (let i = (tail?.count ?? 0) - 1; i >= 0 && tail!.at(i).nextOffset > highWatermark; i--)
    bytes += tail!.at(i).length
  if (promisedOffset >= log.drainedOffset) return bytes

  // These batches were written once, and wait for their reference. If their position is unknown, the whole segment
  // counts.
  const first = log.segmentOf(promisedOffset)
  for (let i = segments.length - 1; i >= 0 && segments[i]!.baseOffset >= first.baseOffset; i--) {
    bytes += segments[i]!.drainedBytes
  }
  return bytes - Math.max(0, positionOf(log, first, promisedOffset))
}

/** Whether the segment at `index` exists, has records, and lies entirely below the high watermark. */
function mayGo({ endOffset, highWatermark }: PartitionLog, segments: readonly Retained[], index: number): boolean {
  if (index >= segments.length) return false
  const isActive = index === segments.length - 1
  if (isActive && segments[index]!.appendedBytes === 0) return false
  return highWatermark >= (isActive ? endOffset : segments[index + 1]!.baseOffset)
}

/** The time from which the segment's age counts; Infinity while that is not known. */
function dateOf(segment: Retained): number {
  if (segment.largestTimestamp >= 0) return segment.largestTimestamp
  const { fileDate } = segment
  return fileDate !== null && fileDate.bytes === segment.appendedBytes ? fileDate.ms : Number.POSITIVE_INFINITY
}

/** Returns the bytes of the segments that end after `offset`. */
export function bytesFrom(log: PartitionLog, offset: number): number {
  const { segments } = log
  let bytes = 0
  for (let i = 0; i < segments.length; i++) {
    const segmentEndOffset = segments[i + 1]?.baseOffset ?? log.endOffset
    if (segmentEndOffset > offset) bytes += segments[i]!.appendedBytes
  }
  return bytes
}
