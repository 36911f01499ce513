// Stores a segment's indexes when the segment is fsynced, but defers a few new entries of the active segment to later
// fsyncs. With hundreds of busy partitions, two more files for each would cost a checkpoint more CPU than its fsyncs.
//
// Owner: the shard. After a kill the deferred entries are missing, as they may be after any power cut. A reader then
// walks the batch headers from the last stored entry.
import type { Disk } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { storeAborted } from '../../log/segment/aborted-index.ts'
import { storeIndexes } from '../../log/segment/index-files.ts'
import type { Segment } from '../../log/segment/segment.ts'

const SEGMENTS_AT_ONCE = 16

export class IndexStores {
  readonly #disk: Disk
  readonly #unindexedBytesMax: number
  readonly #waiting = new Set<Segment>()

  /** The stored entries of a segment end less than `unindexedBytesMax` before its fsynced end. */
  constructor(disk: Disk, unindexedBytesMax: number) {
    this.#disk = disk
    this.#unindexedBytesMax = unindexedBytesMax
  }

  /** Aborted transactions never wait, because a checkpoint relies on them. */
  beforeSync(segment: Segment): Promise<void> {
    if (!this.#mayWait(segment)) return this.#store(segment)
    this.#waiting.add(segment)
    return storeAborted(this.#disk, segment)
  }

  /** Resolves when no entries of these segments wait any more. */
  storeWaiting(segments: Iterable<Segment> = this.#waiting): Promise<void> {
    const waiting = [...segments].filter((segment) => this.#waiting.has(segment))
    return forEachLimited(waiting, SEGMENTS_AT_ONCE, (segment) => this.#store(segment))
  }

  forget(segment: Segment): void {
    this.#waiting.delete(segment)
  }

  /** The first entries never wait, because recovery would rebuild an empty index. */
  #mayWait({ isSealed, offsetIndex, storedOffsetEntries, drainedBytes }: Segment): boolean {
    if (isSealed || offsetIndex === null || storedOffsetEntries === 0) return false
    return drainedBytes - offsetIndex.positionAt(storedOffsetEntries - 1) < this.#unindexedBytesMax
  }

  #store(segment: Segment): Promise<void> {
    this.#waiting.delete(segment)
    return storeIndexes(this.#disk, segment)
  }
}
