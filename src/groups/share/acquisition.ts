// Acquires records for one fetch of one member. The driver offers the log's batches one by one, and sends those from
// which something was acquired. It must finish before any other call on the share partition. Pure.
//
//   for (let offset = acquisition.next(); offset >= 0; offset = acquisition.next()) {
//     find the first readable batch that ends at or after `offset`; stop if there is none, or if the response has no
//     room for it if (acquisition.take(batch) > 0) send it
//   }
import { type AcquiredRecords, NO_FACTS, type OffsetRange, type RecordFacts } from './contract.ts'
import { addToRanges, type Range } from './ranges.ts'
import type { Records } from './records.ts'
import { NO_SLOT, State } from './window.ts'

/** A coordinator that is not extended needs a state within one snapshot of 1 MB. */
const STORED_RANGES_MAX = 40_000
/** A batch may claim any number of offsets. No more than this enter in one step. */
const ENTERING_MAX = 1 << 19

export class Acquisition {
  readonly #records: Records
  readonly #holder: number
  readonly #isExact: boolean
  readonly #batchSize: number
  readonly #ranges: Range<null>[] = []
  /** The offsets before it have been offered. */
  #from = 0
  #leftCount: number
  count = 0

  /** Unless `isExact`, the last batch is acquired to its end, and a positive `batchSize` divides the ranges. */
  constructor(records: Records, holder: number, recordsMax: number, isExact: boolean, batchSize: number) {
    const { settings, window } = records
    this.#records = records
    this.#holder = holder
    this.#isExact = isExact
    this.#batchSize = isExact || batchSize <= 0 ? Number.POSITIVE_INFINITY : batchSize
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

  /**
   * `take` will acquire about this many of the batch's records or more. Of those that have entered, any number may be
   * left.
   */
  expectedCount({ firstOffset, lastOffset }: OffsetRange): number {
    const offset = Math.max(firstOffset, this.next())
    if (offset < this.#records.window.end) return 0
    return Math.min(lastOffset + 1 - offset, this.#isExact ? this.#leftCount : Number.POSITIVE_INFINITY)
  }

  /**
   * Returns how many offsets of the batch it has acquired. What `next` has asked for before the batch is lost. So is
   * what `kept` lacks, in a batch from which compaction has removed records.
   */
  take(batch: OffsetRange, facts: RecordFacts | null = null, kept: ReadonlySet<number> | null = null): number {
    const { firstOffset, lastOffset } = batch
    const records = this.#records
    const { window, settings, nowMs } = records
    const before = this.count
    this.loseTo(firstOffset)
    const enteredEnd = Math.min(lastOffset + 1, window.end + ENTERING_MAX)
    const mayEnter = () => window.end < enteredEnd && window.openCount < settings.openRecordsMax
    // The facts are read once, so the whole batch enters with them.
    if (facts !== null && facts !== NO_FACTS && hasRoom(records)) while (mayEnter()) records.enter(facts)
    let isCut = this.#isExact
    let isThrottled = false
    for (let slot = window.slotFrom(this.#from); !isCut || this.#leftCount > 0; slot++) {
      if (slot === window.slotCount) {
        const fits = mayEnter() && (hasRoom(records) || (!isCut && this.count > before))
        if (!fits || isThrottled || (facts !== NO_FACTS && this.needsFacts(batch))) break
        slot = records.enter(null)
      }
      const offset = window.offsets[slot]!
      if (offset > lastOffset) break
      if (!isAcquirable(records, slot)) continue
      if (kept !== null && !kept.has(offset)) {
        this.#skip(slot)
        records.lostCount++
        continue
      }
      const deliveryCount = window.deliveryCounts[slot]!
      const share =
        deliveryCount < 2 ? Number.POSITIVE_INFINITY : shareAfter(deliveryCount, settings.deliveryCountLimit, batch)
      if (share !== Number.POSITIVE_INFINITY && (!isThrottled || share === 1)) {
        isCut = true
        isThrottled = true
        this.#leftCount = this.count > 0 ? 0 : Math.min(this.#leftCount, share)
        if (this.#leftCount === 0) break
      }
      window.set(slot, State.Acquired)
      window.setTime(slot, nowMs + settings.lockMs)
      window.holders[slot] = this.#holder
      if (window.deliveryCounts[slot]!++ === 0) records.deliveredCount++
      if (offset === firstOffset && offset - (this.#ranges.at(-1)?.firstOffset ?? offset) >= this.#batchSize)
        this.#ranges.push({ firstOffset, lastOffset: offset, deliveryCount: deliveryCount + 1, kind: null })
      else addToRanges(this.#ranges, offset, deliveryCount + 1, null)
      this.#leftCount--
      this.count++
    }
    if (isThrottled) this.#leftCount = 0
    this.#from = lastOffset + 1
    return this.count - before
  }

  /** Skips a hole that compaction has left. */
  loseTo(end: number): void {
    this.#records.lostCount += this.skipTo(end)
  }

  /**
   * Archives from what `next` has asked for up to this offset, as for an aborted batch. That needs no write. Returns
   * how many were open.
   */
  skipTo(end: number): number {
    const records = this.#records
    const { window } = records
    let count = 0
    for (let slot = firstAcquirable(records, this.#from); slot !== NO_SLOT && window.offsets[slot]! < end; count++) {
      this.#skip(slot)
      slot = window.find(State.Available, slot)
    }
    if (end > window.end) {
      records.addSkipped(window.end, end - 1)
      count += records.skipTo(end)
    }
    this.#from = Math.max(this.#from, end)
    return count
  }

  #skip(slot: number): void {
    const records = this.#records
    const offset = records.window.offsets[slot]!
    records.settle(slot)
    records.addSkipped(offset, offset)
    records.window.advanceStart()
  }
}

/** Returns the lowest offset from this one on that a fetch may acquire, or -1. The log may not have it yet. */
export function nextWanted(records: Records, from: number): number {
  const { window, settings } = records
  if (canWait(records) && window.counts[State.Acquired]! >= settings.recordLocksMax) return -1
  const slot = firstAcquirable(records, from)
  if (slot !== NO_SLOT) return window.offsets[slot]!
  return hasRoom(records) && from <= window.end ? window.end : -1
}

/** Returns the limit that keeps later records from passing the waiting ones, or null. */
export function reachedLimit(records: Records): 'records' | 'ranges' | null {
  if (!canWait(records) || hasRoom(records)) return null
  return isFragmented(records) ? 'ranges' : 'records'
}

/** Returns a slot. */
function firstAcquirable(records: Records, fromOffset: number): number {
  const { window } = records
  if (window.counts[State.Available] === 0) return NO_SLOT
  let slot = window.find(State.Available, window.slotFrom(fromOffset))
  while (slot !== NO_SLOT && !isAcquirable(records, slot)) slot = window.find(State.Available, slot + 1)
  return slot
}

/**
 * With backoff, delays, key order or dead letters, the window counts acquired records. Otherwise the waiting ones would
 * stop the rest.
 */
function canWait({ settings, hasMemberBackoff, longestDelayMs }: Records): boolean {
  return (
    hasMemberBackoff ||
    settings.retryBackoffMs > 0 ||
    longestDelayMs > 0 ||
    settings.isOrderedByKey ||
    settings.hasDeadLetters
  )
}

function hasRoom(records: Records): boolean {
  const { window, settings } = records
  // After a load, the records between the stored ranges must enter however many those are.
  if (canWait(records))
    return window.openCount < settings.openRecordsMax && (records.ahead.count > 0 || !isFragmented(records))
  return window.end - window.start < Math.min(settings.recordLocksMax, settings.openRecordsMax)
}

function isFragmented({ window, deliveredCount, ahead, isExtended }: Records): boolean {
  return !isExtended && window.gapCount + deliveredCount + ahead.count >= STORED_RANGES_MAX
}

/**
 * In a state with too many ranges, only a record that will add none is delivered. The first open record is always such
 * a one.
 */
function isAcquirable(records: Records, slot: number): boolean {
  const { window } = records
  if (window.states[slot] !== State.Available) return false
  if (!isFragmented(records)) return true
  return window.deliveryCounts[slot]! > 0 || !window.isOpen(slot - 1, window.offsets[slot]! - 1)
}

/**
 * From half the limit on, each delivery has half as many of the batch's records, and the last has one alone. Otherwise
 * one record that kills its worker would take its whole batch to the limit.
 */
function shareAfter(deliveryCount: number, limit: number, { firstOffset, lastOffset }: OffsetRange): number {
  const halvings = deliveryCount - Math.max(2, Math.ceil(limit / 2)) + 1
  if (halvings < 1) return Number.POSITIVE_INFINITY
  return deliveryCount >= limit - 1 ? 1 : Math.max(1, Math.floor((lastOffset - firstOffset + 1) / 2 ** halvings))
}
