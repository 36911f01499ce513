// One partition of a fetch in flight: its request, its result, and the hold on its bytes. It is pooled with its call.
// Outside a session it is also the watcher that waits for the partition to grow.

import { ErrorCode } from '../../base/model/error-codes.ts'
import type { FetchRequest } from '../../base/wire/generated/01-fetch.ts'
import type { RecordsSource } from '../../base/wire/writer.ts'
import type { FetchIsolation } from '../../storage/log/read/commit-limit.ts'
import type { Call } from './call.ts'
import type { SessionPartition, SessionUser } from './fetch-session.ts'
import { PartitionWatcher } from './partition-watcher.ts'
import { LEADER } from './replica-selector.ts'

/** The fetch call (01-fetch.ts), as its parts use it. */
export interface PartOwner extends SessionUser, Pick<Call, 'apiVersion' | 'caller' | 'owner'> {
  readonly request: FetchRequest
  readonly replicaId: number
  readonly isolation: FetchIsolation
  readonly mustLead: boolean
  readonly usesTopicIds: boolean
  readonly isWaiting: boolean
  onRead(part: FetchPart): void
}

export class FetchPart extends PartitionWatcher implements RecordsSource {
  readonly call: PartOwner
  topic = ''
  topicId = ''
  partition = 0
  /** The topic's name, once it has been resolved: see `SessionPartition`. */
  foundName = ''
  bytesMax = 0
  currentLeaderEpoch = -1
  lastFetchedEpoch = -1
  /** The follower's log start offset; -1 for a consumer. */
  replicaLogStartOffset = -1
  /** The partition's entry in the fetch session; null without a session. */
  member: SessionPartition | null = null
  /** The partition has not been read for this request yet. */
  isFirstRead = true

  /** The replica that the consumer should read from, if this broker can serve the partition at all. */
  nearestReplica = LEADER

  error = 0
  lastStableOffset = -1
  logStartOffset = -1
  divergingEpoch = -1
  divergingEndOffset = -1
  /** A slice table that this part holds while `rows` > 0. */
  tableArena = 0
  tableOffset = 0
  rows = 0
  /** A list of aborted transactions follows the rows. */
  hasAborted = false
  byteLength = 0
  /** More records follow these bytes. */
  hasMore = false
  /** There are uncommitted records at or after the fetch offset. */
  hasUncommitted = false
  /** The reader has caught up, so a session need not read again until the log wakes it. */
  mayIdle = false
  /** The follower has more to fetch, but is throttled. */
  isThrottled = false

  constructor(call: PartOwner) {
    super()
    this.call = call
  }

  get replicaId(): number {
    return this.call.replicaId
  }

  get replicaEpoch(): number {
    return this.call.request.replicaState.replicaEpoch
  }

  /**
   * The preferred_read_replica of the response. If the fetch offset is outside the committed range, the leader responds
   * itself.
   */
  get preferredReplica(): number {
    const isWithin = this.fetchOffset >= this.logStartOffset && this.fetchOffset <= this.highWatermark
    return isWithin && this.error === ErrorCode.None && this.divergingEpoch < 0 ? this.nearestReplica : LEADER
  }

  clearResult(): void {
    this.nearestReplica = LEADER
    this.error = ErrorCode.None
    this.highWatermark = -1
    this.changeCount = -1
    this.lastStableOffset = -1
    this.logStartOffset = -1
    this.divergingEpoch = -1
    this.divergingEndOffset = -1
    this.rows = 0
    this.hasAborted = false
    this.byteLength = 0
    this.hasMore = false
    this.hasUncommitted = false
    this.mayIdle = false
    this.isThrottled = false
  }

  fail(error: number): void {
    this.error = error
    this.highWatermark = -1
    this.lastStableOffset = -1
    this.logStartOffset = -1
    this.mayIdle = false
    this.isThrottled = false
  }

  /** An incremental response includes only partitions with changes. */
  get isWorthSending(): boolean {
    const { member } = this
    return (
      member === null ||
      member.mustSend ||
      this.byteLength > 0 ||
      this.error !== ErrorCode.None ||
      this.divergingEpoch >= 0 ||
      this.preferredReplica !== LEADER ||
      member.sentHighWatermark !== this.highWatermark ||
      member.sentLogStartOffset !== this.logStartOffset
    )
  }

  /** The reader has caught up, and knows all that a response could tell it. */
  get isIdle(): boolean {
    return this.mayIdle && !this.isWorthSending
  }

  override onGrown(): void {
    this.call.onGrown()
  }
}
