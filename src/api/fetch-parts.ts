// The partitions that a fetch looks at: those that its request names or, in a session that goes on, those that have news.
//
// Owner: its call. What it has made is used again by the next request.
import { type FetchIsolation, LOG_END, LOG_END_PROMPT } from '../log/read/commit-limit.ts'
import { ErrorCode } from '../model/error-codes.ts'
import type { FetchPartition } from '../wire/generated/01-fetch.ts'
import { ROWS_KEPT_MAX } from '../wire/rows.ts'
import type { FetchCall, FetchContext } from './01-fetch.ts'
import { FetchPart } from './fetch-part.ts'
import type { FetchSession, SessionPartition } from './fetch-session.ts'
import { FINAL_EPOCH, INITIAL_EPOCH, NO_SESSION } from './fetch-sessions.ts'
import { LEADER } from './replica-selector.ts'

/** A follower's high watermark, if it does not say: the default of the field. */
const NOT_TOLD = 2 ** 63

export class FetchParts {
  readonly #call: FetchCall
  readonly #parts: FetchPart[] = []
  #count = 0
  /** Null outside of one. */
  session: FetchSession | null = null

  constructor(call: FetchCall) {
    this.#call = call
  }

  get count(): number {
    return this.#count
  }

  at(i: number): FetchPart {
    return this.#parts[i]!
  }

  /** The client has been told of every partition of the session before. */
  get isIncremental(): boolean {
    return this.session !== null && this.#call.request.sessionEpoch > INITIAL_EPOCH
  }

  /** Finds the partitions that the call asks for. Returns the error that answers the whole request, or ErrorCode.None. */
  begin({ sessions, nowMs }: FetchContext): ErrorCode {
    const { request, usesTopicIds: byId, replicaId } = this.#call
    this.#count = 0
    this.session = null
    if (request.sessionEpoch === FINAL_EPOCH || request.sessionEpoch === INITIAL_EPOCH) {
      if (request.sessionId !== NO_SESSION) sessions.remove(request.sessionId)
      const session = request.sessionEpoch === INITIAL_EPOCH ? sessions.create(byId, nowMs, replicaId >= 0) : null
      if (session === null) {
        this.#addRequested()
        return ErrorCode.None
      }
      this.#nameIn(session)
      this.session = session
      this.takeAwake(true)
      sessions.measure(session)
      // With too many partitions it is not kept.
      if (session.isClosed) this.#leaveSession()
      else this.#use(session)
      return ErrorCode.None
    }
    const session = sessions.find(request.sessionId, nowMs)
    if (session === undefined) return ErrorCode.FetchSessionIdNotFound
    const isNext = session.epoch === request.sessionEpoch && session.user === null
    if (!isNext || session.isFollower !== replicaId >= 0) return ErrorCode.InvalidFetchSessionEpoch
    if (session.byId !== byId) return ErrorCode.FetchSessionTopicIdError
    this.#updateSession(session)
    if (session.count === 0) {
      sessions.remove(session.id)
      this.#addRequested()
      return ErrorCode.None
    }
    sessions.measure(session)
    if (session.isClosed) return ErrorCode.FetchSessionIdNotFound
    this.#use(session)
    this.takeAwake(true)
    return ErrorCode.None
  }

  /** A follower that consumers read from could be told of a new high watermark. */
  get hasCommitNews(): boolean {
    if (!this.isIncremental) return false
    for (let i = 0; i < this.#count; i++) {
      const { readerKind, member, highWatermark } = this.#parts[i]!
      if (readerKind === LOG_END_PROMPT && member!.sentHighWatermark !== highWatermark) return true
    }
    return false
  }

  /** Adds the partitions of the session that have news. `isFirstRead`: the request has not waited. */
  takeAwake(isFirstRead = false): void {
    if (this.session === null) return
    const { awake } = this.session
    for (let i = 0; i < awake.count; i++) if (!awake.at(i).isGone) this.#addMember(awake.at(i), isFirstRead)
    awake.clear()
  }

