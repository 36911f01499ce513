// Limits the rate of new connections (max.connection.creation.rate) with a token bucket that holds one second's worth.
// Pure: time is passed in.
import { SECOND_MS } from '../../base/lib/units.ts'

export class AcceptRate {
  readonly #perSecond: number
  #left: number
  #filledAtMs: number

  constructor(perSecond: number, nowMs: number) {
    this.#perSecond = perSecond
    this.#left = perSecond
    this.#filledAtMs = nowMs
  }

  /** Counts a connection. Returns how many milliseconds to wait before accepting the next; 0 for no wait. */
  take(nowMs: number): number {
    const filled = this.#left + ((nowMs - this.#filledAtMs) * this.#perSecond) / SECOND_MS
    this.#left = Math.min(this.#perSecond, filled) - 1
    this.#filledAtMs = nowMs
    if (this.#left >= 1 || this.#perSecond === 0) return this.#perSecond === 0 ? SECOND_MS : 0
    return Math.ceil(((1 - this.#left) * SECOND_MS) / this.#perSecond)
  }
}
