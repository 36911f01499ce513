// Writes a segment's index files when the segment is about to be fsynced, or defers that to a later fsync.
//
// Storing every new entry at each fsync would be simpler. But with 600 busy partitions, a checkpoint then opened, wrote
// and closed 1,200 index files, which was measured to take about a seventh of the broker's CPU. So the offset and time
// entries of an active segment wait until they cover enough bytes.
//
// That is safe because these indexes only speed up a search. After a kill the deferred entries are missing, as they may
// be after any power cut, and a reader walks the batch headers from the last stored entry.
//
// Owner: the shard. Only unsynced-segments.ts uses it.
import type { Disk } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { storeAborted } from '../../log/segment/aborted-index.ts'
import { storeIndexes } from '../../log/segment/index-files.ts'
import type { Segment } from '../../log/segment/segment.ts'

/**
 * The deferred entries of this many segments are stored concurrently, which bounds the open index files. The number was
 * chosen, not measured.
 */
const CONCURRENT_STORES_MAX = 16

export class IndexStores {
  readonly #disk: Disk
  readonly #unindexedBytesMax: number
  /** The segments with deferred entries. */
  readonly #waitingSegments = new Set<Segment>()

  /** The stored entries of a segment always end less than `unindexedBytesMax` before its fsynced end. */
  constructor(disk: Disk, unindexedBytesMax: number) {
    this.#disk = disk
    this.#unindexedBytesMax = unindexedBytesMax
  }

  /** Stores the index entries that must not wait for a later fsync of the segment. */
  beforeSync(segment: Segment): Promise<void> {
    if (!this.#mayDefer(segment)) return this.#store(segment)

    this.#waitingSegments.add(segment)
    // The index of aborted transactions is never deferred, because a checkpoint relies on it.
    return storeAborted(this.#disk, segment)
  }

  /** Stores the deferred entries of these segments, or of all segments. */
  storeWaiting(segments: Iterable<Segment> = this.#waitingSegments): Promise<void> {
    const waitingSegments = [...segments].filter((segment) => this.#waitingSegments.has(segment))
    return forEachLimited(waitingSegments, CONCURRENT_STORES_MAX, (segment) => this.#store(segment))
  }

  /** Drops the deferred entries of a segment whose files are about to be removed. */
  forget(segment: Segment): void {
    this.#waitingSegments.delete(segment)
  }

  #mayDefer({ isSealed, offsetIndex, storedOffsetEntries, drainedBytes }: Segment): boolean {
    if (isSealed || offsetIndex === null) return false
    // The first entries are never deferred, because recovery would rebuild an index that it finds empty.
    if (storedOffsetEntries === 0) return false

    const lastStoredPosition = offsetIndex.positionAt(storedOffsetEntries - 1)
    return drainedBytes - lastStoredPosition < this.#unindexedBytesMax
  }

  #store(segment: Segment): Promise<void> {
    this.#waitingSegments.delete(segment)
    return storeIndexes(this.#disk, segment)
  }
}
