// Holds a leader's state for one term: the progress of each replica, and the fetches that wait for records. Pure.
import type { FetchRequest } from './quorum-messages.ts'
import { isSameReplica, majorityEnd, majorityOf, type ReplicaKey, type Voter } from './replicas.ts'

/** A leader resigns when a majority has not fetched for 1.5 fetch timeouts, since another node may lead already. */
const QUORUM_FETCH_TIMEOUTS = 1.5
/** A voter that has not fetched for this fraction of its fetch timeout is sent BeginQuorumEpoch. */
const BEGIN_EPOCH_FETCH_TIMEOUTS = 0.5

export interface ReplicaProgress extends ReplicaKey {
  /** Everything before this offset is on the replica's disk. */
  endOffset: number
  fetchedAtMs: number
  /** The last time at which the replica had the whole log. */
  caughtUpAtMs: number
  /** The leader's log end offset at the replica's last fetch. */
  endBefore: number
}

/** Any client can claim to be a replica, so only this many are remembered. */
const REPLICAS_MAX = 10_000

interface WaitingFetch {
  readonly ticket: number
  readonly request: FetchRequest
  readonly deadlineMs: number
  /** The high watermark when the fetch began to wait. */
  readonly seen: number
}

export interface TermOptions {
  readonly self: ReplicaKey
  readonly epochStart: number
  readonly fetchTimeoutMs: number
  readonly nowMs: number
}

export class Term {
  readonly epochStart: number
  readonly #self: ReplicaKey
  readonly #fetchTimeoutMs: number
  /** The progress by node id, since a node has one replica of the log. */
  readonly #replicas = new Map<number, ReplicaProgress>()
  readonly #startedAtMs: number
  /** The time of the last BeginQuorumEpoch to each voter. */
  readonly #notifiedAtMs = new Map<number, number>()
  #waiting: WaitingFetch[] = []

  constructor({ self, epochStart, fetchTimeoutMs, nowMs }: TermOptions) {
    this.epochStart = epochStart
    this.#self = self
    this.#fetchTimeoutMs = fetchTimeoutMs
    this.#startedAtMs = nowMs
  }

  /** Notes a fetch from `offset`, while the leader's log ends at `logEnd`. */
  fetched(replica: ReplicaKey, offset: number, logEnd: number, nowMs: number): void {
    const progress = this.#progressOf(replica)
    // The replica is caught up now, or has everything that the log had at its last fetch.
    if (offset >= logEnd) progress.caughtUpAtMs = nowMs
    else if (offset >= progress.endBefore && progress.fetchedAtMs > 0) progress.caughtUpAtMs = progress.fetchedAtMs
    progress.endOffset = offset
    progress.endBefore = logEnd
    progress.fetchedAtMs = nowMs
  }

  /** Notes that the replica is alive, without its offset: it fetches a snapshot, or must truncate. */
  heard(replica: ReplicaKey, nowMs: number): void {
    this.#progressOf(replica).fetchedAtMs = nowMs
  }

