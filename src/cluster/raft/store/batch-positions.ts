// Indexes the file position of each batch in a segment of the metadata log. Control thread.
import { assert } from '../../../base/lib/assert.ts'

export class BatchPositions {
  readonly baseOffset: number
  /** The position at which the last batch ends. */
  byteLength = 0
  readonly #offsets: number[] = []
  readonly #positions: number[] = []

  constructor(baseOffset: number) {
    this.baseOffset = baseOffset
  }

  /** Adds the next batch, which begins with `offset`. */
  add(offset: number, byteLength: number): void {
    this.#offsets.push(offset)
    this.#positions.push(this.byteLength)
    this.byteLength += byteLength
  }

  /** Returns the bytes from the batch that holds `offset` to the end of the file. */
  bytesFrom(offset: number): number {
    const first = lastUpTo(this.#offsets, offset)
    return this.byteLength - (this.#positions[first] ?? 0)
  }

  /**
   * Returns the range of whole batches from the one that holds `offset` on: at most `bytesMax`, but at least one batch.
   */
  stretchFrom(offset: number, bytesMax: number): { from: number; to: number } {
    const first = lastUpTo(this.#offsets, offset)
    const from = this.#positions[first]!
    if (this.byteLength - from <= bytesMax) return { from, to: this.byteLength }
    const end = Math.max(first + 1, lastUpTo(this.#positions, from + bytesMax))
    return { from, to: this.#positions[end] ?? this.byteLength }
  }

  /** Forgets batches from `offset` on. Returns false if there are none. */
  truncateTo(offset: number): boolean {
    const count = this.#offsets.findIndex((each) => each >= offset)
    if (count < 0) return false
    assert(this.#offsets[count] === offset, 'a log is truncated where a batch begins')
    this.byteLength = this.#positions[count]!
    this.#offsets.length = count
    this.#positions.length = count
    return true
  }
}

/** Returns the index of the last of the rising numbers that is not above `limit`, or 0. */
function lastUpTo(numbers: readonly number[], limit: number): number {
  let low = 0
  let high = numbers.length - 1
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if (numbers[middle]! <= limit) low = middle
    else high = middle - 1
  }
  return low
}
