// A leader serves fetches, commits what a majority has, and makes sure that the voters know it. Pure.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { ChangeVotersRequest, FetchRequest, FetchSnapshotRequest } from './quorum-messages.ts'
import type { QuorumNode } from './quorum-node.ts'
import { isSameEndpoints, isSameReplica, type Voter } from './replicas.ts'
import type { Leader } from './roles.ts'
import { Term } from './term.ts'
import { FIRST_VOTERS_RECORDS, VoterChanges } from './voter-changes.ts'

export class Leading {
  readonly #node: QuorumNode
  readonly #changes: VoterChanges

  constructor(node: QuorumNode) {
    this.#node = node
    this.#changes = new VoterChanges(node)
  }

  /** The first record of a term is a LeaderChange record. */
  begin(granting: ReadonlySet<number>): Leader {
    const node = this.#node
    const { self, log, options, nowMs } = node
    const { endOffset: baseOffset, voters } = log
    node.persist({ ...node.election, leaderId: self.id })
    node.leaderEndpoints = node.ownEndpoints
    node.requests.forget()
    const { epoch } = node
    const named = this.#votersToName()
    const endOffset = baseOffset + (named === null ? 1 : 1 + FIRST_VOTERS_RECORDS)
    const granted = voters.filter(({ id }) => granting.has(id))
    node.effects.push({
      type: 'append-leader-change',
      epoch,
      baseOffset,
      endOffset,
      voters,
      granting: granted,
      named,
    })
    log.append({ epoch, baseOffset, endOffset, voters: named, content: null })
    const { fetchTimeoutMs } = options.times
    return { type: 'leader', term: new Term({ self, epochStart: baseOffset, fetchTimeoutMs, nowMs }) }
  }

  /** Returns false if the leader must resign: a majority has stopped fetching, or this node is no longer a voter. */
  run({ term }: Leader): boolean {
    this.#changes.decide(term)
    const node = this.#node
    const { self, epoch, nowMs, log, otherVoters, ownEndpoints: leaderEndpoints } = node
    const isRemoved = !node.isVoter && log.votersOffset < node.committedTo
    if (isRemoved || term.hasLostQuorum(log.voters, nowMs)) return false
    for (const voter of term.votersNeedingBeginEpoch(otherVoters, nowMs)) {
      node.send(voter, { type: 'begin-epoch', epoch, leaderId: self.id, leaderEndpoints, voter })
    }
    this.completeFetches(term)
    return true
  }

  nextDeadlineMs({ term }: Leader): number {
    return Math.min(term.nextDeadlineMs(this.#node.log.voters), this.#changes.nextDeadlineMs)
  }

  propose({ term }: Leader, recordCount: number, content: unknown): void {
    const { log, epoch, effects } = this.#node
    const baseOffset = log.endOffset
    const batch = { epoch, baseOffset, endOffset: baseOffset + recordCount, voters: null, content }
    log.append(batch)
    effects.push({ type: 'append', batch })
    this.completeFetches(term)
  }

  onFetch({ term }: Leader, ticket: number, request: FetchRequest): void {
    const node = this.#node
    const { log, nowMs, options } = node
    const { offset, lastEpoch, epoch, replica } = request
    if (offset < 0 || lastEpoch < 0 || lastEpoch > epoch) {
      this.rejectFetch(ticket, ErrorCode.InvalidRequest)
      return
    }
    if (log.continuationOf(offset, lastEpoch).type !== 'records') {
      term.heard(replica, nowMs)
      this.#respond(term, ticket, request)
      return
    }
    term.fetched(replica, offset, log.endOffset, nowMs)
    // A removal that has waited for this fetch comes first, so that a step commits by the voters with which it ends.
    this.#changes.decide(term)
    this.advance(term)
    const hasNews = offset < log.endOffset || request.highWatermark < this.#highWatermark(term)
    if (hasNews || request.waitMs <= 0) this.#respond(term, ticket, request)
    else term.wait(ticket, request, node.committedTo, options.times.fetchWaitMsMax, nowMs)
  }

  onFetchSnapshot({ term }: Leader, ticket: number, request: FetchSnapshotRequest): void {
    const { nowMs, effects } = this.#node
    term.heard(request.replica, nowMs)
    effects.push({ type: 'respond-with-snapshot', ticket, request, base: this.#node.responseBase() })
  }

  onChangeVoters({ term }: Leader, ticket: number, request: ChangeVotersRequest): void {
    this.#changes.onRequest(ticket, request)
    this.#changes.decide(term)
    // A removal waits for new fetches, which a live voter sends as soon as it has a response.
    if (request.change === 'remove') for (const each of term.takeAll()) this.#respond(term, each.ticket, each.request)
  }

  onNameVoters({ term }: Leader, ticket: number, isTrial: boolean): void {
    this.#changes.onNameVoters(term, ticket, isTrial)
    this.completeFetches(term)
  }

  /** Advances the high watermark after a replica, perhaps this one, has more on its disk. */
  advance(term: Term): void {
    const { log, syncedEnd } = this.#node
    const end = term.committedEnd(log.voters, syncedEnd)
    if (!term.proves(end)) return
    this.#node.commit(end)
    this.#changes.onCommitted()
    this.completeFetches(term)
  }

  completeFetches(term: Term): void {
    const { log, committedTo, nowMs } = this.#node
    for (const { ticket, request } of term.takeReady(log.endOffset, committedTo, nowMs)) {
      this.#respond(term, ticket, request)
    }
  }

  /** Ends the term. Waiting requests get NOT_LEADER_OR_FOLLOWER. */
  end({ term }: Leader): void {
    for (const { ticket } of term.takeAll()) this.rejectFetch(ticket, ErrorCode.NotLeaderOrFollower)
    this.#changes.onTermEnded()
  }

  rejectFetch(ticket: number, error: ErrorCode): void {
    const nothing = { highWatermark: -1, diverging: null, snapshot: null, batches: [], recordsFrom: -1 }
    this.#node.reply(ticket, { type: 'fetch', ...this.#node.responseBase(error), ...nothing })
  }

  /** Returns null if the quorum is static, or if a record already names the voters with this node's current address. */
  #votersToName(): readonly Voter[] | null {
    const { log, self, ownEndpoints: endpoints } = this.#node
    if (!log.hasDynamicVoters) return null
    const local = log.voters.find((voter) => isSameReplica(voter, self))
    const isMoved = local !== undefined && !isSameEndpoints(local.endpoints, endpoints)
    if (log.namesVoters && !isMoved) return null
    return log.voters.map((voter) => (voter === local ? { ...self, endpoints } : voter))
  }

  #respond(term: Term, ticket: number, { offset, lastEpoch }: FetchRequest): void {
    const node = this.#node
    const { log } = node
    const next = log.continuationOf(offset, lastEpoch)
    node.reply(ticket, {
      type: 'fetch',
      ...node.responseBase(),
      highWatermark: this.#highWatermark(term),
      diverging: next.type === 'diverging' ? next.end : null,
      snapshot: next.type === 'snapshot' ? next.id : null,
      batches: [],
      recordsFrom: next.type === 'records' && offset < log.endOffset ? offset : -1,
    })
  }

  /** A new leader does not know the high watermark until a record of its own epoch is committed. */
  #highWatermark({ epochStart }: Term): number {
    const { committedTo } = this.#node
    return committedTo > epochStart ? committedTo : -1
  }
}
