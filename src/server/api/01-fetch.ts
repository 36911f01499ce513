// Fetch (key 1), versions 4-18: record batches from an offset on, waiting until there is enough.
//
// All partitions are read in parallel, each on the shard that owns it. If that yields less than `minBytes`, the call
// watches them all (nothing polls) and reads again when one grows or the wait ends. Records are sent from where they
// are, in memory or in files, and are held until they have been sent. In a fetch session only partitions with changes
// are read: see fetch-session.ts.
//
// A request with a newer leader epoch than the local metadata waits for that metadata, because a new leader may get
// requests before it knows that it leads.
//
// An idle follower's fetch waits far beyond its `maxWaitMs` if the follower allows that. Such a follower interrupts the
// wait with another request when it has something to say: see server/shard/replica/replica-fetcher.ts.
//
// A fetch that finds its quota exhausted gets an empty response at once, and its session's partitions stay due.
//
//   v7   sessions (KIP-227)            v9   leader epoch check    v10  zstd
//   v11  follower fetching (KIP-392)    v12  flexible, diverging epoch   v13  topic ids   v16  leader endpoint

import { LIMITS } from '../../base/config/limits.ts'
import type { Timed } from '../../base/lib/deadlines.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../base/model/acl.ts'
import { FETCH } from '../../base/model/connection-use.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { LOG_END_READER } from '../../base/model/ids.ts'
import { FETCH_TOPIC_IDS_FROM, NO_SESSION, OPENING_EPOCH, READ_COMMITTED } from '../../base/model/protocol-values.ts'
import { QuotaKey } from '../../base/model/quota.ts'
import { FetchRequest, FetchResponse, fetchApi, writeFetchResponse } from '../../base/wire/generated/01-fetch.ts'
import type { Writer } from '../../base/wire/writer.ts'
import { partitionOf } from '../../cluster/metadata/topics.ts'
import type { Quotas } from '../../cluster/quota/quotas.ts'
import type { Authorizer } from '../../cluster/security/authorizer.ts'
import { type FetchIsolation, HIGH_WATERMARK, LOG_END, TXN_COMMITTED } from '../../storage/log/read/commit-limit.ts'
import { Call } from './call.ts'
import type { CallPool } from './call-pool.ts'
import type { FetchPart, PartOwner } from './fetch-part.ts'
import { FetchParts, type PartsContext } from './fetch-parts.ts'
import { countResponse, fillResponse, type ResponseContext } from './fetch-response.ts'
import type { Gate } from './gate.ts'
import { leaderEpochError } from './leader-error.ts'
import { LEADER, nearestReplica } from './replica-selector.ts'

const FOLLOWERS_SERVE_FROM = 11
/** As the size limit of a read: return only the partition's offsets, because the response is full. */
export const OFFSETS_ONLY = -1
/** The memory that one partition takes in the call and in the response. */
const PART_BYTES = 512
/**
 * How long a follower's fetch waits for records when its only news is a higher high watermark. On a busy partition
 * records arrive within this time; without the wait the follower would fetch twice as often.
 */
const COMMIT_NEWS_MS = 5
/**
 * How long a follower's fetch waits although other partitions wait for their turn, if none of its own has progressed.
 * Replicas that may not join their ISRs yet are never idle, and would otherwise be fetched without a pause.
 */
const BACKLOG_WAIT_MS = 10
/** The limit on the slices of one response, so that it always fits into one flush. */
export const RESPONSE_ROWS_MAX = 3072

