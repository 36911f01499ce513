// The sparse index of one segment: about every `intervalBytes` of log, the last offset of a batch and the position
// where that batch begins. In memory it is the index file's content as numbers; on disk it is Kafka's format,
// big-endian (relative offset, position) pairs.
//
// The index can be rebuilt from the log, and a file is validated against the batch that it points to. For batches that
// this process indexed itself, it also has the base offsets, which the file lacks.

const ENTRY_BYTES = 8
const NOTHING = new Int32Array(0)

export class OffsetIndex {
  /** (relative last offset, position) pairs, both growing. */
  #entries: Int32Array
  /** The relative base offset of each entry's batch, or -1 for entries that were loaded from the file. */
  #starts: Int32Array
  #count = 0

  constructor(entries = NOTHING) {
    this.#entries = entries
    this.#count = entries.length / 2
    this.#starts = this.#count === 0 ? NOTHING : new Int32Array(this.#count).fill(-1)
  }

  static decode(bytes: Uint8Array): OffsetIndex {
    const count = Math.floor(bytes.length / ENTRY_BYTES)
    const entries = new Int32Array(count * 2)
    const view = new DataView(bytes.buffer, bytes.byteOffset, count * ENTRY_BYTES)
    for (let i = 0; i < count * 2; i++) entries[i] = view.getInt32(i * 4)
    return new OffsetIndex(entries)
  }

  get count(): number {
    return this.#count
  }

  /** The bytes that the index takes in memory. */
  get heldBytes(): number {
    return this.#entries.byteLength + this.#starts.byteLength
  }

  /** The relative offset of an entry. */
  offsetAt(index: number): number {
    return this.#entries[index * 2]!
  }

  positionAt(index: number): number {
    return this.#entries[index * 2 + 1]!
  }

  append(relativeStart: number, relativeOffset: number, position: number): void {
    if (this.#count * 2 === this.#entries.length) {
      const grown = new Int32Array(Math.max(16, this.#entries.length * 2))
      grown.set(this.#entries)
      this.#entries = grown
      const starts = new Int32Array(grown.length / 2)
      starts.set(this.#starts)
      this.#starts = starts
    }
    this.#starts[this.#count] = relativeStart
    this.#entries[this.#count * 2] = relativeOffset
    this.#entries[this.#count * 2 + 1] = position
    this.#count++
  }

  /** A position at or before the batch that holds `relativeOffset`: the greatest entry not above it, or 0. */
  floorPosition(relativeOffset: number): number {
    const index = this.#lastAtMost(relativeOffset, 0)
    return index < 0 ? 0 : this.#entries[index * 2 + 1]!
  }

  /** Returns the position of the batch with this base offset, or -1 if that needs a read of the log. */
  positionOfBatch(relativeStart: number): number {
    const index = this.#lastAtMost(relativeStart - 1, 0) + 1
    return index < this.#count && this.#starts[index] === relativeStart ? this.#entries[index * 2 + 1]! : -1
  }

  /**
   * The greatest indexed batch position at or before `position`, or 0. A response can end there without splitting a
   * batch.
   */
  floorBoundary(position: number): number {
    const index = this.#lastAtMost(position, 1)
    return index < 0 ? 0 : this.#entries[index * 2 + 1]!
  }

  /** An offset beyond all batches before `position`; Infinity if no batch from there on is indexed. */
  offsetAfter(position: number): number {
    const index = this.#lastAtMost(position - 1, 1) + 1
    return index < this.#count ? this.#entries[index * 2]! : Number.POSITIVE_INFINITY
  }

  /** The number of entries for batches before `position`. */
  countBefore(position: number): number {
    return this.#lastAtMost(position - 1, 1) + 1
  }

  /** Encodes the entries from number `first` to before `end` in the file's format. */
  encode(first: number, end = this.#count): Uint8Array {
    const bytes = new Uint8Array((end - first) * ENTRY_BYTES)
    const view = new DataView(bytes.buffer)
    for (let i = first * 2; i < end * 2; i++) view.setInt32((i - first * 2) * 4, this.#entries[i]!)
    return bytes
  }

  /** Forgets entries at or beyond a log position, after the log was truncated there. */
  truncateTo(position: number): void {
    while (this.#count > 0 && this.#entries[this.#count * 2 - 1]! >= position) this.#count--
  }

  /** True if both columns grow strictly and stay inside a log of `logBytes`. */
  isSane(logBytes: number): boolean {
    for (let i = 0; i < this.#count; i++) {
      const previousOffset = i === 0 ? -1 : this.#entries[i * 2 - 2]!
      const previousPosition = i === 0 ? -1 : this.#entries[i * 2 - 1]!
      const isGrowing = this.#entries[i * 2]! > previousOffset && this.#entries[i * 2 + 1]! > previousPosition
      if (!isGrowing || this.#entries[i * 2 + 1]! >= logBytes) return false
    }
    return true
  }

  /** The last entry whose column (0 offset, 1 position) is at most `limit`, or -1. */
  #lastAtMost(limit: number, column: 0 | 1): number {
    let low = 0
    let high = this.#count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#entries[middle * 2 + column]! <= limit) low = middle + 1
      else high = middle
    }
    return low - 1
  }
}
