// Keeps the indexes of sealed segments in memory, within a limit. The others are loaded from their files when they are
// read.
//
// Owner: the shard. Code that uses indexes across an await keeps them in variables, because the segment's fields may
// become null.
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { NONE_ABORTED } from '../producers/aborted-transactions.ts'
import { type Indexes, loadIndexes } from './index-files.ts'
import type { Segment } from './segment.ts'

/** The cost of an entry itself. A deleted segment stays in memory until it is evicted. */
const SEGMENT_BYTES = 1024

export class LoadedIndexes {
  readonly #bytesMax: number
  /** The bytes that each segment takes. The oldest entry is evicted first. */
  readonly #segments = new Map<Segment, number>()
  #heldBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get heldBytes(): number {
    return this.#heldBytes
  }

  /** Adds a segment whose indexes are loaded, and equal to its files. */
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

  /** Loads the indexes of a segment that has them only on disk, and counts them. */
  async load(disk: Disk, segment: Segment, file: DiskFile, intervalBytes: number): Promise<Indexes> {
    const indexes = await loadIndexes(disk, segment, file, intervalBytes)
    this.add(segment)
    return indexes
  }
}
