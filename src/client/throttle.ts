// The pauses that a broker's quotas impose on one connection (KIP-219). A timeout begins only when the last pause has
// ended.
//
// Requests are not held back. The broker reads none during a pause, and so it can end the pause early when its quota is
// raised.
import { realClock } from '../base/lib/real-env.ts'
import { TIMER_MS_MAX } from '../base/lib/timers.ts'

/** A timer that is this late has waited for synchronous code, and not merely for the processor. */
const BLOCKED_MS = 200
/** This is several round trips between continents. A login with TLS and SCRAM takes seven turns of the event loop. */
const GRACE_MS = 500
const GRACES_MAX = 10

export class Throttle {
  /** The end of the last pause, by the monotonic clock. */
  untilMs = Number.NEGATIVE_INFINITY
  /** If it is set, a timeout limits the broker's silence, and no longer the time that a whole response takes. */
  timesSilenceOnly = false
  #announcedMs = Number.NEGATIVE_INFINITY
  #receivedMs = Number.NEGATIVE_INFINITY

  /** No timeout begins before this time. */
  get excusedUntilMs(): number {
    return Math.max(this.untilMs, this.#receivedMs)
  }

  /** Some bytes of a response have arrived. */
  onBytes(): void {
    if (this.timesSilenceOnly) this.#receivedMs = realClock.nowMs()
  }

  /** Takes the decoded response of any API. Those with records have their fields beside the bytes. */
  heed(decoded: unknown, sentMs: number): void {
    const { response = decoded } = Object(decoded)
    const { throttleTimeMs } = Object(response)
    const nowMs = realClock.nowMs()
    // The broker has read a request that was sent during the pause, so that is over.
    if (sentMs > this.#announcedMs) this.untilMs = Math.min(this.untilMs, nowMs)
    if (!(throttleTimeMs > 0)) return
    this.#announcedMs = nowMs
    this.untilMs = Math.max(this.untilMs, nowMs + throttleTimeMs)
  }
}

/**
 * Returns the function that cancels the timeout. `throttle` returns nothing while the connection is being opened.
 *
 * Timers run before sockets are read. So after the event loop was blocked, the response gets some more time to be
 * noticed.
 */
export function startTimeout(
  timeoutMs: number,
  throttle: () => Throttle | undefined,
  onTimeout: () => void,
): () => void {
  let timer: NodeJS.Timeout
  let dueMs = 0
  let graceCount = 0
  const wait = (ms: number) => {
    dueMs = realClock.nowMs() + ms
    timer = setTimeout(onDue, Math.min(ms, TIMER_MS_MAX))
  }
  const onDue = () => {
    const nowMs = realClock.nowMs()
    const leftMs = (throttle()?.excusedUntilMs ?? Number.NEGATIVE_INFINITY) + timeoutMs - nowMs
    if (leftMs > 0) wait(leftMs)
    else if (nowMs - dueMs > BLOCKED_MS && graceCount++ < GRACES_MAX) wait(GRACE_MS)
    else onTimeout()
  }
  wait(timeoutMs)
  return () => clearTimeout(timer)
}
