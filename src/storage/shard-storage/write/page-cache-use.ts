// Decides what a segment write leaves in the page cache, and when its bytes go to the disk.
//
// Owner: the shard. The records of a log with consumers stay in the page cache, so that one that was away catches up
// from memory. So do records that a follower has yet to copy. Other records do not: a fresh page costs more CPU than
// the rest of a byte's path, and would evict one that is read.
import { type DrainBounds, LIMITS } from '../../../base/config/limits.ts'
import { DISK_EVICT, DISK_UNCACHED, DISK_WRITE_BACK } from '../../../base/native/contract.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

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

  /** Whether a consumer or a follower has fetched records lately. */
  hasReaders(log: PartitionLog): boolean {
    return this.#hasConsumers(log) || this.#hasFollowers(log)
  }

  /** Whether anybody is expected to read the log's records before `endOffset` from their segment. */
  isWanted(log: PartitionLog, endOffset: number): boolean {
    if (this.#hasConsumers(log)) return true
    return this.#hasFollowers(log) && log.partition.isr?.anyEndsBefore(endOffset) === true
  }

  /**
   * The disk queue's flags for a write of `bytes` to the log; `isSynced` if its fsync comes with it. A long drain goes
   * to the disk at once, because acknowledgements would wait behind an fsync that finds much to write.
   */
  flagsOf(log: PartitionLog, bytes: number, isSynced: boolean, isWanted: boolean): number {
    const { bounds, isOnlyMemory } = this.#options
    if (!log.config.durable || isOnlyMemory) return 0
    if (isSynced) return isWanted ? 0 : DISK_EVICT
    if (bytes < bounds.uncachedBytesMin) return 0
    return isWanted ? DISK_WRITE_BACK : DISK_UNCACHED
  }

  /** Called when a write with these flags has begun. */
  onWrite(bytes: number, flags: number): void {
    if ((flags & DISK_UNCACHED) !== 0) this.#options.onUncached(bytes)
  }

  #hasConsumers({ writes }: PartitionLog): boolean {
    return writes.secondsSinceRead(this.#nowSeconds()) < LIMITS.readerSeconds
  }

  #hasFollowers({ writes }: PartitionLog): boolean {
    return writes.secondsSinceFollowerRead(this.#nowSeconds()) < LIMITS.readerSeconds
  }

  #nowSeconds(): number {
    return (this.#options.nowMs() / 1000) | 0
  }
}
