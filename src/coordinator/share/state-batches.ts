// The stored ranges of one share partition, and Kafka's rule for merging a write into them: where ranges overlap, the higher delivery
// count wins, and then the higher state. The order of writes does not matter.
//
// The ranges lie in pages, so that a small write into a large state moves few of them.
// Invariants: ranges are sorted and disjoint, equal neighbours are joined, no page is empty, and no range is ever changed in place.
import type { StateBatch } from '../../share/contract.ts'

const PAGE_RANGES = 128

export class StateBatches {
  #pages: StateBatch[][] = []
  #count = 0

  get count(): number {
    return this.#count
  }

  all(): StateBatch[] {
    return ([] as StateBatch[]).concat(...this.#pages)
  }

  copy(): StateBatches {
    const copy = new StateBatches()
    copy.#pages = this.#pages.map((page) => page.slice())
    copy.#count = this.#count
    return copy
  }

  /** Merges the batches in, and drops everything before `startOffset`. */
  merge(batches: readonly StateBatch[], startOffset: number): void {
    this.#dropBefore(startOffset)
    for (const batch of batches) {
      const firstOffset = Math.max(batch.firstOffset, startOffset)
      if (firstOffset <= batch.lastOffset) this.#add(part(batch, firstOffset, batch.lastOffset))
    }
  }

  #dropBefore(offset: number): void {
    const pages = this.#pages
    while (pages.length > 0 && pages[0]!.at(-1)!.lastOffset < offset) this.#count -= pages.shift()!.length
    const page = pages[0]
    if (page === undefined || page[0]!.firstOffset >= offset) return
    this.#count -= page.splice(0, firstReaching(page, offset, endOfRange)).length
    const first = page[0]!
    if (first.firstOffset < offset) page[0] = part(first, offset, first.lastOffset)
  }

  #add(batch: StateBatch): void {
    const pages = this.#pages
    if (pages.length === 0) pages.push([])
    const at =
      pages.length === 1 ? 0 : Math.min(firstReaching(pages, batch.firstOffset - 1, endOfPage), pages.length - 1)
    const page = pages[at]!
    while (at + 1 < pages.length && pages[at + 1]![0]!.firstOffset <= batch.lastOffset + 1)
      page.push(...pages.splice(at + 1, 1)[0]!)
    const from = firstReaching(page, batch.firstOffset - 1, endOfRange)
    let to = from
    while (to < page.length && page[to]!.firstOffset <= batch.lastOffset + 1) to++
    const merged = overlaid(page.slice(from, to), batch)
    this.#count += merged.length - (to - from)
    if (page.length + merged.length <= 2 * PAGE_RANGES) page.splice(from, to - from, ...merged)
    else pages.splice(at, 1, ...paged(page.slice(0, from).concat(merged, page.slice(to))))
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
  return a.deliveryCount - b.deliveryCount || a.deliveryState - b.deliveryState
}

function part({ deliveryState, deliveryCount }: StateBatch, firstOffset: number, lastOffset: number): StateBatch {
  return { firstOffset, lastOffset, deliveryState, deliveryCount }
}

function paged(ranges: readonly StateBatch[]): StateBatch[][] {
  const length = Math.ceil(ranges.length / PAGE_RANGES)
  return Array.from({ length }, (_, i) => ranges.slice(i * PAGE_RANGES, (i + 1) * PAGE_RANGES))
}

const endOfRange = (range: StateBatch) => range.lastOffset
const endOfPage = (page: StateBatch[]) => page.at(-1)!.lastOffset

/** Returns the index of the first item that ends at or after `offset`, or the number of items. */
function firstReaching<Item>(items: readonly Item[], offset: number, endOf: (item: Item) => number): number {
  let [low, high] = [0, items.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (endOf(items[middle]!) < offset) low = middle + 1
    else high = middle
  }
  return low
}
