// Handlers that never wait for I/O would keep heartbeats and lock renewals from running. So they take turns with the event loop.
import { realClock } from '../lib/real-env.ts'
import { nextTurn } from '../lib/timers.ts'

const SLICE_MS = 5

export class TimeSlice {
  endMs = 0
  #next: Promise<void> | null = null

  /** The event loop has just had its turn. */
  begin(): void {
    this.endMs = realClock.nowMs() + SLICE_MS
  }

  next(): Promise<void> {
    this.#next ??= nextTurn().then(() => {
      this.#next = null
      this.begin()
    })
    return this.#next
  }
}
