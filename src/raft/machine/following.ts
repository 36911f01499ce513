// A follower asks its leader for records, and has them on disk before it asks for the next. Pure.
import { ErrorCode } from '../../model/error-codes.ts'
import type {
  ChangeVotersRequest,
  FetchAnswer,
  FetchRequest,
  FetchSnapshotAnswer,
  LogBatch,
} from './quorum-messages.ts'
import type { QuorumNode } from './quorum-node.ts'
import { isSameEndpoints, isSameReplica, type Voter } from './replicas.ts'
import type { Follower } from './roles.ts'
import type { SnapshotId } from './snapshot-id.ts'

const SNAPSHOT_PIECE_BYTES_MAX = 1 << 20

export class Following {
  readonly #node: QuorumNode
  /** The driver puts a snapshot in place of the log. */
  #isTakingSnapshot = false
  /** An operator who takes a vote away means it: the node does not ask for another until it is started anew. */
  #hadVote = false

  constructor(node: QuorumNode) {
    this.#node = node
  }

  begin(): Follower {
    this.#node.requests.forget()
    const deadlineMs = this.#node.silenceDeadlineMs()
    const known = {
      hasFetched: false,
      hasAll: false,
      snapshot: null,
      highWatermark: 0,
      updateAtMs: 0,
      isIntroduced: false,
    }
    return { type: 'follower', deadlineMs, ...known }
  }

