// One group's state on one partition (KIP-932): who holds which record, and which are settled. Pure.
//
// The driver calls `begin` before anything else that it does at one time. Afterwards it takes the write and the dead
// letters, sets its timer to `deadlineMs`, and retries its waiting fetches if `nextOffset` is below the log's readable
// end.
//
// Invariants: a record has one holder at most. An acknowledgement is confirmed only once its write is committed, and
//             until then nobody can acquire its records. A record that is in the log is settled only once that is
//             committed.
//             The start passes no open record.
import { AcknowledgeType } from '../../base/model/acknowledge-type.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { OpenKind } from '../../base/model/open-records.ts'
import { errorOfAcknowledgements } from './acknowledgements.ts'
import { Acquisition, nextWanted, reachedLimit } from './acquisition.ts'
import {
  type AcknowledgementBatch,
  type DeadLetter,
  DeliveryState,
  type OffsetRange,
  type ShareSettings,
  type StateWrite,
} from './contract.ts'
import { listOpen, type OpenRange } from './listing.ts'
import { type LoadedState, Records, type RecordsCopy } from './records.ts'
import { type Outcome, type PastWrites, STORED, StateWrites } from './state-writes.ts'
import { State } from './window.ts'

const NOBODY = 0
/** Beyond this many, the numbers of members are forgotten whenever none holds a record. */
const IDLE_HOLDERS_MAX = 256

/** A share partition as plain data, with its locks. */
export interface SharePartitionCopy {
  readonly records: RecordsCopy
  readonly holders: ReadonlyMap<string, number>
  readonly lastHolder: number
  readonly writes: PastWrites
}

export class SharePartition {
  readonly #records: Records
  /** Each member that may hold records has a number. */
  readonly #holders = new Map<string, number>()
  #lastHolder = NOBODY
  readonly #writes: StateWrites

