// Acquires records for one fetch of one member. The driver offers the log's batches one by one, and sends those from which something was
// acquired. It must finish before any other call on the share partition. Pure.
//
//   for (let offset = acquisition.next(); offset >= 0; offset = acquisition.next()) {
//     find the first readable batch that ends at or after `offset`; stop if there is none, or if the response has no room for it
//     if (acquisition.take(batch) > 0) send it
//   }
import type { AcquiredRecords, OffsetRange, RecordFacts } from './contract.ts'
import { addToRanges, type Range } from './ranges.ts'
import type { Records } from './records.ts'
import { State } from './window.ts'

/** With waiting records the window has no fixed width. These limits bound its memory, and keep a snapshot of its state within 1 MB. */
const PAGES_MAX = 8192
const STORED_RANGES_MAX = 40_000

export class Acquisition {
  readonly #records: Records
  readonly #holder: number
  readonly #isExact: boolean
  readonly #ranges: Range<null>[] = []
  /** The offsets before it have been offered. */
  #from = 0
  #leftCount: number
  count = 0

  /** Unless `isExact`, the last batch is acquired to its end. */
  constructor(records: Records, holder: number, recordsMax: number, isExact: boolean) {
    const { settings, window } = records
    this.#records = records
    this.#holder = holder
    this.#isExact = isExact
    this.#leftCount = canWait(records)
      ? Math.min(recordsMax, settings.recordLocksMax - window.counts[State.Acquired]!)
      : recordsMax
  }

  get acquired(): AcquiredRecords[] {
    return this.#ranges
  }

  /** Returns the next offset that may be acquired, or -1. */
  next(): number {
    return this.#leftCount > 0 ? nextWanted(this.#records, this.#from) : -1
  }

  /** Whether `take` needs the facts of this batch's records. */
  needsFacts({ lastOffset }: OffsetRange): boolean {
    const { settings, window } = this.#records
    return (settings.isOrderedByKey || settings.delayMsMax > 0) && lastOffset >= window.end
  }

  /** Returns how many offsets of the batch it has acquired. What `next` has asked for before the batch is gone from the log, and is archived. */
  take(batch: OffsetRange, facts: RecordFacts | null = null): number {
    const { firstOffset, lastOffset } = batch
    const records = this.#records
    const { window, settings, nowMs } = records
    const before = this.count
    this.skipTo(firstOffset)
    // The facts are read once, so the whole batch enters with them.
    if (facts !== null && hasRoom(records))
      while (window.end <= lastOffset && window.pageCount < PAGES_MAX) records.enter(facts)
    let isCut = this.#isExact
    let isThrottled = false
    for (let offset = Math.max(firstOffset, this.#from, window.start); offset <= lastOffset; offset++) {
      if (isCut && this.#leftCount <= 0) break
      if (offset === window.end) {
        const fits = hasRoom(records) || (!isCut && this.count > before && window.pageCount < PAGES_MAX)
        if (!fits || isThrottled || this.needsFacts(batch)) break
        records.enter(null)
      }
      if (!isAcquirable(records, offset)) continue
      const page = window.pageOf(offset)!
      const at = offset - page.firstOffset
      const deliveryCount = page.deliveryCounts[at]!
      const share =
        deliveryCount < 2 ? Number.POSITIVE_INFINITY : shareAfter(deliveryCount, settings.deliveryCountLimit, batch)
      if (share !== Number.POSITIVE_INFINITY && (!isThrottled || share === 1)) {
        ;[isCut, isThrottled] = [true, true]
        this.#leftCount = this.count > 0 ? 0 : Math.min(this.#leftCount, share)
        if (this.#leftCount === 0) break
      }
      window.set(page, at, State.Acquired)
      window.setTime(page, at, nowMs + settings.lockMs)
      page.holders[at] = this.#holder
      if (page.deliveryCounts[at]!++ === 0) records.deliveredCount++
      addToRanges(this.#ranges, offset, deliveryCount + 1, null)
      this.#leftCount--
      this.count++
    }
    if (isThrottled) this.#leftCount = 0
    this.#from = lastOffset + 1
    return this.count - before
  }

  /** Archives from what `next` has asked for up to this offset: a hole that compaction has left, or an aborted batch. That needs no write. */
  skipTo(end: number): void {
    const records = this.#records
    const { window } = records
    for (
      let offset = firstAcquirable(records, this.#from);
      offset >= 0 && offset < end;
      offset = window.firstAvailable(offset, null)
    ) {
      const page = window.pageOf(offset)!
      records.settle(page, offset - page.firstOffset)
      records.addSkipped(offset, offset)
      window.advanceStart()
    }
    if (end > window.end) {
      records.addSkipped(window.end, end - 1)
      records.skipTo(end)
    }
    this.#from = Math.max(this.#from, end)
  }
}

/** Returns the lowest offset from this one on that a fetch may acquire, or -1. The log may not have it yet. */
export function nextWanted(records: Records, from: number): number {
  const { window, settings } = records
  if (canWait(records) && window.counts[State.Acquired]! >= settings.recordLocksMax) return -1
  const offset = firstAcquirable(records, from)
  return offset < 0 && hasRoom(records) && from <= window.end ? window.end : offset
}

function firstAcquirable(records: Records, from: number): number {
  return records.window.firstAvailable(from, isFragmented(records) ? (offset) => isAcquirable(records, offset) : null)
}

/** With backoff, delays or key order, the window counts acquired records. Otherwise the waiting ones would stop the rest. */
function canWait({ settings }: Records): boolean {
  return settings.retryBackoffMs > 0 || settings.delayMsMax > 0 || settings.isOrderedByKey
}

function hasRoom(records: Records): boolean {
  const { window, settings } = records
  // After a load, the records between the stored ranges must enter however many those are.
  if (canWait(records)) return window.pageCount < PAGES_MAX && (records.aheadCount > 0 || !isFragmented(records))
  return window.end - window.start < settings.recordLocksMax
}

function isFragmented({ window, deliveredCount, aheadCount }: Records): boolean {
  return window.gapCount + deliveredCount + aheadCount >= STORED_RANGES_MAX
}

/** In a state with too many ranges, only a record that will add none is delivered. The first open record is always such a one. */
function isAcquirable(records: Records, offset: number): boolean {
  const { window } = records
  if (window.stateOf(offset) !== State.Available) return false
  if (!isFragmented(records)) return true
  const page = window.pageOf(offset)!
  return page.deliveryCounts[offset - page.firstOffset]! > 0 || window.stateOf(offset - 1) === State.Settled
}

/**
 * From half the limit on, each delivery has half as many of the batch's records, and the last has one alone. Otherwise one record that
 * kills its worker would take its whole batch to the limit.
 */
function shareAfter(deliveryCount: number, limit: number, { firstOffset, lastOffset }: OffsetRange): number {
  const halvings = deliveryCount - Math.max(2, Math.ceil(limit / 2)) + 1
  if (halvings < 1) return Number.POSITIVE_INFINITY
  return deliveryCount >= limit - 1 ? 1 : Math.max(1, Math.floor((lastOffset - firstOffset + 1) / 2 ** halvings))
}
