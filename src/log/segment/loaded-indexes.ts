// Keeps the indexes of finished segments in memory, as many as there is room for. The others are loaded from their files when somebody
// reads there.
//
// Owner: the shard. Code that uses indexes across an await keeps them in variables, because the segment's fields may become null.
import { NONE_ABORTED } from '../producers/aborted-transactions.ts'
import type { Segment } from './segment.ts'

/** A segment that is deleted stays here until it is the first. */
const SEGMENT_BYTES = 1024

export class LoadedIndexes {
  readonly #bytesMax: number
  /** With what each takes; the one that came first is the first to go. */
  readonly #segments = new Map<Segment, number>()
  #heldBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get heldBytes(): number {
    return this.#heldBytes
  }

  /** Its indexes are loaded, and its files say the same. */
  add(segment: Segment): void {
    this.#remove(segment)
    const bytes = SEGMENT_BYTES + segment.indexHeldBytes
    this.#segments.set(segment, bytes)
    this.#heldBytes += bytes
    for (const other of this.#segments.keys()) {
      if (this.#heldBytes <= this.#bytesMax || other === segment) return
      this.#remove(other)
      other.offsetIndex = null
      other.timeIndex = null
      if (other.aborted !== NONE_ABORTED) other.aborted = null
    }
  }

  #remove(segment: Segment): void {
    this.#heldBytes -= this.#segments.get(segment) ?? 0
    this.#segments.delete(segment)
  }
}
