// Which part of a log is to be cleaned, and when it is due.

import { describe, expect, test } from 'vitest'
import type { TopicSettings } from '../../../src/base/config/topic-configs.ts'
import { cleanable, segmentsToDate } from '../../../src/storage/cleaner/cleanable.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { TierState } from '../../../src/storage/log/tier-state.ts'
import { logOf as segmentedLog } from '../log/segmented-log.ts'
import { openTransactionAt } from '../log/transactional-batches.ts'

/** Offsets from 0 on, ten to a segment of this many bytes; the last one is active. */
function logOf(sizes: readonly number[], config: Partial<TopicSettings> = {}): PartitionLog {
  const settings = {
    cleanupPolicy: { compact: true, delete: false },
    minCleanableDirtyRatio: 0.5,
    minCompactionLagMs: 0,
    maxCompactionLagMs: Number.POSITIVE_INFINITY,
    ...config,
  }
  return segmentedLog(
    settings,
    sizes.map((bytes, i) => [bytes, 1000 * (i + 1)]),
  )
}

const NOW_MS = 10_000

test('all but the active segment is cleanable, and due once more than half of it is dirty', () => {
  const log = logOf([100, 200, 300, 50])
  expect(cleanable(log, NOW_MS)).toMatchObject({
    dirtyOffset: 0,
    endOffset: 30,
    dirtyBytes: 600,
    dirtyRatio: 1,
    isDue: true,
  })
  log.markClean(10)
  expect(cleanable(log, NOW_MS)).toMatchObject({ dirtyOffset: 10, dirtyBytes: 500, dirtyRatio: 5 / 6, isDue: true })
  log.markClean(20)
  expect(cleanable(log, NOW_MS)).toMatchObject({ dirtyBytes: 300, dirtyRatio: 0.5, isDue: false })
  log.markClean(30)
  expect(cleanable(log, NOW_MS)).toBe(null)
  expect(cleanable(logOf([100]), NOW_MS)).toBe(null)
  expect(cleanable(logOf([]), NOW_MS)).toBe(null)
})

test('the dirty part begins where a pass ended, or at the log start if the log is shorter than that', () => {
  const log = logOf([100, 200, 300, 50])
  log.markClean(15)
  expect(cleanable(log, NOW_MS)).toMatchObject({ dirtyOffset: 15, dirtyBytes: 500, dirtyRatio: 500 / 800 })
  log.markClean(41)
  expect(cleanable(log, NOW_MS)).toMatchObject({ dirtyOffset: 0, dirtyBytes: 600 })
  log.advanceLocalStart(20)
  expect(cleanable(log, NOW_MS)).toMatchObject({ dirtyOffset: 20, dirtyBytes: 300 })
})

test('nothing beyond the high watermark is cleanable', () => {
  const log = logOf([100, 200, 300, 50])
  log.partition.begin(29, [2], 1)
  expect(cleanable(log, NOW_MS)).toMatchObject({ endOffset: 20, dirtyBytes: 300 })
  log.partition.begin(9, [2], 1)
  expect(cleanable(log, NOW_MS)).toBe(null)
})

test('nothing that the tier lacks is cleanable', () => {
  const log = logOf([100, 200, 300, 50], { tiering: { copies: true } as TopicSettings['tiering'] })
  log.tier = new TierState(null)
  expect(cleanable(log, NOW_MS)).toBe(null)
  log.tier.endOffset = 25
  expect(cleanable(log, NOW_MS)).toMatchObject({ endOffset: 20 })
})

test('the segment in which the oldest open transaction begins is not cleanable', () => {
  const log = logOf([100, 200, 300, 50])
  log.transactions = openTransactionAt(25)
  expect(cleanable(log, NOW_MS)).toMatchObject({ endOffset: 20, dirtyBytes: 300 })
  log.transactions = openTransactionAt(5)
  expect(cleanable(log, NOW_MS)).toBe(null)
})

describe('by time', () => {
  test('a segment younger than min.compaction.lag.ms waits, and so do later ones', () => {
    const log = logOf([100, 200, 300, 50], { minCompactionLagMs: 8000 })
    expect(cleanable(log, NOW_MS)).toMatchObject({ endOffset: 20 })
    expect(cleanable(log, NOW_MS - 2000)).toBe(null)
    expect(segmentsToDate(log).map(({ baseOffset }) => baseOffset)).toEqual([0, 10, 20])
  })

  test('a record older than max.compaction.lag.ms makes the log due, whatever its dirty ratio', () => {
    const log = logOf([1000, 10, 50], { maxCompactionLagMs: 8000 })
    log.markClean(10)
    expect(cleanable(log, NOW_MS)).toMatchObject({ isDue: false })
    expect(cleanable(log, NOW_MS + 1)).toMatchObject({ isDue: true })
    expect(segmentsToDate(logOf([1, 1]))).toEqual([])
  })
})
