// The requests that wait on one log: produce requests for their acknowledgement, fetches for more records. Kafka has
// purgatories for this.
//
// Owner: the shard of the partition.
import { OffsetPromises } from '../../base/lib/offset-promises.ts'
import { type AwaitsOffset, CommitQueue } from './commit-queue.ts'
import { LogWatchers } from './log-watchers.ts'

/** A message between shards has three bytes for the count. The highest bit of those marks a partition without a log. */
const COUNT_MASK = 0x7fffff

/** Turns the number of changes of a partition without a log into a `changeCount` that no log ever has. */
export function changeCountWithoutLog(changes: number): number {
  return (changes & COUNT_MASK) + COUNT_MASK + 1
}

export class LogWaits {
  /**
   * Counts the changes, besides new records and high watermarks, that a fetch must see: leader, log start, ISR,
   * truncation.
   */
  changeCount = 0
  /** The number of batches received for the log whose producers have no response yet. */
  appends = 0
  /** Producers with acks=all, until the high watermark has reached their batch. */
  readonly commits = new CommitQueue()
  /** Consumers at the high watermark. */
  readonly consumers = new LogWatchers()
  /** Followers at the log's end. Null until there is one. */
  #followers: LogWatchers | null = null
  /** Followers that serve consumers (KIP-392), and so wait for the high watermark too. Null until there is one. */
  #promptFollowers: LogWatchers | null = null
  /** Producers with acks=1, until the kernel has their batch. Null until there is one. */
  #writes: CommitQueue | null = null
  /** Callers that wait for durability alone. Null until there is one. */
  #syncs: OffsetPromises | null = null

  get followers(): LogWatchers {
    this.#followers ??= new LogWatchers()
    return this.#followers
  }

  get promptFollowers(): LogWatchers {
    this.#promptFollowers ??= new LogWatchers()
    return this.#promptFollowers
  }

  /** Completes `waiter` when the kernel has everything before its offset. */
  awaitWritten(waiter: AwaitsOffset): void {
    this.#writes ??= new CommitQueue()
    this.#writes.add(waiter)
  }

  /** Resolves when everything before `offset` is durable. */
  awaitDurable(offset: number): Promise<void> {
    this.#syncs ??= new OffsetPromises()
    return this.#syncs.wait(offset)
  }

  onAppended(): void {
    this.#wakeFollowerFetches()
  }

  onWritten(offset: number): void {
    if (this.#writes !== null) this.#writes.advanceTo(offset)
  }

  onDurable(offset: number): void {
    if (this.#syncs !== null) this.#syncs.reach(offset)
  }

  onCommitted(highWatermark: number): void {
    this.commits.advanceTo(highWatermark)
    this.consumers.wake()
    if (this.#promptFollowers !== null) this.#promptFollowers.wake()
  }

  /** Makes all fetches read again, because the log was truncated or closed, or its leader changed. */
  wakeReaders(): void {
    this.wakeFollowers()
    this.consumers.wake()
  }

  /** Wakes the followers' fetches, so that they fetch again and report their offsets. */
  wakeFollowers(): void {
    this.changeCount = (this.changeCount + 1) & COUNT_MASK
    this.#wakeFollowerFetches()
  }

  #wakeFollowerFetches(): void {
    if (this.#followers !== null) this.#followers.wake()
    if (this.#promptFollowers !== null) this.#promptFollowers.wake()
  }

  /** Fails the waiting producers with the error. */
  dismissProducers(error: number): void {
    this.#writes?.dismiss(error)
    this.commits.dismiss(error)
  }
}
