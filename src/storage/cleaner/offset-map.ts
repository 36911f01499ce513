// Maps each key to the offset of its latest record, for as many keys as fit. It stores hashes and offsets in 24 bytes a
// key, like Apache Kafka, so the same `log.cleaner.dedupe.buffer.size` holds as many keys.
//
// The add-on's sieve reads and fills the same memory: native/records/offset_map.h.
//
// Pure. Hot: no allocation after it is made.
import { assert } from '../../base/lib/assert.ts'
import { MAP_SLOT_WORDS } from '../../base/native/contract.ts'
import type { KeyHash } from './key-hash.ts'

export const KEY_BYTES = MAP_SLOT_WORDS * Int32Array.BYTES_PER_ELEMENT
const SLOT_DOUBLES = KEY_BYTES / Float64Array.BYTES_PER_ELEMENT

/** The last double of a slot has the offset plus one, or 0 if the slot is empty. */
const offsetIndexOf = (slot: number): number => (slot + 1) * SLOT_DOUBLES - 1

export class OffsetMap {
  readonly #hash: KeyHash
  /** A hash lies next to its offset, so that a lookup misses the CPU's cache only once. */
  readonly slots: Int32Array
  /** This views the same memory as `slots`. */
  readonly #offsets: Float64Array
  readonly #slotCount: number
  readonly #keysMax: number
  /** Its one element is the number of keys that still fit. */
  readonly freeKeys: Float64Array

  /** At most `keysMax` of the slots are used: the fuller the map, the slower a lookup. */
  constructor(hash: KeyHash, slotCount: number, keysMax: number) {
    assert(keysMax >= 1 && keysMax < slotCount, 'an offset map holds a key and keeps a slot free')
    this.#hash = hash
    this.slots = new Int32Array(slotCount * MAP_SLOT_WORDS)
    this.#offsets = new Float64Array(this.slots.buffer)
    this.#slotCount = slotCount
    this.#keysMax = keysMax
    this.freeKeys = Float64Array.of(keysMax)
  }

  get tables(): Int32Array {
    return this.#hash.tables
  }

  get count(): number {
    return this.#keysMax - this.freeKeys[0]!
  }

  get isFull(): boolean {
    return this.freeKeys[0] === 0
  }

  /** The map must not be full, and offsets must ascend. */
  set(bytes: Uint8Array, keyOffset: number, keyLength: number, offset: number): void {
    const slot = this.#find(bytes, keyOffset, keyLength)
    if (this.#offsets[offsetIndexOf(slot)] === 0) {
      assert(!this.isFull, 'a full map takes no key')
      const { a, b, c, d } = this.#hash
      const at = slot * MAP_SLOT_WORDS
      this.slots[at] = a
      this.slots[at + 1] = b
      this.slots[at + 2] = c
      this.slots[at + 3] = d
      this.freeKeys[0]!--
    }
    this.#offsets[offsetIndexOf(slot)] = offset + 1
  }

  /** -1 if the key is not there. */
  get(bytes: Uint8Array, keyOffset: number, keyLength: number): number {
    return this.#offsets[offsetIndexOf(this.#find(bytes, keyOffset, keyLength))]! - 1
  }

  /** The key's slot, or the empty one where it would go. */
  #find(bytes: Uint8Array, keyOffset: number, keyLength: number): number {
    this.#hash.take(bytes, keyOffset, keyLength)
    const { a, b, c, d } = this.#hash
    const { slots } = this
    let slot = Math.floor(((a >>> 0) / 2 ** 32) * this.#slotCount)
    while (this.#offsets[offsetIndexOf(slot)] !== 0) {
      const at = slot * MAP_SLOT_WORDS
      if (slots[at] === a && slots[at + 1] === b && slots[at + 2] === c && slots[at + 3] === d) break
      if (++slot === this.#slotCount) slot = 0
    }
    return slot
  }
}
