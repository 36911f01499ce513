// Where each batch of a segment of the metadata log lies in its file. Control thread.
import { assert } from '../../lib/assert.ts'

export class BatchPositions {
  readonly baseOffset: number
  /** Where the last batch ends in the file. */
  byteLength = 0
  readonly #offsets: number[] = []
  readonly #positions: number[] = []

  constructor(baseOffset: number) {
    this.baseOffset = baseOffset
  }

  /** A batch that begins with `offset` stands behind those before it. */
  add(offset: number, byteLength: number): void {
    this.#offsets.push(offset)
    this.#positions.push(this.byteLength)
    this.byteLength += byteLength
  }

  /** How much of the file is behind the batches before `offset`. */
  bytesFrom(offset: number): number {
    const first = lastUpTo(this.#offsets, offset)
    return this.byteLength - (this.#positions[first] ?? 0)
  }

  /** The stretch from the batch that holds `offset` on: whole batches of `bytesMax` together, but one at least. */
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
    assert(this.#offsets[count] === offset, 'a log is cut where a batch begins')
    this.byteLength = this.#positions[count]!
    this.#offsets.length = count
    this.#positions.length = count
    return true
  }
}

/** The index of the last of the rising numbers that is not above `limit`, or 0. */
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
