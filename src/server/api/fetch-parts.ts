// The partitions that a fetch reads: those that its request names or, in an incremental fetch, those with changes.
//
// Owner: its call. The parts are reused by the next request.

import { LIMITS } from '../../base/config/limits.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { CLOSING_EPOCH, OPENING_EPOCH } from '../../base/model/protocol-values.ts'
import type { FetchPartition } from '../../base/wire/generated/01-fetch.ts'
import { ROWS_KEPT_MAX } from '../../base/wire/rows.ts'
import { type FetchIsolation, LOG_END, LOG_END_PROMPT } from '../../storage/log/read/commit-limit.ts'
import { FetchPart, type PartOwner } from './fetch-part.ts'
import type { FetchSession, SessionPartition } from './fetch-session.ts'
import type { FetchSessions } from './fetch-sessions.ts'
import type { PartitionWatcher } from './partition-watcher.ts'
import { LEADER } from './replica-selector.ts'

/** The default of a follower's high_watermark field, which means that it sent none. */
const NO_HIGH_WATERMARK = 2 ** 63

export interface PartsContext {
  readonly sessions: FetchSessions
  readonly nowMs: number
  /** Calls `watcher.onGrown()` when its partition has more than it has seen, until `watcher.unwatch()`. */
  watch(watcher: PartitionWatcher): void
  /** How many batches all shards have appended. */
  appendedBatches(): number
  /** Whether the partition may have records that are uncommitted only until an fsync completes. */
  mayAwaitSync(watcher: PartitionWatcher): boolean
}

export class FetchParts {
  readonly #call: PartOwner
  readonly #parts: FetchPart[] = []
  #count = 0
  /** Null without a session. */
  session: FetchSession | null = null
  /** A follower's session has more partitions with changes than one fetch reads. The rest wait for the next fetch. */
  hasBacklog = false

  constructor(call: PartOwner) {
    this.#call = call
  }

  get count(): number {
    return this.#count
  }

  at(i: number): FetchPart {
    return this.#parts[i]!
  }

  /** The client has had a full response for the session before. */
  get isIncremental(): boolean {
    return this.session !== null && this.#call.request.sessionEpoch > OPENING_EPOCH
  }

  /** Finds the partitions of the request. Returns the error for the whole request, or ErrorCode.None. */
  begin({ sessions, nowMs }: PartsContext, mayCreateSession: boolean): ErrorCode {
    const { request, usesTopicIds: byId, replicaId } = this.#call
    const { principal } = this.#call.caller!
    this.#count = 0
    this.session = null
    this.hasBacklog = false
    if (request.sessionEpoch === CLOSING_EPOCH || request.sessionEpoch === OPENING_EPOCH) {
      const replaced = sessions.find(request.sessionId, principal, nowMs)
      if (replaced !== undefined) sessions.remove(replaced)
      const isNew = request.sessionEpoch === OPENING_EPOCH && mayCreateSession
      const session = isNew ? sessions.create(principal, byId, nowMs, replicaId >= 0) : null
      if (session === null) {
        this.#addRequested()
        return ErrorCode.None
      }
      // A follower sends a full fetch after it has reconnected, so its session is of no use without its connection.
      if (session.isFollower) this.#call.owner!.ownSession(closerOf(sessions, session))
      this.#addToSession(session)
      this.session = session
      this.takeAwake(true)
      sessions.measure(session)
      // A session with too many partitions is not cached.
      if (session.isClosed) this.#leaveSession()
      else this.#use(session)
      return ErrorCode.None
    }
    const session = sessions.find(request.sessionId, principal, nowMs)
    if (session === undefined) return ErrorCode.FetchSessionIdNotFound
    const isNext = session.epoch === request.sessionEpoch && session.user === null
    if (!isNext || session.isFollower !== replicaId >= 0) return ErrorCode.InvalidFetchSessionEpoch
    if (session.byId !== byId) return ErrorCode.FetchSessionTopicIdError
    this.#updateSession(session)
    if (session.count === 0) {
      sessions.remove(session)
      this.#addRequested()
      return ErrorCode.None
    }
    sessions.measure(session)
    if (session.isClosed) return ErrorCode.FetchSessionIdNotFound
    this.#use(session)
    this.takeAwake(true)
    return ErrorCode.None
  }

