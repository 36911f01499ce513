// Fetch (key 1), versions 4-18: record batches from an offset on, waiting until there is enough.
//
// Every partition is read at once, on the shard that owns it; if that is not `minBytes` the call watches them all (no
// polling) and reads again when one grows or the time is up. Bytes are answered from where they lie, in memory or in
// files, and held until they have left. Of a session only the partitions are read that have news: see fetch-session.ts.
//
// Whoever knows a newer leader epoch than the metadata here waits for that: a new leader may be asked before it knows that it leads.
//
//   v7   sessions (KIP-227)            v9   leader epoch check    v10  zstd
//   v11  followers answer (KIP-392)    v12  flexible, diverging epoch   v13  topic ids   v16  leader endpoint
import { LIMITS } from '../config/limits.ts'
import type { Timed } from '../lib/deadlines.ts'
import { type FetchIsolation, HIGH_WATERMARK, LOG_END, TXN_COMMITTED } from '../log/read/commit-limit.ts'
import type { BrokersImage } from '../metadata/brokers.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../security/authorizer.ts'
import type { Routes } from '../storage/routes.ts'
import { FetchRequest, FetchResponse, writeFetchResponse } from '../wire/generated/01-fetch.ts'
import type { Writer } from '../wire/writer.ts'
import { Call } from './call.ts'
import type { CallPool } from './call-pool.ts'
import type { FetchPart } from './fetch-part.ts'
import { FetchParts } from './fetch-parts.ts'
import { fillResponse } from './fetch-response.ts'
import type { SessionUser } from './fetch-session.ts'
import { type FetchSessions, INITIAL_EPOCH } from './fetch-sessions.ts'
import type { Gate } from './gate.ts'
import { READ_COMMITTED } from './isolation-level.ts'
import { leaderEpochError } from './leader-error.ts'
import type { PartitionWatcher } from './partition-watcher.ts'
import { LEADER, nearestReplica } from './replica-selector.ts'

const ZSTD_FROM = 10
const FOLLOWERS_SERVE_FROM = 11
const TOPIC_IDS_FROM = 13
/** Of a read: only how far the partition goes, for the answer is full. */
export const OFFSETS_ONLY = -1
/** What a partition takes here and in the answer. */
const PART_BYTES = 512
/**
 * How long a follower's fetch waits for records when it could be told of a new high watermark only: on a busy partition records come first,
 * and it would fetch twice as often.
 */
const COMMIT_NEWS_MS = 5
/** Slices of one answer, so that it always fits a flush. */
const ROWS_AN_ANSWER = 3072

export interface FetchContext {
  readonly routes: Routes
  readonly brokers: BrokersImage
  readonly sessions: FetchSessions
  readonly nodeId: number
  readonly nowMs: number
  /** The most one answer may carry (fetch.max.bytes). */
  readonly fetchBytesMax: number
  /** Consumers are sent to a replica in their own rack. */
  readonly selectsByRack: boolean
  /** How long a fetch waits for metadata that its client knows already; 0 where there is none but ours. */
  readonly metadataWaitMsMax: number
  /** How long the fetch of another broker waits at most, whatever it asks for. */
  readonly followerWaitMsMax: number
  /** Reads the part, or OFFSETS_ONLY; then `call.onRead(part)`, once, perhaps before this returns. */
  read(part: FetchPart, bytesMax: number): void
  /** Calls `watcher.onGrown()` when the watcher's partition has more for it than it has seen, until `watcher.unwatch()`. */
  watch(watcher: PartitionWatcher): void
  /** How many batches all shards have appended. */
  appendedBatches(): number
  /** Whether the partition may have records that are not committed only because they wait for a sync. */
  mayAwaitSync(watcher: PartitionWatcher): boolean
  /** Calls `call.onGrown()` when there is newer metadata, until `unawaitMetadata`. */
  awaitMetadata(call: FetchCall): void
  unawaitMetadata(call: FetchCall): void
  /** Has `call.resume()` called later in this tick. */
  resumeLater(call: FetchCall): void
  /** Has `call.onDeadline()` called at `call.deadlineMs`. */
  addDeadline(call: FetchCall): void
  removeDeadline(call: FetchCall): void
  /** Calls `onAborted` with each aborted transaction that the part's records may be of, in the order of their markers. */
  forEachAborted(part: FetchPart, onAborted: (producerId: number, firstOffset: number) => void): void
  /** Gives the hold on the part's bytes back. */
  release(part: FetchPart): void
}

type State = 'idle' | 'reading' | 'waiting' | 'answered'

