// A map by strings that stays responsive with millions of entries. Pure.
//
// V8 rehashes a whole Map when it grows, which stalls the event loop for a large one, and takes 2^24 entries at most.
import { textHash } from '../../../base/lib/text-hash.ts'

/** V8 rehashes this many entries in a few milliseconds. A smaller map costs nothing more than a plain one. */
const FIRST_MAX = 1 << 16
const PARTS = 256
const SLOTS = 1 << 12
/** The product with it mixes all bits of a hash into the highest ones. */
const GOLDEN_RATIO = 0x9e3779b1
/** The first part gets half as many slots as the last. Parts of equal size would all be rehashed at the same time. */
const PART_OF_SLOT = Uint8Array.from({ length: SLOTS }, (_, slot) => PARTS * Math.log2(1 + slot / SLOTS))

export class LargeMap<Value> {
  size = 0
  /** It takes all keys until it is full for the first time, and no new one afterwards. */
  readonly #first = new Map<string, Value>()
  #parts: Map<string, Value>[] | null = null
  /** A key is mostly set just after it was looked up. */
  #lastKey: string | null = null
  #lastMap = this.#first

  get(key: string): Value | undefined {
    return this.#mapOf(key).get(key)
  }

  set(key: string, value: Value): void {
    const map = this.#mapOf(key)
    const before = map.size
    map.set(key, value)
    this.size += map.size - before
    if (this.size >= FIRST_MAX) this.#parts ??= Array.from({ length: PARTS }, () => new Map())
  }

  delete(key: string): void {
    if (this.#mapOf(key).delete(key)) this.size--
  }

  *[Symbol.iterator](): Generator<[string, Value]> {
    yield* this.#first
    for (const part of this.#parts ?? []) yield* part
  }

  #mapOf(key: string): Map<string, Value> {
    if (this.#parts === null) return this.#first
    if (key === this.#lastKey) return this.#lastMap
    const slot = Math.imul(textHash(key), GOLDEN_RATIO) >>> 20
    this.#lastKey = key
    this.#lastMap = this.#first.has(key) ? this.#first : this.#parts[PART_OF_SLOT[slot]!]!
    return this.#lastMap
  }
}
