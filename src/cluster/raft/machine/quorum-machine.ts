// The Raft machine of the metadata log (KIP-595) decides who leads, in which epoch, and up to where the log is
// committed. Pure.
//
//   unattached ──► prospective ──► candidate ──► leader ──► resigned ──► unattached
//        └─────────── any of them, told of a leader ──► follower ──► prospective
//
//   elections.ts   votes
//   leading.ts     fetches served, records committed
//   following.ts   records fetched
//
// Invariants:
// - The epoch never goes back, and at most one candidate gets this node's vote in it, also across a restart.
// - The high watermark never goes back. It moves only when a majority has a record of the leader's own epoch, since an
// older record may be replaced although a majority has it (Raft §5.4.2).
// - A node that led in an epoch and was restarted never leads in that epoch again, since it may have lost records.
// - A node that has lost its log takes no part in elections until it has all that a leader has committed.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import { Elections } from './elections.ts'
import { Following } from './following.ts'
import { Leading } from './leading.ts'
import type { QuorumEffect, QuorumEvent } from './quorum-border.ts'
import type {
  BeginEpochRequest,
  ChangeVotersRequest,
  EndEpochRequest,
  FetchSnapshotResponse,
  QuorumRequest,
  QuorumResponse,
  VoteRequest,
} from './quorum-messages.ts'
import { QuorumNode, type QuorumOptions } from './quorum-node.ts'
import { type Endpoint, isSameReplica, type ReplicaKey, type Voter } from './replicas.ts'
import type { Role } from './roles.ts'
import type { ReplicaProgress } from './term.ts'

/**
 * After a leader's death the first candidate waits at most this fraction of its turn, so that the others have noticed
 * too.
 */
const FIRST_TURN = 0.3

export class QuorumMachine {
  readonly #node: QuorumNode
  readonly #elections: Elections
  readonly #leading: Leading
  readonly #following: Following
  #role: Role = { type: 'unattached', deadlineMs: 0 }

  constructor(options: QuorumOptions) {
    const node = new QuorumNode(options)
    this.#node = node
    this.#elections = new Elections(node)
    this.#leading = new Leading(node)
    this.#following = new Following(node)
  }

  get role(): Role['type'] {
    return this.#role.type
  }

  get epoch(): number {
    return this.#node.epoch
  }

  get ownEndpoints(): readonly Endpoint[] {
    return this.#node.ownEndpoints
  }

  get leaderId(): number {
    return this.#node.leaderId
  }

  /**
   * This node leads, or its leader responds. `leaderId` stays for the whole epoch, also when that node is long dead.
   */
  get isLeaderHeard(): boolean {
    return this.#role.type === 'leader' || (this.#role.type === 'follower' && this.#role.hasFetched)
  }

  get highWatermark(): number {
    return this.#node.committedTo
  }

  /** The high watermark that this follower has from the leader; 0 or less if it has none. */
  get leaderHighWatermark(): number {
    return this.#role.type === 'follower' ? this.#role.highWatermark : 0
  }

  get endOffset(): number {
    return this.#node.log.endOffset
  }

  /** Records name the voters: kraft.version is 1. */
  get hasDynamicVoters(): boolean {
    return this.#node.log.hasDynamicVoters
  }

  /** The newest voter set in the log, whether it is committed or not. */
  get voters(): readonly Voter[] {
    return this.#node.log.voters
  }

  /** The driver stores this before a snapshot drops the voter sets that show it. */
  get hadVote(): boolean {
    return this.#following.hadVote
  }

  get hasLostLog(): boolean {
    return this.#node.hasLostLog
  }

  /** The driver calls this once, before the first event. */
  start(nowMs: number, effects: QuorumEffect[]): void {
    this.#begin(nowMs, effects)
    const { leaderId, self, isOnlyVoter } = this.#node
    if (leaderId === self.id && !isOnlyVoter) this.#role = this.#resigned([])
    else this.#role = this.#unattached()
    this.#proceed()
  }

