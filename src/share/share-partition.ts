// One group's state on one partition (KIP-932): who holds which record, and which are settled. Pure.
//
// The driver calls `begin` before anything else that it does at one time. Afterwards it takes the write and the dead
// letters, sets its timer to `deadlineMs`, and retries its waiting fetches if `nextOffset` is below the log's readable end.
//
// Invariants: a record has one holder at most. An acknowledgement is confirmed only once its write is committed, and until
//             then nobody can acquire its records. A record that is in the log is settled only once that is committed.
//             The start passes no open record.
import { ErrorCode } from '../model/error-codes.ts'
import { errorOfAcknowledgements } from './acknowledgements.ts'
import { Acquisition, nextWanted } from './acquisition.ts'
import {
  type AcknowledgementBatch,
  AcknowledgeType,
  type DeadLetter,
  DeliveryState,
  type OffsetRange,
  type ShareSettings,
  type StateWrite,
  type StoredState,
} from './contract.ts'
import { Records } from './records.ts'
import { type Outcome, STORED, StateWrites } from './state-writes.ts'
import { PAGE_OFFSETS, type Page, State } from './window.ts'

const NOBODY = 0
/** Beyond this many, the numbers of members are forgotten whenever none holds a record. */
const IDLE_HOLDERS_MAX = 256

export class SharePartition {
  readonly #records: Records
  /** Each member that may hold records has a number. */
  readonly #holders = new Map<string, number>()
  #lastHolder = NOBODY
  readonly #writes: StateWrites

  /** The state's start offset must be resolved, and stored. */
  constructor(state: StoredState, settings: ShareSettings) {
    this.#records = new Records(state, settings)
    this.#writes = new StateWrites(this.#records, state.startOffset)
  }

  get startOffset(): number {
    return this.#records.window.start
  }

  /** No record from this offset on has entered the window. */
  get endOffset(): number {
    return this.#records.window.end
  }

