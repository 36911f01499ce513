// Which wall clocks are trusted: histories of both clocks, and the time that retention gets.
import { describe, expect, test } from 'vitest'
import { WallClockGuard } from '../../../src/storage/upkeep/wall-clock-guard.ts'

const MINUTE = 60_000
const HOUR = 60 * MINUTE
const DAY = 24 * HOUR
const YEAR = 365 * DAY
/** An arbitrary wall-clock time. */
const T = 1_700_000_000_000

/** A machine that reads the guard every five minutes by default. */
class Machine {
  readonly guard: WallClockGuard
  /** The jumps that the guard has reported. */
  readonly jumps: number[] = []
  nowMs = 17
  /** How far the clock is off. */
  offMs = 0

  constructor(lastTrustedMs: number | null = null, jumpMaxMs = HOUR) {
    this.guard = new WallClockGuard(jumpMaxMs, lastTrustedMs, (jumpMs) => this.jumps.push(jumpMs))
  }

  get trueMs(): number {
    return T + this.nowMs
  }

  /** How far retention's time is ahead of the true time. */
  lead(): number {
    return this.guard.now(this.nowMs, this.trueMs + this.offMs) - this.trueMs
  }

  /** Lets `ms` pass, and returns the largest lead seen meanwhile. */
  pass(ms: number, everyMs = 5 * MINUTE): number {
    let ahead = Number.NEGATIVE_INFINITY
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; ) {
      this.nowMs += Math.min(everyMs, endMs - this.nowMs)
      ahead = Math.max(ahead, this.lead())
    }
    return ahead
  }
}

describe('while it runs', () => {
  test('a steady clock is trusted, and so is one that is set by less than an hour', () => {
    const machine = new Machine()
    for (const offMs of [0, 59 * MINUTE, -59 * MINUTE, 59 * MINUTE, 0]) {
      machine.offMs = offMs
      expect([machine.lead(), machine.guard.isDoubted]).toEqual([offMs, false])
      machine.pass(HOUR)
    }
  })

  test.each([HOUR + 1, 2 * HOUR, 30 * DAY, 10 * YEAR])(
    'a jump of %i ms expires nothing, and is forgotten when it is corrected',
    (jump) => {
      const machine = new Machine()
      machine.lead()
      machine.offMs = jump
      expect(machine.lead()).toBe(0)
      expect([machine.guard.isDoubted, machine.jumps]).toEqual([true, [jump]])
      // Time passes, and records age with it.
      expect(machine.pass(50 * MINUTE)).toBe(0)
      machine.offMs = 0
      expect([machine.lead(), machine.guard.isDoubted, machine.jumps]).toEqual([0, false, [jump, 0]])
    },
  )

  test.each([
    [2 * HOUR, 2 * HOUR],
    [8 * HOUR, 8 * HOUR],
    [30 * DAY, DAY],
    [10 * YEAR, DAY],
  ])('a jump of %i ms that stays is trusted after %i ms', (jump, heldMs) => {
    const machine = new Machine()
    machine.pass(DAY)
    machine.offMs = jump
    machine.lead()
    expect(machine.pass(heldMs - 1)).toBeLessThanOrEqual(0)
    expect(machine.guard.isDoubted).toBe(true)
    expect(machine.pass(1)).toBe(jump)
    expect(machine.guard.isDoubted).toBe(false)
    expect(machine.pass(DAY)).toBe(jump)
  })

  test('a clock that keeps jumping is never trusted', () => {
    const machine = new Machine()
    machine.lead()
    for (let i = 0; i < 100; i++) {
      machine.offMs += 2 * HOUR
      expect(machine.pass(HOUR)).toBe(0)
    }
  })

  test('a clock that creeps ahead is not trusted', () => {
    const machine = new Machine()
    machine.lead()
    for (let i = 0; i < 1000; i++) {
      machine.offMs += 4 * MINUTE
      expect(machine.pass(5 * MINUTE)).toBeLessThanOrEqual(HOUR + 10 * MINUTE)
    }
  })

  test('a clock with normal drift is trusted for years', () => {
    const machine = new Machine()
    for (let day = 0; day < 1000; day++) {
      machine.offMs += 0.0002 * DAY
      machine.pass(DAY, HOUR)
      expect(machine.guard.isDoubted).toBe(false)
    }
    expect(machine.offMs).toBeGreaterThan(4 * HOUR)
  })

  test('a clock that stands still or is set back expires nothing, and is trusted when it is corrected', () => {
    const machine = new Machine()
    machine.lead()
    for (let i = 0; i < 30; i++) {
      machine.offMs -= 5 * MINUTE
      expect(machine.pass(5 * MINUTE)).toBe(machine.offMs)
    }
    expect(machine.guard.isDoubted).toBe(true)
    machine.offMs = 0
    expect([machine.lead(), machine.guard.isDoubted]).toEqual([0, false])
  })

  test('the largest limit for jumps makes every clock trusted', () => {
    const machine = new Machine(null, Number(2n ** 63n - 1n))
    machine.lead()
    machine.offMs = 10 * YEAR
    expect([machine.lead(), machine.guard.isDoubted]).toEqual([10 * YEAR, false])
  })
})

describe('at startup', () => {
  test.each([0, -HOUR, 5 * MINUTE, 30 * DAY, YEAR])(
    'a clock %i ms later than the last trusted time is trusted',
    (offMs) => {
      const machine = new Machine(T)
      machine.offMs = offMs - 17
      expect([machine.lead(), machine.guard.isDoubted]).toEqual([offMs - 17, false])
      expect(machine.pass(DAY)).toBe(offMs - 17)
      // From then on it must keep pace with the monotonic clock.
      machine.offMs += 2 * HOUR
      expect(machine.lead()).toBe(offMs - 17)
    },
  )

  test('without a stored time every clock is trusted', () => {
    const machine = new Machine(null)
    machine.offMs = 100 * YEAR
    expect(machine.lead()).toBe(100 * YEAR)
  })

  test('a clock that is years ahead is doubted for a day, while records age normally', () => {
    const machine = new Machine(T + 17)
    machine.offMs = 2 * YEAR
    expect(machine.lead()).toBe(0)
    expect(machine.pass(DAY - 1)).toBe(0)
    expect(machine.pass(1)).toBe(2 * YEAR)
  })

  test('a clock that lost its battery is trusted as soon as it is set, even after a month of downtime', () => {
    const machine = new Machine(T - 30 * DAY)
    machine.offMs = -T
    expect(machine.lead()).toBe(-T)
    expect(machine.pass(HOUR)).toBe(-T)
    expect(machine.guard.isDoubted).toBe(true)
    machine.offMs = 0
    expect([machine.lead(), machine.guard.isDoubted]).toEqual([0, false])
  })
})
