// The time until a group loses data, against a log that grows by 100 records of 1,000 bytes a second.
import { expect, test } from 'vitest'
import { EARLIEST, LATEST, LOG_BYTES } from '../../../src/base/model/offset-marks.ts'
import { CommitPace } from '../../../src/groups/coordinator/groups/commit-pace.ts'
import { KeptForecasts } from '../../../src/server/shard/reports/kept-forecasts.ts'
import { secondsToLoss } from '../../../src/server/shard/reports/loss-forecast.ts'

const NEVER = Number.POSITIVE_INFINITY
const NOW_MS = 1_000_000_000
const END = 100_000
const timeOf = (offset: number) => NOW_MS - 10 * (END - offset)

async function forecast(lag: number, recordsPerSecond: number, configs: object, start = 0) {
  let lookUps = 0
  const lookUp = async (timestamp: number) => {
    lookUps++
    const marks = new Map([
      [LATEST, END],
      [EARLIEST, start],
      [LOG_BYTES, 1000 * (END - start)],
    ])
    const offset = marks.get(timestamp) ?? Math.max(start, Math.ceil(END - (NOW_MS - timestamp) / 10))
    return { offset: timestamp >= 0 && offset >= END ? -1 : offset, timestamp: timeOf(offset) }
  }
  const retention = {
    cleanupPolicy: { delete: true, compact: false },
    retentionHold: { groups: [], unlimitedGroups: [], bytes: 0, ms: 0 },
    retentionMs: NEVER,
    retentionBytes: NEVER,
    ...configs,
  }
  const seconds = await secondsToLoss(
    { group: 'g', committedOffset: END - lag, recordsPerSecond },
    retention,
    NOW_MS,
    lookUp,
  )
  return { seconds, lookUps }
}

test.each([
  ['that stands still, by time', 48_000, 0, { retentionMs: 600_000 }],
  ['at half the pace, by time', 54_000, 50, { retentionMs: 600_000 }],
  ['at half the pace, with records that are not produced yet', 3000, 75, { retentionMs: 60_000 }],
  ['that stands still, by size', 48_000, 0, { retentionBytes: 60e6 }],
  ['at half the pace, by the stricter limit', 54_000, 50, { retentionBytes: 60e6, retentionMs: 3_600_000 }],
])('a group %s has two minutes', async (_, lag, pace, configs) => {
  expect(Math.abs((await forecast(lag, pace, configs)).seconds - 120)).toBeLessThan(6)
})

test.each([
  ['has no lag', 0, 0, { retentionMs: 1 }],
  ['keeps up', 500, 98, { retentionMs: 600_000, retentionBytes: 60e6 }],
  ['catches up', 20_000, 300, { retentionMs: 600_000 }],
  ['has a retention hold', 50_000, 0, { retentionMs: 600_000, retentionHold: { groups: ['g'], unlimitedGroups: [] } }],
  [
    'holds the topic itself',
    50_000,
    0,
    { retentionMs: 600_000, retentionHold: { groups: [], unlimitedGroups: ['g'] } },
  ],
  ['reads a compacted topic', 50_000, 0, { retentionMs: 600_000, cleanupPolicy: { delete: false } }],
])('a group that %s loses nothing, which takes few look-ups', async (_, lag, pace, configs) => {
  const { seconds, lookUps } = await forecast(lag, pace, configs)
  expect([seconds, lookUps <= 5]).toEqual([NEVER, true])
})

test('a group has no time left once its records are deleted, or past their retention', async () => {
  expect((await forecast(500, 1000, {}, END - 400)).seconds).toBe(0)
  expect((await forecast(70_000, 1000, { retentionMs: 600_000 })).seconds).toBe(0)
})

test('the pace follows the last minute of commits, a reset and a stop', () => {
  const pace = new CommitPace()
  let last = { offset: 0, commitTimestampMs: 0 }
  const commit = (times: number, records: number) => {
    for (let i = 0; i < times; i++) {
      const next = { offset: last.offset + records, commitTimestampMs: last.commitTimestampMs + 5000 }
      pace.add(last, next)
      last = next
    }
    return pace.recordsPerSecond(last, last.commitTimestampMs + 4000)
  }
  expect([commit(1, 500), commit(40, 500), commit(12, 50), commit(1, -900), commit(2, 100)]).toEqual([
    100, 100, 10, 0, 20,
  ])
  expect(pace.recordsPerSecond(last, last.commitTimestampMs + 40_000)).toBe(0)
})

test('a scrape counts down a kept forecast, until it is old or the topic has other settings', async () => {
  const kept = new KeptForecasts()
  const settings = {}
  const scrape = (nowMs: number, own = settings) => {
    kept.beginScrape()
    return kept.secondsOf('orders 0 5 g', own, nowMs, async () => 1000)
  }
  expect([await scrape(0), await scrape(15_000), await scrape(100_000), await scrape(110_000, {})]).toEqual([
    1000, 985, 1000, 1000,
  ])
})
