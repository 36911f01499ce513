// Decides when a log rolls a new segment, by Kafka's rules: segment.bytes, segment.index.bytes and segment.ms. Pure.
import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import type { BatchMeasures, Segment } from './segment.ts'

/** An index entry has its offset as an int32, relative to the base offset of the segment. */
export const RELATIVE_OFFSET_MAX = 2 ** 31 - 1
export const OFFSET_ENTRY_BYTES = 8
export const TIME_ENTRY_BYTES = 12

/**
 * Whether the batch, which ends at `lastOffset`, needs a new segment. The time is passed in an object, because V8 would
 * allocate to pass so large a number by itself.
 */
export function mustRoll(
  segment: Segment,
  lastOffset: number,
  batch: BatchMeasures,
  config: TopicSettings,
  time: { readonly wallMs: number },
): boolean {
  if (segment.appendedBytes === 0) return false
  return (
    segment.appendedBytes + batch.length > config.segmentBytes ||
    lastOffset - segment.baseOffset > RELATIVE_OFFSET_MAX ||
    (segment.offsetIndex!.count + 1) * OFFSET_ENTRY_BYTES > config.segmentIndexBytes ||
    // One entry is reserved for sealing the segment.
    (segment.timeIndex!.count + 2) * TIME_ENTRY_BYTES > config.segmentIndexBytes ||
    isOld(segment, batch, config, time)
  )
}

/** As in Kafka, age is measured in record timestamps, so old records that arrive late do not roll a segment each. */
function isOld(
  segment: Segment,
  { maxTimestamp }: BatchMeasures,
  { segmentMs, segmentJitterMs }: TopicSettings,
  time: { readonly wallMs: number },
): boolean {
  // V8 keeps each of the segment's times in an object of its own, so only those that decide are read.
  const { firstTimestamp } = segment
  const waitedMs = firstTimestamp >= 0 ? maxTimestamp - firstTimestamp : time.wallMs - segment.openedAtMs
  if (waitedMs <= segmentMs - segmentJitterMs) return false
  return waitedMs > segmentMs - segment.rollChance * Math.min(segmentJitterMs, segmentMs)
}
