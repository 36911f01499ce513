// Which segments retention deletes.
import { describe, expect, test, vi } from 'vitest'
import type { TopicSettings } from '../../../src/base/config/topic-configs.ts'
import { expiredCount, undatedSegment } from '../../../src/storage/log/retention.ts'
import { append, DELETE, logOf, NEVER } from './segmented-log.ts'

const COMPACT = { compact: true, delete: false }

describe('by time', () => {
  const FOUR = [
    [10, 1000],
    [10, 1100],
    [10, 1050],
    [10, 1200],
  ] as const

  test.each([
    [1050, 0],
    [1051, 1],
    [1150, 1],
    [1151, 3],
    [1250, 3],
    // The active one too.
    [1251, 4],
  ])('at %i with 50 ms: %i expire', (timeMs, count) => {
    expect(expiredCount(logOf({ retentionMs: 50 }, FOUR), timeMs)).toBe(count)
  })

  test('unlimited retention deletes nothing', () => {
    expect(expiredCount(logOf({}, FOUR), 1e15)).toBe(0)
  })

  test('an empty segment stays, whatever its age', () => {
    const log = logOf({ retentionMs: 0 }, [])
    expect(expiredCount(log, 1e15)).toBe(0)
    append(log, 10, 1000)
    log.roll()
    expect(expiredCount(log, 1e15)).toBe(1)
  })

  test('a follower deletes nothing but what its leader has deleted', () => {
    const log = logOf({ retentionMs: 0, retentionBytes: 0 }, FOUR)
    log.partition.makeFollower()
    expect([expiredCount(log, 1e15), undatedSegment(log, 0)]).toEqual([0, null])
  })

  test('nothing beyond the high watermark is deleted', () => {
    const log = logOf({ retentionMs: 0 }, [[10, 1000]])
    log.partition.updateIsr({ all: [2], inSync: [2], partitionEpoch: 1 })
    log.roll()
    append(log, 10, 1000)
    append(log, 10, 1000)
    expect(expiredCount(log, 1e15)).toBe(1)
    log.partition.onReplicaFetched(2, 20)
    expect(expiredCount(log, 1e15)).toBe(1)
    log.partition.onReplicaFetched(2, 30)
    expect(expiredCount(log, 1e15)).toBe(2)
  })

  test('without timestamps, by the modification time of the file, which must be looked up', () => {
    const log = logOf({ retentionMs: 50 }, [
      [10, -1],
      [10, 5000],
      [10, -1],
    ])
    const [first, , last] = log.segments
    expect([expiredCount(log, 9000), undatedSegment(log, 0)]).toEqual([0, first])
    first!.fileDate = { ms: 8000, bytes: 10 }
    expect([expiredCount(log, 8050), undatedSegment(log, 0)]).toEqual([0, null])
    expect([expiredCount(log, 8051), undatedSegment(log, 2)]).toEqual([2, last])
    last!.fileDate = { ms: 8000, bytes: 10 }
    expect(expiredCount(log, 8051)).toBe(3)
    // The file was written since.
    append(log, 10, -1)
    expect([expiredCount(log, 8051), undatedSegment(log, 2)]).toEqual([2, last])
    // A segment whose age does not matter is not looked up.
    log.configure({ ...log.config, retentionMs: NEVER })
    expect(undatedSegment(log, 0)).toBeNull()
    log.configure({ ...log.config, retentionMs: 50, cleanupPolicy: COMPACT })
    expect(undatedSegment(log, 0)).toBeNull()
  })
})

describe('by size', () => {
  const FOUR = [
    [100, 1],
    [200, 1],
    [300, 1],
    [400, 1],
  ] as const

  test.each([
    [1001, 0],
    [1000, 0],
    [901, 0],
    // The remaining segments have at least retention.bytes.
    [900, 1],
    [701, 1],
    [700, 2],
    [400, 3],
    [1, 3],
    [0, 4],
  ])('of 1000 bytes with %i: %i expire', (retentionBytes, count) => {
    expect(expiredCount(logOf({ retentionBytes }, FOUR), 0)).toBe(count)
  })

  test('counts only the bytes that survive a power cut', () => {
    const log = logOf({ retentionBytes: 20 }, [
      [10, 1],
      [10, 1],
      [10, 1],
      [10, 1],
    ])
    for (const segment of log.segments) segment.drainedBytes = segment.appendedBytes
    expect(expiredCount(log, 0)).toBe(2)
    // The last batches were written once, and the journal does not refer to them yet.
    vi.spyOn(log, 'promisedOffset', 'get').mockReturnValue(log.segments[2]!.baseOffset)
    expect(expiredCount(log, 0)).toBe(0)
    vi.spyOn(log, 'promisedOffset', 'get').mockReturnValue(log.segments[3]!.baseOffset)
    expect(expiredCount(log, 0)).toBe(1)
  })

  test('applies whatever the age, and retention.ms continues where retention.bytes stops', () => {
    const log = logOf({ retentionBytes: 700, retentionMs: 50 }, [
      [100, 9000],
      [200, 9000],
      [300, 1000],
      [400, 9000],
    ])
    expect(expiredCount(log, 0)).toBe(2)
    expect(expiredCount(log, 2000)).toBe(3)
  })
})

test('segments before the log start are deleted under every policy, and no others of a compacted topic', () => {
  const log = logOf({ cleanupPolicy: COMPACT, retentionBytes: 0, retentionMs: 0 }, [
    [10, 1],
    [10, 1],
    [10, 1],
  ])
  expect(expiredCount(log, 1e15)).toBe(0)
  log.advanceLocalStart(20)
  expect(expiredCount(log, 1e15)).toBe(2)
  log.configure({ ...log.config, cleanupPolicy: { compact: true, delete: true } })
  expect(expiredCount(log, 1e15)).toBe(3)
})

test('an altered config applies at once', () => {
  const log = logOf({}, [
    [10, 1000],
    [10, 1000],
    [10, 2000],
  ])
  const countWith = (config: Partial<TopicSettings>) => {
    log.configure({ ...log.config, ...config })
    return expiredCount(log, 2010)
  }
  expect(countWith({})).toBe(0)
  expect(countWith({ retentionMs: 1000 })).toBe(2)
  expect(countWith({ retentionMs: 5 })).toBe(3)
  expect(countWith({ cleanupPolicy: COMPACT })).toBe(0)
  expect(countWith({ cleanupPolicy: DELETE, retentionMs: NEVER, retentionBytes: 20 })).toBe(1)
  expect(countWith({ retentionBytes: NEVER })).toBe(0)
})
