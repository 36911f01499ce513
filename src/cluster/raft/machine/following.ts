// A follower fetches from its leader, and fsyncs the records before it fetches more. Pure.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type {
  ChangeVotersRequest,
  FetchRequest,
  FetchResponse,
  FetchSnapshotResponse,
  LogBatch,
} from './quorum-messages.ts'
import type { QuorumNode } from './quorum-node.ts'
import { isSameEndpoints, isSameReplica, type Voter, WRONG_ADDRESS } from './replicas.ts'
import type { Follower } from './roles.ts'
import type { SnapshotId } from './snapshot-id.ts'

const SNAPSHOT_PIECE_BYTES_MAX = 1 << 20

export class Following {
  readonly #node: QuorumNode
  /** The driver is replacing the log with a snapshot. */
  #isLoadingSnapshot = false
  /** This node had a vote at this offset, by a voter set that a snapshot has dropped; -1 if it had none. */
  #droppedVoteOffset: number

  constructor(node: QuorumNode) {
    this.#node = node
    this.#droppedVoteOffset = node.options.hadVote ? 0 : -1
  }

  /**
   * A node that has had a vote does not join again by itself, because an operator has taken that vote. An operator who
   * takes back the removal of its broker wants it back, so only the votes since then count.
   */
  get hadVote(): boolean {
    const { log, self } = this.#node
    return this.#droppedVoteOffset > this.#leavingUntil || log.hasHadVoter(self, this.#leavingUntil)
  }

