// A leader's term: how far each replica is, which voters are heard, and the fetches that wait for news. Pure.
import type { FetchRequest } from './quorum-messages.ts'
import { isSameReplica, majorityEnd, majorityOf, type ReplicaKey, type Voter } from './replicas.ts'

/** A leader that a majority has not asked for records for 1.5 fetch timeouts resigns: another may lead already. */
const QUORUM_FETCH_TIMEOUTS = 1.5
/** A follower that has asked for nothing for so long a part of its fetch timeout is told that there is a leader. */
const VOICELESS_FETCH_TIMEOUTS = 0.5

export interface ReplicaProgress extends ReplicaKey {
  /** Everything before this is on its disk. */
  endOffset: number
  fetchedAtMs: number
  /** When it last had all that there was. */
  caughtUpAtMs: number
  /** Where the log ended at its last fetch. */
  endBefore: number
}

/** Whoever speaks the protocol can name itself: only so many are remembered. */
const REPLICAS_MAX = 10_000

interface WaitingFetch {
  readonly ticket: number
  readonly request: FetchRequest
  readonly deadlineMs: number
  /** The high watermark when it began to wait. */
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
  /** By node: it has one replica of the log. */
  readonly #replicas = new Map<number, ReplicaProgress>()
  readonly #startedAtMs: number
  /** When each voter was told of the leader. */
  readonly #toldAtMs = new Map<number, number>()
  #waiting: WaitingFetch[] = []

  constructor({ self, epochStart, fetchTimeoutMs, nowMs }: TermOptions) {
    this.epochStart = epochStart
    this.#self = self
    this.#fetchTimeoutMs = fetchTimeoutMs
    this.#startedAtMs = nowMs
  }

  /** The replica asks for what begins at `offset`, in a log that ends at `logEnd`. */
  fetched(replica: ReplicaKey, offset: number, logEnd: number, nowMs: number): void {
    const progress = this.#progressOf(replica)
    // It had everything that there was at its last fetch.
    if (offset >= logEnd) progress.caughtUpAtMs = nowMs
    else if (offset >= progress.endBefore && progress.fetchedAtMs > 0) progress.caughtUpAtMs = progress.fetchedAtMs
    progress.endOffset = offset
    progress.endBefore = logEnd
    progress.fetchedAtMs = nowMs
  }

  /** The replica lives, and its log says nothing: it takes a snapshot, or must cut. */
  heard(replica: ReplicaKey, nowMs: number): void {
    this.#progressOf(replica).fetchedAtMs = nowMs
  }

  /** Before this, a majority has everything. The leader's own disk counts like any other. */
  committedEnd(voters: readonly Voter[], syncedEnd: number): number {
    return majorityEnd(
      voters.map((voter) => {
        if (isSameReplica(voter, this.#self)) return syncedEnd
        const progress = this.#replicas.get(voter.id)
        return progress !== undefined && isSameReplica(progress, voter) ? progress.endOffset : 0
      }),
    )
  }

  /** Whether the replica has had all of the log since `sinceMs`. */
  wasCaughtUp(replica: ReplicaKey, sinceMs: number): boolean {
    const progress = this.#replicas.get(replica.id)
    return progress !== undefined && isSameReplica(progress, replica) && progress.caughtUpAtMs > Math.max(0, sinceMs)
  }

  /** Only a record of this term makes those before it safe: they might still be replaced though a majority has them. */
  proves(end: number): boolean {
    return end > this.epochStart
  }

  hasLostQuorum(voters: readonly Voter[], nowMs: number): boolean {
    return nowMs >= this.#quorumDeadlineMs(voters)
  }

  /** Voters that may not know that there is a leader. They are told once in a while. */
  takeVoiceless(voters: readonly Voter[], nowMs: number): Voter[] {
    const pauseMs = this.#fetchTimeoutMs * VOICELESS_FETCH_TIMEOUTS
    const isDue = (atMs: number | undefined) => atMs === undefined || atMs + pauseMs <= nowMs
    const voiceless = voters.filter(
      ({ id }) => isDue(this.#replicas.get(id)?.fetchedAtMs) && isDue(this.#toldAtMs.get(id)),
    )
    for (const { id } of voiceless) this.#toldAtMs.set(id, nowMs)
    return voiceless
  }

  wait(ticket: number, request: FetchRequest, seen: number, waitMsMax: number, nowMs: number): void {
    this.#waiting.push({ ticket, request, deadlineMs: nowMs + Math.min(request.waitMs, waitMsMax), seen })
  }

  /** The fetches that there is news for, or whose time is up. */
  takeAnswerable(logEnd: number, highWatermark: number, nowMs: number): WaitingFetch[] {
    const isAnswerable = ({ request, deadlineMs, seen }: WaitingFetch) =>
      request.offset < logEnd || seen < highWatermark || deadlineMs <= nowMs
    const answerable = this.#waiting.filter(isAnswerable)
    if (answerable.length > 0) this.#waiting = this.#waiting.filter((each) => !isAnswerable(each))
    return answerable
  }

  takeAll(): WaitingFetch[] {
    const all = this.#waiting
    this.#waiting = []
    return all
  }

  /** The replica that has most of the log first. */
  byProgress(voters: readonly Voter[]): readonly ReplicaKey[] {
    const endOf = ({ id }: ReplicaKey) => this.#replicas.get(id)?.endOffset ?? 0
    return voters.toSorted((a, b) => endOf(b) - endOf(a))
  }

  replicas(): IterableIterator<ReplicaProgress> {
    return this.#replicas.values()
  }

  nextDeadlineMs(voters: readonly Voter[]): number {
    const pauseMs = this.#fetchTimeoutMs * VOICELESS_FETCH_TIMEOUTS
    let next = this.#quorumDeadlineMs(voters)
    for (const { deadlineMs } of this.#waiting) next = Math.min(next, deadlineMs)
    for (const { id } of voters) {
      if (id === this.#self.id) continue
      const heardAtMs = Math.max(this.#replicas.get(id)?.fetchedAtMs ?? 0, this.#toldAtMs.get(id) ?? 0)
      next = Math.min(next, heardAtMs + pauseMs)
    }
    return next
  }

  /** Till when a majority must have been heard again. */
  #quorumDeadlineMs(voters: readonly Voter[]): number {
    const needed = majorityOf(voters.length) - (voters.some((voter) => isSameReplica(voter, this.#self)) ? 1 : 0)
    if (needed === 0) return Number.POSITIVE_INFINITY
    const heard = voters
      .filter((voter) => !isSameReplica(voter, this.#self))
      .map(({ id }) => Math.max(this.#startedAtMs, this.#replicas.get(id)?.fetchedAtMs ?? 0))
      .toSorted((a, b) => b - a)
    return heard[needed - 1]! + this.#fetchTimeoutMs * QUORUM_FETCH_TIMEOUTS
  }

  /** A replica with another directory is another log: what the one before had does not count for it. */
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