  step(event: QuorumEvent, nowMs: number, effects: QuorumEffect[]): void {
    this.#begin(nowMs, effects)
    switch (event.type) {
      case 'time':
        break
      case 'request':
        this.#onRequest(event.ticket, event.request)
        break
      case 'response':
        // A node that returned an error would return it again, so an error starts a backoff too.
        if (!this.#node.requests.end(event.from, event.ticket, event.response?.error === ErrorCode.None, nowMs)) break
        if (event.response !== null) this.#onResponse(event.from, event.response)
        else if (event.isDead) this.#onDead(event.from)
        break
      case 'name-voters':
        if (this.#role.type === 'leader') this.#leading.onNameVoters(this.#role, event.ticket, event.isTrial)
        else this.#rejectVoterChange(event.ticket, ErrorCode.NotLeaderOrFollower)
        break
      case 'propose':
        if (this.#role.type === 'leader' && event.epoch === this.epoch) {
          this.#leading.propose(this.#role, event.recordCount, event.content)
        }
        break
      case 'synced':
        this.#node.syncedEnd = Math.min(event.endOffset, this.#node.log.endOffset)
        this.#advance()
        break
      case 'snapshot-made':
        this.#node.log.noteSnapshot(event.id, event.startOffset)
        break
      case 'snapshot-loaded':
        this.#following.onSnapshotLoaded(event.id, event.voters)
        break
      case 'snapshot-rejected':
        this.#following.onSnapshotRejected()
        break
      case 'resign':
        this.#node.isStopping = true
        if (this.#role.type === 'leader') this.#resign()
        break
    }
    this.#proceed()
  }

  /** Returns the progress of the replicas that have fetched from this leader. It is empty on any other node. */
  replicas(): readonly ReplicaProgress[] {
    return this.#role.type === 'leader' ? [...this.#role.term.replicas()] : []
  }

  /** Returns when the next `time` event is due. That event may find nothing to do. */
  nextDeadlineMs(): number {
    const { isStopping, requests, nowMs } = this.#node
    const role = this.#role
    const deadlineMs = role.type === 'leader' ? this.#leading.nextDeadlineMs(role) : role.deadlineMs
    return Math.min(isStopping ? Number.POSITIVE_INFINITY : deadlineMs, requests.nextDeadlineMs(nowMs))
  }

  #begin(nowMs: number, effects: QuorumEffect[]): void {
    this.#node.nowMs = nowMs
    this.#node.effects = effects
    this.#node.requests.expire(nowMs)
  }

  /** Does what is due, in each role that results. */
  #proceed(): void {
    let before: Role
    do {
      before = this.#role
      this.#run(before)
    } while (this.#role !== before)
  }

  #run(role: Role): void {
    const { mayStand, isOnlyVoter, isStopping, nowMs } = this.#node
    switch (role.type) {
      case 'unattached':
        if (isOnlyVoter) this.#role = this.#elections.candidate()
        else if (nowMs < role.deadlineMs || isStopping) this.#following.fetchFromAny()
        else this.#role = mayStand ? this.#elections.prospect() : this.#unattached()
        break
      case 'prospective':
      case 'candidate': {
        const outcome = this.#elections.run(role)
        if (outcome === 'open') break
        if (outcome === 'lost') this.#onLost(role.type)
        else if (role.type === 'prospective') this.#role = this.#elections.candidate()
        else {
          this.#role = this.#leading.begin(role.granting)
          this.#node.announce()
        }
        break
      }
      case 'follower':
        if (nowMs < role.deadlineMs || isStopping) this.#following.run(role)
        else this.#role = mayStand ? this.#elections.prospect() : this.#unattached()
        break
      case 'leader':
        if (!this.#leading.run(role)) this.#resign()
        break
      case 'resigned':
        // In a new epoch this node no longer names itself as the leader.
        if (nowMs >= role.deadlineMs) this.#detach(this.epoch + 1)
        else this.#sendEndEpoch(role.preferred, role.notified)
        break
    }
  }

  #onLost(type: 'prospective' | 'candidate'): void {
    const { leaderId, leaderEndpoints } = this.#node
    if (type === 'candidate') this.#role = this.#elections.prospect()
    else if (leaderId === NO_BROKER || leaderEndpoints.length === 0) this.#role = this.#unattached()
    else this.#role = this.#following.begin(true)
  }

  #unattached(): Role {
    return { type: 'unattached', deadlineMs: this.#node.electionDeadlineMs() }
  }

  #resigned(preferred: readonly ReplicaKey[]): Role {
    return { type: 'resigned', deadlineMs: this.#node.electionDeadlineMs(), preferred, notified: new Set() }
  }

  #resign(): void {
    const role = this.#role
    if (role.type !== 'leader') return
    this.#leading.end(role)
    this.#node.requests.forget()
    this.#role = this.#resigned(role.term.byProgress(this.#node.otherVoters))
    this.#node.announce()
  }

