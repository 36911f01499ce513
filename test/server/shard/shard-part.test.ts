// Which parts of a shard run in a tick, and when the next tick is due.
import { expect, test } from 'vitest'
import { PartList } from '../../../src/server/shard/shard-part.ts'

const NEVER = Number.POSITIVE_INFINITY
const ALL = 'first resting last'
const RESTLESS = 'first last'

/** A list with a resting part between two others. All have run at time 0. */
function rested() {
  const ran: string[] = []
  const partOf = (name: string) => ({
    deadlineMs: NEVER,
    hasMore: false,
    onRun: () => {},
    run() {
      ran.push(name)
      this.onRun()
    },
    nextDeadlineMs() {
      return this.deadlineMs
    },
  })
  const first = partOf('first')
  const resting = partOf('resting')
  const last = partOf('last')
  const list = new PartList()
  const set = () => list.set([first, resting, last], [resting, undefined])
  /** Makes the calls of a tick. Returns who has run, the next deadline, and whether a tick must follow at once. */
  const tick = (nowMs: number) => {
    list.run(nowMs)
    return [ran.splice(0).join(' '), list.nextDeadlineMs(), list.hasMore]
  }
  set()
  expect(tick(0)).toEqual([ALL, NEVER, false])
  return { list, resting, last, set, tick }
}

test('a resting part is left out for 50 ms, and then runs even if no other tick comes', () => {
  const { tick } = rested()
  expect(tick(1)).toEqual([RESTLESS, 50, false])
  expect(tick(49)).toEqual([RESTLESS, 50, false])
  // An idle shard then has no timer.
  expect(tick(50)).toEqual([ALL, NEVER, false])
  expect(tick(99)).toEqual([RESTLESS, 100, false])
})

test('its own deadline ends the rest, and that of another part does not', () => {
  const { resting, last, tick } = rested()
  resting.deadlineMs = 70
  last.deadlineMs = 60
  expect(tick(50)).toEqual([ALL, 60, false])
  last.deadlineMs = NEVER
  expect(tick(60)).toEqual([RESTLESS, 70, false])
  resting.deadlineMs = 1000
  expect(tick(70)).toEqual([ALL, 1000, false])
  expect(tick(71)).toEqual([RESTLESS, 120, false])
})

test.each(['alert', 'onMetadataApplied', 'beginClose', 'set'] as const)('%s ends the rest for one tick', (cause) => {
  const { list, set, tick } = rested()
  if (cause === 'set') set()
  else list[cause]()
  expect(tick(1)).toEqual([ALL, NEVER, false])
  expect(tick(2)).toEqual([RESTLESS, 51, false])
})

test('an alert during a tick that has left the part out asks for another tick', () => {
  const { list, last, tick } = rested()
  last.onRun = () => list.alert()
  expect(tick(1)).toEqual([RESTLESS, 50, true])
  last.onRun = () => {}
  expect(tick(1)).toEqual([ALL, NEVER, false])
})

test('an alert after the turn of the part is kept for the next tick', () => {
  const { list, last, tick } = rested()
  last.onRun = () => list.alert()
  expect(tick(50)[0]).toBe(ALL)
  last.onRun = () => {}
  expect(tick(51)[0]).toBe(ALL)
  expect(tick(52)[0]).toBe(RESTLESS)
})

test('a part with more work does not rest, and more work of another part does not wake it', () => {
  const { resting, last, tick } = rested()
  resting.hasMore = true
  expect(tick(50)).toEqual([ALL, NEVER, true])
  expect(tick(50)).toEqual([ALL, NEVER, true])
  resting.hasMore = false
  expect(tick(51)).toEqual([ALL, NEVER, false])
  last.hasMore = true
  expect(tick(52)).toEqual([RESTLESS, 101, true])
})

test('a part rests only once its deadline is known', () => {
  const { list, tick } = rested()
  list.run(50)
  expect(tick(51)[0]).toBe(`${ALL} ${ALL}`)
})
