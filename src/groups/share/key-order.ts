// Chains the open records of each key, so that only the first of them can be delivered. Pure.
//
// Keys are hashes. Two keys with one hash wait for each other, which costs time and no order.
// The chains refer to slots, so they are built anew after each sweep of the window.
import { NO_SLOT, type Window } from './window.ts'

export class KeyOrder {
  readonly #window: Window
  #successors = new Int32Array(0)
  /** A hash table of each key's last slot. It has more places than the window has slots, so it is never full. */
  #lasts = new Int32Array(0)
  #sweepCount = -1

  constructor(window: Window) {
    this.#window = window
  }

  /** Adds a record that has just entered. Returns whether an earlier one blocks it. */
  add(slot: number, key: number): boolean {
    const window = this.#window
    window.keys ??= new Float64Array(window.states.length).fill(Number.NaN)
    this.followSweep()
    window.keys[slot] = key
    return this.#link(window.keys, slot)
  }

  /** Removes the first record of its key, if it is in a chain. Returns the slot that it has blocked, or NO_SLOT. */
  remove(slot: number): number {
    const { keys } = this.#window
    if (keys === null || Number.isNaN(keys[slot])) return NO_SLOT
    this.followSweep()
    keys[slot] = Number.NaN
    return this.#successors[slot]!
  }

  followSweep(): void {
    const { keys, slotCount, sweepCount } = this.#window
    if (keys === null || sweepCount === this.#sweepCount) return
    this.#sweepCount = sweepCount
    if (this.#successors.length !== keys.length) {
      this.#successors = new Int32Array(keys.length)
      this.#lasts = new Int32Array(Math.ceil(1.5 * keys.length))
    }
    this.#lasts.fill(NO_SLOT)
    for (let slot = 0; slot < slotCount; slot++) if (!Number.isNaN(keys[slot])) this.#link(keys, slot)
  }

  /** A place whose record has been removed is free, but the key may still lie behind it. */
  #link(keys: Float64Array, slot: number): boolean {
    const lasts = this.#lasts
    const key = keys[slot]!
    let free = -1
    let place = Math.floor(((Math.imul(key, 0x9e3779b1) >>> 0) / 2 ** 32) * lasts.length)
    for (; lasts[place] !== NO_SLOT && keys[lasts[place]!] !== key; place = (place + 1) % lasts.length)
      if (free < 0 && Number.isNaN(keys[lasts[place]!])) free = place
    const last = lasts[place]!
    this.#successors[slot] = NO_SLOT
    if (last !== NO_SLOT) this.#successors[last] = slot
    lasts[last === NO_SLOT && free >= 0 ? free : place] = slot
    return last !== NO_SLOT
  }
}
