// Decides which errors are retriable, how long they are retried, and the wait between attempts.
import { realClock } from '../../base/lib/real-env.ts'
import { clearTimeout, setTimeout } from '../../base/lib/timers.ts'
import { ErrorCode, isRetriable } from '../../base/model/error-codes.ts'
import { RefusedError } from '../client.ts'
import { AuthenticationError, ConnectionError } from '../connection.ts'

/** A failover takes less time, and so does the start of a broker. */
export const RETRY_TIMEOUT_MS = 30_000
/** A failure that lasts this long is reported to the user. */
export const NOTICE_MS = 3000
export const BACKOFF_MS = 100
const BACKOFF_MS_MAX = 1000

/** Takes a notice for the user. */
export type Notify = (message: string) => void

/**
 * The protocol does not call these retriable. But a broker's own fault says nothing about the next attempt, and a group
 * is full only until a member leaves, as in a rolling deployment.
 */
const PASSING: ReadonlySet<number> = new Set([
  ErrorCode.UnknownServerError,
  ErrorCode.BrokerNotAvailable,
  ErrorCode.GroupMaxSizeReached,
])

export function mayPass(errorCode: number): boolean {
  return isRetriable(errorCode) || PASSING.has(errorCode)
}

export function isTransient(error: unknown): error is Error {
  if (error instanceof AuthenticationError) return false
  return error instanceof ConnectionError || (error instanceof RefusedError && mayPass(error.code))
}

export function ignoreTransient(error: unknown): void {
  if (!isTransient(error)) throw error
}

/** Also calls the listener if the signal is aborted already. */
export function onAbort(signal: AbortSignal, listener: () => void): void {
  if (signal.aborted) listener()
  else signal.addEventListener('abort', listener)
}

/** Resolves after `ms`, or as soon as the signal is aborted. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return
  await new Promise<void>((resolve) => {
    const end = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const timer = setTimeout(end, ms)
    signal?.addEventListener('abort', end)
  })
}

/** The wait before the next attempt grows with the time that the failures have lasted. */
function backoffAfter(lastedMs: number, backoffMsMin = BACKOFF_MS): number {
  return Math.min(backoffMsMin + lastedMs / 10, BACKOFF_MS_MAX)
}

export interface RetryPolicy {
  /** It counts from the first attempt. The last attempt begins when it ends. */
  readonly timeoutMs: number
  readonly backoffMsMin?: number
  /** A write that is not idempotent must not be repeated after a `ConnectionError`. */
  mayRetry(error: unknown): boolean
}

/** Repeats the attempt without a notice. Rejects with its last error. */
export async function retrying<Result>(policy: RetryPolicy, attempt: () => Promise<Result>): Promise<Result> {
  for (const beganMs = realClock.nowMs(); ;) {
    try {
      return await attempt()
    } catch (error) {
      const lastedMs = realClock.nowMs() - beganMs
      if (!policy.mayRetry(error) || lastedMs >= policy.timeoutMs) throw error
      await pause(Math.min(backoffAfter(lastedMs, policy.backoffMsMin), policy.timeoutMs - lastedMs))
    }
  }
}

/** The consecutive failures of one task, such as producing to a partition. */
export class Failures {
  readonly #subject: string
  readonly #notify: Notify
  readonly #timeoutMs: number
  #firstMs: number | null = null
  #isNotified = false

  constructor(subject: string, notify: Notify, timeoutMs = RETRY_TIMEOUT_MS) {
    this.#subject = subject
    this.#notify = notify
    this.#timeoutMs = timeoutMs
  }

  /** Throws the error if it is not retriable, or if the failures have lasted too long. */
  add(error: unknown): void {
    if (!isTransient(error)) throw error
    if (error instanceof ConnectionError && error.wasThrottled) this.clear()
    this.#firstMs ??= realClock.nowMs()
    const lastedMs = realClock.nowMs() - this.#firstMs
    if (lastedMs > this.#timeoutMs) {
      throw new ConnectionError(`${this.#subject}: gave up after ${this.#timeoutMs / 1000} s: ${error.message}`)
    }
    if (lastedMs < NOTICE_MS || this.#isNotified) return
    this.#isNotified = true
    this.#notify(`${this.#subject}: still retrying: ${error.message}`)
  }

  get backoffMs(): number {
    return backoffAfter(this.#firstMs === null ? 0 : realClock.nowMs() - this.#firstMs)
  }

  clear(): void {
    this.#firstMs = null
    this.#isNotified = false
  }

  /** Tries until it succeeds or `add` throws. After the signal is aborted, the next error is thrown. */
  async retry<Result>(signal: AbortSignal, attempt: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        const result = await attempt()
        this.clear()
        return result
      } catch (error) {
        if (!signal.aborted) this.add(error)
        await pause(this.backoffMs, signal)
        if (signal.aborted) throw error
      }
    }
  }
}

/** Rethrows any error but a refusal that would last. */
export function ignoreRefusal(error: unknown): undefined {
  if (isTransient(error) || !(error instanceof RefusedError)) throw error
}
