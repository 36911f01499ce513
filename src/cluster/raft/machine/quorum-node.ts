// Holds the state that all parts of the quorum's machine share: the election state, the log, and the current step's
// effects. Pure.
//
// Invariant: an effect is never taken back. Persisted state counts from the moment its effect is queued, since the
// driver has it on disk before it carries out the next effect.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import { ZERO_UUID } from '../../../base/model/uuid.ts'
import { InFlightRequests, type RequestTimes } from './in-flight-requests.ts'
import type { LogOutline } from './log-outline.ts'
import type { ElectionState, QuorumEffect } from './quorum-border.ts'
import type { QuorumRequest, QuorumResponse, ResponseBase } from './quorum-messages.ts'
import { type Destination, type Endpoint, isSameReplica, type ReplicaKey, type Voter } from './replicas.ts'

/** The followers' fetch timeouts have a jitter of this fraction. */
const SILENCE_SPREAD = 0.1

export interface QuorumTimes extends RequestTimes {
  /** A voter waits for a leader at least this long, and at most twice as long. */
  readonly electionTimeoutMs: number
  /** A follower that has not heard from its leader for this long looks for another. */
  readonly fetchTimeoutMs: number
  /** A leader holds a fetch for at most this long. */
  readonly fetchWaitMsMax: number
  /**
   * When a leader's process is gone, its followers start elections one after the other, by rising id, this far apart.
   */
  readonly deadLeaderMs: number
}

export interface QuorumOptions {
  readonly self: ReplicaKey
  /** The addresses at which this node listens. */
  readonly endpoints: readonly Endpoint[]
  readonly log: LogOutline
  /** The stored election state; null on a new node. */
  readonly persisted: ElectionState | null
  /** The servers that are asked for the leader, besides the voters. */
  readonly bootstrap: readonly Destination[]
  readonly times: QuorumTimes
  /** A node that is no voter asks the leader to add it (`controller.quorum.auto.join.enable`). */
  readonly joinsByItself?: boolean
  /** The node was a voter in a set that a snapshot may have dropped. */
  readonly hadVote?: boolean
  /** See `QuorumNode`. */
  readonly hasLostLog?: boolean
  /**
   * Returns the offset at which this node's broker last stopped leaving the cluster. It is infinite while the broker is
   * leaving, and -1 if it is not known to have been.
   */
  readonly leavingUntil?: () => number
  /** Returns a new random number from 0 to 1. */
  readonly chance: () => number
}

export class QuorumNode {
  readonly options: QuorumOptions
  readonly self: ReplicaKey
  readonly log: LogOutline
  readonly requests: InFlightRequests
  election: ElectionState
  leaderEndpoints: readonly Endpoint[] = []
  /** Everything before this offset is on this node's disk. */
  syncedEnd: number
  /** Everything before this offset is committed. */
  committedTo: number
  /** A leader has reached this node at its address in the log, and not at the one that it advertises. */
  isAddressRefused = false
  /** The log may lack records that this node has acknowledged. So it abstains until it has caught up. */
  hasLostLog: boolean
  /** A stopping node starts no election. */
  isStopping = false
  nowMs = 0
  effects: QuorumEffect[] = []

  constructor(options: QuorumOptions) {
    const { log, persisted } = options
    this.options = options
    this.self = options.self
    this.log = log
    this.hasLostLog = options.hasLostLog ?? false
    this.requests = new InFlightRequests(options.times, () => this.isVoter)
    this.syncedEnd = log.endOffset
    this.committedTo = log.snapshot?.endOffset ?? 0
    // A lost quorum-state must not let an epoch repeat, so the log's last epoch counts too.
    this.election = persisted !== null && persisted.leaderEpoch >= log.lastEpoch ? persisted : inEpoch(log.lastEpoch)
  }

  get epoch(): number {
    return this.election.leaderEpoch
  }

  get leaderId(): number {
    return this.election.leaderId
  }

  get isVoter(): boolean {
    return this.log.voters.some((voter) => isSameReplica(voter, this.self))
  }

  get mayStand(): boolean {
    return this.isVoter && !this.hasLostLog
  }

  /** A log that is being fetched anew may end at a time when this node was the only voter. That does not count. */
  get isOnlyVoter(): boolean {
    return this.log.voters.length === 1 && this.mayStand
  }

  get otherVoters(): readonly Voter[] {
    return this.log.voters.filter((voter) => !isSameReplica(voter, this.self))
  }

  /** The log has records that are not fsynced yet. */
  get isWriting(): boolean {
    return this.syncedEnd < this.log.endOffset
  }

  /** The deadline is random, so that voters do not split the vote again and again. */
  electionDeadlineMs(): number {
    const { times, chance } = this.options
    return this.nowMs + times.electionTimeoutMs * (1 + chance())
  }

  /** A follower gives its leader up at this time. The jitter keeps followers from all starting an election at once. */
  silenceDeadlineMs(): number {
    const { times, chance } = this.options
    return this.nowMs + times.fetchTimeoutMs * (1 + SILENCE_SPREAD * chance())
  }

  /** The endpoints that this node names as its own when it leads. */
  get ownEndpoints(): readonly Endpoint[] {
    const logged = this.isAddressRefused ? this.log.voters.find(({ id }) => id === this.self.id) : undefined
    return (logged ?? this.options).endpoints
  }

  persist(state: ElectionState): void {
    this.election = state
    this.effects.push({ type: 'persist', state })
  }

  /** Enters a higher epoch, without a leader or a vote. */
  enterEpoch(epoch: number): void {
    this.leaderEndpoints = []
    this.persist(inEpoch(epoch))
  }

  commit(to: number): void {
    if (to <= this.committedTo) return
    this.committedTo = to
    this.effects.push({ type: 'commit', to })
  }

  /** Does nothing while a request to that node is in flight or backing off. */
  send(to: Destination, request: QuorumRequest): void {
    if (!this.requests.isFree(to.id, this.nowMs)) return
    this.effects.push({ type: 'send', to, ticket: this.requests.begin(to.id, this.nowMs), request })
  }

  reply(ticket: number, response: QuorumResponse): void {
    this.effects.push({ type: 'response', ticket, response })
  }

  responseBase(error: ErrorCode = ErrorCode.None): ResponseBase {
    return { error, epoch: this.epoch, leaderId: this.leaderId, leaderEndpoints: this.leaderEndpoints }
  }

  /** Tells the driver who leads, or that the leader is unknown. */
  announce(): void {
    const { epoch, leaderId, leaderEndpoints: endpoints } = this
    this.effects.push({ type: 'leader', epoch, leaderId, endpoints })
  }

  fail(reason: string): void {
    this.effects.push({ type: 'fail', reason })
  }
}

function inEpoch(leaderEpoch: number): ElectionState {
  return { leaderEpoch, leaderId: NO_BROKER, votedId: NO_BROKER, votedDirectoryId: ZERO_UUID }
}
