// The words that a handler has for a record, a batch and a job alike, and the checks of their arguments.

import { checkOptions, checkWholeNumber } from '../../base/config/options.ts'
import type { Later } from '../../client/handling/handler-call.ts'

/** The options of `release`. */
export interface ReleaseOptions {
  /**
   * The wait before the next attempt, during which the handler's place is free. The broker keeps a job's wait, and a
   * record's ends with its consumer. The default is the backoff, but without `backoffMs` a job comes again at once.
   * It is at most a year for a job, and 24 days for a record.
   */
  readonly delayMs?: number | undefined
  /** With `false` it is only put off, however often. The default of `delayMs` is then a second. */
  readonly usesAttempt?: boolean | undefined
}

/** A running handler has these calls and fields. `release` and `reject` take effect when it ends. */
export interface Delivery {
  /** It is 1 for the first attempt. A consumer counts anew after a rebalance or a restart, and a worker does not. */
  readonly deliveryCount: number
  /**
   * Aborts when the handler should end soon: at a close, a rebalance or a seek. If a handler has read this signal and
   * it has aborted, then what the handler has not finished, or had not rejected by then, is delivered again, and uses
   * up no attempt.
   */
  readonly stopping: AbortSignal
  /** Says "later": it is delivered again. By default that uses up an attempt. */
  release(options?: ReleaseOptions): void
  /** Says "never": it is given up at once. A dead letter keeps `cause`. */
  reject(cause?: unknown): void
  /** Says "still working": `handlerTimeoutMs` counts anew. */
  renew(): void
}

/** @internal A delay with jitter may have a fraction. */
export function laterOf(delayMsMax: number, options: ReleaseOptions = {}): Later {
  checkOptions('release', options, { delayMs: ['number'], usesAttempt: ['boolean'] })
  const delayMs = options.delayMs === undefined ? null : Math.ceil(options.delayMs)
  if (delayMs !== null) checkWholeNumber('delayMs', delayMs, 0, delayMsMax)
  return { word: options.usesAttempt === false ? 'postpone' : 'release', delayMs }
}
