// Tracks how far a leader's followers lag, and decides when to propose that the ISR expands or shrinks (AlterPartition,
// KIP-497). Pure.
//
// Owner: the `Partition`, while it leads.
//
// Invariants:
//   - Each partition epoch is applied once, whether an AlterPartition response or the metadata brings it first.
//   - One proposal is in flight at a time. It stands until a newer partition epoch shows its outcome, because an
//     earlier attempt may have succeeded. Only INELIGIBLE_REPLICA proves that none did.
//   - A follower joins only with a fetch. What is known of a silent one may be of any age.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { ReplicaEnd } from './high-watermark.ts'
import type { LeaderEpochs } from './leader-epochs.ts'

/** The other replicas of a partition, as the controller has committed them. */
export interface OtherReplicas {
  readonly all: readonly number[]
  readonly inSync: readonly number[]
  /**
   * Replicas that a reassignment adds, and that do not count for min.insync.replicas yet: see `inSyncMinOf`. Default:
   * none.
   */
  readonly copying?: readonly number[]
  /** The replicas that the metadata marks as damaged. Default: none. */
  readonly damaged?: readonly number[]
  /** A reassignment is removing the leader's own replica. Default: false. */
  readonly removesLeader?: boolean
  readonly partitionEpoch: number
}

/**
 * Returns the effective min.insync.replicas. A partition with fewer replicas than `configured` needs all of them. A new
 * replica counts once it has been in the ISR; otherwise a partition would reject producers while its first followers
 * catch up.
 *
 * It must count no later. The controller makes a replica that leaves a small ISR eligible to lead (KIP-966), and relies
 * on the leader to commit nothing without it. So no replica in the ISR or the ELR is ever among `copying`.
 */
export function inSyncMinOf(configured: number, others: OtherReplicas | undefined): number {
  return Math.min(configured, Math.max(1, 1 + (others?.all.length ?? 0) - (others?.copying?.length ?? 0)))
}

/** The state after the controller has accepted `isr`. */
export function withIsr(others: OtherReplicas, isr: readonly number[], partitionEpoch: number): OtherReplicas {
  const { all, copying = [] } = others
  const inSync = all.filter((id) => isr.includes(id))
  return { ...others, inSync, copying: copying.filter((id) => !isr.includes(id)), partitionEpoch }
}

/** A replica in a proposal. `brokerEpoch`: -1 if it is not known. */
export interface ProposedMember {
  readonly brokerId: number
  readonly brokerEpoch: number
}

/** One partition of an AlterPartition request. `members` is the whole ISR. */
export interface IsrChange {
  readonly topicId: string
  readonly partition: number
  readonly leaderEpoch: number
  /** The epoch of the state that is to change. */
  readonly partitionEpoch: number
  readonly members: readonly ProposedMember[]
  /** The leader hands the partition over to this member. Only then may it be no member itself. */
  readonly successor?: number
}

/** One partition of an AlterPartition response. The state is valid only without an error. */
export interface IsrChangeResponse {
  /** The proposed members are left out, because copying them to the shard's thread would double the cost. */
  readonly change: Omit<IsrChange, 'members'>
  readonly error: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  readonly isr: readonly number[]
}

/** The log that the other replicas copy. */
export interface LeaderLog {
  /** It is missing while the partition has no log. */
  readonly identity?: { readonly topicId: string; readonly partition: number }
  readonly highWatermark: number
  readonly endOffset: number
  readonly config: { readonly minInSyncReplicas: number }
  /** It is null or absent while the log is healthy. */
  readonly damage?: object | null
  readonly leaderEpochs: Pick<LeaderEpochs, 'latestStartOffset'>
}

export interface IsrContext {
  readonly nowMs: number
  /** A replica that lags for this long leaves the ISR (replica.lag.time.max.ms). */
  readonly lagMsMax: number
  /** The broker that the controller has marked as slow, or NO_BROKER. */
  readonly slowId: number
  /**
   * Whether the broker is neither fenced nor shutting down, and still has the broker epoch of its fetch (KIP-841,
   * KIP-903).
   */
  mayJoin(replica: number, brokerEpoch: number): boolean
  /** Whether the follower's broker has a broken link to this one, and no ISR that can spare it is to wait for it. */
  isCutOff(replica: number): boolean
  /** Whether the controller has found the replica's log directory full. */
  isFull(replica: number, log: LeaderLog): boolean
  /** Returns the rack of a follower's broker, or null if it has none. */
  rackOf(replica: number): string | null
  readonly leaderRack: string | null
}

