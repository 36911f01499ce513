// Decides whether a clock is plausible: the node's own, or that of its cluster's majority.
//
// Pure: both clocks are passed in. The wall clock is plausible while it keeps pace with the monotonic one, within
// `jumpMaxMs`. Beyond that it is doubted, and the trusted time is the last plausible one plus the elapsed time. So
// records keep aging, but never faster than time passes. A doubted clock is trusted again when it jumps back, or when
// it has run steadily for the length of its jump, a day at most.
//
// At startup the downtime is unknown, so any time up to a year after the last trusted one is plausible. That does not
// hold after a run that has ended in doubt: the doubt goes on, as if the node had never stopped.
//
// Invariant: once the clock was trusted in this run, the trusted time is never more than `jumpMaxMs` ahead of the
// elapsed time, unless the clock has run steadily since its jump.
import { DAY_MS } from '../../../base/lib/units.ts'

/** Few machines that come back were off for longer. */
const OFF_MAX_MS = 365 * DAY_MS
/** Clocks drift, and are slewed at half this rate at most. The trusted difference follows the clock at this rate. */
const DRIFT = 1 / 1000
/** A little more than slewing can move a clock in a day. */
const STEADY_MS = 60_000

/** What a run leaves to the next one. */
export interface Trust {
  readonly trustedMs: number
  /** For how long the doubted clock has run steadily, or null if the clock is trusted. */
  readonly steadyMs: number | null
}

export class WallClockGuard {
  /** The trusted difference between the wall clock and the monotonic one; NaN while nothing is known. */
  distanceMs: number
  /**
   * How far the clock was behind the trusted time when it was last plausible. Records have been stamped by that clock,
   * so a doubted jump ahead must not take them to the trusted time either.
   */
  lagMs = 0
  readonly #jumpMaxMs: number
  /** The last run's state, until the clock is trusted in this run; then null. */
  #lastRun: Trust | null
  /** The doubted difference, and since when it holds; NaN while the clock is trusted. */
  #doubted = Number.NaN
  #doubtedSinceMs = 0
  #readAtMs: number

  constructor(jumpMaxMs: number, lastRun: Trust | null, nowMs: number) {
    this.#jumpMaxMs = jumpMaxMs
    this.#lastRun = lastRun
    this.#readAtMs = nowMs
    this.distanceMs = (lastRun?.trustedMs ?? Number.NaN) - nowMs
  }

  /** How far a doubted clock was ahead of the trusted time at the last reading. It is 0 for a trusted one. */
  get jumpMs(): number {
    return Number.isNaN(this.#doubted) ? 0 : this.#doubted - this.distanceMs
  }

  read(nowMs: number, wallMs: number): void {
    const distanceMs = wallMs - nowMs
    if (Number.isNaN(this.distanceMs)) this.distanceMs = distanceMs
    const jumpMs = distanceMs - this.distanceMs
    const aheadMaxMs = this.#lastRun?.steadyMs === null ? Math.max(this.#jumpMaxMs, OFF_MAX_MS) : this.#jumpMaxMs
    const followedMs = this.#lastRun === null ? (nowMs - this.#readAtMs) * DRIFT : Number.POSITIVE_INFINITY
    if (jumpMs < -this.#jumpMaxMs || jumpMs > aheadMaxMs) this.#doubt(distanceMs, nowMs)
    else this.#trust(this.distanceMs + Math.sign(jumpMs) * Math.min(Math.abs(jumpMs), followedMs))
    if (this.jumpMs === 0) this.lagMs = Math.max(0, Math.round(this.distanceMs - distanceMs))
    this.#readAtMs = nowMs
  }

  /** Returns null while nothing is known. */
  trustAt(nowMs: number): Trust | null {
    if (Number.isNaN(this.distanceMs)) return null
    const steadyMs = this.jumpMs === 0 ? (this.#lastRun?.steadyMs ?? null) : Math.floor(nowMs - this.#doubtedSinceMs)
    const lagMs = this.jumpMs > 0 ? this.lagMs : 0
    return { trustedMs: Math.floor(nowMs + this.distanceMs - lagMs), steadyMs }
  }

  #trust(distanceMs: number): void {
    this.distanceMs = distanceMs
    this.#lastRun = null
    this.#doubted = Number.NaN
  }

  #doubt(distanceMs: number, nowMs: number): void {
    const isSteady = Math.abs(distanceMs - this.#doubted) <= STEADY_MS
    if (!isSteady) {
      this.#doubtedSinceMs = nowMs - (Number.isNaN(this.#doubted) ? (this.#lastRun?.steadyMs ?? 0) : 0)
      this.#doubted = distanceMs
    } else if (nowMs - this.#doubtedSinceMs >= Math.min(Math.abs(this.jumpMs), DAY_MS)) {
      this.#trust(distanceMs)
    }
  }
}
