// Collects the changes of a share partition's records, and turns them into writes of its state. Pure.
//
// Invariants: one write is in flight, and later changes are merged behind it. A write that has failed may be stored all
//             the same, and has then dropped the ranges before its start offset. So no later write has a lower one.
import {
  CHOSEN,
  DeliveryState,
  isSettled,
  type OffsetRange,
  REJECTED,
  type StateBatch,
  type StateWrite,
  UNCHANGED,
  UNKNOWN,
} from './contract.ts'
import { isContinuedBy, type Range } from './ranges.ts'
import type { Records } from './records.ts'
import { State } from './window.ts'

/**
 * A rejected record with a dead-letter topic is stored as available, or as archiving, until that topic has it. A
 * postponed one is released with a delay, and its delivery does not count.
 */
export type Outcome = 'accepted' | 'archived' | 'released' | 'postponed' | 'rejected'

/** `delayMs` is the wait that the member has chosen for these records, or 0. */
type Change = Range<Outcome> & { readonly delayMs: number }

export const STORED: Readonly<Record<Outcome, number>> = {
  accepted: DeliveryState.Acknowledged,
  archived: DeliveryState.Archived,
  released: DeliveryState.Available,
  postponed: DeliveryState.Available,
  rejected: DeliveryState.Available,
}

/** After a failed write, the next one waits this long unless a member waits for it. */
const PAUSE_MS = 500
/**
 * Beyond this width of the window, every settled offset is stored as archived with the highest count. The coordinator
 * then merges a run of them into one range, however many records pass one that waits.
 */
const EXACT_OFFSETS_MAX = 4000
const SETTLED = { deliveryCount: 0x7fff, deliveryState: DeliveryState.Archived, retryAtMs: 0 }

export interface Changes {
  readonly ranges: Change[]
  readonly waiting: ((error: number) => void)[]
}

/** What the writes so far have done to the stored state. */
export interface PastWrites {
  readonly sentStart: number
  readonly committedStart: number
  readonly hasFailed: boolean
}

export class StateWrites {
  /** It is Infinity unless a write has just failed. */
  pauseEndMs = Number.POSITIVE_INFINITY
  readonly #records: Records
  #next: Changes = { ranges: [], waiting: [] }
  #inFlight: (Changes & { readonly startOffset: number }) | null = null
  #sentStart: number
  #committedStart: number
  #hasFailed: boolean

  constructor(records: Records, { sentStart, committedStart, hasFailed }: PastWrites) {
    this.#records = records
    this.#sentStart = sentStart
    this.#committedStart = committedStart
    this.#hasFailed = hasFailed
  }

  get past(): PastWrites {
    return { sentStart: this.#sentStart, committedStart: this.#committedStart, hasFailed: this.#hasFailed }
  }

  get isEmpty(): boolean {
    return this.#inFlight === null && this.#next.ranges.length === 0
  }

  add(offset: number, deliveryCount: number, kind: Outcome, delayMs: number): void {
    const last = this.#next.ranges.at(-1)
    if (last?.delayMs === delayMs && isContinuedBy(last, offset, deliveryCount, kind)) last.lastOffset = offset
    else this.#next.ranges.push({ firstOffset: offset, lastOffset: offset, deliveryCount, kind, delayMs })
  }

  /** `done` gets the error of the write that has the changes so far. */
  whenWritten(done: (error: number) => void): void {
    this.#next.waiting.push(done)
  }

  take(): StateWrite | null {
    if (!this.#isDue()) return null
    const { window, ahead } = this.#records
    const start = window.firstOpen(State.Settling)
    const isBehind = start < this.#sentStart
    const startOffset = isBehind ? UNCHANGED : start
    const stateBatches = this.#batchesFrom(isBehind ? this.#committedStart : start)
    this.#inFlight = { ...this.#next, startOffset }
    this.#next = { ranges: [], waiting: [] }
    this.#sentStart = Math.max(start, this.#sentStart)
    const settledCount = window.end - start - window.openCount + window.counts[State.Settling]! + ahead.settledCount
    return { startOffset, stateBatches, deliveryCompleteCount: isBehind ? UNKNOWN : settledCount }
  }

  /** Returns the changes of the write that was in flight. */
  finish(isCommitted: boolean): Changes {
    const write = this.#inFlight!
    this.#inFlight = null
    if (isCommitted) this.#committedStart = Math.max(this.#committedStart, write.startOffset)
    else this.#hasFailed = true
    this.pauseEndMs = isCommitted ? Number.POSITIVE_INFINITY : this.#records.nowMs + PAUSE_MS
    return write
  }

  #isDue(): boolean {
    const { ranges, waiting } = this.#next
    const { start } = this.#records.window
    if (this.#inFlight !== null) return false
    if (this.pauseEndMs !== Number.POSITIVE_INFINITY) return waiting.length > 0
    return ranges.length > 0 || (start > this.#committedStart && start >= this.#sentStart)
  }

  #batchesFrom(start: number): StateBatch[] {
    const { window, isExtended } = this.#records
    const isWide = window.end - start > EXACT_OFFSETS_MAX
    const skipped = this.#records.takeSkipped()
    const batches: StateBatch[] = []
    const add = ({ firstOffset, lastOffset }: OffsetRange, state: Omit<StateBatch, keyof OffsetRange>) => {
      if (lastOffset >= start) batches.push({ firstOffset: Math.max(firstOffset, start), lastOffset, ...state })
    }
    for (const range of this.#next.ranges) {
      const deliveryState = this.#stateOf(range)
      const isMerged = isWide && isSettled(deliveryState)
      const deliveryCount = range.deliveryCount - (range.kind === 'postponed' ? 1 : 0)
      // Without its retry time, a record that was never delivered needs no range.
      if (deliveryCount === 0 && range.kind === 'postponed' && !isExtended) continue
      add(range, isMerged ? SETTLED : { deliveryCount, deliveryState, retryAtMs: this.#retryAtMs(range) })
    }
    if (isWide) for (const range of skipped) add(range, SETTLED)
    return batches.sort((a, b) => a.firstOffset - b.firstOffset)
  }

  #stateOf({ kind, deliveryCount }: Range<Outcome>): number {
    const { storesArchiving, hasDeadLetters, deliveryCountLimit } = this.#records.settings
    if (!storesArchiving) return STORED[kind]
    // A failed write may have stored the record as archiving, and only archived overrides that.
    if (kind === 'accepted' && this.#hasFailed) return DeliveryState.Archived
    const isExhausted = kind === 'released' && hasDeadLetters && deliveryCount >= deliveryCountLimit
    return kind === 'rejected' || isExhausted ? DeliveryState.Archiving : STORED[kind]
  }

  #retryAtMs({ kind, deliveryCount, delayMs }: Change): number {
    if (kind === 'rejected') return REJECTED
    if (STORED[kind] !== DeliveryState.Available) return 0
    const waitMs = delayMs + (kind === 'released' ? this.#records.backoffMsOf(deliveryCount) : 0)
    return waitMs === 0 ? 0 : Math.ceil(this.#records.wallMs) + waitMs + (delayMs > 0 ? CHOSEN : 0)
  }
}
