// Decides whether a write to a segment goes through the page cache or past it.
//
// Owner: the shard. A durable byte reaches the disk soon anyway, and a fresh page for it costs more CPU than all else on its way. So it
// goes past the page cache, unless a reader of its log is behind what memory has: that reader would have to wait for the disk.
import type { DrainBounds } from '../../config/limits.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { DISK_UNCACHED } from '../../native/contract.ts'

export interface PageCacheUseOptions {
  bounds: DrainBounds
  /** The files are nothing but page cache. */
  isOnlyMemory: boolean
  onUncached: (bytes: number) => void
}

export class PageCacheUse {
  readonly #options: PageCacheUseOptions

  constructor(options: PageCacheUseOptions) {
    this.#options = options
  }

  /** The disk queue's flags for a write of so many bytes of the log. */
  flagsOf({ config, writes }: PartitionLog, bytes: number): number {
    const { bounds, isOnlyMemory } = this.#options
    const hasLaggingReader = writes.bytesSinceFileRead < bounds.readerBytes
    return config.durable && !isOnlyMemory && !hasLaggingReader && bytes >= bounds.uncachedBytesMin ? DISK_UNCACHED : 0
  }

  /** A write with these flags has begun. */
  onWrite({ writes }: PartitionLog, bytes: number, flags: number): void {
    writes.countWritten(bytes)
    if ((flags & DISK_UNCACHED) !== 0) this.#options.onUncached(bytes)
  }
}
