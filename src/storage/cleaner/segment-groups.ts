// Groups adjacent segments for compaction to merge: as many as fit one segment by their current sizes, so that a
// shrinking log does not end up in ever smaller files. Pure; the rules are Apache Kafka's.
import { RELATIVE_OFFSET_MAX } from '../log/segment/rolling.ts'

export interface SegmentSizes {
  readonly baseOffset: number
  readonly bytes: number
  readonly offsetIndexBytes: number
  readonly timeIndexBytes: number
}

export interface SegmentLimits {
  readonly segmentBytes: number
  readonly segmentIndexBytes: number
}

/** `segments` are sorted oldest first, and the last one ends before `endOffset`. */
export function groupSegments<Sizes extends SegmentSizes>(
  segments: readonly Sizes[],
  endOffset: number,
  { segmentBytes, segmentIndexBytes }: SegmentLimits,
): Sizes[][] {
  const groups: Sizes[][] = []
  let bytes = 0
  let offsetIndexBytes = 0
  let timeIndexBytes = 0
  for (const [i, segment] of segments.entries()) {
    const group = groups.at(-1)
    const firstOffset = group?.[0]?.baseOffset ?? segment.baseOffset
    const lastOffset = (segments[i + 1]?.baseOffset ?? endOffset) - 1
    bytes += segment.bytes
    offsetIndexBytes += segment.offsetIndexBytes
    timeIndexBytes += segment.timeIndexBytes
    const fits =
      bytes <= segmentBytes &&
      offsetIndexBytes <= segmentIndexBytes &&
      timeIndexBytes <= segmentIndexBytes &&
      // An empty segment has no offset that could overflow.
      (segment.bytes === 0 || lastOffset - firstOffset <= RELATIVE_OFFSET_MAX)
    if (group !== undefined && fits) group.push(segment)
    else {
      groups.push([segment])
      bytes = segment.bytes
      offsetIndexBytes = segment.offsetIndexBytes
      timeIndexBytes = segment.timeIndexBytes
    }
  }
  return groups
}
