// Has the add-on's sieve remove the superseded records of many batches at once, and presents the results one batch at
// a time. Pure. Hot: it allocates only when its buffer is too small for a single batch.
import { assert } from '../../base/lib/assert.ts'
import {
  type RecordSieve,
  SIEVE_BATCH_BYTES_MAX,
  SIEVE_DECLINED,
  SIFTED_END,
  SIFTED_HAS_TOMBSTONE,
  SIFTED_RECORD_COUNT,
  SIFTED_START,
  SIFTED_TIMESTAMP_DELTA_MAX,
  SIFTED_WORDS,
} from '../../base/native/contract.ts'
import { BATCH_HEADER_BYTES } from '../../base/wire/record-batch.ts'
import type { OffsetMap } from './offset-map.ts'

/** A call costs about as much as a few small batches, so more rows would gain nothing. */
const ROWS = 512

export class Sifter {
  readonly #sieve: RecordSieve
  readonly #map: OffsetMap
  readonly #mappedEndOffset: number
  readonly #rows = new Float64Array(ROWS * SIFTED_WORDS)
  #output: Uint8Array
  /** The first word of the current batch's row, and the end of the filled rows. */
  #row = 0
  #rowsEnd = 0

  constructor(sieve: RecordSieve, map: OffsetMap, mappedEndOffset: number, bufferBytes: number) {
    this.#sieve = sieve
    this.#map = map
    this.#mappedEndOffset = mappedEndOffset
    this.#output = new Uint8Array(bufferBytes)
  }

  /**
   * Moves to the batch at `at`, which must be the first of `batches` or follow the current one. Returns false if the
   * sieve has declined it.
   */
  moveTo(batches: Uint8Array, at: number): boolean {
    this.#row += SIFTED_WORDS
    if (at === 0 || this.#row === this.#rowsEnd) this.#sift(batches.subarray(at))
    return this.recordCount !== SIEVE_DECLINED
  }

  /** This and the next three describe the records that are left of the current batch. */
  get recordCount(): number {
    return this.#rows[this.#row + SIFTED_RECORD_COUNT]!
  }

  get hasTombstone(): boolean {
    return this.#rows[this.#row + SIFTED_HAS_TOMBSTONE] === 1
  }

  get timestampDeltaMax(): number {
    return this.#rows[this.#row + SIFTED_TIMESTAMP_DELTA_MAX]!
  }

  /** Returns the copy that `RecordSieve.sift` describes. It is valid until the next move. */
  copy(): Uint8Array {
    return this.#output.subarray(this.#rows[this.#row + SIFTED_START], this.#rows[this.#row + SIFTED_END])
  }

  #sift(batches: Uint8Array): void {
    const { tables, slots } = this.#map
    this.#row = 0
    for (;;) {
      const count = this.#sieve.sift(batches, tables, slots, this.#mappedEndOffset, this.#rows, this.#output)
      this.#rowsEnd = count * SIFTED_WORDS
      if (count > 0) return
      assert(this.#output.length < BATCH_HEADER_BYTES + SIEVE_BATCH_BYTES_MAX, 'the sieve is given whole batches')
      this.#output = new Uint8Array(2 * this.#output.length)
    }
  }
}