interface Follower {
  readonly id: number
  brokerEpoch: number
  /** The follower's log end offset, as of its last fetch. */
  end: number
  /** The last time at which it was caught up and fetched more. An in-sync replica that is caught up need not fetch. */
  caughtUpMs: number
  /** The last time at which the log grew while it had all of it. */
  overtakenMs: number
  /** Its last fetch was at a higher offset than the one before. */
  hasAdvanced: boolean
  /** The time since which it is known to lag; Infinity if it did not at the last check. */
  laggingSinceMs: number
  /** The time of its last fetch, and the leader's log end offset then. */
  fetchedMs: number
  endWhenFetched: number
}

const NEVER = Number.NEGATIVE_INFINITY
/** A follower with a broken link leaves after this lag. One whose old connection still works never lags that long. */
const CUT_OFF_LAG_MS = 1000

/** The outcome of a proposal, by the error in the controller's response. */
export type Verdict =
  /** The state in the response holds. */
  | 'altered'
  /** The last committed state holds. */
  | 'unaltered'
  /** Newer metadata will tell. */
  | 'unknown'
  /** No active controller has decided, so the proposal must be retried. */
  | 'unjudged'

export function verdictOf(error: number): Verdict {
  switch (error) {
    case ErrorCode.None:
      return 'altered'
    case ErrorCode.IneligibleReplica:
      return 'unaltered'
    case ErrorCode.FencedLeaderEpoch:
    case ErrorCode.InvalidRequest:
    case ErrorCode.InvalidUpdateVersion:
    case ErrorCode.NewLeaderElected:
    case ErrorCode.UnknownTopicId:
    case ErrorCode.UnknownTopicOrPartition:
      return 'unknown'
    default:
      // This includes NOT_CONTROLLER: that controller knows less than this leader.
      return 'unjudged'
  }
}

export class IsrTracker {
  #others: OtherReplicas
  #followers: readonly Follower[]
  /** The followers of the proposed ISR. Null while no proposal is in flight. */
  #proposed: readonly Follower[] | null = null
  #hasSuccessor = false

  constructor(others: OtherReplicas) {
    this.#others = others
    this.#followers = others.all.map(newFollower)
  }

  get others(): OtherReplicas {
    return this.#others
  }

  /** The proposal in flight names another leader. */
  get isHandingOver(): boolean {
    return this.#proposed !== null && this.#hasSuccessor
  }

  /** Whether some follower, in sync or not, has yet to fetch the records before `offset`. */
  anyEndsBefore(offset: number): boolean {
    for (let i = 0; i < this.#followers.length; i++) if (this.#followers[i]!.end < offset) return true
    return false
  }

  /** Whether each follower that could be elected has fetched at `offset`, and so has no record beyond it. */
  allEndAt(offset: number): boolean {
    return this.#proposed === null && this.#others.inSync.every((id) => this.#find(id)?.end === offset)
  }

  /** Whether the state has `partitionEpoch`, and no proposal is in flight. */
  isSettledAt(partitionEpoch: number): boolean {
    return this.#proposed === null && this.#others.partitionEpoch === partitionEpoch
  }

  /**
   * Applies a state that the controller has committed. Returns false if its partition epoch, or a newer one, is known
   * already.
   */
  settle(others: OtherReplicas): boolean {
    const { partitionEpoch } = this.#others
    if (others.partitionEpoch < partitionEpoch) return false
    // A response has only the ISR. The metadata of the same epoch has the replicas too, and the change may have ended a
    // reassignment.
    this.#others = others
    this.#followers = others.all.map((id) => this.#find(id) ?? newFollower(id))
    if (others.partitionEpoch === partitionEpoch) return false
    this.#proposed = null
    return true
  }

  /**
   * Records a fetch at `offset` while the leader's log ends at `endOffset`. Returns true if the replica is outside the
   * ISR, and so may be ready to join.
   */
  fetched(replica: number, brokerEpoch: number, offset: number, endOffset: number, nowMs: number): boolean {
    const follower = this.#find(replica)
    if (follower === undefined) return false
    // A busy log has grown by the next fetch. So a follower that has reached the log end of its previous fetch was
    // caught up then.
    if (offset >= endOffset) follower.caughtUpMs = nowMs
    else if (offset >= follower.endWhenFetched) follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.fetchedMs)
    if (offset >= Math.min(endOffset, follower.endWhenFetched)) follower.laggingSinceMs = Number.POSITIVE_INFINITY
    follower.brokerEpoch = brokerEpoch
    follower.hasAdvanced = offset > follower.end
    follower.end = offset
    follower.fetchedMs = nowMs
    follower.endWhenFetched = endOffset
    return !this.#others.inSync.includes(replica)
  }

