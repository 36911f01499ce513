// Maps each key to the offset of its latest record, for as many keys as fit. It stores hashes and offsets in 24 bytes a
// key, like Apache Kafka, so the same `log.cleaner.dedupe.buffer.size` holds as many keys.
//
// Pure. Hot: no allocation after it is made.
import { assert } from '../../base/lib/assert.ts'
import type { KeyHash } from './key-hash.ts'

export const KEY_BYTES = 24
const HASH_WORDS = 4

export class OffsetMap {
  readonly #hash: KeyHash
  readonly #hashes: Int32Array
  /** The offset plus one; 0 in an empty slot. */
  readonly #offsets: Float64Array
  readonly #slots: number
  readonly #keysMax: number
  #count = 0

  /** At most `keysMax` of the `slots` are used: the fuller the map, the slower a lookup. */
  constructor(hash: KeyHash, slots: number, keysMax: number) {
    assert(keysMax >= 1 && keysMax < slots, 'an offset map holds a key and keeps a slot free')
    this.#hash = hash
    this.#hashes = new Int32Array(slots * HASH_WORDS)
    this.#offsets = new Float64Array(slots)
    this.#slots = slots
    this.#keysMax = keysMax
  }

  get count(): number {
    return this.#count
  }

  get isFull(): boolean {
    return this.#count === this.#keysMax
  }

  /** The map must not be full, and offsets must ascend. */
  set(bytes: Uint8Array, keyOffset: number, keyLength: number, offset: number): void {
    const slot = this.#find(bytes, keyOffset, keyLength)
    if (this.#offsets[slot] === 0) {
      assert(this.#count < this.#keysMax, 'a full map takes no key')
      const { a, b, c, d } = this.#hash
      this.#hashes[slot * HASH_WORDS] = a
      this.#hashes[slot * HASH_WORDS + 1] = b
      this.#hashes[slot * HASH_WORDS + 2] = c
      this.#hashes[slot * HASH_WORDS + 3] = d
      this.#count++
    }
    this.#offsets[slot] = offset + 1
  }

  /** -1 if the key is not there. */
  get(bytes: Uint8Array, keyOffset: number, keyLength: number): number {
    return this.#offsets[this.#find(bytes, keyOffset, keyLength)]! - 1
  }

  /** The key's slot, or the empty one where it would go. */
  #find(bytes: Uint8Array, keyOffset: number, keyLength: number): number {
    this.#hash.take(bytes, keyOffset, keyLength)
    const { a, b, c, d } = this.#hash
    const hashes = this.#hashes
    let slot = Math.floor(((a >>> 0) / 2 ** 32) * this.#slots)
    while (this.#offsets[slot] !== 0) {
      const at = slot * HASH_WORDS
      if (hashes[at] === a && hashes[at + 1] === b && hashes[at + 2] === c && hashes[at + 3] === d) break
      if (++slot === this.#slots) slot = 0
    }
    return slot
  }
}
