// The steps by which a record of a share partition enters, waits, becomes available and is settled. Pure.
//
// After a load the window is empty, and the stored ranges lie ahead of its end. They apply as the records enter again,
// so a stored state of any width costs only its ranges, and keys and delays are read anew.

import { backoffMsAfter } from '../../base/lib/backoff.ts'
import { DELAY_MS_MAX } from '../../base/model/acknowledge-type.ts'
import {
  CHOSEN,
  type DeadLetter,
  DeliveryState,
  isSettled,
  type OffsetRange,
  REJECTED,
  type RecordFacts,
  type ShareSettings,
  type StateBatch,
} from './contract.ts'
import { KeyOrder } from './key-order.ts'
import { addToRanges, type Range } from './ranges.ts'
import { StateBatches } from './state-batches.ts'
import { NO_SLOT, State, Window, type WindowCopy } from './window.ts'

/** The limits on the records that the driver has as dead letters, and on the skipped ranges of one write. */
const DYING_MAX = 4000
const SKIPPED_MAX = 10_000

/** An offset at or after the start that no batch covers has not been delivered. */
export interface LoadedState {
  readonly startOffset: number
  /** The share partition uses them up. */
  readonly batches: StateBatches
  /** The coordinator is millrace: it stores retry times, and any number of ranges. */
  readonly isExtended: boolean
}

export interface RecordsCopy {
  readonly window: WindowCopy
  readonly ahead: readonly StateBatch[]
  readonly skipped: readonly OffsetRange[]
  readonly isExtended: boolean
  readonly counts: Pick<Records, 'deliveredCount' | 'lostCount' | 'hasMemberBackoff' | 'longestDelayMs' | 'skippedMs'>
}

export class Records {
  readonly window: Window
  readonly isExtended: boolean
  settings: ShareSettings
  /** The time of the current step, by both clocks. */
  nowMs = 0
  wallMs = 0
  /** The number of open records that have been delivered. Each may need a range of the stored state. */
  deliveredCount = 0
  /** The number of offsets that have left the log before they were settled. */
  lostCount = 0
  /** Members make records wait, by a release with a delay. */
  hasMemberBackoff = false
  /** This is the longest delay that any record had left when it entered the window, or was released with. */
  longestDelayMs = 0
  /** The waits allow for this much time that a test has skipped. */
  skippedMs = 0
  /** The stored ranges from the window's end on. */
  readonly ahead: StateBatches
  readonly #keys: KeyOrder
  /** The offsets that were settled without a write, since the last one. */
  readonly #skipped: { firstOffset: number; lastOffset: number }[] = []
  /** By offset, the time that a test has skipped during a record's delivery. It comes off the record's next wait. */
  readonly #headStartsMs = new Map<number, number>()

  constructor(
    { startOffset, batches, isExtended }: LoadedState,
    settings: ShareSettings,
    window = new Window(startOffset),
  ) {
    this.window = window
    this.isExtended = isExtended
    this.settings = settings
    this.#keys = new KeyOrder(this.window)
    this.ahead = batches
    this.hasMemberBackoff = batches.timedCount > 0
    this.skipTo(startOffset)
  }

  static from({ window, ahead, skipped, isExtended, counts }: RecordsCopy, settings: ShareSettings): Records {
    const state = { startOffset: window.start, batches: new StateBatches().merge(ahead, 0), isExtended }
    const records = Object.assign(new Records(state, settings, Window.from(window)), counts)
    for (const { firstOffset, lastOffset } of skipped) records.addSkipped(firstOffset, lastOffset)
    return records
  }

