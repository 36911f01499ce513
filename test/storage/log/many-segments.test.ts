// A log with many segments finds them without a scan, and takes no further one from a client at its limit.
import { expect, test } from 'vitest'
import { LIMITS } from '../../../src/base/config/limits.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { errorOnWire } from '../../../src/server/api/record-errors.ts'
import { checkSegmentCount } from '../../../src/server/shard/produce/segment-count.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { expiredCount, undatedSegments } from '../../../src/storage/log/retention.ts'
import { append, logOf } from './segmented-log.ts'

const segmentsOf = (count: number, timestamp: number) => Array.from({ length: count }, () => [10, timestamp] as const)

/** Counts the reads of the segments' base offsets from now on. */
function countLooks({ segments }: PartitionLog) {
  const looks = { count: 0 }
  for (const segment of segments) {
    const { baseOffset } = segment
    const get = () => {
      looks.count++
      return baseOffset
    }
    Object.defineProperty(segment, 'baseOffset', { get })
  }
  return looks
}

test("a segment's end is found by halving", () => {
  const log = logOf({}, segmentsOf(1000, 1000))
  const looks = countLooks(log)
  expect(log.segments.map((each) => log.endOffsetOf(each))).toEqual(log.segments.map((_, i) => 10 * (i + 1)))
  expect(looks.count).toBeLessThanOrEqual(12 * 1000)
})

test('retention dates the expired segments and the first other one in one pass', () => {
  const log = logOf({ retentionMs: 50 }, segmentsOf(1000, -1))
  const looks = countLooks(log)
  let datedCount = 0
  for (const segment of undatedSegments(log, 2000)) segment.fileDate = { ms: datedCount++ < 900 ? 0 : 2000, bytes: 10 }
  expect(looks.count).toBeLessThanOrEqual(1000)
  expect([datedCount, expiredCount(log, 2000)]).toEqual([901, 900])
})

test("at the limit, only a client's batch that needs another segment is refused, until there is room", () => {
  const log = logOf({ segmentBytes: 15 }, segmentsOf(LIMITS.partitionSegmentsMax - 1, 1000))
  const offer = (length: number, isInternal = false) =>
    errorOnWire(checkSegmentCount(log, { isInternal, length, maxTimestamp: 1000, recordCount: 10 }, { wallMs: 0 }))
  expect(offer(10)).toBe(ErrorCode.None)
  append(log, 10, 1000)
  expect([offer(10), offer(5), offer(10, true)]).toEqual([ErrorCode.PolicyViolation, ErrorCode.None, ErrorCode.None])

  // A follower appends without asking.
  append(log, 10, 1000)
  expect(log.segments.length).toBe(LIMITS.partitionSegmentsMax + 1)
  log.advanceLocalStart(20)
  log.takeObsolete()
  expect(offer(10)).toBe(ErrorCode.None)
})
