// The time index of one segment: the largest timestamp so far and its offset, both ascending. On disk it has Kafka's
// format, big-endian (int64 timestamp, int32 relative offset). Like the offset index, it can be rebuilt from the log.
import { fromWords, highWord, lowWord } from '../../../base/lib/int64.ts'

const ENTRY_BYTES = 12
const NO_TIMESTAMPS = new Float64Array(0)
const NO_OFFSETS = new Int32Array(0)

export class TimeIndex {
  #timestamps: Float64Array = NO_TIMESTAMPS
  #relativeOffsets: Int32Array = NO_OFFSETS
  #count = 0

  static decode(bytes: Uint8Array): TimeIndex {
    const index = new TimeIndex()
    const count = Math.floor(bytes.length / ENTRY_BYTES)
    index.#resize(count)
    const view = new DataView(bytes.buffer, bytes.byteOffset, count * ENTRY_BYTES)
    for (let at = 0; at < count * ENTRY_BYTES; at += ENTRY_BYTES) {
      const timestamp = fromWords(view.getInt32(at + 4), view.getInt32(at))
      if (!index.maybeAppend(timestamp, view.getInt32(at + 8))) break
    }
    return index
  }

  get count(): number {
    return this.#count
  }

  /** The bytes that the index takes in memory. */
  get heldBytes(): number {
    return this.#timestamps.byteLength + this.#relativeOffsets.byteLength
  }

  timestampAt(index: number): number {
    return this.#timestamps[index]!
  }

  /** The relative offset of an entry. */
  offsetAt(index: number): number {
    return this.#relativeOffsets[index]!
  }

  /** Adds an entry if it is later than the last one in both columns; false when it is not. */
  maybeAppend(timestamp: number, relativeOffset: number): boolean {
    const last = this.#count - 1
    if (last >= 0 && (timestamp <= this.#timestamps[last]! || relativeOffset <= this.#relativeOffsets[last]!))
      return false
    if (this.#count === this.#timestamps.length) this.#resize(Math.max(16, this.#count * 2))
    this.#timestamps[this.#count] = timestamp
    this.#relativeOffsets[this.#count] = relativeOffset
    this.#count++
    return true
  }

  /** A relative offset before which no record has a timestamp of at least `timestamp`. */
  floorOffset(timestamp: number): number {
    let low = 0
    let high = this.#count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#timestamps[middle]! < timestamp) low = middle + 1
      else high = middle
    }
    return low === 0 ? 0 : this.#relativeOffsets[low - 1]!
  }

  lastTimestamp(): number {
    return this.#count === 0 ? -1 : this.#timestamps[this.#count - 1]!
  }

  lastOffset(): number {
    return this.#count === 0 ? 0 : this.#relativeOffsets[this.#count - 1]!
  }

  /** Encodes the entries from number `first` to before `end` in the file's format. */
  encode(first: number, end = this.#count): Uint8Array {
    const bytes = new Uint8Array((end - first) * ENTRY_BYTES)
    const view = new DataView(bytes.buffer)
    for (let i = first, at = 0; i < end; i++, at += ENTRY_BYTES) {
      view.setInt32(at, highWord(this.#timestamps[i]!))
      view.setInt32(at + 4, lowWord(this.#timestamps[i]!))
      view.setInt32(at + 8, this.#relativeOffsets[i]!)
    }
    return bytes
  }

  /** Forgets entries at or beyond a relative offset, after the log was truncated there. */
  truncateTo(relativeOffset: number): void {
    while (this.#count > 0 && this.lastOffset() >= relativeOffset) this.#count--
  }

  #resize(capacity: number): void {
    const timestamps = new Float64Array(capacity)
    timestamps.set(this.#timestamps)
    this.#timestamps = timestamps
    const relativeOffsets = new Int32Array(capacity)
    relativeOffsets.set(this.#relativeOffsets)
    this.#relativeOffsets = relativeOffsets
  }
}
