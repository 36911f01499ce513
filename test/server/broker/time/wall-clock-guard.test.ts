// Which wall clocks are trusted: histories of both clocks, and the time that retention gets.

import { describe, expect, test } from 'vitest'
import { createTimeMemory, NodeTime } from '../../../../src/base/lib/node-time.ts'
import { WallClockGuard } from '../../../../src/server/broker/time/wall-clock-guard.ts'

const MINUTE = 60_000
const HOUR = 60 * MINUTE
const DAY = 24 * HOUR
const YEAR = 365 * DAY
/** An arbitrary wall-clock time. */
const T = 1_700_000_000_000

/** A machine that reads the guard every five minutes by default. */
class Machine {
  readonly time: NodeTime
  nowMs = 17
  /** How far the clock is off. */
  offMs = 0
  readonly #jumpMaxMs: number
  #guard: WallClockGuard

  constructor(lastTrustedMs: number | null = null, jumpMaxMs = HOUR) {
    const clock = { nowMs: () => this.nowMs, wallMs: () => this.trueMs + this.offMs, sleep: async () => {} }
    const lastRun = lastTrustedMs === null ? null : { trustedMs: lastTrustedMs, steadyMs: null }
    this.time = new NodeTime(clock, createTimeMemory())
    this.#jumpMaxMs = jumpMaxMs
    this.#guard = new WallClockGuard(jumpMaxMs, lastRun, this.nowMs)
  }

  get trueMs(): number {
    return T + this.nowMs
  }

  get isDoubted(): boolean {
    return this.#guard.jumpMs !== 0
  }

  /** How far retention's time is ahead of the true time. */
  lead(): number {
    this.#guard.read(this.nowMs, this.time.agreedMs())
    this.time.setTrusted(this.#guard.distanceMs, this.#jumpMaxMs, this.#guard.lagMs)
    return this.time.expiryMs() - this.trueMs
  }

  /** Returns how far the times of expiry and of stamps are ahead, before the guard has seen the clock again. */
  leads(): number[] {
    return [this.time.expiryMs() - this.trueMs, this.time.stampMs() - this.trueMs]
  }

  restart(): void {
    this.#guard = new WallClockGuard(HOUR, this.#guard.trustAt(this.nowMs), this.nowMs)
  }

  /** Lets `ms` pass, and returns the largest lead seen meanwhile. */
  pass(ms: number, everyMs = 5 * MINUTE): number {
    let ahead = Number.NEGATIVE_INFINITY
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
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
      expect([machine.lead(), machine.isDoubted]).toEqual([offMs, false])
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
      expect(machine.isDoubted).toBe(true)
      // Time passes, and records age with it.
      expect(machine.pass(50 * MINUTE)).toBe(0)
      machine.offMs = 0
      expect([machine.lead(), machine.isDoubted]).toEqual([0, false])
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
    expect(machine.isDoubted).toBe(true)
    expect(machine.pass(1)).toBe(jump)
    expect(machine.isDoubted).toBe(false)
    expect(machine.pass(DAY)).toBe(jump)
  })

  test('a doubted jump ahead goes on from a clock that was set back a little, also after a restart', () => {
    const machine = new Machine()
    machine.lead()
    machine.offMs = -30 * MINUTE
    machine.lead()
    machine.offMs = 2 * HOUR
    expect([machine.leads(), machine.time.doubtMs()]).toEqual([[-30 * MINUTE, 2 * HOUR], 150 * MINUTE])
    expect(machine.pass(HOUR)).toBe(-30 * MINUTE)
    machine.restart()
    expect(machine.lead()).toBe(-30 * MINUTE)
    machine.offMs = 0
    expect([machine.lead(), machine.isDoubted]).toEqual([0, false])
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
      expect(machine.isDoubted).toBe(false)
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
    expect(machine.isDoubted).toBe(true)
    machine.offMs = 0
    expect([machine.lead(), machine.isDoubted]).toEqual([0, false])
  })

  test('the largest limit for jumps makes every clock trusted', () => {
    const machine = new Machine(null, Number(2n ** 63n - 1n))
    machine.lead()
    machine.offMs = 10 * YEAR
    expect([machine.lead(), machine.isDoubted]).toEqual([10 * YEAR, false])
  })
})

describe('at startup', () => {
  test.each([0, -HOUR, 5 * MINUTE, 30 * DAY, YEAR])(
    'a clock %i ms later than the last trusted time is trusted',
    (offMs) => {
      const machine = new Machine(T)
      machine.offMs = offMs - 17
      expect([machine.lead(), machine.isDoubted]).toEqual([offMs - 17, false])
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
    expect(machine.isDoubted).toBe(true)
    machine.offMs = 0
    expect([machine.lead(), machine.isDoubted]).toEqual([0, false])
  })
})

describe('across restarts', () => {
  test('a doubt goes on, and ends after a day of running', () => {
    const machine = new Machine()
    machine.lead()
    machine.offMs = 30 * DAY
    for (let hour = 0; hour < 23; hour++) {
      expect([machine.lead(), machine.pass(HOUR)]).toEqual([0, 0])
      machine.restart()
    }
    machine.lead()
    expect(machine.pass(HOUR)).toBe(30 * DAY)
  })

  test('a clock that was set right meanwhile is trusted', () => {
    const machine = new Machine()
    machine.lead()
    machine.offMs = 30 * DAY
    machine.lead()
    machine.restart()
    machine.offMs = 0
    expect([machine.lead(), machine.isDoubted]).toEqual([0, false])
  })
})

describe('stamps and expiry', () => {
  test.each([
    [30 * DAY, [0, 30 * DAY]],
    [-30 * DAY, [-30 * DAY, 0]],
  ])('alone, a jump of %i ms makes expiry no later and stamps no earlier', (offMs, leads) => {
    const machine = new Machine()
    machine.lead()
    machine.offMs = offMs
    expect([machine.leads(), machine.time.doubtMs()]).toEqual([leads, 30 * DAY])
  })

  test.each([30 * DAY, -30 * DAY, 2 * MINUTE])('in a cluster, a clock that is %i ms off is never used', (offMs) => {
    const machine = new Machine()
    machine.time.setMajority(T)
    machine.lead()
    machine.offMs = offMs
    expect(machine.leads()).toEqual([0, 0])
    expect([machine.pass(10 * DAY), machine.leads(), machine.time.isCorrected]).toEqual([0, [0, 0], true])
  })

  test('a majority that jumps is doubted like one clock', () => {
    const machine = new Machine()
    machine.lead()
    machine.time.setMajority(T + 30 * DAY)
    expect([machine.lead(), machine.isDoubted]).toEqual([0, true])
  })

  test('a wrong clock that an earlier run has trusted expires nothing once a majority is known', () => {
    const machine = new Machine(T + 30 * DAY)
    machine.offMs = 30 * DAY
    machine.time.setMajority(T)
    expect(machine.lead()).toBe(0)
  })
})
