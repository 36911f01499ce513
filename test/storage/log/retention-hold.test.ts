// The retention hold for slow groups. Each segment has ten records and a hundred bytes, and all have expired.
import { describe, expect, test } from 'vitest'
import { expiredCount } from '../../../src/storage/log/retention.ts'
import { RetentionHold, TombstoneHold } from '../../../src/storage/log/retention-hold.ts'
import { append, logOf, NEVER } from './segmented-log.ts'

const OLD = 1_000_000

function stage({ bytes = NEVER, ms = NEVER, segments = 5, groups = ['slow'], unlimitedGroups = [] as string[] } = {}) {
  const retentionHold = { groups, unlimitedGroups, bytes, ms }
  const log = logOf({ retentionMs: 50, retentionHold }, new Array(segments).fill([100, 1000]))
  const hold = new RetentionHold(log)
  /**
   * Runs one retention check, and deletes what it releases. Returns the number of those segments, and their unread
   * bytes.
   */
  const look = (nowMs: number): [count: number, unreadBytes: number] => {
    const { count, unreadBytes } = hold.release(expiredCount(log, OLD), nowMs)
    if (count === log.segments.length) log.roll()
    log.advanceLocalStart(log.segments[count]!.baseOffset)
    log.takeObsolete()
    return [count, unreadBytes]
  }
  const grow = (count: number) => {
    for (let i = 0; i < count; i++) {
      log.roll()
      append(log, 100, 1000)
    }
  }
  return { log, hold, look, grow }
}

describe('a group without a limit', () => {
  const alone = { bytes: 1, ms: 1, groups: [], unlimitedGroups: ['workers', 'mailers'] }
  const at = (workers: number, mailers: number) => new Map(Object.entries({ workers, mailers }))

  test('holds all until its offset is known, and then from there on, for any time', () => {
    const { hold, look } = stage(alone)
    hold.onUnlimitedOffsets(new Map([['workers', 50]]))
    expect([look(0), hold.slowestGroup]).toEqual([[0, 0], 'mailers'])
    hold.onUnlimitedOffsets(at(25, 40))
    expect([look(1e12), look(2e12), hold.slowestGroup, hold.unlimitedBytes]).toEqual([[2, 0], [0, 0], 'workers', 300])
  })

  test('holds nothing once it has no offsets', () => {
    const { hold, look } = stage(alone)
    hold.onUnlimitedOffsets(at(NEVER, NEVER))
    expect([look(0), hold.bytes]).toEqual([[5, 0], 0])
  })

  test('stops what the limit of another group would delete', () => {
    const { hold, look } = stage({ ...alone, groups: ['slow'] })
    hold.onUnlimitedOffsets(at(20, 30))
    expect(look(0)).toEqual([2, 200])
  })
})

