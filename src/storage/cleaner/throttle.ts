// Spreads bytes over time. Pure but for the clock: it says how long to wait.
import type { Clock } from '../../base/lib/env.ts'

/** Shorter waits accumulate, because timers are not that precise. */
const WAIT_MS_MIN = 10

export class Throttle {
  readonly #clock: Clock
  #bytesPerSecond: number
  /** The time at which all bytes so far would be done at the allowed rate. */
  #doneAtMs = 0

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
  }

  /** The bytes that still wait are spread at the new rate too. */
  setRate(bytesPerSecond: number): void {
    if (bytesPerSecond === this.#bytesPerSecond) return
    const nowMs = this.#clock.nowMs()
    const waitingBytes = this.#doneAtMs > nowMs ? ((this.#doneAtMs - nowMs) / 1000) * this.#bytesPerSecond : 0
    this.#doneAtMs = nowMs + (waitingBytes / bytesPerSecond) * 1000
    this.#bytesPerSecond = bytesPerSecond
  }

  /** Accounts for `bytes`, and returns how long to wait before the next ones. */
  take(bytes: number): number {
    const nowMs = this.#clock.nowMs()
    this.#doneAtMs = Math.max(this.#doneAtMs, nowMs) + (bytes / this.#bytesPerSecond) * 1000
    const waitMs = this.#doneAtMs - nowMs
    return waitMs < WAIT_MS_MIN ? 0 : waitMs
  }
}