  /**
   * Records that the replica has fetched at offset 0 before this log was opened. If it then does not fetch the first
   * record, it is known to lack that record, and can be found slow.
   */
  fetchedBeforeOpening(replica: number, nowMs: number): void {
    const follower = this.#find(replica)
    if (follower === undefined || follower.end >= 0 || !this.#others.inSync.includes(replica)) return
    follower.end = 0
    follower.caughtUpMs = nowMs
  }

  /** Whether a later incarnation of the replica's broker has fetched already, so that this fetch is a delayed one. */
  isStaleBrokerEpoch(replica: number, brokerEpoch: number): boolean {
    return brokerEpoch >= 0 && (this.#find(replica)?.brokerEpoch ?? -1) > brokerEpoch
  }

  /**
   * Lists the replicas that lag behind `endOffset`. `ms` is the time since they began to lack records; null if they
   * were never seen caught up.
   */
  lags(endOffset: number, nowMs: number): { replica: number; records: number; ms: number | null }[] {
    return this.#followers.flatMap((follower) => {
      const { id: replica, end, caughtUpMs } = follower
      const ms = caughtUpMs === NEVER ? null : lagMsOf(follower, endOffset, nowMs)
      return end >= endOffset ? [] : { replica, records: endOffset - Math.max(0, end), ms }
    })
  }