  /** Whether the response would be empty, and every partition of the session would wake the call if that changed. */
  get areIdle(): boolean {
    if (!this.isIncremental) return false
    for (let i = 0; i < this.#count; i++) if (!this.#parts[i]!.isIdle) return false
    return true
  }

  /** Whether there is a new high watermark for a follower that serves consumers. */
  get hasCommitNews(): boolean {
    if (!this.isIncremental) return false
    for (let i = 0; i < this.#count; i++) {
      const { isolation, member, highWatermark } = this.#parts[i]!
      if (isolation === LOG_END_PROMPT && member!.sentHighWatermark !== highWatermark) return true
    }
    return false
  }

  /** Adds the session partitions that have changes. `isFirstRead` is true before the request has waited. */
  takeAwake(isFirstRead = false): void {
    if (this.session === null || this.hasBacklog) return
    const { awake, isFollower } = this.session
    const countMax = isFollower && this.isIncremental ? LIMITS.replicaFetchPartitionsMax : Number.POSITIVE_INFINITY
    let taken = 0
    for (; taken < awake.count && this.#count < countMax; taken++) {
      if (!awake.at(taken).isGone) this.#addMember(awake.at(taken), isFirstRead)
    }
    awake.removeFirst(taken)
    this.hasBacklog = awake.count > 0
  }

  /** Whether some partition has become idle or has something to tell, so that the next fetch would differ. */
  get haveProgressed(): boolean {
    for (let i = 0; i < this.#count; i++) if (this.#parts[i]!.mayIdle || this.#parts[i]!.isWorthSending) return true
    return false
  }

  /**
   * Wakes the partitions that may have records which are uncommitted only until an fsync completes. Returns whether
   * `takeAwake` has any to add.
   */
  wakeUnsynced(context: PartsContext): boolean {
    const { session } = this
    if (session === null || session.isFollower || !this.isIncremental) return false
    const appended = context.appendedBatches()
    if (appended === session.appendsSeen) return false
    session.appendsSeen = appended
    for (const member of session.partitions()) {
      if (!member.isAwake && context.mayAwaitSync(member)) session.wake(member)
    }
    return session.awake.count > 0
  }

  /** Makes the call wake when a partition grows. In an incremental fetch, unchanged partitions leave the call. */
  watch(context: PartsContext): void {
    const { isIncremental } = this
    let kept = 0
    for (let i = 0; i < this.#count; i++) {
      const part = this.#parts[i]!
      const { member } = part
      if (isIncremental && part.isIdle) member!.isAwake = false
      else {
        this.#parts[i] = this.#parts[kept]!
        this.#parts[kept++] = part
      }
      // A watch would fire at once. The partition is read again when the wait ends.
      if (part.isThrottled) continue
      if (member !== null) watchFor(member, part, context)
      else if (this.#call.isWaiting) context.watch(part)
    }
    for (let i = kept; i < this.#count; i++) release(this.#parts[i]!)
    this.#count = kept
    if (isIncremental && !this.hasBacklog && this.session!.awake.count > 0) this.#call.onGrown()
  }

  /** The call has stopped waiting. Session partitions keep watching. */
  unwatch(): void {
    for (let i = 0; i < this.#count; i++) if (this.#parts[i]!.member === null) this.#parts[i]!.unwatch()
  }

  /**
   * The response is complete, and unchanged partitions become idle. For fairness, those with records go last in the
   * next response.
   */
  settle(context: PartsContext): void {
    if (this.session === null) return
    this.#giveBack(false, context)
    this.#giveBack(true, context)
    this.session.user = null
  }

  /**
   * Drops routes and session entries, and frees the session if there was no response. The bytes have been released
   * already.
   */
  clear(): void {
    if (this.session !== null && this.session.user === this.#call) {
      this.#giveBack(false, null)
      this.session.user = null
    }
    for (let i = 0; i < this.#count; i++) release(this.#parts[i]!)
    this.#count = 0
    this.session = null
    if (this.#parts.length > ROWS_KEPT_MAX) this.#parts.length = ROWS_KEPT_MAX
  }

  // --- sessions -----------------------------------------------------------------------------------------------------

  #use(session: FetchSession): void {
    this.session = session
    session.user = this.#call
    this.#call.owner!.pin()
  }

  #leaveSession(): void {
    this.session = null
    for (let i = 0; i < this.#count; i++) this.#parts[i]!.member = null
  }

  #giveBack(hasRecords: boolean, context: PartsContext | null): void {
    const session = this.session!
    for (let i = 0; i < this.#count; i++) {
      const part = this.#parts[i]!
      const { member } = part
      if (member === null || part.byteLength > 0 !== hasRecords) continue
      if (part.mayIdle && context !== null && !session.isClosed) {
        member.isAwake = false
        watchFor(member, part, context)
      } else session.awake.push(member)
    }
  }

  /** Adds the partitions of the request to the session. If a partition is named twice, the last entry counts. */
  #addToSession(session: FetchSession): void {
    const { topics } = this.#call.request
    for (let i = 0; i < topics.count; i++) {
      const { topic, topicId, partitions } = topics.at(i)
      for (let j = 0; j < partitions.count; j++) {
        const requested = partitions.at(j)
        const member =
          session.find(topic, topicId, requested.partition) ?? session.add(topic, topicId, requested.partition)
        this.#remember(member, requested)
        session.wake(member)
      }
    }
  }

  #updateSession(session: FetchSession): void {
    this.#addToSession(session)
    const { forgottenTopicsData } = this.#call.request
    // Forgotten partitions come last, so a partition in both lists is removed.
    for (let i = 0; i < forgottenTopicsData.count; i++) {
      const { topic, topicId, partitions } = forgottenTopicsData.at(i)
      for (const partition of partitions) session.remove(topic, topicId, partition)
    }
  }

  // --- parts --------------------------------------------------------------------------------------------------------

  /** Without a session, the parts are the partitions of the request, in its order. */
  #addRequested(): void {
    const { topics } = this.#call.request
    for (let i = 0; i < topics.count; i++) {
      const { topic, topicId, partitions } = topics.at(i)
      for (let j = 0; j < partitions.count; j++) {
        const requested = partitions.at(j)
        const part = this.#addPart(topic, topicId, requested.partition, true)
        part.fetchOffset = requested.fetchOffset
        part.bytesMax = requested.partitionMaxBytes
        part.currentLeaderEpoch = requested.currentLeaderEpoch
        part.lastFetchedEpoch = requested.lastFetchedEpoch
        part.replicaLogStartOffset = requested.logStartOffset
        part.isolation = this.#readerKindOf(requested)
      }
    }
  }

  #addMember(member: SessionPartition, isFirstRead: boolean): void {
    const part = this.#addPart(member.topic, member.topicId, member.partition, isFirstRead)
    part.fetchOffset = member.fetchOffset
    part.bytesMax = member.bytesMax
    part.currentLeaderEpoch = member.currentLeaderEpoch
    part.lastFetchedEpoch = member.lastFetchedEpoch
    part.replicaLogStartOffset = member.replicaLogStartOffset
    part.foundName = member.foundName
    part.member = member
    if (this.session!.isFollower) part.isolation = member.isolation
  }

  #remember(member: SessionPartition, requested: FetchPartition): void {
    member.fetchOffset = requested.fetchOffset
    member.bytesMax = requested.partitionMaxBytes
    // A follower ignores the response to a request from another epoch, so it needs the high watermark again.
    if (requested.currentLeaderEpoch !== member.currentLeaderEpoch) member.mustSend = true
    member.currentLeaderEpoch = requested.currentLeaderEpoch
    member.lastFetchedEpoch = requested.lastFetchedEpoch
    member.replicaLogStartOffset = requested.logStartOffset
    const isolation = this.#readerKindOf(requested)
    if (member.isolation === isolation) return
    // The new isolation waits for a different event.
    member.unwatch()
    member.isolation = isolation
  }

