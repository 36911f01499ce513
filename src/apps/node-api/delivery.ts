// The words that a handler has for a record, a batch and a job alike, and the checks of their arguments.
import { checkOptions, checkWholeNumber } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'

/** The options of `release`. */
export interface ReleaseOptions {
  /**
   * The wait before the next attempt, during which the handler's place is free. It ends with this member. By default a
   * job comes again at once, and a record after its backoff.
   */
  readonly delayMs?: number | undefined
}

/** A running handler has these calls and fields. `release` and `reject` take effect when it ends. */
export interface Delivery {
  /** It is 1 for the first attempt. A consumer counts anew after a rebalance or a restart, and a worker does not. */
  readonly deliveryCount: number
  /**
   * Aborts when the handler should end soon: at a close, a rebalance or a seek. If a handler has read this signal and
   * it has aborted, then what the handler has not finished or rejected is delivered again, and uses up no attempt.
   */
  readonly stopping: AbortSignal
  /** Says "later": it is delivered again. That uses up an attempt. */
  release(options?: ReleaseOptions): void
  /** Says "never": it is given up at once. A dead letter keeps `cause`. */
  reject(cause?: unknown): void
  /** Says "still working": `handlerTimeoutMs` counts anew. */
  renew(): void
}

/** @internal Returns null without the option. A delay with jitter may have a fraction. */
export function delayMsOf(options: ReleaseOptions = {}): number | null {
  checkOptions('release', options, { delayMs: ['number'] })
  if (options.delayMs === undefined) return null
  const delayMs = Math.ceil(options.delayMs)
  checkWholeNumber('delayMs', delayMs, 0, TIMER_MS_MAX)
  return delayMs
}
