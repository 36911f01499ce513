// Decides whether a segment write goes through the page cache or bypasses it.
//
// Owner: the shard. A durable byte reaches the disk soon anyway, and a fresh page for it costs more CPU than the rest
// of its path. So it bypasses the page cache, unless a reader of its log lags behind the tail: that reader would have
// to wait for the disk.
import type { DrainBounds } from '../../config/limits.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { DISK_UNCACHED } from '../../native/contract.ts'

export interface PageCacheUseOptions {
  bounds: DrainBounds
  /** Whether the file system is in memory, so that its files are nothing but page cache. */
  isOnlyMemory: boolean
  onUncached: (bytes: number) => void
}

export class PageCacheUse {
  readonly #options: PageCacheUseOptions

  constructor(options: PageCacheUseOptions) {
    this.#options = options
  }

  /** The disk queue's flags for a write of `bytes` to the log. */
  flagsOf({ config, writes }: PartitionLog, bytes: number): number {
    const { bounds, isOnlyMemory } = this.#options
    const hasLaggingReader = writes.bytesSinceFileRead < bounds.readerBytes
    return config.durable && !isOnlyMemory && !hasLaggingReader && bytes >= bounds.uncachedBytesMin ? DISK_UNCACHED : 0
  }

  /** Called when a write with these flags has begun. */
  onWrite({ writes }: PartitionLog, bytes: number, flags: number): void {
    writes.countWritten(bytes)
    if ((flags & DISK_UNCACHED) !== 0) this.#options.onUncached(bytes)
  }
}
