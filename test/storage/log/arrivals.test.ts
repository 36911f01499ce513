import { expect, test } from 'vitest'
import { firstArrival, forgetArrivals, newArrivals, noteArrival } from '../../../src/storage/log/arrivals.ts'

const at = (seconds: number) => ({ wallMs: 1_800_000_000_000 + 1000 * seconds })
const MINUTE_MS = 60_000

test('with few marks, a busy and a quiet log count the same time, which is at most a seventh too long', () => {
  const busy = newArrivals(0, at(0))
  const quiet = newArrivals(0, at(0))
  // Each offset is the second of its arrival.
  for (let now = 0; now < 30_000; now += 5) {
    noteArrival(busy, { baseOffset: now }, at(now))
    if (now % 35 === 0) noteArrival(quiet, { baseOffset: now }, at(now))
    if (now < 9000 || now % 115 !== 0) continue
    for (const minutes of [1, 5, 60, 120]) {
      const { offset, isExact } = firstArrival(busy, minutes * MINUTE_MS, at(now))
      const excess = now - offset - 60 * minutes
      expect([isExact, excess >= 0, excess <= 10 + (60 * minutes) / 7, busy.marks!.length < 160]).not.toContain(false)
      expect(firstArrival(quiet, minutes * MINUTE_MS, at(now)).offset).toBe(35 * Math.ceil(offset / 35))
    }
  }
  expect(firstArrival(busy, 300 * MINUTE_MS, at(30_000)).isExact).toBe(false)
})

test('the time before a log was opened, caught up or saw the clock go back is unknown', () => {
  const arrivals = newArrivals(7, at(0))
  const lastMinute = (now: number) => firstArrival(arrivals, MINUTE_MS, at(now))
  noteArrival(arrivals, { baseOffset: 7 }, at(30))
  expect([lastMinute(40), lastMinute(80), lastMinute(100)]).toEqual([
    { offset: 7, isExact: false },
    { offset: 7, isExact: true },
    { offset: Number.POSITIVE_INFINITY, isExact: true },
  ])
  forgetArrivals(arrivals, at(100))
  expect(lastMinute(120).isExact).toBe(false)
  noteArrival(arrivals, { baseOffset: 8 }, at(900))
  noteArrival(arrivals, { baseOffset: 9 }, at(500))
  expect(lastMinute(500)).toEqual({ offset: 9, isExact: false })
})
