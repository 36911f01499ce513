// Chains the open records of each key, so that only the first of them can be delivered. Pure.
//
// Keys are hashes. Two keys with one hash wait for each other, which costs time and no order.
import { PAGE_OFFSETS, type Page, type Window } from './window.ts'

const NONE = -1

export class KeyOrder {
  readonly #window: Window
  /** The offset of each key's last open record. */
  readonly #lastOf = new Map<number, number>()

  constructor(window: Window) {
    this.#window = window
  }

  /** Adds a record that has just entered. Returns whether an earlier one blocks it. */
  add(page: Page, at: number, key: number): boolean {
    page.chains ??= {
      keys: new Float64Array(PAGE_OFFSETS).fill(Number.NaN),
      successors: new Float64Array(PAGE_OFFSETS),
    }
    page.chains.keys[at] = key
    page.chains.successors[at] = NONE
    const last = this.#lastOf.get(key)
    this.#lastOf.set(key, page.firstOffset + at)
    if (last === undefined) return false
    const earlier = this.#window.pageOf(last)!
    earlier.chains!.successors[last - earlier.firstOffset] = page.firstOffset + at
    return true
  }

  /** Removes the first record of its key. Returns the offset that it has blocked, or -1. */
  remove({ chains }: Page, at: number): number {
    if (chains === null || Number.isNaN(chains.keys[at])) return NONE
    if (chains.successors[at] === NONE) this.#lastOf.delete(chains.keys[at]!)
    return chains.successors[at]!
  }
}
