// Knows how far the other replicas of a partition are behind its leader, and decides whom the controller is to let into the ISR, or out
// of it. Pure.
//
// Owner: the partition's log, while this node leads it. `Leader` keeps the high watermark by what is decided here.
//
// Invariants:
//   - A state of the partition counts once, whether an answer of the controller brings it first or the metadata.
//   - There is one proposal at a time. It stands until a newer state of the partition shows what became of it, because an earlier try
//     may have been carried out. Only INELIGIBLE_REPLICA proves that none was.
import { ErrorCode } from '../model/error-codes.ts'
import type { ReplicaEnd } from './high-watermark.ts'
import type { LeaderEpochs } from './leader-epochs.ts'

/** The other replicas of a partition, as the controller has settled it. */
export interface OtherReplicas {
  readonly all: readonly number[]
  readonly inSync: readonly number[]
  /** Replicas that a reassignment adds, and that do not count for min.insync.replicas yet: see `inSyncMinOf`. Left out: none. */
  readonly copying?: readonly number[]
  /** Counts the partition's states. */
  readonly partitionEpoch: number
}

/**
 * How many replicas must be in sync. A partition with fewer replicas than `configured` needs all of them. A new replica counts once it has
 * been in the ISR: else a partition would refuse producers for as long as its first followers copy it.
 *
 * It may count no later. A controller takes a replica that leaves a small ISR for eligible to lead (KIP-966), and relies on the leader to
 * commit nothing without it. So no replica in the ISR or the ELR is ever among `copying`.
 */
export function inSyncMinOf(configured: number, others: OtherReplicas | undefined): number {
  return Math.min(configured, Math.max(1, 1 + (others?.all.length ?? 0) - (others?.copying?.length ?? 0)))
}

/** The state after the controller has accepted `isr`. */
export function withIsr(others: OtherReplicas, isr: readonly number[], partitionEpoch: number): OtherReplicas {
  const { all, copying = [] } = others
  const inSync = all.filter((id) => isr.includes(id))
  return { all, inSync, copying: copying.filter((id) => !isr.includes(id)), partitionEpoch }
}

/** A replica in a proposal. `brokerEpoch`: -1 if it is not known. */
export interface ProposedMember {
  readonly brokerId: number
  readonly brokerEpoch: number
}

/** What the controller is asked for: the whole ISR, the leader included. */
export interface IsrChange {
  readonly topicId: string
  readonly partition: number
  readonly leaderEpoch: number
  /** Of the state that is to change. */
  readonly partitionEpoch: number
  readonly members: readonly ProposedMember[]
}

/** What the controller says to it. The state is of interest only without an error. */
export interface IsrAnswer {
  readonly change: IsrChange
  readonly error: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  readonly isr: readonly number[]
}

/** The log that the other replicas copy. */
export interface LedLog {
  readonly highWatermark: number
  readonly endOffset: number
  readonly leaderEpochs: Pick<LeaderEpochs, 'latestStartOffset'>
}

export interface Circumstances {
  readonly nowMs: number
  /** A replica that has lacked something for so long leaves the ISR. */
  readonly lagMsMax: number
  /** Whether the broker serves, and is still in the life that it fetched in. */
  mayJoin(replica: number, brokerEpoch: number): boolean
}

interface Follower {
  readonly id: number
  brokerEpoch: number
  /** It has everything before this. */
  end: number
  /** When it last had everything that there was, and asked for more. A replica in sync that has everything need not ask. */
  caughtUpMs: number
  /** Since when it has lacked something, as far as anybody has looked; Infinity if it did not. */
  lacksSinceMs: number
  /** When it fetched last, and where the leader's log ended then. */
  fetchedMs: number
  endWhenFetched: number
}

const NEVER = Number.NEGATIVE_INFINITY

/** What follows from the controller's answer to a proposal. */
export type Verdict =
  /** The state in the answer holds. */
  | 'altered'
  /** The last settled state holds. */
  | 'unaltered'
  /** Newer metadata will tell. */
  | 'unknown'
  /** Nobody has judged the proposal: it is to be sent again. */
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
      // NOT_CONTROLLER among them: that controller knows less than this leader.
      return 'unjudged'
  }
}

export class IsrTracker {
  #others: OtherReplicas
  #followers: readonly Follower[]
  /** Who is to be in sync beside the leader. Null if nothing is asked for. */
  #proposed: readonly Follower[] | null = null

  constructor(others: OtherReplicas) {
    this.#others = others
    this.#followers = others.all.map(newFollower)
  }

  get others(): OtherReplicas {
    return this.#others
  }

  /** Whether the state is the one of `partitionEpoch`, and no other is proposed. */
  restsAt(partitionEpoch: number): boolean {
    return this.#proposed === null && this.#others.partitionEpoch === partitionEpoch
  }

