// The replication state of one partition on this broker: its leader epoch, its role, its ISR and its high watermark.
// Pure.
//
// Owner: the shard of the partition. The records are in `PartitionLog`, which holds this object as `log.partition`.
// storage/shard-storage/replica-roles.ts applies metadata to it, and shard/replica/ reports fetches and AlterPartition
// responses.
//
// The base class computes the high watermark. It is not a field, so that an append touches one object for both. The
// methods here add the role, and wake the producers and fetches that wait on the log.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { HighWatermarkTracker, type ReplicaEnd } from './high-watermark.ts'
import { IsrTracker, inSyncMinOf, type OtherReplicas } from './isr-tracker.ts'

/** The replica id under which a follower tracks its leader's high watermark, whichever broker leads. */
const LEADER = -1

/** The part of the log that a partition uses. */
export interface LocalLog {
  readonly config: { readonly minInSyncReplicas: number }
  readonly closedError: ErrorCode
  readonly waits: {
    onCommitted(highWatermark: number): void
    wakeReaders(): void
    wakeFollowers(): void
    dismissProducers(error: number): void
  }
}

/** Compares a request's leader epoch with the replica's. Without `mayServe` the same epoch is rejected too. */
export function fencingErrorOf(currentLeaderEpoch: number, leaderEpoch: number, mayServe: boolean): ErrorCode {
  if (currentLeaderEpoch > leaderEpoch) return ErrorCode.UnknownLeaderEpoch
  if (currentLeaderEpoch >= 0 && currentLeaderEpoch < leaderEpoch) return ErrorCode.FencedLeaderEpoch
  return mayServe ? ErrorCode.None : ErrorCode.NotLeaderOrFollower
}

export class Partition extends HighWatermarkTracker {
  leaderEpoch: number
  /** A partition without other replicas leads from the start. */
  isLeader = true
  /** The leader epoch in which this replica last lost the leadership; -1 if it has not since the log was opened. */
  lostEpoch = -1
  /** The followers and their progress. Null on a follower, and on a leader without other replicas. */
  isr: IsrTracker | null = null
  /** While it leads, this replica has acknowledged no record from this offset on with acks=1. */
  acknowledgedEnd = 0
  /**
   * Records before this offset may have been acknowledged with acks=1, in an earlier leadership of this replica or
   * before the log was opened. It is 0 once the log has matched a leader's.
   */
  formerAcknowledgedEnd = 0
  /** The in-sync followers as of the last count of the ISR's changes. Null until a leadership has been counted once. */
  countedInSync: readonly number[] | null = null
  readonly #log: LocalLog

  constructor(log: LocalLog, leaderEpoch: number, endOffset: number) {
    super(endOffset)
    this.#log = log
    this.leaderEpoch = leaderEpoch
  }

  /** This leader hands over, or a reassignment removes it at the moment at which a new replica joins the ISR. */
  get isLeaving(): boolean {
    return this.isr !== null && (this.isr.isHandingOver || this.isr.others.removesLeader === true)
  }

  /** Whether a replica that is not known to be damaged could succeed this leader. */
  get hasHealthyFollower(): boolean {
    const others = this.isr?.others
    return others?.inSync.some((id) => others.damaged?.includes(id) !== true) === true
  }

  /** Whether another leader could lack a record that this one has acknowledged. */
  get hasUnreplicatedAcknowledgements(): boolean {
    return this.isLeader && !this.isReplicatedTo(this.acknowledgedEnd)
  }

  onAcknowledged(endOffset: number): void {
    if (endOffset > this.acknowledgedEnd) this.acknowledgedEnd = endOffset
  }

  /** Takes the leader epoch from metadata. If it is a new one, `makeLeader` or `makeFollower` comes next. */
  enterEpoch(leaderEpoch: number): void {
    this.leaderEpoch = leaderEpoch
  }

  /** Begins to lead in the current epoch. Waiting fetches wake, and find the new epoch. */
  makeLeader(committedBefore: number, others: OtherReplicas): void {
    this.isLeader = true
    this.isr = others.all.length === 0 ? null : new IsrTracker(others)
    this.begin(committedBefore, others.inSync, this.#inSyncMin())
    this.#onCommitted()
    this.#log.waits.wakeReaders()
  }

  /**
   * Begins to follow. Records before `committedBefore` stay committed, although the new leader may not know that yet.
   * It may never have the records that producers wait for here, so they get NOT_LEADER_OR_FOLLOWER at once.
   */
  makeFollower(committedBefore = this.highWatermark): void {
    this.begin(committedBefore, [LEADER], 1)
    // Only a leader has an ISR.
    if (this.isr !== null) this.lostEpoch = this.leaderEpoch
    this.isLeader = false
    this.formerAcknowledgedEnd = Math.max(this.formerAcknowledgedEnd, this.acknowledgedEnd)
    this.acknowledgedEnd = 0
    this.countedInSync = null
    this.isr = null
    this.#log.waits.dismissProducers(ErrorCode.NotLeaderOrFollower)
    this.#log.waits.wakeReaders()
  }

  /** A follower's high watermark is the lower of its leader's and of what is durable here. */
  onLeaderHighWatermark(offset: number): void {
    this.formerAcknowledgedEnd = 0
    this.onReplicaFetched(LEADER, offset)
  }

  /** A follower that fetches at `offset` has every record before it. */
  onReplicaFetched(replica: number, offset: number): void {
    if (this.fetched(replica, offset)) this.#onCommitted()
  }

  /** The high watermark waits for these replicas too, which are about to join the ISR (KIP-497). */
  setJoiningReplicas(replicas: readonly ReplicaEnd[]): void {
    if (this.joining(replicas)) this.#onCommitted()
  }

  /**
   * The leader applies an ISR that the controller has committed, or a change of min.insync.replicas. A partition epoch
   * that is known already, or older, leaves the ISR as it is.
   */
  updateIsr(others: OtherReplicas): void {
    const isNew = this.isr === null || this.isr.settle(others)
    if (this.isr === null && others.all.length > 0) this.isr = new IsrTracker(others)
    if (isNew) {
      this.isrCommitted(others.inSync, this.#inSyncMin())
      this.#log.waits.wakeFollowers()
    } else this.requireInSync(this.#inSyncMin())
    this.#onCommitted()
  }

  /**
   * Returns the error for a request whose leader epoch is older or newer than this replica's (KIP-320), or
   * ErrorCode.None. With `mustLead`, a follower rejects the request too.
   */
  checkLeaderEpoch(currentLeaderEpoch: number, mustLead = true): ErrorCode {
    const { closedError } = this.#log
    if (closedError !== ErrorCode.None) return closedError
    return fencingErrorOf(currentLeaderEpoch, this.leaderEpoch, this.isLeader || !mustLead)
  }

  #inSyncMin(): number {
    return inSyncMinOf(this.#log.config.minInSyncReplicas, this.isr?.others)
  }

  #onCommitted(): void {
    this.#log.waits.onCommitted(this.highWatermark)
  }
}
