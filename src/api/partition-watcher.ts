// Waits until there is more of a partition for one reader, whichever shard has the partition.

import { GrowthWatcher } from '../log/growth-watchers.ts'
import { type FetchIsolation, HIGH_WATERMARK } from '../log/read/commit-limit.ts'
import type { PartitionRoute } from '../storage/routes.ts'

/** A watch on a partition of another shard. */
export interface RemoteWatch {
  cancel(): void
}

export abstract class PartitionWatcher extends GrowthWatcher {
  /** Null if there is no such partition here. */
  route: PartitionRoute | null = null
  /** It decides where reading stops: see log/read/commit-limit.ts. */
  readerKind: FetchIsolation = HIGH_WATERMARK
  /** Only the leader will do: the watcher is told when another replica comes to lead. */
  mustLead = true
  fetchOffset = 0
  /** The partition's, when it was read last. */
  highWatermark = -1
  /** The same of the log's: see `LogWaits`. -1: the watcher does not care. */
  changeCount = -1
  /** As the shard keeps it; null for none. */
  remoteWatch: RemoteWatch | null = null

  get isWatching(): boolean {
    return this.list !== null || this.remoteWatch !== null
  }

  unwatch(): void {
    this.leave()
    if (this.remoteWatch !== null) this.remoteWatch.cancel()
  }
}
