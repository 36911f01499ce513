// Waits until a partition has more for one reader, on whichever shard owns the partition.

import { LogWatcher } from '../../storage/log/log-watchers.ts'
import { type FetchIsolation, HIGH_WATERMARK } from '../../storage/log/read/commit-limit.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'

/** A watch on a partition of another shard. */
export interface RemoteWatch {
  cancel(): void
}

export abstract class PartitionWatcher extends LogWatcher {
  /** Null if there is no such partition here. */
  route: PartitionRoute | null = null
  /** Decides where reading stops: see storage/log/read/commit-limit.ts. */
  isolation: FetchIsolation = HIGH_WATERMARK
  /** Only the leader may serve this reader, so the watcher is woken when leadership moves. */
  mustLead = true
  fetchOffset = 0
  /** The partition's high watermark at the last read. */
  highWatermark = -1
  /** The log's change count at the last read (see `LogWaits`); -1 if the watcher does not care. */
  changeCount = -1
  /** Set while the watch is on another shard. */
  remoteWatch: RemoteWatch | null = null

  get isWatching(): boolean {
    return this.list !== null || this.remoteWatch !== null
  }

  unwatch(): void {
    this.leave()
    if (this.remoteWatch !== null) this.remoteWatch.cancel()
  }
}