export interface FetchContext extends PartsContext, ResponseContext {
  readonly nodeId: number
  /** The limit on the records in one response (fetch.max.bytes). */
  readonly fetchBytesMax: number
  /** Consumers are sent to a replica in their own rack. */
  readonly selectsByRack: boolean
  /** How long a fetch waits for metadata that its client already has. It is 0 on a single node. */
  readonly metadataWaitMsMax: number
  /** The longest wait of a follower that cannot interrupt its fetch, whatever its request says. */
  readonly followerWaitMsMax: number
  /**
   * Reads up to `bytesMax` of the partition, or OFFSETS_ONLY. Then calls `call.onRead(part)` once, possibly before this
   * returns.
   */
  read(part: FetchPart, bytesMax: number): void
  /** Calls `call.wake()` when there is newer metadata, until `unawaitMetadata`. */
  awaitMetadata(call: FetchCall): void
  unawaitMetadata(call: FetchCall): void
  /** Schedules `call.resume()` for later in this tick. */
  resumeLater(call: FetchCall): void
  /** Schedules `call.onDeadline()` for `call.deadlineMs`. */
  addDeadline(call: FetchCall): void
  removeDeadline(call: FetchCall): void
  /** Releases the hold on the part's bytes. */
  release(part: FetchPart): void
}

type State = 'idle' | 'reading' | 'waiting' | 'complete'

export class FetchCall extends Call implements Timed, PartOwner {
  override readonly lendsRecords = true
  readonly request = new FetchRequest()
  readonly #response = new FetchResponse()
  readonly #pool: CallPool<FetchCall>
  readonly #authorizer: Authorizer
  readonly #quotas: Quotas
  readonly #parts = new FetchParts(this)
  #context!: FetchContext
  #state: State = 'idle'
  #pendingReads = 0
  #isLastRead = false
  /**
   * The deadline until which an empty response waits for written records to be committed; -1 before that wait begins.
   */
  #commitDeadlineMs = -1
  /** The deadlines of the wait for records (the request's max_wait_ms) and of the wait for metadata. */
  #waitDeadlineMs = 0
  #metadataDeadlineMs = 0
  /** The deadline that takes the place of `#waitDeadlineMs` while all partitions are idle. */
  #idleDeadlineMs = 0
  /** The request has a newer leader epoch for some partition than the local metadata. */
  #isAhead = false
  /** The deadline after which a follower gets new high watermarks without records; -1 while there are none. */
  #commitNewsDeadlineMs = -1
  /** The connection has closed: the call ends as soon as no read is in flight. */
  #isCancelled = false
  /** Another broker repairs its replica from this one, which need not be the leader. */
  #readsToLogEnd = false
  /** The follower's broker id; -1 for a consumer. */
  replicaId = -1
  deadlineMs = 0
  heapIndex = -1

  constructor(pool: CallPool<FetchCall>, gate: Gate) {
    super()
    this.#pool = pool
    this.#authorizer = gate.authorizerOf(fetchApi.key)
    this.#quotas = gate.quotas
  }

  /** Whether topics are identified by id rather than by name. */
  get usesTopicIds(): boolean {
    return this.apiVersion >= FETCH_TOPIC_IDS_FROM
  }

  get isolation(): FetchIsolation {
    if (this.replicaId >= 0 || this.#readsToLogEnd) return LOG_END
    return this.request.isolationLevel === READ_COMMITTED ? TXN_COMMITTED : HIGH_WATERMARK
  }

  /** Followers and older consumers may only fetch from the leader. */
  get mustLead(): boolean {
    return this.replicaId >= 0 || this.apiVersion < FOLLOWERS_SERVE_FROM
  }

  /** A follower that cannot interrupt its fetch lists a new partition only after the response. */
  get isPollingFollower(): boolean {
    return this.replicaId >= 0 && this.request.idleWaitMs < 0
  }

  #isInterruptible(): boolean {
    return this.replicaId >= 0 && this.request.idleWaitMs >= 0
  }

  get rackId(): string {
    return this.request.rackId
  }

  get listenerName(): string {
    return this.caller!.listenerName
  }

  /** The memory that the request's partitions will take, including those of the session that it continues. */
  partBytes({ sessions }: FetchContext): number {
    const { sessionId, sessionEpoch, topics } = this.request
    let count = sessionEpoch > OPENING_EPOCH ? sessions.partitionCountOf(sessionId) : 0
    for (let i = 0; i < topics.count; i++) count += topics.at(i).partitions.count
    return count * PART_BYTES
  }

