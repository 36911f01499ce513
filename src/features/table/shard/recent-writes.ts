// Remembers where a partition's latest keys and ids were written, by their hashes. Pure.
//
// Invariant: every hash that was written from `completeFrom` on is here with its last offset. So a collision or a
// forgotten hash can only make `mayBeWritten` true.

/** The offsets of a generation count from its start, so that they stay small integers. */
class Generation {
  readonly fromOffset: number
  readonly offsets = new Map<number, number>()

  constructor(fromOffset: number) {
    this.fromOffset = fromOffset
  }
}

export class RecentWrites {
  #older: Generation
  #newer: Generation

  /** Nothing is known of the records before `endOffset`. */
  constructor(endOffset: number) {
    this.#older = new Generation(endOffset)
    this.#newer = new Generation(endOffset)
  }

  get completeFrom(): number {
    return this.#older.fromOffset
  }

  /** Offsets must not decrease. At least the last `keptCount` hashes stay, and at most twice as many. */
  add(hash: number, offset: number, keptCount: number): void {
    if (this.#newer.offsets.size >= keptCount) {
      this.#older = this.#newer
      // The record at `offset` may have another hash in the generation before, which goes first.
      this.#newer = new Generation(offset + 1)
    }
    this.#newer.offsets.set(hash, offset - this.#newer.fromOffset)
  }

  mayBeWritten(hash: number, fromOffset: number): boolean {
    if (fromOffset < this.completeFrom) return true
    const generation = this.#newer.offsets.has(hash) ? this.#newer : this.#older
    const offset = generation.offsets.get(hash)
    return offset !== undefined && generation.fromOffset + offset >= fromOffset
  }
}