  copy(): RecordsCopy {
    const { window, ahead, isExtended, deliveredCount, lostCount, hasMemberBackoff, longestDelayMs, skippedMs } = this
    const counts = { deliveredCount, lostCount, hasMemberBackoff, longestDelayMs, skippedMs }
    return { window: window.copy(), ahead: ahead.all(), skipped: this.#skipped, isExtended, counts }
  }

  /** Neither the window nor the stored state has an offset from this one on. */
  get knownEnd(): number {
    return Math.max(this.window.end, this.ahead.endOffset)
  }

  trim(): void {
    this.window.trim()
    this.#keys.followSweep()
  }

  /**
   * The record at the window's end enters, and this returns its slot. The end then moves on to the next record that is
   * not settled.
   */
  enter(facts: RecordFacts | null): number {
    const { window, settings } = this
    const offset = window.end
    const { first } = this.ahead
    const stored = first?.firstOffset === offset && (first.deliveryCount > 0 || first.retryAtMs > 0) ? first : undefined
    const slot = window.enter(stored?.deliveryCount ?? 0)
    if (first !== undefined) this.skipTo(window.end)
    if (stored === undefined && facts === null) return slot
    if (window.deliveryCounts[slot]! > 0) this.deliveredCount++
    // Apache Kafka stores no cause, so the delivery count tells it.
    const isRejected =
      stored?.retryAtMs === REJECTED || (stored?.deliveryState === DeliveryState.Archiving && !this.isExhausted(slot))
    if (isRejected || this.isExhausted(slot)) {
      this.bury(slot, isRejected)
      return slot
    }
    const key = facts !== null && settings.isOrderedByKey ? facts.keyOf(offset) : Number.NaN
    window.timesMs[slot] = stored === undefined ? facts!.dueMsOf(offset) : this.#waitEndMs(stored)
    if (stored === undefined || stored.retryAtMs > CHOSEN)
      this.longestDelayMs = Math.max(this.longestDelayMs, window.timesMs[slot]! - this.nowMs)
    if (!Number.isNaN(key) && this.#keys.add(slot, key)) window.set(slot, State.Blocked)
    else this.#free(slot)
    return slot
  }

  /**
   * Moves the end to this offset or beyond, past all that is stored as settled. Returns how many open offsets it has
   * passed.
   */
  skipTo(offset: number): number {
    const { window, ahead } = this
    let end = Math.max(offset, window.end)
    const openCount = end - window.end - ahead.dropBefore(end)
    for (let next = ahead.first; next?.firstOffset === end; next = ahead.first) {
      if (!isSettled(next.deliveryState)) break
      end = next.lastOffset + 1
      ahead.dropBefore(end)
    }
    if (end > window.end) window.skipTo(end)
    return openCount
  }

  /** Notes offsets that are gone from the log, or aborted. */
  addSkipped(firstOffset: number, lastOffset: number): void {
    const last = this.#skipped.at(-1)
    if (last?.lastOffset === firstOffset - 1) last.lastOffset = lastOffset
    else this.#skipped.push({ firstOffset, lastOffset })
  }

  takeSkipped(): OffsetRange[] {
    return this.#skipped.splice(0, SKIPPED_MAX)
  }

  /** Whether the record's next stop is the dead-letter topic, unless it is accepted. */
  isExhausted(slot: number): boolean {
    return this.settings.hasDeadLetters && this.window.deliveryCounts[slot]! >= this.settings.deliveryCountLimit
  }

  backoffMsOf(deliveryCount: number): number {
    const { retryBackoffMs, retryBackoffMsMax } = this.settings
    return backoffMsAfter(deliveryCount - 1, retryBackoffMs, retryBackoffMsMax)
  }

  /** A delivered record comes back. It waits for its member's delay, and then for the group's backoff. */
  giveBack(slot: number, delayMs: number): void {
    if (this.isExhausted(slot)) this.bury(slot, false)
    else this.#wait(slot, delayMs, this.backoffMsOf(this.window.deliveryCounts[slot]!))
  }

  /** A record comes back as if it had not been delivered. */
  undoDelivery(slot: number, delayMs: number): void {
    if (--this.window.deliveryCounts[slot]! === 0) this.deliveredCount--
    this.#wait(slot, delayMs, 0)
  }

  /**
   * Shortens every wait by the time that a test has skipped since the last call. A test cannot tell when the release of
   * a record that its handler has ended arrives here, so a record in flight counts as waiting already.
   */
  skipUpTo(skippedMs: number): void {
    const { window } = this
    const byMs = skippedMs - this.skippedMs
    this.skippedMs = skippedMs
    for (const state of [State.Waiting, State.Blocked])
      window.forEachIn(state, (slot) => window.setTime(slot, Math.max(0, window.timesMs[slot]! - byMs)))
    for (const state of [State.Acquired, State.Returning]) {
      window.forEachIn(state, (slot) => {
        const offset = window.offsets[slot]!
        this.#headStartsMs.set(offset, (this.#headStartsMs.get(offset) ?? 0) + byMs)
      })
    }
  }

  /**
   * Its cause must be committed. The record's key goes on at once, unless a later leader could deliver the record
   * again.
   */
  bury(slot: number, isRejected: boolean): void {
    this.window.set(slot, State.Doomed)
    this.window.timesMs[slot] = isRejected ? REJECTED : 0
    if (this.isExtended || !isRejected) this.#freeKey(slot)
  }

  takeDeadLetters(): DeadLetter[] {
    const { window } = this
    const ranges: Range<boolean>[] = []
    for (let slot = 0; window.counts[State.Doomed]! > 0 && window.counts[State.Dying]! < DYING_MAX;) {
      slot = window.find(State.Doomed, slot)
      window.set(slot, State.Dying)
      addToRanges(ranges, window.offsets[slot]!, window.deliveryCounts[slot]!, window.timesMs[slot] === REJECTED)
    }
    return ranges.map(({ kind, ...range }) => ({ ...range, isRejected: kind }))
  }

  /** No earlier record of its key may block the record. */
  settle(slot: number): void {
    this.#freeKey(slot)
    this.#takeHeadStartMs(slot)
    if (this.window.deliveryCounts[slot]! > 0) this.deliveredCount--
    this.window.set(slot, State.Settled)
  }

  #freeKey(slot: number): void {
    const successor = this.#keys.remove(slot)
    if (successor !== NO_SLOT) this.#free(successor)
  }

  #takeHeadStartMs(slot: number): number {
    if (this.#headStartsMs.size === 0) return 0
    const offset = this.window.offsets[slot]!
    const headStartMs = this.#headStartsMs.get(offset) ?? 0
    this.#headStartsMs.delete(offset)
    return headStartMs
  }

  #wait(slot: number, delayMs: number, backoffMs: number): void {
    this.longestDelayMs = Math.max(this.longestDelayMs, delayMs)
    this.window.timesMs[slot] = this.nowMs + delayMs + backoffMs - this.#takeHeadStartMs(slot)
    this.#free(slot)
  }

  #free(slot: number): void {
    const { window } = this
    if (window.timesMs[slot]! <= this.nowMs) window.set(slot, State.Available)
    else {
      window.set(slot, State.Waiting)
      window.setTime(slot, window.timesMs[slot]!)
    }
  }

  /** The group's backoff follows its present configs, so its stored end can only shorten it. */
  #waitEndMs({ deliveryCount, retryAtMs }: StateBatch): number {
    if (retryAtMs > CHOSEN) return this.nowMs + Math.min(DELAY_MS_MAX, retryAtMs - CHOSEN - this.wallMs)
    const backoffMs = this.backoffMsOf(deliveryCount)
    return this.nowMs + (retryAtMs > 0 ? Math.min(backoffMs, retryAtMs - this.wallMs) : backoffMs)
  }
}
