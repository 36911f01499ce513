// A 128-bit tabulation hash of record keys, so that the offset map need not hold the keys. Each byte selects a row of
// random words by its value and position, and the rows are XORed. Without knowing the tables, a producer makes two keys
// collide only by chance, once in 2^128. So each thread draws new tables and never exposes a hash.
//
// A second set of tables mixes in the hash of a key's earlier blocks. native/records/offset_map.h computes the same
// hash.
//
// Pure. Hot: no allocation.
import type { Random } from '../../base/lib/env.ts'
import { KEY_BLOCK_BYTES, KEY_TABLE_WORDS } from '../../base/native/contract.ts'

const ROW_WORDS = 4

export class KeyHash {
  readonly tables: Int32Array
  readonly #before = new Int32Array(ROW_WORDS)
  readonly #beforeBytes = new Uint8Array(this.#before.buffer)
  /** The four words of the last key's hash. */
  a = 0
  b = 0
  c = 0
  d = 0

  constructor(random: Random) {
    const bytes = random.bytes(KEY_TABLE_WORDS * 4)
    this.tables = new Int32Array(bytes.slice().buffer)
  }

  take(bytes: Uint8Array, offset: number, length: number): void {
    const words = this.tables
    const end = offset + length
    let a = 0
    let b = 0
    let c = 0
    let d = 0
    let place = 0
    for (let at = offset; at < end; at++) {
      if (place === KEY_BLOCK_BYTES) {
        const before = this.#before
        before[0] = a
        before[1] = b
        before[2] = c
        before[3] = d
        a = b = c = d = 0
        for (; place < 2 * KEY_BLOCK_BYTES; place++) {
          const row = ((place << 8) | this.#beforeBytes[place - KEY_BLOCK_BYTES]!) * ROW_WORDS
          a ^= words[row]!
          b ^= words[row + 1]!
          c ^= words[row + 2]!
          d ^= words[row + 3]!
        }
        place = 0
      }
      const row = ((place++ << 8) | bytes[at]!) * ROW_WORDS
      a ^= words[row]!
      b ^= words[row + 1]!
      c ^= words[row + 2]!
      d ^= words[row + 3]!
    }
    this.a = a
    this.b = b
    this.c = c
    this.d = d
  }
}
