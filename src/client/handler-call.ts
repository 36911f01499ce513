// This holds the state of one call of a program's handler: its decisions and its signals. Consumers and workers share
// this model, on the thread of their client. It does no I/O.
//
// A handler says "later" by `release`, "never" by `reject`, and "still working" by `renew`. It hears "stop soon" by
// `stopping`, and "your result no longer counts" by `signal`.
//
// This is a hot path. A consumer uses one object for consecutive records, and a signal exists only once it is read.
//
// Invariant: a return counts only if no signal that the handler has read was aborted. Otherwise the handler may have
// returned early, and only what it has finished or rejected is done.
import { realClock } from '../base/lib/real-env.ts'
import { NO_OFFSET } from '../base/model/ids.ts'

export interface Release {
  /** The records from this offset on are delivered again. */
  readonly offset: number
  /** It is null if the handler has named none. */
  readonly delayMs: number | null
}

export interface Rejection {
  readonly cause: unknown
  /** This is true once the record's dead letter is stored, or the record is skipped. */
  isGivenUp: boolean
}

/** It is wrapped, because a program can throw null or undefined too. */
export interface Thrown {
  readonly error: unknown
}

export class HandlerCall {
  /** The handler has the records between these two offsets, including both. */
  firstOffset = NO_OFFSET
  lastOffset = NO_OFFSET
  /** The time limit counts from here. It is infinite while no handler runs, as during a wait for the registry. */
  renewedMs = Number.POSITIVE_INFINITY
  isRunning = false
  /** The handler's result no longer counts, nor does anything that it says from now on. The object is not reused. */
  isAbandoned = false
  /** A batch handler has marked the records up to this offset as finished. */
  finishedOffset = NO_OFFSET
  /** The key is the record's offset. */
  rejected: Map<number, Rejection> | null = null
  /** Tracing sets this, to end the span of a handler that may never end. */
  onAbandoned: ((reason: unknown) => void) | null = null
  readonly #notify: (message: string) => void
  /** This has the delay of each released record, by offset. */
  #delaysMs: Map<number, number | null> | null = null
  /** It is undefined while it has to be computed anew. */
  #released: Release | null | undefined = null
  #abortController: AbortController | null = null
  #stopController: AbortController | null = null
  #abandonReason: unknown
  #stopReason: unknown = null
  #isLeaving = false

  constructor(notify: (message: string) => void) {
    this.#notify = notify
  }

  get signal(): AbortSignal {
    this.#abortController ??= new AbortController()
    if (this.isAbandoned) this.#abortController.abort(this.#abandonReason)
    return this.#abortController.signal
  }

  /** All records from the first released one on come again together, so they wait for the longest of the delays. */
  get released(): Release | null {
    if (this.#released !== undefined) return this.#released
    let offset = Number.POSITIVE_INFINITY
    let delayMs: number | null = null
    for (const [eachOffset, eachMs] of this.#delaysMs!) {
      offset = Math.min(offset, eachOffset)
      if (eachMs !== null) delayMs = Math.max(delayMs ?? 0, eachMs)
    }
    this.#released = this.#delaysMs!.size === 0 ? null : { offset, delayMs }
    return this.#released
  }

  /** This is true if the handler may have ended early because it was told to. */
  get isInterrupted(): boolean {
    return this.#abortController?.signal.aborted === true || this.#stopController?.signal.aborted === true
  }

  /** This is true if a return has finished all of the call's records. */
  get isPlain(): boolean {
    return this.released === null && this.rejected === null && !this.isInterrupted
  }

  /** Begins the call for one record. A batch then raises `lastOffset`. An earlier call must have been plain. */
  begin(offset: number, nowMs: number): void {
    this.firstOffset = offset
    this.lastOffset = offset
    this.renewedMs = nowMs
    this.isRunning = true
    this.finishedOffset = NO_OFFSET
    this.#abortController = null
    this.#stopController = null
  }

  end(): void {
    this.isRunning = false
    this.renewedMs = Number.POSITIVE_INFINITY
  }

  /** Returns whether the record was given to the present or last call, and not to an earlier one. */
  has(offset: number): boolean {
    return offset >= this.firstOffset && offset <= this.lastOffset
  }

  // --- what the handler says and reads ------------------------------------------------------------------------------

  /** The signal of a record whose handler has ended never aborts. */
  stoppingOf(offset: number): AbortSignal {
    if (this.isAbandoned) return AbortSignal.abort(this.#abandonReason)
    if (!this.isRunning || !this.has(offset)) return new AbortController().signal

    this.#stopController ??= new AbortController()
    if (this.#stopReason !== null) this.#stopController.abort(this.#stopReason)
    return this.#stopController.signal
  }

  /** The last call of `release` or `reject` for a record counts. */
  release(offset: number, delayMs: number | null): void {
    if (!this.#mayDecide('release', offset)) return
    this.rejected?.delete(offset)
    this.#delaysMs ??= new Map()
    this.#delaysMs.set(offset, delayMs)
    this.#released = undefined
  }

  reject(offset: number, cause: unknown): void {
    if (!this.#mayDecide('reject', offset)) return
    this.rejected ??= new Map()
    if (!this.rejected.has(offset)) this.rejected.set(offset, { cause, isGivenUp: false })
    if (this.#delaysMs?.delete(offset)) this.#released = undefined
  }

  /** Rejects the record of a call that has ended and was its last attempt, whatever the handler has said. */
  exhaust(offset: number, cause: unknown): void {
    this.#released = null
    this.rejected = new Map([[offset, { cause, isGivenUp: false }]])
  }

  renew(offset: number): void {
    if (this.isRunning && this.has(offset)) this.renewedMs = realClock.nowMs()
  }

  finish(offset: number): void {
    if (!this.isRunning) return
    this.finishedOffset = Math.max(this.finishedOffset, Math.min(offset, this.lastOffset))
    this.renew(this.firstOffset)
    this.#interruptBatch()
  }

  // --- what the handler is told -------------------------------------------------------------------------------------

  /** `isLeaving` is true for a close or a rebalance, and false for a seek. */
  stop(why: string, isLeaving: boolean): void {
    this.#stopReason ??= new DOMException(why, 'AbortError')
    this.#isLeaving ||= isLeaving
    if (!this.isRunning) return
    this.#stopController?.abort(this.#stopReason)
    this.#interruptBatch()
  }

  abandon(reason: unknown): void {
    if (this.isAbandoned) return
    this.isAbandoned = true
    this.#abandonReason = reason
    if (!this.isRunning) return
    this.isRunning = false
    this.#stopController?.abort(reason)
    this.#abortController?.abort(reason)
    this.onAbandoned?.(reason)
  }

  /** Returns whether the error is only the handler's way of obeying a signal. */
  isObeying(error: unknown): boolean {
    return this.isInterrupted && (error as Error | null)?.name === 'AbortError'
  }

  /**
   * A batch handler that marks its progress loses at most one record by an abort. So it hears of a stop by its signal
   * too, which ends the usual loop of a handler that was written for kafkajs.
   */
  #interruptBatch(): void {
    const hasRecordsLeft = this.finishedOffset !== NO_OFFSET && this.finishedOffset < this.lastOffset
    if (this.#isLeaving && hasRecordsLeft) this.#abortController?.abort(this.#stopReason)
  }

  #mayDecide(word: string, offset: number): boolean {
    if (this.isAbandoned && this.has(offset)) return false
    const isTooLate = !this.isRunning || !this.has(offset) || offset <= this.finishedOffset
    if (isTooLate) this.#notify(`${word} has no effect on offset ${offset}, whose handler has ended or has finished it`)
    return !isTooLate
  }
}