  /** The start offset of a loaded state must be resolved, and stored. */
  constructor(state: LoadedState | SharePartitionCopy, settings: ShareSettings) {
    if ('records' in state) {
      this.#records = Records.from(state.records, settings)
      this.#writes = new StateWrites(this.#records, state.writes)
      for (const [memberId, holder] of state.holders) this.#holders.set(memberId, holder)
      this.#lastHolder = state.lastHolder
      return
    }
    const { startOffset } = state
    this.#records = new Records(state, settings)
    this.#writes = new StateWrites(this.#records, {
      sentStart: startOffset,
      committedStart: startOffset,
      hasFailed: false,
    })
  }

  /** The share partition must not be writing, and must not be used afterwards. */
  copy(): SharePartitionCopy {
    return {
      records: this.#records.copy(),
      holders: this.#holders,
      lastHolder: this.#lastHolder,
      writes: this.#writes.past,
    }
  }

  /** A change of the state, or a dead letter, is yet to be committed. */
  get isWriting(): boolean {
    return !this.#writes.isEmpty || this.doomedCount > 0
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

  /** The number of records whose dead letters are not written yet. */
  get doomedCount(): number {
    const { counts } = this.#records.window
    return counts[State.Doomed]! + counts[State.Dying]!
  }

  get longestDelayMs(): number {
    return this.#records.longestDelayMs
  }

  /** The number of records that take memory. */
  get openCount(): number {
    return this.#records.window.openCount
  }

  get reachedLimit(): ReturnType<typeof reachedLimit> {
    return reachedLimit(this.#records)
  }

  /** Dropping the partition now would lose nothing that a load does not bring back. */
  get isIdle(): boolean {
    return !this.isWriting && this.acquiredCount === 0
  }

  listOpen(kind: OpenKind, from: number, logEnd: number): OpenRange[] {
    return listOpen(this.#records, kind, from, logEnd)
  }

  /** Ends the locks and the waits that are due. `skippedMs` is all the time that a test has skipped so far. */
  begin(nowMs: number, wallMs: number, settings: ShareSettings, skippedMs = 0): void {
    const records = this.#records
    records.nowMs = nowMs
    records.wallMs = wallMs + skippedMs
    records.settings = settings
    if (skippedMs !== records.skippedMs) records.skipUpTo(skippedMs)
    records.trim()
    if (nowMs < this.deadlineMs) return
    if (nowMs >= this.#writes.pauseEndMs) this.#writes.pauseEndMs = Number.POSITIVE_INFINITY
    records.window.forEachDue(nowMs, (slot) => {
      if (records.window.states[slot] === State.Waiting) records.window.set(slot, State.Available)
      else this.#takeAway(slot)
    })
  }

  acquire(memberId: string, recordsMax: number, isExact: boolean, batchSize = 0): Acquisition {
    if (this.#holders.size > IDLE_HOLDERS_MAX && this.isIdle) {
      this.#holders.clear()
      this.#lastHolder = NOBODY
    }
    if (!this.#holders.has(memberId)) this.#holders.set(memberId, ++this.#lastHolder)
    return new Acquisition(this.#records, this.#holders.get(memberId)!, recordsMax, isExact, batchSize)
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
    for (const { firstOffset, lastOffset, acknowledgeTypes: types, isUnattempted, delayMs = 0 } of batches) {
      for (let offset = Math.max(firstOffset, window.start); offset <= lastOffset; offset++) {
        const slot = window.slotFrom(offset)
        const type = types[types.length === 1 ? 0 : offset - firstOffset]!
        const isUncounted = type === AcknowledgeType.Release && isUnattempted === true
        if (type === AcknowledgeType.Renew) window.setTime(slot, nowMs + settings.lockMs)
        // An acquisition is not stored, so undoing one needs no write.
        else if (isUncounted && delayMs === 0) this.#records.undoDelivery(slot, 0)
        else {
          hasChanged = true
          const outcome = isUncounted ? 'postponed' : this.#outcomeOf(type, window.deliveryCounts[slot]!)
          this.#change(slot, outcome, type === AcknowledgeType.Release ? delayMs : 0)
        }
      }
    }
    if (hasChanged) this.#writes.whenWritten(done)
    else done(ErrorCode.None)
  }

  /** The member's session has ended. Its deliveries count. */
  releaseAll(memberId: string): void {
    const holder = this.#holders.get(memberId)
    if (!this.#holders.delete(memberId)) return
    const { window } = this.#records
    // If the write of its acknowledgement fails, the record is free.
    for (const state of [State.Settling, State.Returning]) {
      window.forEachIn(state, (slot) => {
        if (window.holders[slot] === holder) window.timesMs[slot] = 0
      })
    }
    window.forEachIn(State.Acquired, (slot) => {
      if (window.holders[slot] === holder) this.#takeAway(slot)
    })
  }

  /** Records before the log start offset are gone, whatever their state. */
  onLogStart(logStartOffset: number): void {
    const records = this.#records
    const { window } = records
    if (logStartOffset <= window.start) return
    for (let slot = window.slotFrom(window.start), end = window.slotFrom(logStartOffset); slot < end; slot++) {
      if (window.states[slot] === State.Settled) continue
      if (window.states[slot] !== State.Settling) records.lostCount++
      records.settle(slot)
    }
    records.lostCount += records.skipTo(logStartOffset)
    window.advanceStart()
  }

  /** Returns how many offsets have left the log unsettled since the last call. */
  takeLostCount(): number {
    const { lostCount } = this.#records
    this.#records.lostCount = 0
    return lostCount
  }

  /**
   * Each is returned once. The driver appends them, retrying for as long as it takes, and then calls `onDeadLettered`.
   */
  takeDeadLetters(): DeadLetter[] {
    return this.#records.takeDeadLetters()
  }

  onDeadLettered({ firstOffset, lastOffset }: OffsetRange): void {
    const { window } = this.#records
    for (let offset = Math.max(firstOffset, window.start); offset <= lastOffset; offset++) {
      const slot = window.slotFrom(offset)
      window.holders[slot] = NOBODY
      this.#change(slot, 'archived')
    }
  }

  /** Returns null while a write is in flight, and if nothing has changed. `onWritten` must follow. */
  takeWrite(): StateWrite | null {
    return this.#writes.take()
  }

  /**
   * After a failure an acknowledged record goes back to its holder, or is released if its lock has ended meanwhile. One
   * without a holder is free all the same, or is archived or doomed by a later write.
   */
  onWritten(error: number): void {
    const records = this.#records
    const { window } = records
    const hasFailed = error !== ErrorCode.None
    const { ranges, waiting } = this.#writes.finish(!hasFailed)
    for (const { firstOffset, lastOffset, kind, delayMs } of ranges) {
      for (let offset = Math.max(firstOffset, window.start); offset <= lastOffset; offset++) {
        const slot = window.slotFrom(offset)
        if (hasFailed && window.holders[slot] !== NOBODY) this.#restore(slot)
        else if (hasFailed && (kind !== 'released' || records.isExhausted(slot))) this.#change(slot, kind)
        else if (kind === 'released') records.giveBack(slot, delayMs)
        else if (kind === 'postponed') records.undoDelivery(slot, delayMs)
        else if (kind === 'rejected') records.bury(slot, true)
        else records.settle(slot)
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

  #change(slot: number, outcome: Outcome, delayMs = 0): void {
    const { window } = this.#records
    window.set(slot, STORED[outcome] === DeliveryState.Available ? State.Returning : State.Settling)
    this.#writes.add(window.offsets[slot]!, window.deliveryCounts[slot]!, outcome, delayMs)
  }

  #takeAway(slot: number): void {
    const { window } = this.#records
    window.holders[slot] = NOBODY
    this.#change(slot, this.#outcomeOf(AcknowledgeType.Release, window.deliveryCounts[slot]!))
  }

  #restore(slot: number): void {
    const { window, nowMs } = this.#records
    if (window.timesMs[slot]! <= nowMs) this.#takeAway(slot)
    else {
      window.set(slot, State.Acquired)
      window.setTime(slot, window.timesMs[slot]!)
    }
  }
}
