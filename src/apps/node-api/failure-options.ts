// The options for failures, which mean the same for consumers and workers.
import { checkWholeNumber } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { validateTopicName } from '../../cluster/controller/topic-names.ts'
import { failureOf } from './failure-text.ts'

/** These options apply to a record or a job whose handler throws, hangs or releases it. */
export interface FailureOptions {
  /**
   * It is given up after this many attempts. A worker's default is its group's limit, usually 5. A
   * consumer's is `Infinity`, or 5 with `deadLetterTopic`.
   */
  readonly maxAttempts?: number | undefined
  /**
   * The wait after its first failure. Each further wait is four times as long, up to five minutes. A function returns
   * each wait itself, of 24 days at most. A worker's default is a second. A consumer's default doubles from 0.1 s up to
   * 10 s.
   */
  readonly backoffMs?: number | ((attempts: number, error: unknown) => number) | undefined
  /**
   * This topic gets each record that is given up, with its error in the headers, and keeps it. It is created if it is
   * missing. A worker's default is its group's, or else `dlq.GROUP`. With `null` a worker needs none, and a job that is
   * given up is dropped unless the group has one.
   */
  readonly deadLetterTopic?: string | null | undefined
}

/** @internal */
export const FAILURE_OPTIONS = { maxAttempts: null, backoffMs: null, deadLetterTopic: null } as const

/** From a second on, the five deliveries of a job span 85 s, which outlasts the failover of a database. */
const BACKOFF_FACTOR = 4
const BACKOFF_MS_MAX = 300_000

/** @internal */
export type Backoff = (attemptCount: number, error: unknown) => number

/** @internal */
export function checkFailureOptions(options: FailureOptions, topics: readonly (string | RegExp)[]): void {
  const { maxAttempts = Number.POSITIVE_INFINITY, backoffMs = 0, deadLetterTopic } = options
  if (maxAttempts !== Number.POSITIVE_INFINITY) checkWholeNumber('maxAttempts', maxAttempts, 1, Number.MAX_SAFE_INTEGER)
  if (typeof backoffMs !== 'function') checkWholeNumber('backoffMs', backoffMs, 0, TIMER_MS_MAX)
  if (deadLetterTopic === undefined || deadLetterTopic === null) return
  if (typeof deadLetterTopic !== 'string') throw new TypeError('deadLetterTopic is the name of a topic, or null')

  const problem = validateTopicName(deadLetterTopic)
  if (problem !== null) throw new TypeError(`deadLetterTopic: ${problem}`)
  if (topics.includes(deadLetterTopic))
    throw new TypeError(`deadLetterTopic is ${deadLetterTopic}, which is among topics`)
}

/** @internal */
export function growingBackoff(firstMs: number): Backoff {
  const msMax = Math.max(firstMs, BACKOFF_MS_MAX)
  // After some hundred failures the power is infinite, and zero times that is not a number.
  return (attemptCount) => firstMs && Math.min(firstMs * BACKOFF_FACTOR ** (attemptCount - 1), msMax)
}

/** @internal If the program's function fails, the record still has to wait, so `byDefault` takes its place. */
export function backoffOf({ backoffMs }: FailureOptions, byDefault: Backoff, notify: (text: string) => void): Backoff {
  if (backoffMs === undefined) return byDefault
  if (typeof backoffMs === 'number') return growingBackoff(backoffMs)
  return (attemptCount, error) => {
    try {
      const waitMs = Math.ceil(backoffMs(attemptCount, error))
      checkWholeNumber('its result', waitMs, 0, TIMER_MS_MAX)
      return waitMs
    } catch (fault) {
      notify(`backoffMs has failed, so the default applies: ${failureOf(fault)}`)
      return byDefault(attemptCount, error)
    }
  }
}

/** @internal A program that has asked to give records up gets no retry of one that cannot be decoded. */
export function givesUpUndecodable({ maxAttempts, deadLetterTopic }: FailureOptions): boolean {
  return (maxAttempts ?? deadLetterTopic) !== undefined
}
