// The open records of a share partition: those between its start and its end that are not settled. Pure.
//
// They lie in pages of typed arrays, so a record has no object. A page without an open record is dropped, so one record that waits for
// days does not keep the millions after it in memory.
//
// Invariants: an offset without a page is settled, and so is every offset of a page that is not in [start, end). Pages are in the order
//             of their offsets, since records enter only at the end.

export const PAGE_OFFSETS = 64
const SPARE_PAGES_MAX = 64

export const State = {
  /** It is acknowledged or archived, and that is committed or needs no write. */
  Settled: 0,
  Available: 1,
  Acquired: 2,
  /** A write will settle it. */
  Settling: 3,
  /** A write will give it back, with its delivery count. */
  Returning: 4,
  /** It waits for its delay or its backoff. */
  Waiting: 5,
  /** An earlier record with its key is open. */
  Blocked: 6,
  /** It is on its way to the dead-letter topic. */
  Dying: 7,
} as const
export type State = (typeof State)[keyof typeof State]

export class Page {
  firstOffset = 0
  readonly states = new Uint8Array(PAGE_OFFSETS)
  readonly deliveryCounts = new Int16Array(PAGE_OFFSETS)
  readonly holders = new Int32Array(PAGE_OFFSETS)
  /** The end of a lock, or of a wait. */
  readonly timesMs = new Float64Array(PAGE_OFFSETS)
  /** For key order, these hold each record's key and the offset of the next record with it. They exist from their first use. */
  chains: { readonly keys: Float64Array; readonly successors: Float64Array } | null = null
  openCount = 0
  availableCount = 0
  /** No lock and no wait of the page ends earlier. */
  deadlineMs = Number.POSITIVE_INFINITY
}

export class Window {
  /** Every offset before it is settled. */
  start: number
  /** No offset from it on has entered. */
  end: number
  /** The number of open records in each state. */
  readonly counts = new Int32Array(8)
  openCount = 0
  /** The runs of settled offsets between open ones. Each is a range of the stored state. */
  gapCount = 0
  /** No lock and no wait ends earlier. */
  deadlineMs = Number.POSITIVE_INFINITY
  readonly #pages = new Map<number, Page>()
  readonly #spare: Page[] = []
  #recent: Page | undefined

  constructor(start: number) {
    this.start = start
    this.end = start
  }

  get pageCount(): number {
    return this.#pages.size
  }

  pages(): Iterable<Page> {
    return this.#pages.values()
  }

  /** Returns undefined if every offset near this one is settled. An open offset always has a page. */
  pageOf(offset: number): Page | undefined {
    const recent = this.#recent
    if (recent !== undefined && offset >= recent.firstOffset && offset < recent.firstOffset + PAGE_OFFSETS)
      return recent
    this.#recent = this.#pages.get(Math.floor(offset / PAGE_OFFSETS))
    return this.#recent
  }

  stateOf(offset: number): number {
    const page = this.pageOf(offset)
    return page === undefined ? State.Settled : page.states[offset - page.firstOffset]!
  }

  /** The offset at the end enters as available. Returns its page. */
  enter(deliveryCount: number): Page {
    const offset = this.end++
    const page = this.pageOf(offset) ?? this.#addPage(Math.floor(offset / PAGE_OFFSETS))
    const at = offset - page.firstOffset
    page.states[at] = State.Available
    page.deliveryCounts[at] = deliveryCount
    if (page.chains !== null) page.chains.keys[at] = Number.NaN
    page.openCount++
    page.availableCount++
    this.openCount++
    this.counts[State.Available]!++
    return page
  }

  /** The offsets from the end up to `end` enter as settled. */
  skipTo(end: number): void {
    if (this.openCount === 0) this.start = end
    else if (this.stateOf(this.end - 1) !== State.Settled) this.gapCount++
    this.end = end
  }

  /** Changes the state of an open offset. After some are settled, call `advanceStart`. */
  set(page: Page, at: number, state: State): void {
    const old = page.states[at]!
    page.states[at] = state
    page.availableCount += Number(state === State.Available) - Number(old === State.Available)
    this.counts[old]!--
    if (state === State.Settled) this.#onSettled(page, page.firstOffset + at)
    else this.counts[state]!++
  }

  setTime(page: Page, at: number, timeMs: number): void {
    page.timesMs[at] = timeMs
    if (timeMs < page.deadlineMs) page.deadlineMs = timeMs
    if (timeMs < this.deadlineMs) this.deadlineMs = timeMs
  }

  advanceStart(): void {
    this.start = this.firstOpen(State.Settled)
  }

  /** Returns the first open offset that does not have this state, or the end. */
  firstOpen(except: State): number {
    for (const { states, firstOffset } of this.#pages.values()) {
      for (let at = 0; at < PAGE_OFFSETS; at++)
        if (states[at] !== State.Settled && states[at] !== except) return firstOffset + at
    }
    return this.end
  }

  /** Returns the first available offset from this one on that passes the test, or -1. */
  firstAvailable(from: number, isWanted: ((offset: number) => boolean) | null): number {
    if (this.counts[State.Available] === 0) return -1
    for (const { states, firstOffset, availableCount } of this.#pages.values()) {
      if (availableCount === 0) continue
      for (let at = Math.max(0, from - firstOffset); at < PAGE_OFFSETS; at++) {
        if (states[at] === State.Available && (isWanted === null || isWanted(firstOffset + at))) return firstOffset + at
      }
    }
    return -1
  }

  /** Visits the acquired and the waiting records whose time has come. The visitor gives each another state. */
  forEachDue(nowMs: number, visit: (page: Page, at: number) => void): void {
    if (nowMs < this.deadlineMs) return
    this.deadlineMs = Number.POSITIVE_INFINITY
    for (const page of this.#pages.values()) {
      if (page.deadlineMs <= nowMs) {
        page.deadlineMs = Number.POSITIVE_INFINITY
        for (let at = 0; at < PAGE_OFFSETS; at++) {
          if (page.states[at] !== State.Acquired && page.states[at] !== State.Waiting) continue
          if (page.timesMs[at]! <= nowMs) visit(page, at)
          else page.deadlineMs = Math.min(page.deadlineMs, page.timesMs[at]!)
        }
      }
      this.deadlineMs = Math.min(this.deadlineMs, page.deadlineMs)
    }
  }

  /** Everything before the start counts as one settled run, which is no gap. */
  #onSettled(page: Page, offset: number): void {
    if (this.stateOf(offset - 1) !== State.Settled) this.gapCount++
    if (offset + 1 < this.end && this.stateOf(offset + 1) === State.Settled) this.gapCount--
    this.openCount--
    if (--page.openCount > 0) return
    this.#pages.delete(page.firstOffset / PAGE_OFFSETS)
    this.#recent = undefined
    if (this.#spare.length < SPARE_PAGES_MAX) this.#spare.push(page)
  }

  #addPage(number: number): Page {
    const page = this.#spare.pop() ?? new Page()
    page.firstOffset = number * PAGE_OFFSETS
    page.deadlineMs = Number.POSITIVE_INFINITY
    this.#pages.set(number, page)
    this.#recent = page
    return page
  }
}
