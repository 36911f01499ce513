// Every part of the quorum's machine works with this: the node's place in the quorum, its log, and the turn's effects. Pure.
//
// Invariant: an effect is never taken back. What is persisted counts from the moment when its effect is there, since the driver
//            has it on disk before it carries out the next.
import { ErrorCode } from '../../model/error-codes.ts'
import { NO_BROKER } from '../../model/ids.ts'
import { ZERO_UUID } from '../../model/uuid.ts'
import { InFlightRequests, type RequestTimes } from './in-flight-requests.ts'
import type { LogOutline } from './log-outline.ts'
import type { ElectionState, QuorumEffect } from './quorum-border.ts'
import type { QuorumRequest, QuorumResponse, Standing } from './quorum-messages.ts'
import { type Endpoint, isSameReplica, type Peer, type ReplicaKey, type Voter } from './replicas.ts'

/** The part of the fetch timeout by which followers differ. */
const SILENCE_SPREAD = 0.1

export interface QuorumTimes extends RequestTimes {
  /** A voter waits for a leader at least so long, and at most twice as long. */
  readonly electionTimeoutMs: number
  /** A follower that has heard nothing of its leader for so long looks for another. */
  readonly fetchTimeoutMs: number
  /** A leader lets a fetch wait for so long at most. */
  readonly fetchWaitMsMax: number
  /** When a leader's process is gone, its followers stand one after the other, by rising id, with so long between them. */
  readonly deadLeaderMs: number
}

export interface QuorumOptions {
  readonly self: ReplicaKey
  /** Where this node listens. */
  readonly endpoints: readonly Endpoint[]
  readonly log: LogOutline
  /** Null on a new node. */
  readonly persisted: ElectionState | null
  /** Whom to ask for the leader, beside the voters. */
  readonly bootstrap: readonly Peer[]
  readonly times: QuorumTimes
  /** It asks the leader for a vote when it has none. */
  readonly joinsByItself?: boolean
  /** From 0 to 1, each time anew. */
  readonly chance: () => number
}

export class QuorumNode {
  readonly options: QuorumOptions
  readonly self: ReplicaKey
  readonly log: LogOutline
  readonly requests: InFlightRequests
  election: ElectionState
  leaderEndpoints: readonly Endpoint[] = []
  /** Everything before this is on this node's disk. */
  syncedEnd: number
  /** Everything before this is committed. */
  committedTo: number
  /** It stands for no office any more. */
  isStopping = false
  nowMs = 0
  effects: QuorumEffect[] = []

  constructor(options: QuorumOptions) {
    const { log, persisted } = options
    this.options = options
    this.self = options.self
    this.log = log
    this.requests = new InFlightRequests(options.times)
    this.syncedEnd = log.endOffset
    this.committedTo = log.snapshot?.endOffset ?? 0
    // A lost quorum-state must not let an epoch come twice: the log knows it too.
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

  get isOnlyVoter(): boolean {
    return this.log.voters.length === 1 && this.isVoter
  }

  get otherVoters(): readonly Voter[] {
    return this.log.voters.filter((voter) => !isSameReplica(voter, this.self))
  }

  /** The log has what no disk has yet. */
  get isWriting(): boolean {
    return this.syncedEnd < this.log.endOffset
  }

  /** A random time from now, so that voters do not stand against each other again and again. */
  electionDeadlineMs(): number {
    const { times, chance } = this.options
    return this.nowMs + times.electionTimeoutMs * (1 + chance())
  }

  /** A leader is given up then, unless it is heard before. Followers that were answered together do not all stand at once. */
  silenceDeadlineMs(): number {
    const { times, chance } = this.options
    return this.nowMs + times.fetchTimeoutMs * (1 + SILENCE_SPREAD * chance())
  }

  persist(state: ElectionState): void {
    this.election = state
    this.effects.push({ type: 'persist', state })
  }

  /** A higher epoch, of which nothing is known. */
  enterEpoch(epoch: number): void {
    this.leaderEndpoints = []
    this.persist(inEpoch(epoch))
  }

  commit(to: number): void {
    if (to <= this.committedTo) return
    this.committedTo = to
    this.effects.push({ type: 'commit', to })
  }

  /** Unless the node has not answered the last request yet. */
  send(to: Peer, request: QuorumRequest): void {
    if (!this.requests.isFree(to.id, this.nowMs)) return
    this.effects.push({ type: 'send', to, ticket: this.requests.begin(to.id, this.nowMs), request })
  }

  reply(ticket: number, answer: QuorumResponse): void {
    this.effects.push({ type: 'answer', ticket, answer })
  }

  standing(error: ErrorCode = ErrorCode.None): Standing {
    return { error, epoch: this.epoch, leaderId: this.leaderId, leaderEndpoints: this.leaderEndpoints }
  }

  /** Says who leads, or that nobody is known to. */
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
