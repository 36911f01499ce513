// A timer that fires once, at the earliest time that it was set to. Control thread.
import type { Clock } from '../../base/lib/env.ts'

export class Alarm {
  readonly #clock: Clock
  readonly #onRing: () => void
  #atMs = Number.POSITIVE_INFINITY

  constructor(clock: Clock, onRing: () => void) {
    this.#clock = clock
    this.#onRing = onRing
  }

  /** A caller that wants a later time is woken too early, and sets the alarm again. */
  set(atMs: number): void {
    if (atMs >= this.#atMs) return
    this.#atMs = atMs
    this.#clock.sleep(Math.max(0, Math.ceil(atMs - this.#clock.nowMs()))).then(() => {
      // The alarm was cleared or set again meanwhile.
      if (this.#atMs !== atMs) return
      this.clear()
      this.#onRing()
    })
  }

  clear(): void {
    this.#atMs = Number.POSITIVE_INFINITY
  }
}
