// The pauses that a broker's quotas impose on one connection (KIP-219). A timeout begins only when the last pause has ended.
//
// Requests are not held back. The broker reads none during a pause, and so it can end the pause early when its quota is raised.
import { realClock } from '../lib/real-env.ts'
import { TIMER_MS_MAX } from '../lib/timers.ts'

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

/** Returns the function that cancels the timeout. `throttle` returns nothing while the connection is being opened. */
export function startTimeout(
  timeoutMs: number,
  throttle: () => Throttle | undefined,
  onTimeout: () => void,
): () => void {
  const onDue = () => {
    const leftMs = (throttle()?.excusedUntilMs ?? Number.NEGATIVE_INFINITY) + timeoutMs - realClock.nowMs()
    if (leftMs > 0) timer = setTimeout(onDue, Math.min(leftMs, TIMER_MS_MAX))
    else onTimeout()
  }
  let timer = setTimeout(onDue, timeoutMs)
  return () => clearTimeout(timer)
}