export class FetchCall extends Call implements Timed, SessionUser {
  override readonly lendsRecords = true
  readonly request = new FetchRequest()
  readonly #response = new FetchResponse()
  readonly #pool: CallPool<FetchCall>
  readonly #gate: Gate
  readonly #parts = new FetchParts(this)
  #context!: FetchContext
  #state: State = 'idle'
  #pendingReads = 0
  #isLastRead = false
  /** Till when the answer waits for records that are written and not committed, rather than have none; -1: it does not yet. */
  #commitDeadlineMs = -1
  /** Till when it waits for records at the latest, as its client asked; and for metadata. */
  #answerByMs = 0
  #metadataByMs = 0
  /** A partition has a newer leader epoch than metadata says here: a new leader may be asked before it knows that it leads. */
  #isAhead = false
  /** Till when it waits for records rather than tell a follower of new high watermarks only; -1: there are none. */
  #commitNewsByMs = -1
  /** Its connection is gone: end as soon as no read is under way. */
  #isCancelled = false
  /** The broker that follows; -1 for a consumer. */
  replicaId = -1
  deadlineMs = 0
  heapIndex = -1

  constructor(pool: CallPool<FetchCall>, gate: Gate) {
    super()
    this.#pool = pool
    this.#gate = gate
  }

  get takesZstd(): boolean {
    return this.apiVersion >= ZSTD_FROM
  }

  /** Whether topics go by id or by name. */
  get usesTopicIds(): boolean {
    return this.apiVersion >= TOPIC_IDS_FROM
  }

  get readerKind(): FetchIsolation {
    if (this.replicaId >= 0) return LOG_END
    return this.request.isolationLevel === READ_COMMITTED ? TXN_COMMITTED : HIGH_WATERMARK
  }

  /** Brokers that follow, and older consumers, ask leaders only. */
  get mustLead(): boolean {
    return this.replicaId >= 0 || this.apiVersion < FOLLOWERS_SERVE_FROM
  }

  get rackId(): string {
    return this.request.rackId
  }

  get listenerName(): string {
    return this.caller!.listenerName
  }

  /** What the parts of the request will take, with those of the session that it goes on with. */
  partBytes({ sessions }: FetchContext): number {
    const { sessionId, sessionEpoch, topics } = this.request
    let count = sessionEpoch > INITIAL_EPOCH ? sessions.partitionCountOf(sessionId) : 0
    for (let i = 0; i < topics.count; i++) count += topics.at(i).partitions.count
    return count * PART_BYTES
  }

  start(context: FetchContext): void {
    const { replicaId, replicaState } = this.request
    // Only one of the fields is there, by version. All numbers below zero are clients.
    this.replicaId = Math.max(replicaId, replicaState.replicaId)
    this.#context = context
    this.#response.reset()
    this.#isLastRead = this.request.maxWaitMs <= 0
    this.#commitDeadlineMs = -1
    this.#commitNewsByMs = -1
    this.#isCancelled = false
    const error = this.#parts.begin(context)
    if (error !== ErrorCode.None) {
      this.#response.errorCode = error
      this.#state = 'answered'
      this.ready()
      return
    }
    const waitMsMax = this.replicaId >= 0 ? context.followerWaitMsMax : LIMITS.fetchWaitMsMax
    this.#answerByMs = context.nowMs + Math.max(0, Math.min(this.request.maxWaitMs, waitMsMax))
    this.#metadataByMs = context.nowMs + context.metadataWaitMsMax
    this.#readAll()
  }

