// Decides what a write to a segment leaves in the page cache, and when its bytes go to the disk. drainer.ts asks before
// each write, and passes the answer to the disk queue as flags.
//
// Apache Kafka leaves everything in the page cache. But a fresh page costs more CPU than the rest of a byte's path
// through this broker, and it pushes out a page that somebody may read. So records stay cached only if a reader is
// expected:
//
// - The log has had a consumer lately. One that was away for a while then catches up from memory.
// - The log has had a follower lately, and a follower has yet to copy these records.
//
// Owner: the shard.
import { type DrainBounds, LIMITS } from '../../../base/config/limits.ts'
import { DISK_EVICT, DISK_UNCACHED, DISK_WRITE_BACK } from '../../../base/native/contract.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

/** Without flags, a write goes to the page cache and stays there, and the kernel writes it back when it likes. */
const NO_FLAGS = 0

export interface PageCacheUseOptions {
  bounds: DrainBounds
  /** Whether the file system is in memory, so that its files are nothing but page cache. */
  isOnlyMemory: boolean
  /** Returns the time of the last tick. */
  nowMs: () => number
  /** Called with the bytes of each write that bypasses the page cache. */
  onUncached: (bytes: number) => void
}

export class PageCacheUse {
  readonly #options: PageCacheUseOptions

  constructor(options: PageCacheUseOptions) {
    this.#options = options
  }

  /** Returns whether a consumer or a follower has fetched from the log lately. */
  hasReaders(log: PartitionLog): boolean {
    return this.#hasConsumers(log) || this.#hasFollowers(log)
  }

  /** Returns whether anybody is expected to read the log's records before `endOffset` from their segment. */
  isWanted(log: PartitionLog, endOffset: number): boolean {
    if (this.#hasConsumers(log)) return true
    return this.#hasFollowers(log) && log.partition.isr?.anyEndsBefore(endOffset) === true
  }

  /** Returns the disk queue's flags for a write of `bytes` to the log. `isWanted` is the result of that method. */
  flagsOf(log: PartitionLog, bytes: number, includesSync: boolean, isWanted: boolean): number {
    const { bounds, isOnlyMemory } = this.#options
    // A topic with `millrace.durability=os` uses the page cache as Apache Kafka does.
    if (!log.config.durable || isOnlyMemory) return NO_FLAGS

    // The fsync takes the bytes to the disk anyway, so the only question is whether their pages stay.
    if (includesSync && isWanted) return NO_FLAGS
    // A write that bypasses the page cache waits for the disk, so the writes of a sync round would go one by one.
    if (includesSync) return bytes >= bounds.largeOnceBytes ? DISK_UNCACHED : DISK_EVICT

    // A short drain waits in the page cache, where it joins the next ones.
    if (bytes < bounds.uncachedBytesMin) return NO_FLAGS

    // A long drain goes to the disk at once. Otherwise a later fsync would find much to write, and acknowledgements
    // would wait behind it.
    return isWanted ? DISK_WRITE_BACK : DISK_UNCACHED
  }

  /** Called when a write with these flags begins. */
  onWrite(bytes: number, flags: number): void {
    if ((flags & DISK_UNCACHED) !== 0) this.#options.onUncached(bytes)
  }

  #hasConsumers(log: PartitionLog): boolean {
    return log.writes.secondsSinceRead(this.#nowSeconds()) < LIMITS.readerSeconds
  }

  #hasFollowers(log: PartitionLog): boolean {
    return log.writes.secondsSinceFollowerRead(this.#nowSeconds()) < LIMITS.readerSeconds
  }

  /** Each log stores this time. It is a whole number of seconds, so that V8 keeps it without an allocation. */
  #nowSeconds(): number {
    return (this.#options.nowMs() / 1000) | 0
  }
}