  longestInSyncLagMs(endOffset: number, nowMs: number): number {
    let longestMs = 0
    for (const follower of this.#followers) {
      if (this.#others.inSync.includes(follower.id))
        longestMs = Math.max(longestMs, lagMsOf(follower, endOffset, nowMs))
    }
    return longestMs
  }

  /** Whether every replica in the ISR has everything before `endOffset`. */
  haveAll(endOffset: number): boolean {
    return this.#followers.every(({ id, end }) => end >= endOffset || !this.#others.inSync.includes(id))
  }

  /** The log has just grown beyond `endOffset`, so the lag of the followers that were there begins now. */
  grownBeyond(endOffset: number, nowMs: number): void {
    for (let i = 0; i < this.#followers.length; i++) {
      const follower = this.#followers[i]!
      if (follower.end < endOffset) continue
      follower.overtakenMs = nowMs
      follower.laggingSinceMs = nowMs
    }
  }

  /**
   * Returns the followers of a new ISR, which the caller proposes to the controller; null if there is nothing to
   * propose. Only `fetcher`, which has just fetched, may join. The ISR grows only once all its members have the records
   * before `requiredEnd`, since any of them may be elected then.
   */
  propose(log: LeaderLog, context: IsrContext, fetcher = NO_BROKER, requiredEnd = 0): readonly ProposedMember[] | null {
    if (this.#proposed !== null) return null
    const { inSync } = this.#others
    const hasRequired = ({ end }: Follower) => Math.max(end, log.highWatermark) >= requiredEnd
    const mayGrow = this.#followers.every((each) => !inSync.includes(each.id) || hasRequired(each))
    // A follower that waits at a hole in this log, or that the records do not reach, may be at the high watermark all
    // the same. It would join and leave again and again.
    const isStuck = (each: Follower) => (Boolean(log.damage) || !each.hasAdvanced) && isOutOfSync(each, log, context)
    const joins = (each: Follower) =>
      mayGrow &&
      hasRequired(each) &&
      !this.#isKeptOut(each, log, context) &&
      canJoin(each, log, context) &&
      !isStuck(each)
    const able = this.#followers.filter((each) =>
      inSync.includes(each.id) ? !isOutOfSync(each, log, context) : each.id === fetcher && joins(each),
    )
    const linked = able.filter((each) => !isCutOff(each, log, context))
    const kept = 1 + linked.length >= Math.max(2, log.config.minInSyncReplicas) ? linked : able
    const members = this.#sparesSlow(kept, log, context) ? kept.filter(({ id }) => id !== context.slowId) : kept
    if (members.length === inSync.length && members.every(({ id }) => inSync.includes(id))) return null
    return this.#begin(members, false)
  }

  /**
   * Returns the followers that could lead now, and the offset up to which each is known to have the log. One that has
   * restarted since its last fetch is left out.
   */
  candidates({ highWatermark }: LeaderLog, context: IsrContext): ReplicaEnd[] {
    const { inSync, damaged } = this.#others
    return this.#followers
      .filter(({ id, brokerEpoch }) => context.mayJoin(id, brokerEpoch) && damaged?.includes(id) !== true)
      .map(({ id, end }) => ({ id, end: Math.max(end, inSync.includes(id) ? highWatermark : 0) }))
  }

  /**
   * Begins a proposal in which one of these followers leads; null if another is in flight. From now on no record is
   * acknowledged that they lack.
   */
  proposeHandover(followerIds: readonly number[]): readonly ProposedMember[] | null {
    if (this.#proposed !== null) return null
    const members = this.#followers.filter(({ id }) => followerIds.includes(id))
    return this.#begin(members, true)
  }

  #begin(members: readonly Follower[], hasSuccessor: boolean): readonly ProposedMember[] {
    this.#proposed = members
    this.#hasSuccessor = hasSuccessor
    return members.map(({ id, brokerEpoch }) => ({ brokerId: id, brokerEpoch }))
  }

  /** Ends the proposal in flight, whose outcome is known. */
  withdraw(): void {
    this.#proposed = null
  }

  /**
   * Returns the replicas outside the ISR that the high watermark waits for. Some are proposed, and may be in the ISR
   * already. Others have caught up: if the high watermark ran ahead of them, they could never join the ISR of a busy
   * partition.
   */
  joining(log: LeaderLog, context: IsrContext): readonly ReplicaEnd[] {
    const { inSync } = this.#others
    return this.#followers.filter((each) => {
      if (inSync.includes(each.id)) return false
      if (this.#proposed?.includes(each)) return true
      if (this.#isKeptOut(each, log, context) || isCutOff(each, log, context)) return false
      if (each.id === context.slowId && this.#sparesSlow(this.#followers, log, context)) return false
      return hasCaughtUp(each, log, context) && context.mayJoin(each.id, each.brokerEpoch)
    })
  }

  /** Returns the followers in the ISR, and the one named. */
  inSyncEnds(also: number): ReplicaEnd[] {
    return this.#followers.filter(({ id }) => id === also || this.#others.inSync.includes(id))
  }

  /**
   * A slow broker stays out only while min.insync.replicas others are in sync. It never leaves the leader with the only
   * copy, nor its own rack without one.
   */
  #sparesSlow(staying: readonly Follower[], { config }: LeaderLog, context: IsrContext): boolean {
    const { slowId } = context
    if (slowId < 0) return false

    const prompt = staying.filter(({ id }) => id !== slowId && this.#others.inSync.includes(id))
    if (1 + prompt.length < Math.max(2, config.minInSyncReplicas)) return false

    const rack = context.rackOf(slowId)
    return rack === null || rack === context.leaderRack || prompt.some(({ id }) => context.rackOf(id) === rack)
  }

  /**
   * A full replica stores no new records. One whose link flaps would hold producers up again, and a damaged one must
   * not lead, so those two join only if the ISR needs them.
   */
  #isKeptOut({ id }: Follower, log: LeaderLog, context: IsrContext): boolean {
    const others = this.#others
    if (context.isFull(id, log)) return true
    if (context.isCutOff(id) && 1 + others.inSync.length >= Math.max(2, log.config.minInSyncReplicas)) return true
    if (others.damaged?.includes(id) !== true) return false
    return 1 + others.inSync.length >= inSyncMinOf(log.config.minInSyncReplicas, others)
  }

  #find(replica: number): Follower | undefined {
    for (const follower of this.#followers) if (follower.id === replica) return follower
    return undefined
  }
}

function newFollower(id: number): Follower {
  const never = Number.POSITIVE_INFINITY
  return {
    id,
    brokerEpoch: -1,
    end: -1,
    caughtUpMs: NEVER,
    overtakenMs: NEVER,
    hasAdvanced: false,
    laggingSinceMs: never,
    fetchedMs: NEVER,
    endWhenFetched: never,
  }
}

/**
 * A replica that lacks committed records could lose them as the next leader. So could one that has not reached the
 * current epoch.
 */
function canJoin({ id, brokerEpoch, end }: Follower, log: LeaderLog, context: IsrContext): boolean {
  const { highWatermark, leaderEpochs } = log
  return end >= Math.max(highWatermark, leaderEpochs.latestStartOffset) && context.mayJoin(id, brokerEpoch)
}

function isOutOfSync(follower: Follower, { endOffset }: LeaderLog, { nowMs, lagMsMax }: IsrContext): boolean {
  // The lag counts from the first check that sees it, unless an earlier time is known.
  follower.laggingSinceMs =
    follower.end >= endOffset ? Number.POSITIVE_INFINITY : Math.min(follower.laggingSinceMs, nowMs)
  return nowMs - follower.laggingSinceMs >= lagMsMax
}

/** The lag of a follower that was never seen caught up counts from the first look at it. */
function lagMsOf(follower: Follower, endOffset: number, nowMs: number): number {
  if (follower.end >= endOffset) return 0
  if (follower.caughtUpMs !== NEVER) return Math.max(0, nowMs - Math.max(follower.caughtUpMs, follower.overtakenMs))
  follower.laggingSinceMs = Math.min(follower.laggingSinceMs, nowMs)
  return nowMs - follower.laggingSinceMs
}

function isCutOff(follower: Follower, { endOffset }: LeaderLog, context: IsrContext): boolean {
  return context.isCutOff(follower.id) && lagMsOf(follower, endOffset, context.nowMs) >= CUT_OFF_LAG_MS
}

function hasCaughtUp(
  { end, caughtUpMs }: Follower,
  { endOffset }: LeaderLog,
  { nowMs, lagMsMax }: IsrContext,
): boolean {
  return end >= endOffset || nowMs - caughtUpMs < lagMsMax
}
