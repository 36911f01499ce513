// The stored ranges of one share partition, and Kafka's rule for merging a write into them: where ranges overlap, the
// higher delivery count wins, then the higher state, and then the later retry. The order of writes does not matter.
//
// The ranges lie in pages, so that a small write into a large state moves few of them. Only the page that was used last
// is unpacked.
// Invariants: ranges are sorted and disjoint, equal neighbours are joined, no page is empty, and no range is ever
// changed in place.
import { isSettled, type StateBatch } from './contract.ts'
import { RangePage } from './range-page.ts'

const PAGE_RANGES = 128
export const UNPACKED_RANGES_MAX = 2 * PAGE_RANGES

export class StateBatches {
  #pages: RangePage[] = []
  #unpacked: RangePage | null = null
  #count = 0
  #settledCount = 0
  #timedCount = 0

  get count(): number {
    return this.#count
  }

  /** The number of offsets that are acknowledged or archived. */
  get settledCount(): number {
    return this.#settledCount
  }

  /** The number of ranges with a retry time. */
  get timedCount(): number {
    return this.#timedCount
  }

  get first(): StateBatch | undefined {
    return this.#count === 0 ? undefined : this.#unpack(this.#pages[0]!)[0]
  }

  /** No range has an offset from this one on. */
  get endOffset(): number {
    return (this.#pages.at(-1)?.lastOffset ?? -1) + 1
  }

  all(): StateBatch[] {
    return this.from(0, this.#count)
  }

  /** Returns the first ranges that end at or after the offset. */
  from(offset: number, countMax: number): StateBatch[] {
    const pages = this.#pages
    const found: StateBatch[] = []
    for (let at = firstReaching(pages, offset); at < pages.length && found.length < countMax; at++)
      for (const range of pages[at]!.read())
        if (range.lastOffset >= offset && found.length < countMax) found.push(range)
    return found
  }

  copy(): StateBatches {
    const copy = new StateBatches()
    copy.#pages = this.#pages.map((page) => page.copy())
    copy.#count = this.#count
    copy.#settledCount = this.#settledCount
    copy.#timedCount = this.#timedCount
    return copy
  }

  /** Merges the batches in, and drops everything before `startOffset`. */
  merge(batches: readonly StateBatch[], startOffset: number): this {
    this.dropBefore(startOffset)
    for (const batch of batches) {
      const firstOffset = Math.max(batch.firstOffset, startOffset)
      if (firstOffset > batch.lastOffset) continue
      const range = part(batch, firstOffset, batch.lastOffset)
      if (this.#count === 0 || firstOffset > this.endOffset) this.#append(range)
      else this.#add(range)
    }
    return this
  }

  /** Returns how many of the dropped offsets were settled. */
  dropBefore(offset: number): number {
    const pages = this.#pages
    if (pages.length === 0 || pages[0]!.firstOffset >= offset) return 0
    const before = this.#settledCount
    if (pages[0]!.lastOffset < offset)
      for (const page of pages.splice(0, firstReaching(pages, offset))) this.#tally(page.read(), -1)
    if (pages.length > 0) {
      const ranges = this.#unpack(pages[0]!)
      const at = firstReaching(ranges, offset)
      const first = ranges[at]!
      this.#replace(ranges, 0, at + 1, [part(first, Math.max(offset, first.firstOffset), first.lastOffset)])
    }
    return before - this.#settledCount
  }

  /** Most ranges of a load, and of records that pass waiting ones, lie beyond all others. */
  #append(range: StateBatch): void {
    const pages = this.#pages
    if ((pages.at(-1)?.count ?? PAGE_RANGES) >= PAGE_RANGES) pages.push(new RangePage([]))
    this.#unpack(pages.at(-1)!).push(range)
    this.#tally([range], 1)
  }

  #add(batch: StateBatch): void {
    const pages = this.#pages
    const at = firstReaching(pages, batch.firstOffset - 1)
    const ranges = this.#unpack(pages[at]!)
    for (let next = pages[at + 1]; next !== undefined; next = pages[at + 1]) {
      if (next.firstOffset > batch.lastOffset + 1 && ranges.length + next.count > PAGE_RANGES) break
      ranges.push(...pages.splice(at + 1, 1)[0]!.read())
    }
    const from = firstReaching(ranges, batch.firstOffset - 1)
    let to = from
    while (to < ranges.length && ranges[to]!.firstOffset <= batch.lastOffset + 1) to++
    this.#replace(ranges, from, to, from === to ? [batch] : overlaid(ranges.slice(from, to), batch))
    while (ranges.length > UNPACKED_RANGES_MAX)
      pages.splice(at + 1, 0, new RangePage(ranges.splice(-PAGE_RANGES)).pack())
  }

  /** A call takes only so many arguments. */
  #replace(ranges: StateBatch[], from: number, to: number, others: readonly StateBatch[]): void {
    this.#tally(others, 1)
    this.#tally(ranges.splice(from, to - from), -1)
    for (let i = 0; i < others.length; i += PAGE_RANGES) ranges.splice(from + i, 0, ...others.slice(i, i + PAGE_RANGES))
  }

  #tally(ranges: readonly StateBatch[], sign: number): void {
    this.#count += sign * ranges.length
    for (const { firstOffset, lastOffset, deliveryState, retryAtMs } of ranges) {
      if (retryAtMs !== 0) this.#timedCount += sign
      if (isSettled(deliveryState)) this.#settledCount += sign * (lastOffset + 1 - firstOffset)
    }
  }

  #unpack(page: RangePage): StateBatch[] {
    if (page !== this.#unpacked) this.#unpacked?.pack()
    this.#unpacked = page
    return page.unpack()
  }
}

/** `touched` are the ranges that overlap or adjoin the batch. */
function overlaid(touched: readonly StateBatch[], batch: StateBatch): StateBatch[] {
  const merged: StateBatch[] = []
  const add = (source: StateBatch, firstOffset: number, lastOffset: number) => {
    if (firstOffset > lastOffset) return
    const last = merged.at(-1)
    const joins = last !== undefined && compare(last, source) === 0
    if (joins) merged.pop()
    merged.push(part(source, joins ? last.firstOffset : firstOffset, lastOffset))
  }
  const { firstOffset, lastOffset } = batch
  let next = firstOffset
  for (const old of touched) {
    add(old, old.firstOffset, Math.min(old.lastOffset, firstOffset - 1))
    add(batch, next, old.firstOffset - 1)
    const winner = compare(old, batch) > 0 ? old : batch
    add(winner, Math.max(old.firstOffset, firstOffset), Math.min(old.lastOffset, lastOffset))
    add(old, Math.max(old.firstOffset, lastOffset + 1), old.lastOffset)
    next = old.lastOffset + 1
  }
  add(batch, next, lastOffset)
  return merged
}

function compare(a: StateBatch, b: StateBatch): number {
  return a.deliveryCount - b.deliveryCount || a.deliveryState - b.deliveryState || a.retryAtMs - b.retryAtMs
}

function part(
  { deliveryState, deliveryCount, retryAtMs }: StateBatch,
  firstOffset: number,
  lastOffset: number,
): StateBatch {
  return { firstOffset, lastOffset, deliveryState, deliveryCount, retryAtMs }
}

/** Returns the index of the first item that ends at or after `offset`, or the number of items. */
function firstReaching(items: readonly { readonly lastOffset: number }[], offset: number): number {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (items[middle]!.lastOffset < offset) low = middle + 1
    else high = middle
  }
  return low
}
