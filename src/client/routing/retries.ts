// Decides which errors are retriable, and how long commands retry them.
import { setTimeout as sleep } from 'node:timers/promises'
import { realClock } from '../../lib/real-env.ts'
import { isRetriable } from '../../model/error-codes.ts'
import { RefusedError } from '../client.ts'
import { AuthenticationError, ConnectionError } from '../connection.ts'

/** A failover takes less time, and so does the start of a broker. */
export const RETRY_TIMEOUT_MS = 30_000
/** A failure that lasts this long is reported on stderr. */
const NOTICE_MS = 3000
export const BACKOFF_MS = 100
const BACKOFF_MS_MAX = 1000

/** Writes a notice for the user to stderr. */
export type Notify = (message: string) => void

export function isTransient(error: unknown): error is Error {
  if (error instanceof AuthenticationError) return false
  return error instanceof ConnectionError || (error instanceof RefusedError && isRetriable(error.code))
}

export function ignoreTransient(error: unknown): void {
  if (!isTransient(error)) throw error
}

/** Resolves after `ms`, or as soon as the signal is aborted. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(ms, undefined, { signal }).catch(() => undefined)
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

  /** The wait before the next attempt grows with the time that the failures have lasted. */
  get backoffMs(): number {
    const lastedMs = this.#firstMs === null ? 0 : realClock.nowMs() - this.#firstMs
    return Math.min(BACKOFF_MS + lastedMs / 10, BACKOFF_MS_MAX)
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
