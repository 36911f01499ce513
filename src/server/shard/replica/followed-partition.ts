// The fetch state of one partition that this broker follows. A change of leader creates a new object.
//
// Owner: its ReplicaFetcher. A partition without records is followed without a log, until its leader has something for
// it or a client reads it here.
import { assert } from '../../../base/lib/assert.ts'
import type { Timed } from '../../../base/lib/deadlines.ts'
import type { CopyProgress } from '../../../cluster/replication/copy-progress.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'

/** Each look at the tier's end is a request to the store. This is the default interval of a leader's uploads. */
const TIER_CHECK_MS = 30_000

export class FollowedPartition implements Timed {
  readonly route: PartitionRoute
  readonly leaderId: number
  /** The route's log may be replaced after this partition is gone, so the first one that is seen is kept. */
  #log: PartitionLog | null
  /** The partition is no longer followed, or has another leader. */
  isGone = false
  /** The partition is not fetched, because it backs off or its log is being changed. */
  isSuspended = false
  /** The partition is in the leader's fetch session. */
  isInSession = false
  /** Whether the leader was last told that consumers read the partition here (KIP-392), and when one last did. */
  isRead = false
  readAtMs = Number.NEGATIVE_INFINITY
  /** The next fetch must list the partition, or remove it from the session. */
  isDirty = false
  /** The partition waits for its turn to be marked dirty. */
  isQueued = false
  /** The leader's log start offset, capped by the high watermark and the local log end. */
  leaderStartOffset = 0
  /** A change of the log start offset is in flight. */
  isStartMoving = false
  /** Batches of transactions are being fsynced, although the topic does not require that. */
  isSyncing = false
  /** The number of errors since the last records, or since the leader epoch changed. */
  failures = 0
  /** The leader epoch and offset of the last request, to which a response refers. */
  requestedEpoch = -1
  requestedOffset = -1
  /** The leader has confirmed that it has no record at this offset, and that this is no damage; -1 if it has not. */
  confirmedGap = -1
  /** The disk was full, so the last request was only for the leader's offsets. */
  isRequestedWithoutRoom = false
  /** It is null unless the copy of this replica has been throttled. */
  copy: CopyProgress | null = null
  /** The end of the backoff. */
  deadlineMs = 0
  heapIndex = -1
  #nextTierCheckMs = 0
  #lastTierCheckOffset = -1

  constructor(route: PartitionRoute, leaderId: number) {
    this.route = route
    this.#log = route.log
    this.leaderId = leaderId
  }

  /** It is null while the partition has no log here. */
  get openLog(): PartitionLog | null {
    if (this.#log === null && !this.isGone) this.#log = this.route.log
    return this.#log
  }

  get log(): PartitionLog {
    const log = this.openLog
    assert(log !== null, 'a followed partition has a log before it gets records')
    return log
  }

  get leaderEpoch(): number {
    const { topic, partition } = this.route
    return (this.openLog?.partition ?? topic.image.partitions[partition]!).leaderEpoch
  }

  get endOffset(): number {
    return this.openLog?.endOffset ?? 0
  }

  /** The log is closed, or is being truncated. */
  get isUnavailable(): boolean {
    const log = this.openLog
    return log !== null && (log.isClosed || log.isTruncating)
  }

  /**
   * The whole log is as durable as the topic promises. Only then may the next offset be fetched, which acknowledges the
   * earlier ones.
   */
  get isSafe(): boolean {
    const log = this.openLog
    return log === null || (!this.isSyncing && log.promisedOffset === log.endOffset)
  }

  get mayBeFetched(): boolean {
    return !this.isGone && !this.isSuspended && !this.isUnavailable && this.isSafe
  }

  /**
   * Returns whether a follower that is behind should look at the tier's end now, and if so takes that as done. It drops
   * a response for each look. So it never looks twice at one offset, or a throttled copy might drop every response.
   */
  takeTierCheck(nowMs: number): boolean {
    if (nowMs < this.#nextTierCheckMs || this.requestedOffset === this.#lastTierCheckOffset) return false

    this.#nextTierCheckMs = nowMs + TIER_CHECK_MS
    this.#lastTierCheckOffset = this.requestedOffset
    return true
  }
}
