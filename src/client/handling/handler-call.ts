// This holds the state of one call of a program's handler: its decisions and its signals. Consumers and workers share
// this model, on the thread of their client. It does no I/O, and outcome.ts says what the call's end means.
//
// A handler says "later" by `release`, "never" by `reject`, and "still working" by `renew`. It hears "stop soon" by
// `stopping`, and "your result no longer counts" by `signal`.
//
// This is a hot path. A consumer uses one object for consecutive records, and may reuse an unused signal.
//
// Invariants:
// - Whatever a handler says after `signal` has aborted is void.
// - Once `stopping` has aborted, a handler that has read it may end for that reason. So its return, its error,
//   `release` and `reject` only put a record off. `finish` still counts, but passes no such record.
import { realClock } from '../../base/lib/real-env.ts'
import { NO_OFFSET } from '../../base/model/ids.ts'
import { EngineClosedError, UndecodableError } from '../log/errors.ts'
import { isOutage } from './outage.ts'
import type { Ending } from './outcome.ts'
import { timeoutError } from './time-limit.ts'
import { type SpareSignals, WatchedSignal } from './watched-signal.ts'

export interface Release {
  /** The records from this offset on are delivered again. */
  readonly offset: number
  /** It is null if the handler has named none. */
  readonly delayMs: number | null
}

/** A handler has said this of one record that is to come again. What it says after a stop is the word `none`. */
export interface Later extends Pick<Release, 'delayMs'> {
  readonly word: 'release' | 'postpone' | 'none'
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
  readonly #spareSignals: SpareSignals
  /** The key is the record's offset. */
  #later: Map<number, Later> | null = null
  /** It is undefined while it has to be computed anew. */
  #released: Release | null | undefined = null
  #signal: WatchedSignal | null = null
  #stopController: AbortController | null = null
  #abandonReason: unknown
  #stopReason: unknown = null
  #isLeaving = false
  #hasTimedOut = false

  constructor(notify: (message: string) => void, spareSignals: SpareSignals) {
    this.#notify = notify
    this.#spareSignals = spareSignals
  }

  get signal(): AbortSignal {
    // A handler may keep a signal, and use it after its end.
    while (this.#signal === null) {
      const spare = this.#spareSignals?.pop() ?? new WatchedSignal()
      if (!spare.isUsed) this.#signal = spare
    }
    this.#signal.holder = this
    if (this.isAbandoned) this.#signal.abort(this.#abandonReason)
    return this.#signal.signal
  }

