// Remembers where a log's latest writes straight to its segment begin. A consumer near the log end fetches from where a
// write ended, so its position is found without reading the file.
//
// Owner: the shard of the partition.
const REMEMBERED = 32

export class RecentWrites {
  readonly #offsets = new Float64Array(REMEMBERED).fill(-1)
  /** The byte position of each offset in its segment. */
  readonly #positions = new Float64Array(REMEMBERED)
  #count = 0

  add(baseOffset: number, position: number): void {
    const at = this.#count++ % REMEMBERED
    this.#offsets[at] = baseOffset
    this.#positions[at] = position
  }

  /** Returns the position of the batch with this base offset, or -1 if no remembered write began with it. */
  positionOf(baseOffset: number): number {
    for (let back = 1; back <= REMEMBERED && back <= this.#count; back++) {
      const at = (this.#count - back) % REMEMBERED
      if (this.#offsets[at] === baseOffset) return this.#positions[at]!
    }
    return -1
  }
}
