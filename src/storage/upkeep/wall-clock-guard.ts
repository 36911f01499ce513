// Gives retention its time: the wall clock, as long as that is plausible. Deleted records do not come back, so a clock
// that jumps ahead must not expire them.
//
// Pure: both clocks are passed in. The wall clock is plausible while it keeps pace with the monotonic one, within
// `jumpMaxMs`. Beyond that it is doubted, and retention uses the last trusted time plus the elapsed time, or the wall
// clock if that is earlier. So records keep aging, but never faster than time passes. A doubted clock is trusted again
// when it jumps back, or when it has run steadily for the length of its jump, a day at most.
//
// At startup the downtime is unknown, so any time up to a year after the last trusted one is plausible. A clock outside
// of that range is doubted until it enters it, or for as long as above.
//
// Invariant: once the clock was trusted in this run, `now` is never more than `jumpMaxMs` ahead of the elapsed time,
// unless the clock has run steadily since its jump.
import { DAY_MS } from '../../base/lib/units.ts'

/** Few machines that come back were off for longer. */
const OFF_MAX_MS = 365 * DAY_MS
/** Clocks drift, and are slewed at half this rate at most. The trusted difference follows the clock at this rate. */
const DRIFT = 1 / 1000
/** A little more than slewing can move a clock in a day. */
const STEADY_MS = 60_000

export class WallClockGuard {
  readonly #jumpMaxMs: number
  readonly #onChange: (jumpMs: number) => void
  /** The trusted difference between the wall clock and the monotonic one; NaN before the first reading. */
  #trusted = Number.NaN
  /** The last run's trusted time, until the clock is trusted in this run; then null. */
  #lastRunMs: number | null
  /** The doubted difference, and since when it holds; NaN while the clock is trusted. */
  #doubted = Number.NaN
  #doubtedSinceMs = 0
  #readAtMs = 0

  /**
   * `lastTrustedMs` is the last trusted time of an earlier run, or null. `onChange` is called with the jump when the
   * clock becomes doubted, and with 0 when it is trusted again.
   */
  constructor(jumpMaxMs: number, lastTrustedMs: number | null, onChange: (jumpMs: number) => void = () => undefined) {
    this.#jumpMaxMs = jumpMaxMs
    this.#onChange = onChange
    this.#lastRunMs = lastTrustedMs
  }

  /** Whether the clock was doubted at the last reading. */
  get isDoubted(): boolean {
    return !Number.isNaN(this.#doubted)
  }

  /** How far a doubted clock is ahead of the trusted time; negative if it is behind. */
  get #jumpMs(): number {
    return this.isDoubted ? this.#doubted - this.#trusted : 0
  }

  /** The time that retention goes by now. */
  now(nowMs: number, wallMs: number): number {
    const wasDoubted = this.isDoubted
    const distance = wallMs - nowMs
    if (Number.isNaN(this.#trusted)) this.#trusted = (this.#lastRunMs ?? wallMs) - nowMs
    const jumpMs = distance - this.#trusted
    const aheadMaxMs = this.#lastRunMs === null ? this.#jumpMaxMs : Math.max(this.#jumpMaxMs, OFF_MAX_MS)
    if (jumpMs >= -this.#jumpMaxMs && jumpMs <= aheadMaxMs) this.#trust(distance, (nowMs - this.#readAtMs) * DRIFT)
    else this.#doubt(distance, nowMs)
    this.#readAtMs = nowMs
    if (this.isDoubted !== wasDoubted) this.#onChange(this.#jumpMs)
    return this.isDoubted ? Math.min(wallMs, this.#trusted + nowMs) : wallMs
  }

  #trust(distance: number, forgottenMs: number): void {
    const jumpMs = distance - this.#trusted
    const isFirst = this.#lastRunMs !== null
    this.#trusted += isFirst ? jumpMs : Math.sign(jumpMs) * Math.min(Math.abs(jumpMs), forgottenMs)
    this.#lastRunMs = null
    this.#doubted = Number.NaN
  }

  #doubt(distance: number, nowMs: number): void {
    const isSteady = Math.abs(distance - this.#doubted) <= STEADY_MS
    if (!isSteady) {
      this.#doubted = distance
      this.#doubtedSinceMs = nowMs
      return
    }
    if (nowMs - this.#doubtedSinceMs < Math.min(Math.abs(this.#jumpMs), DAY_MS)) return
    this.#trusted = distance
    this.#lastRunMs = null
    this.#doubted = Number.NaN
  }
}