  /** All records from the first released one on come again together, so they wait for the longest of the delays. */
  get released(): Release | null {
    if (this.#released !== undefined) return this.#released
    let offset = Number.POSITIVE_INFINITY
    let delayMs: number | null = null
    for (const [eachOffset, later] of this.#later!) {
      offset = Math.min(offset, eachOffset)
      if (later.delayMs !== null) delayMs = Math.max(delayMs ?? 0, later.delayMs)
    }
    this.#released = this.#later!.size === 0 ? null : { offset, delayMs }
    return this.#released
  }

  /** This is true if nothing counts that the handler says from now on. */
  get isVoid(): boolean {
    return this.isAbandoned || this.#signal?.isAborted === true
  }

  /** This is true if the call was abandoned for something else than its own time limit. */
  get isLost(): boolean {
    return this.isAbandoned && !this.#hasTimedOut
  }

  /** This is true if the handler may have ended early because it was told to. */
  get isInterrupted(): boolean {
    return this.isVoid || this.#stopController?.signal.aborted === true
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
    if (this.#spareSignals === null || this.#signal?.isUsed) this.#signal = null
    this.#stopController = null
  }

  end(): void {
    this.isRunning = false
    this.renewedMs = Number.POSITIVE_INFINITY
  }

  /** No further call begins with this object. */
  retire(): void {
    if (this.#spareSignals === null || this.#signal === null || this.#signal.isUsed) return
    this.#signal.holder = null
    this.#spareSignals.push(this.#signal)
    this.#signal = null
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
  release(offset: number, later: Later): void {
    if (!this.#mayDecide('release', offset, later.delayMs)) return
    this.rejected?.delete(offset)
    this.#putOff(offset, later)
  }

  reject(offset: number, cause: unknown): void {
    if (!this.#mayDecide('reject', offset, null)) return
    this.rejected ??= new Map()
    if (!this.rejected.has(offset)) this.rejected.set(offset, { cause, isGivenUp: false })
    if (this.#later?.delete(offset)) this.#released = undefined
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
    if (!this.isRunning || this.isVoid) return
    this.finishedOffset = Math.max(this.finishedOffset, Math.min(offset, this.lastOffset))
    this.renew(this.firstOffset)
    if (this.#signal?.hasListener) this.onSignalUsed()
  }

  /**
   * A batch handler that marks its progress loses at most one record by an abort. So it hears of a stop by its signal
   * too, which ends the usual loop of a handler that was written for kafkajs. One that only polls the signal hears of
   * it at its next look, and so loses none.
   */
  onSignalUsed(): void {
    const hasRecordsLeft = this.finishedOffset !== NO_OFFSET && this.finishedOffset < this.lastOffset
    if (this.#isLeaving && this.isRunning && hasRecordsLeft) this.#signal?.abort(this.#stopReason)
  }

  // --- what the handler is told -------------------------------------------------------------------------------------

  /** `isLeaving` is true for a close or a rebalance, and false for a seek. */
  stop(why: string, isLeaving: boolean): void {
    this.#stopReason ??= new DOMException(why, 'AbortError')
    this.#isLeaving ||= isLeaving
    if (!this.isRunning) return
    this.#stopController?.abort(this.#stopReason)
    if (this.#signal?.hasListener) this.onSignalUsed()
  }

  abandon(reason: unknown): void {
    if (this.isAbandoned) return
    this.isAbandoned = true
    this.#abandonReason = reason
    if (!this.isRunning) return
    this.isRunning = false
    this.#stopController?.abort(reason)
    this.#signal?.abort(reason)
    this.onAbandoned?.(reason)
  }

  isOverdue(nowMs: number, limitMs: number): boolean {
    return nowMs - this.renewedMs > limitMs
  }

  /** Abandons an overdue call, and returns its error. The owner then ends it, and ignores the handler's own end. */
  timeOut(partitionName: string, offset: number, limitMs: number): Thrown {
    const error = timeoutError(`${partitionName}: the handler of offset ${offset}`, limitMs)
    this.#hasTimedOut = !this.isAbandoned
    this.abandon(error)
    this.end()
    return { error }
  }

  // --- how it has ended ---------------------------------------------------------------------------------------------

  endingOf(offset: number, thrown: Thrown | null): Pick<Ending, 'end' | 'word' | 'interruption'> {
    const word = this.rejected?.has(offset) ? 'reject' : (this.#later?.get(offset)?.word ?? 'none')
    return { end: this.#endOf(thrown), word, interruption: this.#interruptionOf(thrown) }
  }

  /** Returns whether the program is to hear of the error. It may be only the handler's way of obeying a signal. */
  isFailure({ error }: Thrown): boolean {
    if (this.isAbandoned) return this.#hasTimedOut
    return !this.isInterrupted || (error as Error | null)?.name !== 'AbortError'
  }

  #endOf(thrown: Thrown | null): Ending['end'] {
    if (this.#hasTimedOut) return 'timed out'
    if (thrown === null) return 'returned'
    if (isOutage(thrown.error)) return 'outage'
    return thrown.error instanceof UndecodableError ? 'undecodable' : 'threw'
  }

  /** A handler that uses a log hears of that log's close by an error. */
  #interruptionOf(thrown: Thrown | null): Ending['interruption'] {
    if (this.isAbandoned) return this.#hasTimedOut ? 'none' : 'loss'
    const hasMetClose = this.#stopReason !== null && thrown?.error instanceof EngineClosedError
    return this.isInterrupted || hasMetClose ? 'stop' : 'none'
  }

  #putOff(offset: number, later: Later): void {
    this.#later ??= new Map()
    this.#later.set(offset, later)
    this.#released = undefined
  }

  /** Returns whether the word counts as said. After a stop it keeps only its delay, and undoes no earlier word. */
  #mayDecide(word: string, offset: number, delayMs: number | null): boolean {
    if (this.isVoid && this.has(offset)) return false
    if (!this.isRunning || !this.has(offset) || offset <= this.finishedOffset) {
      this.#notify(`${word} has no effect on offset ${offset}, whose handler has ended or has finished it`)
      return false
    }
    if (!this.isInterrupted) return true
    if (!this.rejected?.has(offset) && !this.#later?.has(offset)) this.#putOff(offset, { word: 'none', delayMs })
    return false
  }
}
