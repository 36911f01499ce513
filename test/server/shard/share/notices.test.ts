import { expect, test } from 'vitest'
import { Counters, createCountersMemory } from '../../../../src/base/observe/counters.ts'
import type { LimitedLog } from '../../../../src/base/observe/limited-log.ts'
import { Notices } from '../../../../src/server/shard/share/notices.ts'
import { NO_TOTALS, PartitionReports } from '../../../../src/server/shard/share/partition-reports.ts'

function setUp() {
  const seen = { nowMs: 0, lineCount: 0 }
  const notices = new Notices({ nowMs: () => seen.nowMs }, { write: () => seen.lineCount++ } as unknown as LimitedLog)
  const counters = new Counters(createCountersMemory(1), 0)
  const reports = new PartitionReports(
    { group: 'workers', topic: 'jobs', partition: 0 },
    { ...NO_TOTALS },
    { counters, notices },
  )
  return { seen, reports, causes: () => notices.report().map(({ cause }) => cause) }
}

test('a loss is logged once a minute, outlasts its share partition, and ends after an hour', () => {
  const { seen, reports, causes } = setUp()
  for (seen.nowMs of [0, 1000, 60_000]) reports.onLost(1)
  reports.onUnloaded()
  expect([seen.lineCount, causes()]).toEqual([2, ['lost']])
  seen.nowMs += 3_600_000
  expect(causes()).toEqual([])
})

test('a coordinator that refuses writes shows until one succeeds', () => {
  const { reports, causes } = setUp()
  reports.onCoordinatorResult('write', false)
  reports.onCoordinatorResult('read', true)
  expect(causes()).toEqual(['state'])
  reports.onCoordinatorResult('write', true)
  expect(causes()).toEqual([])
})

test('a long search for a ready record shows, and a worker that does not fetch is none', () => {
  const { reports, causes } = setUp()
  for (const nowMs of [0, 20_000]) reports.onReading(900, nowMs)
  expect(causes()).toEqual([])
  reports.onReading(800, 21_000)
  expect(causes()).toEqual(['reading'])
  reports.onReading(0, 22_000)
  expect(causes()).toEqual([])
})