  get #leavingUntil(): number {
    return this.#node.options.leavingUntil?.() ?? -1
  }

  begin(hadGivenUp: boolean): Follower {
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
    return { type: 'follower', deadlineMs, hadGivenUp, ...known }
  }

  run(role: Follower): void {
    this.#askLeader(role)
    // A new leader announces itself only to the voters. An observer that waited for a frozen one would learn it late.
    if (role.hadGivenUp && !role.hasFetched && !this.#node.isVoter) this.fetchFromAny()
  }

  #askLeader(role: Follower): void {
    const node = this.#node
    const { snapshot } = role
    if (this.#isLoadingSnapshot || node.isWriting) return
    const leader = { id: node.leaderId, endpoints: node.leaderEndpoints }
    // The leader does not respond. Another node may know a new one.
    if (node.requests.isBackingOff(leader.id, node.nowMs)) {
      this.fetchFromAny()
      return
    }
    if (!node.requests.isFree(leader.id, node.nowMs)) return
    const change = role.hasFetched && node.nowMs >= role.updateAtMs ? this.#neededChange(role) : null
    if (change !== null) {
      role.updateAtMs = node.nowMs + node.options.times.fetchTimeoutMs
      node.send(leader, { type: 'change-voters', ...change, epoch: node.epoch, respondsAtOnce: true })
    }
    if (snapshot === null) {
      node.send(leader, this.#request())
      return
    }
    const { id, position } = snapshot
    const { epoch, self: replica } = node
    node.send(leader, { type: 'fetch-snapshot', epoch, replica, id, position, bytesMax: SNAPSHOT_PIECE_BYTES_MAX })
  }

  /**
   * Sends a fetch to any node, since every response names the leader. An observer asks all at once, because a frozen
   * one would hold it up until its request times out.
   */
  fetchFromAny(): void {
    const node = this.#node
    if (this.#isLoadingSnapshot || node.isWriting) return
    const { requests, nowMs, options, otherVoters } = node
    const destinations = [...otherVoters, ...options.bootstrap]
    const free = destinations.filter(({ id }) => requests.isFree(id, nowMs))
    if (!node.isVoter) {
      for (const destination of free) node.send(destination, this.#request())
      return
    }

    const isFetching = destinations.some(({ id }) => !requests.isFree(id, nowMs) && !requests.isBackingOff(id, nowMs))
    if (free.length > 0 && !isFetching) node.send(free[Math.floor(options.chance() * free.length)]!, this.#request())
  }

  onFetched(role: Follower, response: FetchResponse): void {
    role.deadlineMs = this.#node.silenceDeadlineMs()
    role.hasFetched = true
    // The request's offset showed that, and the leader remembers it.
    role.hasAll = role.highWatermark > 0 && this.#node.log.endOffset >= role.highWatermark
    if (response.diverging !== null) {
      this.#truncate(response.diverging.epoch, response.diverging.endOffset)
      return
    }
    if (response.snapshot !== null) {
      this.#beginSnapshot(role, response.snapshot)
      return
    }
    const rejected = response.batches.findIndex((batch) => !this.#append(batch))
    // An immediate retry would get the same batches.
    if (rejected === 0) this.#node.requests.backOff(this.#node.leaderId, this.#node.nowMs)
    // The leader rejects a change of the voters until the last one is committed, so this is the moment to ask again.
    const votersOffset = Math.max(0, this.#node.log.votersOffset)
    if (role.highWatermark <= votersOffset && votersOffset < response.highWatermark) role.updateAtMs = 0
    role.highWatermark = response.highWatermark
    this.advance(role)
  }

  onSnapshotFetched(role: Follower, { id, position, size, bytes }: FetchSnapshotResponse): void {
    role.deadlineMs = this.#node.silenceDeadlineMs()
    const { snapshot } = role
    // The leader has a newer snapshot meanwhile, or none. The next fetch finds that out.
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
    this.#isLoadingSnapshot = true
    effects.push({ type: 'load-snapshot', id: snapshot.id })
  }

  onSnapshotLoaded(id: SnapshotId, voters: readonly Voter[] | null): void {
    const node = this.#node
    this.#isLoadingSnapshot = false
    if (this.hadVote) this.#droppedVoteOffset = node.log.endOffset
    node.log.truncateFully(id, voters)
    node.syncedEnd = id.endOffset
    node.committedTo = Math.max(node.committedTo, id.endOffset)
  }

  onSnapshotRejected(): void {
    this.#isLoadingSnapshot = false
  }

  /** Commits the records that a majority has, once they are on this disk too. */
  advance({ highWatermark }: Follower): void {
    const node = this.#node
    node.commit(Math.min(highWatermark, node.syncedEnd))
    // A leader names a high watermark only once it covers all that earlier leaders have committed.
    if (node.hasLostLog && highWatermark > 0 && node.syncedEnd >= highWatermark) {
      node.hasLostLog = false
      node.effects.push({ type: 'caught-up' })
    }
  }

  /** The leader has accepted this node's UpdateRaftVoter, or is too old to know that API. */
  onIntroduced(role: Follower, error: ErrorCode): void {
    if (error === ErrorCode.None || error === WRONG_ADDRESS) this.#node.isAddressRefused = error === WRONG_ADDRESS
    role.isIntroduced ||= error === ErrorCode.None || error === ErrorCode.UnsupportedVersion
  }

  /** Returns the voter change that this node needs for itself, or null. */
  #neededChange({ isIntroduced, hasAll }: Follower): Pick<ChangeVotersRequest, 'change' | 'voter'> | null {
    const { log, self, options } = this.#node
    const { endpoints } = options
    const voter = { ...self, endpoints }
    const local = log.voters.find((each) => isSameReplica(each, self))
    if (local !== undefined) {
      // Another version of millrace may have registered this voter.
      const isOutdated = local.kraftVersions !== undefined || !isSameEndpoints(local.endpoints, endpoints)
      return (log.hasDynamicVoters ? isOutdated : !isIntroduced) ? { change: 'update', voter } : null
    }
    if (!options.joinsByItself || !log.hasDynamicVoters || !hasAll) return null
    if (this.hadVote || this.#leavingUntil === Number.POSITIVE_INFINITY) return null
    const before = log.voters.find(({ id }) => id === self.id)
    if (before === undefined) return { change: 'add', voter }
    // The old voter had this node's address, so it no longer runs: its disk was replaced.
    return isSameEndpoints(before.endpoints, endpoints) ? { change: 'remove', voter: before } : null
  }

  #request(): FetchRequest {
    const { self, epoch, log, committedTo: highWatermark, options } = this.#node
    const { endOffset: offset, lastEpoch } = log
    const { fetchWaitMsMax: waitMs } = options.times
    return { type: 'fetch', epoch, replica: self, offset, lastEpoch, highWatermark, waitMs }
  }

  /** Truncates a log that diverges at or before `endOffset`, where the leader's records of `epoch` end. */
  #truncate(epoch: number, endOffset: number): void {
    const node = this.#node
    const local = node.log.endOf(epoch)
    const to = Math.min(
      local.epoch === epoch ? Math.min(local.endOffset, endOffset) : local.endOffset,
      node.log.endOffset,
    )
    if (to < node.committedTo) {
      node.fail(`the leader wants the log truncated to ${to}, but it is committed up to ${node.committedTo}`)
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

  /**
   * Appends a fetched batch. A batch of a later epoch than the fetch is rejected, since this node does not know its
   * leader yet.
   */
  #append(batch: LogBatch): boolean {
    const { log, epoch, effects } = this.#node
    if (batch.baseOffset !== log.endOffset || batch.epoch < log.lastEpoch || batch.epoch > epoch) return false
    log.append(batch)
    effects.push({ type: 'append', batch })
    return true
  }
}