  run(role: Follower): void {
    const node = this.#node
    const { snapshot } = role
    if (this.#isTakingSnapshot || node.isWriting) return
    const leader = { id: node.leaderId, endpoints: node.leaderEndpoints }
    // The leader does not answer. Another node may know a new one.
    if (node.requests.isPausing(leader.id, node.nowMs)) {
      this.askAnybody()
      return
    }
    const change = role.hasFetched && node.nowMs >= role.updateAtMs ? this.#ownChange(role) : null
    if (change !== null) {
      role.updateAtMs = node.nowMs + node.options.times.fetchTimeoutMs
      node.send(leader, { type: 'change-voters', ...change, epoch: node.epoch, isAnsweredAtOnce: true })
    }
    if (snapshot === null) {
      node.send(leader, this.#request())
      return
    }
    const { id, position } = snapshot
    const { epoch, self: replica } = node
    node.send(leader, { type: 'fetch-snapshot', epoch, replica, id, position, bytesMax: SNAPSHOT_PIECE_BYTES_MAX })
  }

  /** Whoever is asked for records says who leads. */
  askAnybody(): void {
    const node = this.#node
    if (this.#isTakingSnapshot || node.isWriting) return
    const { requests, nowMs, options, otherVoters } = node
    const peers = [...otherVoters, ...options.bootstrap]
    const free = peers.filter(({ id }) => requests.isFree(id, nowMs))
    const isAsking = peers.some(({ id }) => !requests.isFree(id, nowMs) && !requests.isPausing(id, nowMs))
    if (free.length > 0 && !isAsking) node.send(free[Math.floor(options.chance() * free.length)]!, this.#request())
  }

  onFetched(role: Follower, answer: FetchAnswer): void {
    role.deadlineMs = this.#node.silenceDeadlineMs()
    role.hasFetched = true
    // The request said so, and the leader remembers it.
    role.hasAll = role.highWatermark > 0 && this.#node.log.endOffset >= role.highWatermark
    if (answer.diverging !== null) {
      this.#cut(answer.diverging.epoch, answer.diverging.endOffset)
      return
    }
    if (answer.snapshot !== null) {
      this.#beginSnapshot(role, answer.snapshot)
      return
    }
    // What this node asks for itself may be another thing now.
    if (answer.batches.some(({ voters }) => voters !== null)) role.updateAtMs = 0
    const misfit = answer.batches.findIndex((batch) => !this.#append(batch))
    // The leader would send the same again.
    if (misfit === 0) this.#node.requests.pause(this.#node.leaderId, this.#node.nowMs)
    role.highWatermark = answer.highWatermark
    this.advance(role)
  }

  onSnapshotFetched(role: Follower, { id, position, size, bytes }: FetchSnapshotAnswer): void {
    role.deadlineMs = this.#node.silenceDeadlineMs()
    const { snapshot } = role
    // The leader has a newer one meanwhile, or none: it says so to the next fetch.
    if (
      snapshot === null ||
      snapshot.id.endOffset !== id.endOffset ||
      snapshot.position !== position ||
      bytes.length === 0
    ) {
      role.snapshot = null
      return
    }
    const { effects } = this.#node
    effects.push({ type: 'write-snapshot', position, bytes })
    snapshot.position += bytes.length
    if (snapshot.position < size) return
    role.snapshot = null
    this.#isTakingSnapshot = true
    effects.push({ type: 'take-snapshot', id: snapshot.id })
  }

  onSnapshotTaken(id: SnapshotId, voters: readonly Voter[] | null): void {
    const node = this.#node
    this.#isTakingSnapshot = false
    node.log.restartFrom(id, voters)
    node.syncedEnd = id.endOffset
    node.committedTo = Math.max(node.committedTo, id.endOffset)
  }

  onSnapshotRefused(): void {
    this.#isTakingSnapshot = false
  }

  /** Commits records that a majority has, once they are on this disk, too. */
  advance({ highWatermark }: Follower): void {
    this.#node.commit(Math.min(highWatermark, this.#node.syncedEnd))
  }

  /** The leader has taken note of this node, or is too old to. */
  onIntroduced(role: Follower, error: ErrorCode): void {
    role.isIntroduced ||= error === ErrorCode.None || error === ErrorCode.UnsupportedVersion
  }

  /** What this node asks of the leader for itself; null if nothing. */
  #ownChange({ isIntroduced, hasAll }: Follower): Pick<ChangeVotersRequest, 'change' | 'voter'> | null {
    const { log, self, options } = this.#node
    const { endpoints } = options
    const voter = { ...self, endpoints }
    const own = log.voters.find((each) => isSameReplica(each, self))
    this.#hadVote ||= own !== undefined
    if (own !== undefined) {
      // Another version of millrace may have run here.
      const isOtherwise = own.kraftVersions !== undefined || !isSameEndpoints(own.endpoints, endpoints)
      return (log.hasDynamicVoters ? isOtherwise : !isIntroduced) ? { change: 'update', voter } : null
    }
    if (!options.joinsByItself || !log.hasDynamicVoters || this.#hadVote || !hasAll) return null
    const before = log.voters.find(({ id }) => id === self.id)
    if (before === undefined) return { change: 'add', voter }
    // It had this node's address, so it runs no more: its disk was replaced.
    return isSameEndpoints(before.endpoints, endpoints) ? { change: 'remove', voter: before } : null
  }

  #request(): FetchRequest {
    const { self, epoch, log, committedTo: highWatermark, options } = this.#node
    const { endOffset: offset, lastEpoch } = log
    const { fetchWaitMsMax: waitMs } = options.times
    return { type: 'fetch', epoch, replica: self, offset, lastEpoch, highWatermark, waitMs }
  }

  /** The logs differ behind `endOffset`, where the leader's records of `epoch` end, or earlier. */
  #cut(epoch: number, endOffset: number): void {
    const node = this.#node
    const own = node.log.endOf(epoch)
    const to = Math.min(own.epoch === epoch ? Math.min(own.endOffset, endOffset) : own.endOffset, node.log.endOffset)
    if (to < node.committedTo) {
      node.fail(`the leader wants records cut from ${to} on, but they are committed up to ${node.committedTo}`)
      return
    }
    node.log.truncateTo(to)
    node.syncedEnd = Math.min(node.syncedEnd, to)
    node.effects.push({ type: 'truncate', to })
  }

  #beginSnapshot(role: Follower, id: SnapshotId): void {
    role.snapshot = { id, position: 0 }
    this.#node.effects.push({ type: 'begin-snapshot', id })
  }

  /** Takes a batch of a fetch that was asked for in this epoch: a later one is of a leader that nobody here knows yet. */
  #append(batch: LogBatch): boolean {
    const { log, epoch, effects } = this.#node
    if (batch.baseOffset !== log.endOffset || batch.epoch < log.lastEpoch || batch.epoch > epoch) return false
    log.append(batch)
    effects.push({ type: 'append', batch })
    return true
  }
}