  /** A read of one part is done: its answer fields are filled in. */
  onRead(_part: FetchPart): void {
    if (--this.#pendingReads === 0) this.#evaluate()
  }

  get isWaiting(): boolean {
    return this.#state === 'waiting'
  }

  /** A watched partition has grown. */
  onGrown(): void {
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
    this.onGrown()
  }

  override hurry(): boolean {
    this.#commitDeadlineMs = 0
    this.#metadataByMs = 0
    this.onDeadline()
    return true
  }

  /** The connection is gone. */
  override cancel(): boolean {
    this.#isCancelled = true
    if (this.#state === 'waiting') {
      this.#stopWaiting()
      this.#context.resumeLater(this)
    }
    return true
  }

  override encode(writer: Writer): void {
    this.#response.throttleTimeMs = this.#gate.throttleTimeMs(this.caller!, this.apiKey)
    writeFetchResponse(writer, this.apiVersion, this.#response)
  }

  /** The bytes have left, or never will. */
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
    // Held until every part is asked: a read may be done before the next is looked at.
    this.#pendingReads = 1
    this.#isAhead = false
    let bytesLeft = this.#answerBytesMax()
    let hasRead = false
    for (let i = 0; i < this.#parts.count; i++) {
      const part = this.#parts.at(i)
      part.clearAnswer()
      const error = this.#route(part)
      if (error !== ErrorCode.None) {
        part.refuse(error)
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

  /** Finds the partition anew: a topic may have come or gone since the last read. */
  #route(part: FetchPart): number {
    const { routes, nodeId } = this.#context
    const byId = this.usesTopicIds
    const asked = byId ? routes.topicById(part.topicId) : routes.topicByName(part.topic)
    part.route = null
    if (asked !== undefined) {
      part.foundName = asked.image.name
      if (part.member !== null) part.member.foundName = part.foundName
    } else if (part.foundName === '' && byId) return ErrorCode.UnknownTopicId
    if (!this.#mayRead(part.foundName === '' ? part.topic : part.foundName)) return ErrorCode.TopicAuthorizationFailed
    if (part.foundName === '') return ErrorCode.UnknownTopicOrPartition
    // A topic that was found by its id and is gone is looked for by its name: another may have it now.
    const topic = asked ?? routes.topicByName(part.foundName)
    const image = topic?.image.partitions[part.partition]
    if (topic === undefined || image === undefined) return ErrorCode.UnknownTopicOrPartition
    // A topic that is made anew has leader epochs of its own, so its id is compared first. A node without a replica says who leads.
    if (asked === undefined && image.replicas.includes(nodeId)) return ErrorCode.InconsistentTopicId
    const refusal = leaderEpochError(image, nodeId, part.currentLeaderEpoch, this.mustLead)
    if (refusal === ErrorCode.UnknownLeaderEpoch) this.#isAhead = true
    if (refusal !== ErrorCode.None) return refusal
    const isSelected = this.#context.selectsByRack && !this.mustLead && image.leader === nodeId
    if (isSelected) part.nearestReplica = nearestReplica(image, part.partition, this.#context.brokers, this)
    part.route = topic.partitions[part.partition]!
    this.visits(part.route.shard)
    return ErrorCode.None
  }

  /** Followers are other brokers: they may read every topic or none. */
  #mayRead(topic: string): boolean {
    return this.replicaId >= 0
      ? this.#gate.authorizer.allows(this.caller!, Operation.ClusterAction, ResourceType.Cluster, CLUSTER_NAME)
      : this.#gate.authorizer.allows(this.caller!, Operation.Read, ResourceType.Topic, topic)
  }

  #evaluate(): void {
    if (this.#isCancelled) {
      this.#end()
      return
    }
    if (this.#isAhead && this.#context.nowMs < this.#metadataByMs) {
      this.#wait(this.#metadataByMs)
      this.#context.awaitMetadata(this)
      return
    }
    this.deadlineMs = this.#answerByMs
    const bytes = this.#trim()
    const isDue = this.#isLastRead || bytes >= Math.min(this.#minBytes(), this.#answerBytesMax())
    const hasNews = this.#hasNews() || (this.#parts.count === 0 && this.#parts.session === null)
    if (isDue && bytes === 0 && !hasNews && this.#commitDeadlineMs !== 0 && this.#parts.wakeUnsynced(this.#context)) {
      this.resume()
      return
    }
    if ((isDue && (bytes > 0 || !this.#awaitsCommit())) || hasNews) {
      this.#answer()
      return
    }
    if (this.#parts.hasCommitNews) {
      if (this.#commitNewsByMs < 0) this.#commitNewsByMs = this.#context.nowMs + COMMIT_NEWS_MS
      this.deadlineMs = Math.min(this.deadlineMs, this.#commitNewsByMs)
    }
    this.#wait(this.deadlineMs)
    this.#parts.watch(this.#context)
  }

  #wait(deadlineMs: number): void {
    this.#state = 'waiting'
    for (let i = 0; i < this.#parts.count; i++) this.#context.release(this.#parts.at(i))
    this.deadlineMs = deadlineMs
    this.#context.addDeadline(this)
  }

  /** Keeps what fits the answer: parts of other shards were read without knowing of each other. Returns the bytes left. */
  #trim(): number {
    const bytesMax = this.#answerBytesMax()
    let bytes = 0
    let rows = 0
    for (let i = 0; i < this.#parts.count; i++) {
      const part = this.#parts.at(i)
      const isOver = bytes + part.byteLength > bytesMax || rows + part.rows > ROWS_AN_ANSWER
      if (bytes > 0 && isOver) this.#context.release(part)
      bytes += part.byteLength
      rows += part.rows
    }
    return bytes
  }

  /** A follower gets what there is at once, for producers wait until it has that. */
  #minBytes(): number {
    return this.replicaId >= 0 ? Math.min(1, this.request.minBytes) : this.request.minBytes
  }

  #answerBytesMax(): number {
    return Math.min(this.request.maxBytes, this.#context.fetchBytesMax)
  }

  /** An answer without records says that none were written: a client with acks=1 finds its own though it waits for nothing. */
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

  /** An error, a divergence or a nearer replica is told at once; and records of which there are more: waiting would not bring them. */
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

  #answer(): void {
    this.#state = 'answered'
    fillResponse(this.#response, this.#parts, this.#context)
    this.#parts.settle(this.#context)
    this.ready()
  }
}
