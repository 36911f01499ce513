// The steps by which a record of a share partition enters, waits, becomes available and is settled. Pure.
//
// After a load the window is empty, and the stored ranges lie ahead of its end. They apply as the records enter again, so a stored state of any
// width costs only its ranges, and keys and delays are read anew.
import {
  type DeadLetter,
  DeliveryState,
  type OffsetRange,
  type RecordFacts,
  type ShareSettings,
  type StateBatch,
  type StoredState,
} from './contract.ts'
import { KeyOrder } from './key-order.ts'
import { addToRanges, type Range } from './ranges.ts'
import { type Page, State, Window } from './window.ts'

export class Records {
  readonly window: Window
  settings: ShareSettings
  /** The time of the current step. */
  nowMs = 0
  /** The number of open records that have been delivered. Each may need a range of the stored state. */
  deliveredCount = 0
  readonly #keys: KeyOrder
  /** The stored ranges that end at or after the window's end, the nearest last. */
  readonly #ahead: StateBatch[]
  /** The kind of a range says whether it was rejected. */
  #dying: Range<boolean>[] = []
  /** The offsets that were settled without a write, since the last one. */
  readonly #skipped: { firstOffset: number; lastOffset: number }[] = []

  constructor({ startOffset, stateBatches }: StoredState, settings: ShareSettings) {
    this.window = new Window(startOffset)
    this.settings = settings
    this.#keys = new KeyOrder(this.window)
    this.#ahead = stateBatches.toSorted((a, b) => b.firstOffset - a.firstOffset)
    this.skipTo(startOffset)
  }

  /** The stored state has this many settled offsets beyond the window's end. */
  get settledAheadCount(): number {
    let count = 0
    for (const { firstOffset, lastOffset, deliveryState } of this.#ahead)
      if (deliveryState !== DeliveryState.Available) count += lastOffset + 1 - Math.max(firstOffset, this.window.end)
    return count
  }

  /** Neither the window nor the stored state has an offset from this one on. */
  get knownEnd(): number {
    return Math.max(this.window.end, (this.#ahead[0]?.lastOffset ?? -1) + 1)
  }

  get aheadCount(): number {
    return this.#ahead.length
  }

  /** The record at the window's end enters. The end then moves on to the next record that is not settled. */
  enter(facts: RecordFacts | null): void {
    const { window, settings } = this
    const offset = window.end
    const stored = this.#ahead.at(-1)
    const deliveryCount = stored !== undefined && stored.firstOffset <= offset ? stored.deliveryCount : 0
    const page = window.enter(deliveryCount)
    if (stored !== undefined) this.skipTo(window.end)
    if (deliveryCount > 0) this.deliveredCount++
    if (facts === null && deliveryCount === 0) return
    const at = offset - page.firstOffset
    const key = facts !== null && settings.isOrderedByKey ? facts.keyOf(offset) : Number.NaN
    page.timesMs[at] = deliveryCount > 0 ? this.#backoffEndMs(deliveryCount) : facts!.dueMsOf(offset)
    if (!Number.isNaN(key) && this.#keys.add(page, at, key)) window.set(page, at, State.Blocked)
    else this.#free(page, at)
  }

  /** Moves the end to this offset or beyond, past all that is stored as settled. */
  skipTo(offset: number): void {
    let end = Math.max(offset, this.window.end)
    for (let next = this.#ahead.at(-1); next !== undefined && next.firstOffset <= end; next = this.#ahead.at(-1)) {
      if (next.deliveryState !== DeliveryState.Available) end = Math.max(end, next.lastOffset + 1)
      else if (next.lastOffset >= end) break
      this.#ahead.pop()
    }
    if (end > this.window.end) this.window.skipTo(end)
  }

  /** Notes offsets that are gone from the log, or aborted. */
  addSkipped(firstOffset: number, lastOffset: number): void {
    const last = this.#skipped.at(-1)
    if (last?.lastOffset === firstOffset - 1) last.lastOffset = lastOffset
    else this.#skipped.push({ firstOffset, lastOffset })
  }

  takeSkipped(): OffsetRange[] {
    return this.#skipped.splice(0)
  }

  /** A delivered record comes back. */
  giveBack(page: Page, at: number): void {
    page.timesMs[at] = this.#backoffEndMs(page.deliveryCounts[at]!)
    this.#free(page, at)
  }

  bury(page: Page, at: number, isRejected: boolean): void {
    this.window.set(page, at, State.Dying)
    addToRanges(this.#dying, page.firstOffset + at, page.deliveryCounts[at]!, isRejected)
  }

  takeDeadLetters(): DeadLetter[] {
    const dying = this.#dying
    if (dying.length > 0) this.#dying = []
    return dying.map(({ kind, ...range }) => ({ ...range, isRejected: kind }))
  }

  /** The record must be the first open one of its key. */
  settle(page: Page, at: number): void {
    const successor = this.#keys.remove(page, at)
    if (page.deliveryCounts[at]! > 0) this.deliveredCount--
    this.window.set(page, at, State.Settled)
    const next = successor < 0 ? undefined : this.window.pageOf(successor)
    if (next !== undefined) this.#free(next, successor - next.firstOffset)
  }

  /** A record may be stored at the limit if its dead letter was not written, or if the limit was lowered. */
  #free(page: Page, at: number): void {
    const { window, settings } = this
    if (settings.hasDeadLetters && page.deliveryCounts[at]! >= settings.deliveryCountLimit) this.bury(page, at, false)
    else if (page.timesMs[at]! <= this.nowMs) window.set(page, at, State.Available)
    else {
      window.set(page, at, State.Waiting)
      window.setTime(page, at, page.timesMs[at]!)
    }
  }

  #backoffEndMs(deliveryCount: number): number {
    const { retryBackoffMs, retryBackoffMsMax } = this.settings
    return retryBackoffMs === 0
      ? 0
      : this.nowMs + Math.min(retryBackoffMsMax, retryBackoffMs * 2 ** (deliveryCount - 1))
  }
}