  /** A follower that serves consumers sends the high watermark that it knows. */
  #readerKindOf({ highWatermark }: FetchPartition): FetchIsolation {
    const { isolation } = this.#call
    return isolation === LOG_END && highWatermark < NO_HIGH_WATERMARK ? LOG_END_PROMPT : isolation
  }

  #addPart(topic: string, topicId: string, partition: number, isFirstRead: boolean): FetchPart {
    if (this.#count === this.#parts.length) this.#parts.push(new FetchPart(this.#call))
    const part = this.#parts[this.#count++]!
    part.topic = topic
    part.topicId = topicId
    part.partition = partition
    part.foundName = ''
    part.isolation = this.#call.isolation
    part.mustLead = this.#call.mustLead
    part.nearestReplica = LEADER
    part.member = null
    part.isFirstRead = isFirstRead
    part.rows = 0
    return part
  }
}

/** A closure within `begin` would make each fetch allocate its variables. */
function closerOf(sessions: FetchSessions, session: FetchSession): () => void {
  return () => sessions.remove(session)
}

function release(part: FetchPart): void {
  part.route = null
  part.member = null
}

/** An existing watch is still valid, because it has not fired. */
function watchFor(member: SessionPartition, part: FetchPart, context: PartsContext): void {
  if (member.isWatching) return
  member.route = part.route
  member.isolation = part.isolation
  member.mustLead = part.mustLead
  member.highWatermark = part.highWatermark
  member.changeCount = part.changeCount
  context.watch(member)
}