  /** The controller has settled the partition's state. False if that is known already, or something newer. */
  settle(others: OtherReplicas): boolean {
    const { partitionEpoch } = this.#others
    if (others.partitionEpoch < partitionEpoch) return false
    // An answer has told the ISR of a state. Only metadata tells its replicas, too: the change may have ended a move.
    this.#others = others
    this.#followers = others.all.map((id) => this.#find(id) ?? newFollower(id))
    if (others.partitionEpoch === partitionEpoch) return false
    this.#proposed = null
    return true
  }

  /**
   * The replica asks for what begins at `offset`, and the leader's log ends at `endOffset`. True if it is outside the ISR, so that
   * there may be something to decide.
   */
  fetched(replica: number, brokerEpoch: number, offset: number, endOffset: number, nowMs: number): boolean {
    const follower = this.#find(replica)
    if (follower === undefined) return false
    // A busy log has grown by the time that its follower asks again: so it counts what there was when it asked last.
    if (offset >= endOffset) follower.caughtUpMs = nowMs
    else if (offset >= follower.endWhenFetched) follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.fetchedMs)
    if (offset >= Math.min(endOffset, follower.endWhenFetched)) follower.lacksSinceMs = Number.POSITIVE_INFINITY
    follower.brokerEpoch = brokerEpoch
    follower.end = offset
    follower.fetchedMs = nowMs
    follower.endWhenFetched = endOffset
    return !this.#others.inSync.includes(replica)
  }

  /** A later life of the replica's broker has fetched already. This fetch was on its way when the one before it ended. */
  isOfPast(replica: number, brokerEpoch: number): boolean {
    return brokerEpoch >= 0 && (this.#find(replica)?.brokerEpoch ?? -1) > brokerEpoch
  }

  /** The replicas that lack something before `endOffset`. `ms`: since they last had everything; null if that was never seen. */
  lags(endOffset: number, nowMs: number): { replica: number; records: number; ms: number | null }[] {
    return this.#followers.flatMap(({ id: replica, end, caughtUpMs }) => {
      const ms = caughtUpMs === NEVER ? null : Math.max(0, nowMs - caughtUpMs)
      return end >= endOffset ? [] : { replica, records: endOffset - Math.max(0, end), ms }
    })
  }

  /** Every replica in sync has everything before `endOffset`. */
  haveAll(endOffset: number): boolean {
    return this.#followers.every(({ id, end }) => end >= endOffset || !this.#others.inSync.includes(id))
  }

  /** Every replica in sync had everything until now. */
  hadAllUntil(nowMs: number): void {
    for (const follower of this.#followers) {
      if (this.#others.inSync.includes(follower.id)) follower.lacksSinceMs = nowMs
    }
  }

  /** Who is to be in sync beside the leader from now on: ask the controller for it. Null if there is nothing to ask for. */
  propose(log: LedLog, circumstances: Circumstances): readonly ProposedMember[] | null {
    if (this.#proposed !== null) return null
    const { inSync } = this.#others
    const members = this.#followers.filter((each) =>
      inSync.includes(each.id) ? !isLate(each, log, circumstances) : canJoin(each, log, circumstances),
    )
    if (members.length === inSync.length && members.every(({ id }) => inSync.includes(id))) return null
    this.#proposed = members
    return members.map(({ id, brokerEpoch }) => ({ brokerId: id, brokerEpoch }))
  }

  /** What was proposed was not carried out, and will not be. */
  withdraw(): void {
    this.#proposed = null
  }

  /**
   * The replicas outside the ISR that count for the high watermark as if they were in it. Some are proposed, and may be in it already.
   * Others have caught up: if the high watermark ran ahead of them they could never join the ISR of a busy partition.
   */
  joining(log: LedLog, circumstances: Circumstances): readonly ReplicaEnd[] {
    const { inSync } = this.#others
    return this.#followers.filter((each) => {
      if (inSync.includes(each.id)) return false
      if (this.#proposed?.includes(each)) return true
      return hasCaughtUp(each, log, circumstances) && circumstances.mayJoin(each.id, each.brokerEpoch)
    })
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
    lacksSinceMs: never,
    fetchedMs: NEVER,
    endWhenFetched: never,
  }
}

/** A replica that lacks committed records could lose them as the next leader: so could one that was never within this epoch. */
function canJoin({ id, brokerEpoch, end }: Follower, log: LedLog, circumstances: Circumstances): boolean {
  const { highWatermark, leaderEpochs } = log
  return end >= Math.max(highWatermark, leaderEpochs.latestStartOffset) && circumstances.mayJoin(id, brokerEpoch)
}

function isLate(follower: Follower, { endOffset }: LedLog, { nowMs, lagMsMax }: Circumstances): boolean {
  // The time runs from the first look, unless it is known better.
  follower.lacksSinceMs = follower.end >= endOffset ? Number.POSITIVE_INFINITY : Math.min(follower.lacksSinceMs, nowMs)
  return nowMs - follower.lacksSinceMs >= lagMsMax
}

function hasCaughtUp(
  { end, caughtUpMs }: Follower,
  { endOffset }: LedLog,
  { nowMs, lagMsMax }: Circumstances,
): boolean {
  return end >= endOffset || nowMs - caughtUpMs < lagMsMax
}
