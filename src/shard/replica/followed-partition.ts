// One partition that this broker follows, as the fetcher of its leader sees it. A partition that comes to another leader gets a new one.
//
// Owner: its ReplicaFetcher.
import type { Timed } from '../../lib/deadlines.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { PartitionRoute } from '../../storage/routes.ts'

export class FollowedPartition implements Timed {
  readonly route: PartitionRoute
  readonly log: PartitionLog
  readonly leaderId: number
  /** It is not followed any more, or another broker leads it. */
  isGone = false
  /** It is not asked for: it pauses, or its log is being changed. */
  isAway = false
  /** The leader's fetch session has it. */
  isInSession = false
  /** Consumers read it here, as far as the leader knows or will hear; and when one did so last. */
  isRead = false
  readAtMs = Number.NEGATIVE_INFINITY
  /** The next fetch has to name it, or to take it out of the session. */
  isNoted = false
  /** Where the leader's log begins, as far as this one has it. */
  leadersStart = 0
  /** The log is about to begin later. */
  isStartMoving = false
  /** Batches of transactions are being fsynced, although the topic does not ask for that. */
  isSyncing = false
  /** Errors since records came, or since its leader changed. */
  failures = 0
  /** What was asked for last. An answer is about that. */
  askedEpoch = -1
  askedOffset = -1
  /** The disk had no room for its records, so only the leader's offsets were asked for. */
  isAskedWithoutRoom = false
  /** When a pause ends. */
  deadlineMs = 0
  heapIndex = -1

  constructor(route: PartitionRoute, log: PartitionLog, leaderId: number) {
    this.route = route
    this.log = log
    this.leaderId = leaderId
  }

  /** Everything is as durable here as the topic asks for, so the next offset may be asked for: that acknowledges those before. */
  get isSafe(): boolean {
    return !this.isSyncing && this.log.promisedOffset === this.log.endOffset
  }

  get mayBeFetched(): boolean {
    const { isClosed, isTruncating } = this.log
    return !this.isGone && !this.isAway && !isClosed && !isTruncating && this.isSafe
  }
}
