// Handlers that never wait for I/O would keep heartbeats and lock renewals from running. So they take turns with the
// event loop.
import { Queue } from '../../base/lib/queue.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { nextTurn } from '../../base/lib/timers.ts'
import { pause } from '../routing/retries.ts'
import type { Router } from '../routing/router.ts'

const SLICE_MS = 5
/**
 * A heartbeat or a commit takes several turns of the event loop, which is too long if a handler blocks in each. So
 * after such a handler they get up to this share of its time for themselves.
 */
const URGENT_SHARE = 0.1
const URGENT_POLL_MS = 2

export class TimeSlice {
  endMs = 0
  readonly #router: Router
  readonly #waiting = new Queue<() => void>()
  #isServing = false

  constructor(router: Router) {
    this.#router = router
  }

  /** The event loop has just had its turn. */
  begin(): void {
    this.endMs = realClock.nowMs() + SLICE_MS
  }

  /** Resolves when the caller may run a handler. Callers go on in their order, and only while the slice lasts. */
  next(): Promise<void> {
    const turn = new Promise<void>((resolve) => this.#waiting.push(resolve))
    if (!this.#isServing) void this.#serve()
    return turn
  }

  async #serve(): Promise<void> {
    this.#isServing = true
    for (let overrunMs = 0; this.#waiting.length > 0; overrunMs = realClock.nowMs() - this.endMs) {
      await nextTurn()
      const untilMs = realClock.nowMs() + overrunMs * URGENT_SHARE - URGENT_POLL_MS
      while (this.#router.urgentCount > 0 && realClock.nowMs() < untilMs) await pause(URGENT_POLL_MS)

      this.begin()
      do {
        this.#waiting.shift()!()
        // This lets the caller run its handler, up to the first await.
        await Promise.resolve()
      } while (this.#waiting.length > 0 && realClock.nowMs() <= this.endMs)
    }
    this.#isServing = false
  }
}