  /** Returns `isExempt`, since the call may have ended by then. */
  start(context: FetchContext): boolean {
    this.owner!.use.kinds |= FETCH
    const { replicaId, replicaState } = this.request
    // Each version has only one of the two fields. Any negative id is a consumer.
    this.replicaId = Math.max(replicaId, replicaState.replicaId)
    const isExempt = this.replicaId >= 0 && this.#mayRead('')
    this.isExempt = isExempt
    this.#readsToLogEnd = replicaId === LOG_END_READER && this.#isFromBroker()
    this.isReplication = isExempt || this.#readsToLogEnd
    this.#begin(context)
    return isExempt
  }

  #begin(context: FetchContext): void {
    this.#context = context
    this.#response.reset()
    this.#isLastRead = this.request.maxWaitMs <= 0
    this.#commitDeadlineMs = -1
    this.#commitNewsDeadlineMs = -1
    this.#isCancelled = false
    const isOverQuota = this.#isLimited() && this.#quotas.charge(this.caller!, QuotaKey.Fetch, 0) > 0
    // Only a session that exists survives an empty response. An unproven follower gets none, since it would evict
    // consumers'.
    const error = this.#parts.begin(context, !isOverQuota && (this.replicaId < 0 || this.isExempt))
    if (error !== ErrorCode.None || isOverQuota) {
      this.#response.errorCode = error
      const { session } = this.#parts
      this.#response.sessionId = session?.id ?? NO_SESSION
      session?.advance()
      this.#parts.clear()
      this.#state = 'complete'
      this.ready()
      return
    }
    const waitMsMax = this.isPollingFollower ? context.followerWaitMsMax : LIMITS.fetchWaitMsMax
    const waitMs = Math.max(0, Math.min(this.request.maxWaitMs, waitMsMax))
    const idleWaitMs = this.#isInterruptible() ? Math.min(this.request.idleWaitMs, waitMsMax) : 0
    this.#waitDeadlineMs = context.nowMs + waitMs
    this.#idleDeadlineMs = context.nowMs + Math.max(waitMs, idleWaitMs)
    this.#metadataDeadlineMs = context.nowMs + context.metadataWaitMsMax
    this.#readAll()
  }

  /** One part has been read, and its result fields are filled in. */
  onRead(_part: FetchPart): void {
    if (--this.#pendingReads === 0) this.#evaluate()
  }

  get isWaiting(): boolean {
    return this.#state === 'waiting'
  }

  /** A watched partition has grown. A call that awaits metadata could not respond, so it does not read again. */
  onGrown(): void {
    if (!this.#isAhead) this.wake()
  }

  /** Ends a wait. The partitions are read again later in this tick. */
  wake(): void {
    if (this.#state !== 'waiting') return
    this.#stopWaiting()
    this.#context.resumeLater(this)
  }

  resume(): void {
    if (this.#isCancelled) {
      this.#end()
      return
    }
    this.#parts.takeAwake()
    this.#readAll()
  }

  onDeadline(): void {
    this.#isLastRead = true
    this.wake()
  }

  override onRequestBehind(): void {
    if (this.#isInterruptible()) this.onDeadline()
  }

  override hurry(): boolean {
    this.#commitDeadlineMs = 0
    this.#metadataDeadlineMs = 0
    this.onDeadline()
    return true
  }

  override cancel(): boolean {
    this.#isCancelled = true
    if (this.#state === 'waiting') {
      this.#stopWaiting()
      this.#context.resumeLater(this)
    }
    return true
  }

  override encode(writer: Writer): void {
    this.#response.throttleTimeMs = this.isExempt ? 0 : this.#quotas.throttleTimeMs(this.caller!, this.apiKey)
    writeFetchResponse(writer, this.apiVersion, this.#response)
    countResponse(this.#parts, this.isReplication, this.#context)
  }

  override finish(): void {
    this.#end()
  }

  #end(): void {
    for (let i = 0; i < this.#parts.count; i++) this.#context.release(this.#parts.at(i))
    this.#parts.clear()
    this.#state = 'idle'
    this.clearCall()
    this.#pool.give(this)
  }

  #readAll(): void {
    this.#state = 'reading'
    // The extra count is held until every read has started, because one may complete before the next starts.
    this.#pendingReads = 1
    this.#isAhead = false
    let bytesLeft = this.#responseBytesMax()
    let hasRead = false
    for (let i = 0; i < this.#parts.count; i++) {
      const part = this.#parts.at(i)
      part.clearResult()
      const error = this.#route(part)
      if (error !== ErrorCode.None) {
        part.fail(error)
        continue
      }
      this.#pendingReads++
      const isFull = (hasRead && bytesLeft <= 0) || part.nearestReplica !== LEADER
      this.#context.read(part, isFull ? OFFSETS_ONLY : Math.max(0, Math.min(part.bytesMax, bytesLeft)))
      part.isFirstRead = false
      bytesLeft -= part.byteLength
      if (part.byteLength > 0) hasRead = true
    }
    if (--this.#pendingReads === 0) this.#evaluate()
  }

  /** Looks up the partition again, because a topic may have been created or deleted since the last read. */
  #route(part: FetchPart): number {
    const { routes, nodeId } = this.#context
    const byId = this.usesTopicIds
    const requested = byId ? routes.topicById(part.topicId) : routes.topicByName(part.topic)
    part.route = null
    if (requested !== undefined) {
      part.foundName = requested.image.name
      if (part.member !== null) part.member.foundName = part.foundName
    } else if (part.foundName === '' && byId) return ErrorCode.UnknownTopicId
    if (!this.#mayRead(part.foundName === '' ? part.topic : part.foundName)) return ErrorCode.TopicAuthorizationFailed
    if (part.foundName === '') return ErrorCode.UnknownTopicOrPartition
    // If the topic id is gone, the name is looked up: the topic may have been recreated.
    const topic = requested ?? routes.topicByName(part.foundName)
    const image = partitionOf(topic?.image, part.partition)
    if (topic === undefined || image === undefined) return ErrorCode.UnknownTopicOrPartition
    // A recreated topic restarts its leader epochs, so the id is compared first. A broker without a replica names the
    // leader instead.
    if (requested === undefined && image.replicas.includes(nodeId)) return ErrorCode.InconsistentTopicId
    const error = leaderEpochError(image, nodeId, part.currentLeaderEpoch, this.mustLead)
    if (part.currentLeaderEpoch > image.leaderEpoch) this.#isAhead = true
    if (error !== ErrorCode.None) return error
    const isSelected = this.#context.selectsByRack && !this.mustLead && image.leader === nodeId
    if (isSelected) part.nearestReplica = nearestReplica(image, part.partition, this.#context.brokers, this)
    part.route = topic.partitions[part.partition]!
    this.visits(part.route.shard)
    return ErrorCode.None
  }

  /** Followers are other brokers: they may read every topic or none. */
  #mayRead(topic: string): boolean {
    return this.replicaId >= 0
      ? this.#isFromBroker()
      : this.#authorizer.allows(this.caller!, Operation.Read, ResourceType.Topic, topic)
  }

  #isFromBroker(): boolean {
    return this.#authorizer.allows(this.caller!, Operation.ClusterAction, ResourceType.Cluster, CLUSTER_NAME)
  }

  #evaluate(): void {
    if (this.#isCancelled) {
      this.#end()
      return
    }
    if (this.#isAhead && this.#context.nowMs < this.#metadataDeadlineMs) {
      this.#wait(this.#metadataDeadlineMs)
      this.#context.awaitMetadata(this)
      return
    }
    if (this.#parts.hasBacklog) this.#shortenWait()
    this.deadlineMs = this.#waitDeadlineMs
    const bytes = this.#trim()
    const isDue = this.#isLastRead || bytes >= Math.min(this.#minBytes(), this.#responseBytesMax())
    const hasNews = this.#hasNews() || (this.#parts.count === 0 && this.#parts.session === null)
    if (isDue && bytes === 0 && !hasNews && this.#commitDeadlineMs !== 0 && this.#parts.wakeUnsynced(this.#context)) {
      this.resume()
      return
    }
    if ((isDue && (bytes > 0 || !this.#awaitsCommit())) || hasNews) {
      this.#respond(bytes)
      return
    }
    if (this.#isInterruptible() && this.#parts.areIdle) this.deadlineMs = this.#idleDeadlineMs
    else if (this.#parts.hasCommitNews) {
      if (this.#commitNewsDeadlineMs < 0) this.#commitNewsDeadlineMs = this.#context.nowMs + COMMIT_NEWS_MS
      this.deadlineMs = Math.min(this.deadlineMs, this.#commitNewsDeadlineMs)
    }
    this.#wait(this.deadlineMs)
    this.#parts.watch(this.#context)
  }

  #shortenWait(): void {
    if (this.#parts.haveProgressed) this.#isLastRead = true
    this.#waitDeadlineMs = Math.min(this.#waitDeadlineMs, this.#context.nowMs + BACKLOG_WAIT_MS)
  }

  #wait(deadlineMs: number): void {
    this.#state = 'waiting'
    for (let i = 0; i < this.#parts.count; i++) this.#context.release(this.#parts.at(i))
    this.deadlineMs = deadlineMs
    this.#context.addDeadline(this)
  }

  /**
   * Releases the parts that do not fit into the response, since shards read without knowing of each other. Returns the
   * bytes that remain.
   */
  #trim(): number {
    const bytesMax = this.#responseBytesMax()
    let bytes = 0
    let rows = 0
    for (let i = 0; i < this.#parts.count; i++) {
      const part = this.#parts.at(i)
      const isOver = bytes + part.byteLength > bytesMax || rows + part.rows > RESPONSE_ROWS_MAX
      if (bytes > 0 && isOver) this.#context.release(part)
      bytes += part.byteLength
      rows += part.rows
    }
    return bytes
  }

  /** A follower gets any records at once, because producers are waiting for it to replicate them. */
  #minBytes(): number {
    return this.replicaId >= 0 ? Math.min(1, this.request.minBytes) : this.request.minBytes
  }

  #isLimited(): boolean {
    return !this.isExempt && this.#quotas.isActive
  }

  /** The quota may change while the call waits. */
  #responseBytesMax(): number {
    const bytesMax = Math.min(this.request.maxBytes, this.#context.fetchBytesMax)
    return this.#isLimited() ? Math.min(bytesMax, this.#quotas.burstOf(this.caller!, QuotaKey.Fetch)) : bytesMax
  }

  /**
   * An empty response implies that nothing was written. So it waits for uncommitted records: a client that produced
   * with acks=1 finds them even if its fetch does not wait.
   */
  #awaitsCommit(): boolean {
    const { nowMs } = this.#context
    for (let i = 0; i < this.#parts.count; i++) {
      if (!this.#parts.at(i).hasUncommitted) continue
      if (this.#commitDeadlineMs < 0) this.#commitDeadlineMs = nowMs + LIMITS.commitWaitMsMax
      this.deadlineMs = this.#commitDeadlineMs
      return nowMs < this.#commitDeadlineMs
    }
    return false
  }

  /**
   * An error, a diverging epoch or a preferred read replica is reported at once. So is a partial read: waiting would
   * not add to it.
   */
  #hasNews(): boolean {
    for (let i = 0; i < this.#parts.count; i++) {
      const part = this.#parts.at(i)
      if (part.byteLength > 0 && part.hasMore) return true
      if (part.error !== ErrorCode.None || part.divergingEpoch >= 0 || part.preferredReplica !== LEADER) return true
    }
    return false
  }

  #stopWaiting(): void {
    this.#state = 'reading'
    this.#context.removeDeadline(this)
    if (this.#isAhead) this.#context.unawaitMetadata(this)
    this.#parts.unwatch()
  }

  #respond(bytes: number): void {
    if (this.#isLimited()) this.#quotas.charge(this.caller!, QuotaKey.Fetch, bytes)
    this.#state = 'complete'
    fillResponse(this.#response, this.#parts, this.#context)
    this.#parts.settle(this.#context)
    this.ready()
  }
}
