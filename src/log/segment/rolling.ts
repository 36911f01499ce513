// Says when a log goes on in a new segment, by Kafka's rules: it is full, its indexes are, or it is old. Pure.
import type { TopicSettings } from '../../config/topic-configs.ts'
import type { Batch } from '../batch.ts'
import type { Segment } from './segment.ts'

const RELATIVE_OFFSET_MAX = 2 ** 31 - 1
const OFFSET_ENTRY_BYTES = 8
const TIME_ENTRY_BYTES = 12

/**
 * Whether the batch, which ends at `lastOffset`, does not go into the active segment any more. The time is passed
 * in an object, because V8 would allocate memory to pass so large a number by itself.
 */
export function mustRoll(
  segment: Segment,
  lastOffset: number,
  batch: Batch,
  config: TopicSettings,
  time: { readonly wallMs: number },
): boolean {
  if (segment.appendedBytes === 0) return false
  return (
    segment.appendedBytes + batch.length > config.segmentBytes ||
    lastOffset - segment.baseOffset > RELATIVE_OFFSET_MAX ||
    (segment.offsetIndex!.count + 1) * OFFSET_ENTRY_BYTES > config.segmentIndexBytes ||
    // One entry is kept for the end of the segment.
    (segment.timeIndex!.count + 2) * TIME_ENTRY_BYTES > config.segmentIndexBytes ||
    isOld(segment, batch, config, time)
  )
}

/** By the records' own time, as in Kafka: old records that come late don't make a segment each. */
function isOld(
  { firstTimestamp, openedAtMs, rollChance }: Segment,
  { maxTimestamp }: Batch,
  { segmentMs, segmentJitterMs }: TopicSettings,
  time: { readonly wallMs: number },
): boolean {
  const waitedMs = firstTimestamp >= 0 ? maxTimestamp - firstTimestamp : time.wallMs - openedAtMs
  return waitedMs > segmentMs - rollChance * Math.min(segmentJitterMs, segmentMs)
}
