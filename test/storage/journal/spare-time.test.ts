import { expect, test } from 'vitest'
import { TickClock } from '../../../src/base/observe/histograms.ts'
import { SpareTime } from '../../../src/storage/journal/spare-time.ts'

let nowMs = 100
const tick = new TickClock()
const clock = { nowMs: () => nowMs, wallMs: () => 0, sleep: () => Promise.resolve() }

function sleep(spareTime: SpareTime, ms: number): void {
  spareTime.fallAsleep()
  nowMs += ms
  spareTime.awake(nowMs)
}

function wait(spareTime: SpareTime, ms: number, wasLongEnough = true): void {
  spareTime.beginWait()
  nowMs += ms
  spareTime.endWait(wasLongEnough)
}

test('a shard blocks on its disk for as long as it was idle, and the tick clock advances with the wait', () => {
  const spareTime = new SpareTime(clock, tick)
  spareTime.awake(nowMs)
  expect(spareTime.isAvailable).toBe(false)
  sleep(spareTime, 0.5)
  expect(spareTime.isAvailable).toBe(true)
  wait(spareTime, 0.3)
  expect(tick.micros).toBe(nowMs * 1000)
  expect(spareTime.isAvailable).toBe(true)
  wait(spareTime, 0.3)
  expect(spareTime.isAvailable).toBe(false)
})

test('a wait during which nothing arrived is refunded, once', () => {
  const spareTime = new SpareTime(clock, tick)
  sleep(spareTime, 0.1)
  for (let i = 0; i < 3; i++) {
    wait(spareTime, 0.3)
    spareTime.refundWait()
    expect(spareTime.isAvailable).toBe(true)
  }
  wait(spareTime, 0.3)
  expect(spareTime.isAvailable).toBe(false)
  spareTime.refundWait()
  spareTime.refundWait()
  wait(spareTime, 0.3)
  expect(spareTime.isAvailable).toBe(false)
})

test('a long idle time pays for a limited number of waits, and a slow disk is not waited for for a while', () => {
  const spareTime = new SpareTime(clock, tick)
  sleep(spareTime, 60_000)
  for (let i = 0; i < 21; i++) wait(spareTime, 1)
  expect(spareTime.isAvailable).toBe(false)
  sleep(spareTime, 10)
  wait(spareTime, 1, false)
  sleep(spareTime, 19)
  expect(spareTime.isAvailable).toBe(false)
  sleep(spareTime, 2)
  expect(spareTime.isAvailable).toBe(true)
})

test('a disk is quick after some quick writes; one stall changes nothing, but a few slow writes do', () => {
  const spareTime = new SpareTime(clock, tick)
  const sync = (ms: number, count = 1) => {
    for (let i = 0; i < count; i++) {
      tick.read(nowMs)
      spareTime.onWriteStarted()
      nowMs += ms
      tick.read(nowMs)
      spareTime.onWriteSynced()
    }
    return spareTime.isDiskQuick
  }
  expect([spareTime.isDiskQuick, sync(0.3), sync(2, 50)]).toEqual([false, false, false])
  // The tick's clock wraps meanwhile.
  nowMs = 2 ** 31 / 1000 - 3
  expect([sync(0.3, 20), sync(500), sync(0.3), sync(2, 4)]).toEqual([true, true, true, false])
})
