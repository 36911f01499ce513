// Decides what a segment write leaves in the page cache, and when its bytes go to the disk.
//
// Owner: the shard. The records of a log with readers stay in the page cache, so that a consumer or follower that was
// away catches up from memory. The records of other logs do not: a fresh page costs more CPU than the rest of a byte's
// path, and would evict one that is read.
import { type DrainBounds, LIMITS } from '../../config/limits.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { DISK_EVICT, DISK_UNCACHED, DISK_WRITE_BACK } from '../../native/contract.ts'

export interface PageCacheUseOptions {
  bounds: DrainBounds
  /** Whether the file system is in memory, so that its files are nothing but page cache. */
  isOnlyMemory: boolean
  /** The time of the last tick. */
  nowMs: () => number
  onUncached: (bytes: number) => void
}

export class PageCacheUse {
  readonly #options: PageCacheUseOptions

  constructor(options: PageCacheUseOptions) {
    this.#options = options
  }

  hasReaders({ writes }: PartitionLog): boolean {
    return writes.secondsSinceRead((this.#options.nowMs() / 1000) | 0) < LIMITS.readerSeconds
  }

  /**
   * The disk queue's flags for a write of `bytes` to the log; `isSynced` if its fsync comes with it. A long drain goes to
   * the disk at once, because acknowledgements would wait behind an fsync that finds much to write.
   */
  flagsOf(log: PartitionLog, bytes: number, isSynced: boolean): number {
    const { bounds, isOnlyMemory } = this.#options
    if (!log.config.durable || isOnlyMemory) return 0
    const hasReaders = this.hasReaders(log)
    if (isSynced) return hasReaders ? 0 : DISK_EVICT
    if (bytes < bounds.uncachedBytesMin) return 0
    return hasReaders ? DISK_WRITE_BACK : DISK_UNCACHED
  }

  /** Called when a write with these flags has begun. */
  onWrite(bytes: number, flags: number): void {
    if ((flags & DISK_UNCACHED) !== 0) this.#options.onUncached(bytes)
  }
}