  /** Returns the offset up to which a majority has the log. The leader's own disk counts like any other. */
  committedEnd(voters: readonly Voter[], syncedEnd: number): number {
    return majorityEnd(
      voters.map((voter) => {
        if (isSameReplica(voter, this.#self)) return syncedEnd
        const progress = this.#replicas.get(voter.id)
        return progress !== undefined && isSameReplica(progress, voter) ? progress.endOffset : 0
      }),
    )
  }

  /** Says whether the replica was caught up at some time after `sinceMs`. */
  wasCaughtUp(replica: ReplicaKey, sinceMs: number): boolean {
    const progress = this.#replicas.get(replica.id)
    return progress !== undefined && isSameReplica(progress, replica) && progress.caughtUpAtMs > Math.max(0, sinceMs)
  }

  /** Returns the voters, other than the leader, that have not fetched at or after `sinceMs`. */
  silentSince(voters: readonly Voter[], sinceMs: number): Voter[] {
    return voters.filter((voter) => {
      const progress = this.#replicas.get(voter.id)
      const hasFetched = progress !== undefined && isSameReplica(progress, voter) && progress.fetchedAtMs >= sinceMs
      return !hasFetched && !isSameReplica(voter, this.#self)
    })
  }

  /**
   * Only a record of this term makes the earlier ones safe, which might still be replaced although a majority has them.
   */
  proves(end: number): boolean {
    return end > this.epochStart
  }

  hasLostQuorum(voters: readonly Voter[], nowMs: number): boolean {
    return nowMs >= this.#quorumDeadlineMs(voters)
  }

  /** Returns the voters that may not know the leader, and notes that they are told now. */
  votersNeedingBeginEpoch(voters: readonly Voter[], nowMs: number): Voter[] {
    const intervalMs = this.#fetchTimeoutMs * BEGIN_EPOCH_FETCH_TIMEOUTS
    const isDue = (atMs: number | undefined) => atMs === undefined || atMs + intervalMs <= nowMs
    const silent = voters.filter(
      ({ id }) => isDue(this.#replicas.get(id)?.fetchedAtMs) && isDue(this.#notifiedAtMs.get(id)),
    )
    for (const { id } of silent) this.#notifiedAtMs.set(id, nowMs)
    return silent
  }

  wait(ticket: number, request: FetchRequest, seen: number, waitMsMax: number, nowMs: number): void {
    this.#waiting.push({ ticket, request, deadlineMs: nowMs + Math.min(request.waitMs, waitMsMax), seen })
  }

  /** Removes and returns the fetches that have new records or a new high watermark, or whose wait is over. */
  takeReady(logEnd: number, highWatermark: number, nowMs: number): WaitingFetch[] {
    const isReady = ({ request, deadlineMs, seen }: WaitingFetch) =>
      request.offset < logEnd || seen < highWatermark || deadlineMs <= nowMs
    const ready = this.#waiting.filter(isReady)
    if (ready.length > 0) this.#waiting = this.#waiting.filter((each) => !isReady(each))
    return ready
  }

  takeAll(): WaitingFetch[] {
    const all = this.#waiting
    this.#waiting = []
    return all
  }

  /** Sorts the voters, the longest log first. */
  byProgress(voters: readonly Voter[]): readonly ReplicaKey[] {
    const endOf = ({ id }: ReplicaKey) => this.#replicas.get(id)?.endOffset ?? 0
    return voters.toSorted((a, b) => endOf(b) - endOf(a))
  }

  replicas(): IterableIterator<ReplicaProgress> {
    return this.#replicas.values()
  }

  nextDeadlineMs(voters: readonly Voter[]): number {
    const intervalMs = this.#fetchTimeoutMs * BEGIN_EPOCH_FETCH_TIMEOUTS
    let next = this.#quorumDeadlineMs(voters)
    for (const { deadlineMs } of this.#waiting) next = Math.min(next, deadlineMs)
    for (const { id } of voters) {
      if (id === this.#self.id) continue
      const heardAtMs = Math.max(this.#replicas.get(id)?.fetchedAtMs ?? 0, this.#notifiedAtMs.get(id) ?? 0)
      next = Math.min(next, heardAtMs + intervalMs)
    }
    return next
  }

  /** Returns the time by which a majority must have fetched again. */
  #quorumDeadlineMs(voters: readonly Voter[]): number {
    const needed = majorityOf(voters.length) - (voters.some((voter) => isSameReplica(voter, this.#self)) ? 1 : 0)
    if (needed === 0) return Number.POSITIVE_INFINITY
    const heard = voters
      .filter((voter) => !isSameReplica(voter, this.#self))
      .map(({ id }) => Math.max(this.#startedAtMs, this.#replicas.get(id)?.fetchedAtMs ?? 0))
      .toSorted((a, b) => b - a)
    return heard[needed - 1]! + this.#fetchTimeoutMs * QUORUM_FETCH_TIMEOUTS
  }

  /** A replica with another directory id is another log, so the progress of its predecessor does not count. */
  #progressOf(replica: ReplicaKey): ReplicaProgress {
    const known = this.#replicas.get(replica.id)
    if (known !== undefined && isSameReplica(known, replica)) return known
    if (this.#replicas.size === REPLICAS_MAX && known === undefined) this.#forgetOldest()
    const progress = { ...replica, endOffset: 0, fetchedAtMs: 0, caughtUpAtMs: 0, endBefore: Number.POSITIVE_INFINITY }
    this.#replicas.set(replica.id, progress)
    return progress
  }

  #forgetOldest(): void {
    let oldest: ReplicaProgress | null = null
    for (const each of this.#replicas.values()) {
      if (oldest === null || each.fetchedAtMs < oldest.fetchedAtMs) oldest = each
    }
    if (oldest !== null) this.#replicas.delete(oldest.id)
  }
}