  #sendEndEpoch(preferred: readonly ReplicaKey[], notified: ReadonlySet<number>): void {
    const { self, epoch, otherVoters, ownEndpoints: leaderEndpoints } = this.#node
    for (const voter of otherVoters) {
      if (notified.has(voter.id)) continue
      this.#node.send(voter, { type: 'end-epoch', epoch, leaderId: self.id, leaderEndpoints, preferred })
    }
  }

  /** Enters a higher epoch whose leader is unknown. */
  #detach(epoch: number): void {
    this.#leave()
    this.#node.enterEpoch(epoch)
    this.#role = this.#unattached()
    this.#node.announce()
  }

  #follow(epoch: number, leaderId: number, endpoints: readonly Endpoint[]): void {
    const node = this.#node
    const hadGivenUp = epoch === this.epoch && leaderId === this.leaderId
    this.#leave()
    if (epoch > this.epoch) node.enterEpoch(epoch)
    node.persist({ ...node.election, leaderId })
    node.leaderEndpoints = endpoints
    this.#role = this.#following.begin(hadGivenUp)
    node.announce()
  }

  #leave(): void {
    if (this.#role.type === 'leader') this.#leading.end(this.#role)
    this.#node.requests.forget()
  }

  #advance(): void {
    const role = this.#role
    if (role.type === 'follower') this.#following.advance(role)
    if (role.type === 'leader') this.#leading.advance(role.term)
  }

  // ---- Requests of other nodes

  #onRequest(ticket: number, request: QuorumRequest): void {
    const role = this.#role
    switch (request.type) {
      case 'vote':
        this.#onVote(ticket, request)
        return
      case 'begin-epoch':
      case 'end-epoch':
        this.#onEpoch(ticket, request)
        return
      case 'fetch': {
        const error = this.#leaderError(request.epoch)
        if (role.type === 'leader' && error === ErrorCode.None) this.#leading.onFetch(role, ticket, request)
        else this.#leading.rejectFetch(ticket, error)
        return
      }
      case 'fetch-snapshot': {
        const error = this.#leaderError(request.epoch)
        if (role.type === 'leader' && error === ErrorCode.None) this.#leading.onFetchSnapshot(role, ticket, request)
        else this.#rejectSnapshotFetch(ticket, error, request.id)
        return
      }
      case 'change-voters':
        this.#onChangeVoters(ticket, request)
        return
    }
  }

  #onChangeVoters(ticket: number, request: ChangeVotersRequest): void {
    const error = this.#leaderError(request.epoch ?? this.epoch)
    if (this.#role.type === 'leader' && error === ErrorCode.None) {
      this.#leading.onChangeVoters(this.#role, ticket, request)
      return
    }
    this.#rejectVoterChange(ticket, error)
  }

  #rejectVoterChange(ticket: number, error: ErrorCode): void {
    const message = 'This node does not lead the quorum.'
    this.#node.reply(ticket, { type: 'change-voters', ...this.#node.responseBase(error), message })
  }

  #onVote(ticket: number, request: VoteRequest): void {
    const node = this.#node
    const { epoch, lastEpoch, endOffset, isPreVote, candidate, voter } = request
    const respond = (error: ErrorCode, isGranted = false) =>
      node.reply(ticket, { type: 'vote', ...node.responseBase(error), isGranted })
    const isPossible = endOffset >= 0 && lastEpoch >= 0 && (isPreVote ? lastEpoch <= epoch : lastEpoch < epoch)
    if (!isPossible || candidate.id < 0) {
      respond(ErrorCode.InvalidRequest)
      return
    }
    if (epoch < node.epoch) {
      respond(ErrorCode.FencedLeaderEpoch)
      return
    }
    if (epoch > node.epoch) this.#detach(epoch)
    if (voter !== null && !isSameReplica(voter, node.self)) {
      respond(ErrorCode.InvalidVoterKey)
      return
    }
    const isGranted = this.#elections.grants(this.#role, request)
    if (isGranted && !isPreVote && node.election.votedId === NO_BROKER) {
      node.persist({ ...node.election, votedId: candidate.id, votedDirectoryId: candidate.directoryId })
      // The election timeout starts again, so that the candidate has time to win.
      this.#role = this.#unattached()
    }
    respond(ErrorCode.None, isGranted)
  }

  /** Handles BeginQuorumEpoch and EndQuorumEpoch. */
  #onEpoch(ticket: number, request: BeginEpochRequest | EndEpochRequest): void {
    const node = this.#node
    const { type, epoch, leaderId, leaderEndpoints } = request
    const respond = (error: ErrorCode) => node.reply(ticket, { type, ...node.responseBase(error) })
    if (leaderId < 0) {
      respond(ErrorCode.InvalidRequest)
      return
    }
    if (epoch < node.epoch) {
      respond(ErrorCode.FencedLeaderEpoch)
      return
    }
    this.#learn(epoch, leaderId, leaderEndpoints)
    if (request.type === 'begin-epoch') {
      const isMeant = request.voter === null || isSameReplica(request.voter, node.self)
      respond(isMeant ? ErrorCode.None : ErrorCode.InvalidVoterKey)
      return
    }
    const role = this.#role
    if (role.type === 'follower' && leaderId === this.leaderId) {
      const rank = request.preferred.findIndex((each) => isSameReplica(each, node.self))
      const { electionTimeoutMs } = node.options.times
      // The voter with the longest log starts an election at once, and the others only if it fails.
      const ranks = Math.max(1, request.preferred.length)
      role.deadlineMs = node.nowMs + (electionTimeoutMs * (rank < 0 ? ranks : rank)) / ranks
      role.hasFetched = false
    }
    respond(ErrorCode.None)
  }

  /** Returns the error if this node is not the leader of `epoch`. */
  #leaderError(epoch: number): ErrorCode {
    if (epoch < this.epoch) return ErrorCode.FencedLeaderEpoch
    if (epoch > this.epoch) return ErrorCode.UnknownLeaderEpoch
    return this.#role.type === 'leader' ? ErrorCode.None : ErrorCode.NotLeaderOrFollower
  }

  #rejectSnapshotFetch(ticket: number, error: ErrorCode, id: FetchSnapshotResponse['id']): void {
    const nothing = { size: 0, position: 0, bytes: new Uint8Array() }
    this.#node.reply(ticket, { type: 'fetch-snapshot', ...this.#node.responseBase(error), id, ...nothing })
  }

  // ---- Responses of other nodes

  #onResponse(from: number, response: QuorumResponse): void {
    const { error, epoch, leaderId, leaderEndpoints } = response
    // The response belongs to a request of an earlier epoch.
    if (epoch < this.epoch || error === ErrorCode.UnknownLeaderEpoch) return
    this.#learn(epoch, leaderId, leaderEndpoints)
    const role = this.#role
    switch (response.type) {
      case 'vote':
        this.#elections.onResponse(role, from, response)
        return
      case 'begin-epoch':
        return
      case 'change-voters':
        if (role.type === 'follower' && from === this.leaderId) this.#following.onIntroduced(role, error)
        return
      case 'end-epoch':
        if (role.type === 'resigned' && error === ErrorCode.None) role.notified.add(from)
        return
      case 'fetch':
        if (role.type !== 'follower' || error !== ErrorCode.None) return
        if (from === this.leaderId) this.#following.onFetched(role, response)
        // The bootstrap server is the leader itself, and would send the same unused records again at once.
        else this.#node.requests.backOff(from, this.#node.nowMs)
        return
      case 'fetch-snapshot':
        if (role.type === 'follower' && from === this.leaderId) this.#following.onSnapshotFetched(role, response)
        return
    }
  }

  /** Adopts another node's knowledge of the leader, if it is newer. */
  #learn(epoch: number, leaderId: number, endpoints: readonly Endpoint[]): void {
    const node = this.#node
    if (epoch < this.epoch) return
    const isOther = leaderId !== NO_BROKER && leaderId !== node.self.id
    if (epoch > this.epoch) {
      if (isOther) this.#follow(epoch, leaderId, this.#endpointsOf(leaderId, endpoints))
      else this.#detach(epoch)
    } else if (isOther && this.leaderId === NO_BROKER) {
      this.#follow(epoch, leaderId, this.#endpointsOf(leaderId, endpoints))
    } else if (isOther && this.leaderId !== leaderId) {
      node.fail(`epoch ${epoch} has two leaders, ${this.leaderId} and ${leaderId}`)
    } else if (isOther && this.#role.type === 'unattached') {
      this.#follow(epoch, leaderId, this.#endpointsOf(leaderId, endpoints))
    }
  }

  /**
   * Old versions do not say where the leader listens. Static voters are reached at the address in the settings, since a
   * node may know itself by a name that the others cannot resolve.
   */
  #endpointsOf(leaderId: number, endpoints: readonly Endpoint[]): readonly Endpoint[] {
    const { log } = this.#node
    const known = log.voters.find(({ id }) => id === leaderId)?.endpoints ?? []
    if (!log.hasDynamicVoters && known.length > 0) return known
    // A response names one listener of the leader, and this node may be asked about another.
    return [...endpoints, ...known.filter(({ name }) => !endpoints.some((each) => each.name === name))]
  }

  /** No process listens at the node's address. It will not lead again in this epoch, so nobody needs to wait for it. */
  #onDead(id: number): void {
    const role = this.#role
    if (role.type !== 'follower' || id !== this.leaderId) return
    const { nowMs, options, self, otherVoters } = this.#node
    role.hasFetched = false
    // Two simultaneous candidates would reject each other, and then wait for a second or two.
    const before = otherVoters.filter((voter) => voter.id !== id && voter.id < self.id).length
    role.deadlineMs = Math.min(
      role.deadlineMs,
      nowMs + options.times.deadLeaderMs * (before + FIRST_TURN * options.chance()),
    )
  }
}