  /**
   * Wakes partitions that may have records which are not committed because they wait for a sync. Returns whether there are such, for
   * `takeAwake`.
   */
  wakeUnsynced(context: FetchContext): boolean {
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

  /** Has the call told when a partition grows. In a session that goes on, those of which nothing is new leave the call. */
  watch(context: FetchContext): void {
    const { isIncremental } = this
    let kept = 0
    for (let i = 0; i < this.#count; i++) {
      const part = this.#parts[i]!
      const { member } = part
      if (isIncremental && part.mayRest && !part.isWorthSending) member!.isAwake = false
      else {
        this.#parts[i] = this.#parts[kept]!
        this.#parts[kept++] = part
      }
      // It would be told at once. It is looked at again when the call ends its wait.
      if (part.isHeldBack) continue
      if (member !== null) watchFor(member, part, context)
      else if (this.#call.isWaiting) context.watch(part)
    }
    for (let i = kept; i < this.#count; i++) release(this.#parts[i]!)
    this.#count = kept
    if (isIncremental && this.session!.awake.count > 0) this.#call.onGrown()
  }

  /** The call does not wait any more. Partitions of a session go on watching. */
  unwatch(): void {
    for (let i = 0; i < this.#count; i++) if (this.#parts[i]!.member === null) this.#parts[i]!.unwatch()
  }

  /** The answer is put together. Partitions of which nothing is new rest. The next answer has those last that this one has records of. */
  settle(context: FetchContext): void {
    if (this.session === null) return
    this.#giveBack(false, context)
    this.#giveBack(true, context)
    this.session.user = null
  }

  /** Lets go of routes and members, and of the session if there was no answer. The bytes were released before. */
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

  #giveBack(hasRecords: boolean, context: FetchContext | null): void {
    const session = this.session!
    for (let i = 0; i < this.#count; i++) {
      const part = this.#parts[i]!
      const { member } = part
      if (member === null || part.byteLength > 0 !== hasRecords) continue
      if (part.mayRest && context !== null && !session.isClosed) {
        member.isAwake = false
        watchFor(member, part, context)
      } else session.awake.push(member)
    }
  }

  /** The session gets the partitions that the request names. The last mention of a partition counts. */
  #nameIn(session: FetchSession): void {
    const { topics } = this.#call.request
    for (let i = 0; i < topics.count; i++) {
      const { topic, topicId, partitions } = topics.at(i)
      for (let j = 0; j < partitions.count; j++) {
        const asked = partitions.at(j)
        const member = session.find(topic, topicId, asked.partition) ?? session.add(topic, topicId, asked.partition)
        this.#remember(member, asked)
        session.wake(member)
      }
    }
  }

  #updateSession(session: FetchSession): void {
    this.#nameIn(session)
    const { forgottenTopicsData } = this.#call.request
    // Last: what is named in both goes.
    for (let i = 0; i < forgottenTopicsData.count; i++) {
      const { topic, topicId, partitions } = forgottenTopicsData.at(i)
      for (const partition of partitions) session.remove(topic, topicId, partition)
    }
  }

  // --- parts --------------------------------------------------------------------------------------------------------

  /** Outside of a session: what the request names, in its order. */
  #addRequested(): void {
    const { topics } = this.#call.request
    for (let i = 0; i < topics.count; i++) {
      const { topic, topicId, partitions } = topics.at(i)
      for (let j = 0; j < partitions.count; j++) {
        const asked = partitions.at(j)
        const part = this.#addPart(topic, topicId, asked.partition, true)
        part.fetchOffset = asked.fetchOffset
        part.bytesMax = asked.partitionMaxBytes
        part.currentLeaderEpoch = asked.currentLeaderEpoch
        part.lastFetchedEpoch = asked.lastFetchedEpoch
        part.replicaLogStartOffset = asked.logStartOffset
        part.readerKind = this.#readerKindOf(asked)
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
    if (this.session!.isFollower) part.readerKind = member.readerKind
  }

  #remember(member: SessionPartition, asked: FetchPartition): void {
    member.fetchOffset = asked.fetchOffset
    member.bytesMax = asked.partitionMaxBytes
    // A follower takes no answer to what it asked in another epoch: it is told again how far the partition is committed.
    if (asked.currentLeaderEpoch !== member.currentLeaderEpoch) member.mustSend = true
    member.currentLeaderEpoch = asked.currentLeaderEpoch
    member.lastFetchedEpoch = asked.lastFetchedEpoch
    member.replicaLogStartOffset = asked.logStartOffset
    const readerKind = this.#readerKindOf(asked)
    if (member.readerKind === readerKind) return
    // Another event wakes it.
    member.unwatch()
    member.readerKind = readerKind
  }

  /** A follower that consumers read from says which high watermark it knows. */
  #readerKindOf({ highWatermark }: FetchPartition): FetchIsolation {
    const { readerKind } = this.#call
    return readerKind === LOG_END && highWatermark < NOT_TOLD ? LOG_END_PROMPT : readerKind
  }

  #addPart(topic: string, topicId: string, partition: number, isFirstRead: boolean): FetchPart {
    if (this.#count === this.#parts.length) this.#parts.push(new FetchPart(this.#call))
    const part = this.#parts[this.#count++]!
    part.topic = topic
    part.topicId = topicId
    part.partition = partition
    part.foundName = ''
    part.readerKind = this.#call.readerKind
    part.mustLead = this.#call.mustLead
    part.nearestReplica = LEADER
    part.member = null
    part.isFirstRead = isFirstRead
    part.rows = 0
    return part
  }
}

function release(part: FetchPart): void {
  part.route = null
  part.member = null
}

/** A watch of before is as good: nothing has happened since. */
function watchFor(member: SessionPartition, part: FetchPart, context: FetchContext): void {
  if (member.isWatching) return
  member.route = part.route
  member.readerKind = part.readerKind
  member.mustLead = part.mustLead
  member.highWatermark = part.highWatermark
  member.changeCount = part.changeCount
  context.watch(member)
}