  /** The lowest offset that a fetch may acquire, or -1 while the window is full. The log may not have it yet. */
  get nextOffset(): number {
    return nextWanted(this.#records, 0)
  }

  /** `begin` is due then. */
  get deadlineMs(): number {
    return Math.min(this.#records.window.deadlineMs, this.#writes.pauseEndMs)
  }

  get acquiredCount(): number {
    return this.#records.window.counts[State.Acquired]!
  }

  /** The number of records that wait for their time or for their key. */
  get waitingCount(): number {
    const { counts } = this.#records.window
    return counts[State.Waiting]! + counts[State.Blocked]!
  }

  get pageCount(): number {
    return this.#records.window.pageCount
  }

  /** Dropping the partition now would lose nothing that a load does not bring back. */
  get isIdle(): boolean {
    return this.#writes.isEmpty && this.acquiredCount + this.#records.window.counts[State.Dying]! === 0
  }

  /** Ends the locks and the waits that are due. */
  begin(nowMs: number, settings: ShareSettings): void {
    const records = this.#records
    records.nowMs = nowMs
    records.settings = settings
    if (nowMs < this.deadlineMs) return
    if (nowMs >= this.#writes.pauseEndMs) this.#writes.pauseEndMs = Number.POSITIVE_INFINITY
    records.window.forEachDue(nowMs, (page, at) => {
      if (page.states[at] === State.Waiting) records.window.set(page, at, State.Available)
      else this.#takeAway(page, at)
    })
  }

  acquire(memberId: string, recordsMax: number, isExact: boolean): Acquisition {
    if (this.#holders.size > IDLE_HOLDERS_MAX && this.isIdle) {
      this.#holders.clear()
      this.#lastHolder = NOBODY
    }
    if (!this.#holders.has(memberId)) this.#holders.set(memberId, ++this.#lastHolder)
    return new Acquisition(this.#records, this.#holders.get(memberId)!, recordsMax, isExact)
  }

  /** Takes all the batches or none. `done` gets the error, which may be at once. */
  acknowledge(memberId: string, batches: readonly AcknowledgementBatch[], done: (error: number) => void): void {
    const { window, settings, nowMs } = this.#records
    const error = errorOfAcknowledgements(this.#records, this.#holders.get(memberId), batches)
    if (error !== ErrorCode.None) {
      done(error)
      return
    }
    let hasChanged = false
    for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
      for (let offset = Math.max(firstOffset, window.start); offset <= lastOffset; offset++) {
        const page = window.pageOf(offset)!
        const at = offset - page.firstOffset
        const type = types[types.length === 1 ? 0 : offset - firstOffset]!
        hasChanged ||= type !== AcknowledgeType.Renew
        if (type === AcknowledgeType.Renew) window.setTime(page, at, nowMs + settings.lockMs)
        else this.#change(page, at, this.#outcomeOf(type, page.deliveryCounts[at]!))
      }
    }
    if (hasChanged) this.#writes.whenWritten(done)
    else done(ErrorCode.None)
  }

  /** The member's session has ended. Its deliveries count. */
  releaseAll(memberId: string): void {
    const holder = this.#holders.get(memberId)
    if (!this.#holders.delete(memberId)) return
    for (const page of this.#records.window.pages()) {
      for (let at = 0; at < PAGE_OFFSETS; at++) {
        if (page.holders[at] !== holder) continue
        if (page.states[at] === State.Acquired) this.#takeAway(page, at)
        // If the write of its acknowledgement fails, the record is free.
        else if (page.states[at] === State.Settling || page.states[at] === State.Returning) page.timesMs[at] = 0
      }
    }
  }

  /** Records before the log start offset are gone, whatever their state. */
  onLogStart(logStartOffset: number): void {
    const records = this.#records
    const { window } = records
    if (logStartOffset <= window.start) return
    for (const page of window.pages()) {
      if (page.firstOffset >= logStartOffset) break
      for (let at = 0; at < PAGE_OFFSETS && page.firstOffset + at < logStartOffset; at++)
        if (page.states[at] !== State.Settled) records.settle(page, at)
    }
    records.skipTo(logStartOffset)
    window.advanceStart()
  }

  /** Each is returned once. The driver appends them, retrying for as long as it takes, and then calls `onDeadLettered`. */
  takeDeadLetters(): DeadLetter[] {
    return this.#records.takeDeadLetters()
  }

  onDeadLettered({ firstOffset, lastOffset }: OffsetRange): void {
    const { window } = this.#records
    for (let offset = Math.max(firstOffset, window.start); offset <= lastOffset; offset++) {
      const page = window.pageOf(offset)!
      page.holders[offset - page.firstOffset] = NOBODY
      this.#change(page, offset - page.firstOffset, 'archived')
    }
  }

  /** Returns null while a write is in flight, and if nothing has changed. `onWritten` must follow. */
  takeWrite(): StateWrite | null {
    return this.#writes.take()
  }

  /**
   * After a failure an acknowledged record goes back to its holder, or is released if its lock has ended meanwhile. One
   * without a holder is free all the same, or is archived by a later write.
   */
  onWritten(error: number): void {
    const records = this.#records
    const { window } = records
    const hasFailed = error !== ErrorCode.None
    const { ranges, waiting } = this.#writes.finish(!hasFailed)
    for (const { firstOffset, lastOffset, kind } of ranges) {
      for (let offset = Math.max(firstOffset, window.start); offset <= lastOffset; offset++) {
        const page = window.pageOf(offset)!
        const at = offset - page.firstOffset
        if (hasFailed && page.holders[at] !== NOBODY) this.#restore(page, at)
        else if (kind === 'released') records.giveBack(page, at)
        else if (kind === 'rejected') records.bury(page, at, true)
        else if (hasFailed) this.#change(page, at, kind)
        else records.settle(page, at)
      }
    }
    window.advanceStart()
    for (const done of waiting) done(error)
  }

  #outcomeOf(type: number, deliveryCount: number): Outcome {
    const { hasDeadLetters, deliveryCountLimit } = this.#records.settings
    if (type === AcknowledgeType.Accept) return 'accepted'
    if (type === AcknowledgeType.Release)
      return deliveryCount < deliveryCountLimit || hasDeadLetters ? 'released' : 'archived'
    return type === AcknowledgeType.Reject && hasDeadLetters ? 'rejected' : 'archived'
  }

  #change(page: Page, at: number, outcome: Outcome): void {
    this.#records.window.set(page, at, STORED[outcome] === DeliveryState.Available ? State.Returning : State.Settling)
    this.#writes.add(page.firstOffset + at, page.deliveryCounts[at]!, outcome)
  }

  #takeAway(page: Page, at: number): void {
    page.holders[at] = NOBODY
    this.#change(page, at, this.#outcomeOf(AcknowledgeType.Release, page.deliveryCounts[at]!))
  }

  #restore(page: Page, at: number): void {
    const { window, nowMs } = this.#records
    if (page.timesMs[at]! <= nowMs) this.#takeAway(page, at)
    else {
      window.set(page, at, State.Acquired)
      window.setTime(page, at, page.timesMs[at]!)
    }
  }
}