describe('segments', () => {
  test('are deleted when the group has read all of their records, and not before', () => {
    const { hold, look } = stage()
    expect(look(0)).toEqual([0, 0])
    expect(hold.bytes).toBe(500)
    hold.onCommitted(19)
    expect(look(1)).toEqual([1, 0])
    hold.onCommitted(20)
    expect(look(2)).toEqual([1, 0])
    hold.onCommitted(50)
    expect(look(3)).toEqual([3, 0])
    expect([hold.bytes, hold.usedShare(4)]).toEqual([0, 0])
  })

  test('are deleted unread beyond the byte limit, the oldest first, and after a warning', () => {
    const { hold, look, grow } = stage({ bytes: 500, segments: 3 })
    expect([look(0), hold.usedShare(0), hold.isAlarming(0)]).toEqual([[0, 0], 0.6, false])
    grow(1)
    expect([look(1), hold.usedShare(1), hold.isAlarming(1)]).toEqual([[0, 0], 0.8, true])
    grow(1)
    // The warning comes once.
    expect([look(2), hold.usedShare(2), hold.isAlarming(2)]).toEqual([[0, 0], 1, false])
    grow(2)
    expect([look(3), hold.bytes]).toEqual([[2, 200], 500])
    hold.onCommitted(60)
    expect([look(4), hold.bytes, hold.isAlarming(4)]).toEqual([[4, 0], 100, false])
    grow(4)
    expect([look(5), hold.bytes, hold.isAlarming(5)]).toEqual([[0, 0], 500, true])
  })

  test('are deleted unread after the time limit, each counted from its expiry', () => {
    const { hold, look, grow } = stage({ ms: 1000, segments: 2 })
    expect(look(5000)).toEqual([0, 0])
    grow(1)
    expect(look(5400)).toEqual([0, 0])
    expect(hold.usedShare(5799)).toBeLessThan(0.8)
    expect([hold.usedShare(5800), hold.isAlarming(5800)]).toEqual([0.8, true])
    expect(look(5999)).toEqual([0, 0])
    expect(look(6000)).toEqual([2, 200])
    expect(hold.usedShare(6000)).toBe(0.6)
    expect(look(6399)).toEqual([0, 0])
    expect([look(6400), hold.usedShare(6400)]).toEqual([[1, 100], 0])
  })

  test('that expire close together share the first time, so that few times are tracked', () => {
    const { hold, look, grow } = stage({ ms: 6400, segments: 1 })
    look(0)
    grow(1)
    look(99)
    grow(1)
    look(100)
    expect(look(6399)).toEqual([0, 0])
    expect(look(6400)).toEqual([2, 200])
    expect(hold.usedShare(6400)).toBeGreaterThan(0.9)
  })

  test('are not held if retention keeps them again, or if DeleteRecords has deleted them', () => {
    const { log, hold, look } = stage({ ms: 1000 })
    look(0)
    log.configure({ ...log.config, retentionMs: NEVER })
    expect([look(500), hold.bytes, hold.usedShare(900)]).toEqual([[0, 0], 0, 0])
    log.configure({ ...log.config, retentionMs: 50 })
    expect([look(1000), look(1999)]).toEqual([
      [0, 0],
      [0, 0],
    ])
    log.advanceLocalStart(25)
    expect([look(1999), hold.bytes]).toEqual([[2, 0], 300])
  })
})

describe('tombstones', () => {
  /** Runs a pass over expired tombstones of ten bytes at these offsets, and returns those that stay. */
  const pass = (hold: RetentionHold, nowMs: number, offsets: readonly number[]) => {
    const held = new TombstoneHold(hold.tombstoneLimits(nowMs))
    const kept = offsets.filter((offset) => held.keeps(offset, 10))
    hold.onCleaned(held, nowMs)
    return { kept, unreadBytes: held.unreadBytes }
  }

  test('are removed when the group has read them', () => {
    const { hold } = stage()
    expect(pass(hold, 0, [3, 7, 8])).toEqual({ kept: [3, 7, 8], unreadBytes: 0 })
    expect(hold.bytes).toBe(30)
    hold.onCommitted(8)
    expect(pass(hold, 1, [3, 7, 8])).toEqual({ kept: [8], unreadBytes: 0 })
    // Tombstones that the group has read are released, whether or not there is another pass.
    hold.onCommitted(9)
    expect([hold.bytes, hold.usedShare(1)]).toEqual([0, 0])
  })

  test('are removed unread beyond the limits', () => {
    const { hold } = stage({ bytes: 25, ms: 1000 })
    expect(pass(hold, 0, [3])).toEqual({ kept: [3], unreadBytes: 0 })
    expect(pass(hold, 500, [3, 7])).toEqual({ kept: [3, 7], unreadBytes: 0 })
    expect(hold.isAlarming(500)).toBe(true)
    expect(pass(hold, 999, [3, 7, 8])).toEqual({ kept: [3, 7], unreadBytes: 10 })
    expect(pass(hold, 1000, [3, 7])).toEqual({ kept: [7], unreadBytes: 10 })
    expect(pass(hold, 1500, [7])).toEqual({ kept: [], unreadBytes: 10 })
    expect([hold.bytes, hold.usedShare(1500)]).toEqual([0, 0])
  })
})

test("a hold's time goes on when its log moves to another shard", () => {
  const { log, hold, look } = stage({ ms: 1000 })
  expect(look(0)).toEqual([0, 0])
  const moved = new RetentionHold(log)
  moved.resume(structuredClone(hold.copy()))
  expect(moved.release(expiredCount(log, OLD), 999).count).toBe(0)
  expect(moved.release(expiredCount(log, OLD), 1000).count).toBe(5)
})
