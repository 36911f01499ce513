// The partitions that are fetched from one leader, and what the next Fetch request says about them.
//
// Owner: the leader's fetcher. A partition that backs off, or whose log is being changed, is suspended: it leaves the
// fetch session, so it delays no other. An incremental request lists only the partitions that have changed, which are
// marked dirty for it. Metadata may bring very many partitions at once. They wait in a queue, of which each request
// takes a part, so that no request is long and no acknowledgement waits behind them.
import { Deadlines } from '../../../base/lib/deadlines.ts'
import { List } from '../../../base/lib/list.ts'
import { Queue } from '../../../base/lib/queue.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import type { FetchPartition, FetchRequest, FetchTopic, ForgottenTopic } from '../../../base/wire/generated/01-fetch.ts'
import type { Rows } from '../../../base/wire/rows.ts'
import { backoffMs } from '../../../cluster/replication/follower.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { CopyThrottle } from './copy-throttle.ts'
import type { FollowedPartition } from './followed-partition.ts'

/**
 * The longest wait of a fetch at the leader while a log is being changed, because that log is to be fetched again soon.
 */
const CHANGE_WAIT_MS = 20
/**
 * A partition counts as being consumed for this long after a read. An active consumer returns sooner, or is waiting.
 */
const READ_MS = 1000
/** The longest time before a throttled partition is checked again. */
const THROTTLE_MS_MAX = 500
/** The limit for a partition whose disk is full. The leader may send one batch all the same (KIP-74). */
const WITHOUT_ROOM_BYTES = 1

export interface FetchedPartitionsOptions {
  /** The most bytes of one partition in a response. */
  readonly bytesMax: number
  readonly backoffMsMax: number
  /** The most partitions that one request takes from the queue, and the most that have left which it removes. */
  readonly addedMax: number
  /** Returns how long the partition is throttled; 0 if it is not. */
  readonly throttleMs: (partition: FollowedPartition) => number
  readonly copies: Pick<CopyThrottle, 'applies' | 'waitMs' | 'bytesFor'>
  /** Whether the disk has room for the partition's records. */
  readonly hasRoom: (partition: FollowedPartition) => boolean
  /** The time of this tick. */
  readonly nowMs: () => number
  /** Schedules a tick. */
  readonly wake: () => void
}

export class FetchedPartitions {
  readonly #options: FetchedPartitionsOptions
  readonly #all = new Map<PartitionRoute, FollowedPartition>()
  #suspendedCount = 0
  /** The throttled copies in the request that is being filled. */
  #copyCount = 0
  readonly #dirty = new List<FollowedPartition>()
  readonly #queue = new Queue<FollowedPartition>()
  /** The partitions that are no longer fetched from this leader, but are still in its session. */
  readonly #left = new Set<PartitionRoute>()
  /** The partitions that may have records which are not durable yet. */
  readonly #unsafe = new List<FollowedPartition>()
  readonly #backoffs = new Deadlines<FollowedPartition>()

  constructor(options: FetchedPartitionsOptions) {
    this.#options = options
  }

  get isEmpty(): boolean {
    return this.#all.size === 0
  }

  /**
   * Whether the next request may be sent. It acknowledges the records of the last response, so they must be durable.
   */
  get areReady(): boolean {
    return this.#suspendedCount < this.#all.size && this.#areSafe()
  }

  /** Whether the next request would differ from the last. */
  get haveChanged(): boolean {
    return this.#dirty.count > 0 || this.hasBacklog
  }

  /** Whether changes wait for their turn in a later request. */
  get hasBacklog(): boolean {
    return this.#queue.length + this.#left.size > 0
  }

  /** The time until the next partition is due. The request from `fill` must not wait at the leader for longer. */
  get resumeInMs(): number {
    if (this.#queue.length > 0 || this.#left.size > this.#options.addedMax) return 0
    if (this.#suspendedCount > this.#backoffs.size) return CHANGE_WAIT_MS
    return Math.max(0, Math.ceil(this.#backoffs.nextMs() - this.#options.nowMs()))
  }

  add(partition: FollowedPartition): void {
    this.#all.set(partition.route, partition)
    this.enqueue(partition)
    if (partition.openLog !== null) this.#unsafe.push(partition)
  }

  remove(partition: FollowedPartition): void {
    this.resume(partition)
    partition.isGone = true
    this.#all.delete(partition.route)
    if (partition.isInSession) this.#left.add(partition.route)
  }

  /** Makes one of the next requests list the partition. */
  enqueue(partition: FollowedPartition): void {
    if (partition.isQueued) return
    partition.isQueued = true
    this.#queue.push(partition)
  }

  /** Makes the next request list the partition, or remove it from the session. */
  markDirty(partition: FollowedPartition): void {
    if (partition.isDirty) return
    partition.isDirty = true
    this.#dirty.push(partition)
  }

  onAppended(partition: FollowedPartition): void {
    partition.failures = 0
    this.markDirty(partition)
    this.#unsafe.push(partition)
  }

  // --- suspended ----------------------------------------------------------------------------------------------------

  suspend(partition: FollowedPartition): void {
    if (partition.isSuspended) return
    partition.isSuspended = true
    this.#suspendedCount++
    this.markDirty(partition)
  }

  resume(partition: FollowedPartition): void {
    this.#backoffs.remove(partition)
    if (!partition.isSuspended) return
    partition.isSuspended = false
    this.#suspendedCount--
    this.markDirty(partition)
    this.#unsafe.push(partition)
  }

  /** Suspends the partition while its log changes. */
  suspendDuring(partition: FollowedPartition, change: Promise<void>): void {
    this.suspend(partition)
    change.then(() => {
      if (!partition.isGone) this.resume(partition)
      this.#options.wake()
    })
  }

  /** Suspends the partition after an error, for a backoff that grows with each error. */
  backOff(partition: FollowedPartition, error: number): void {
    const { nowMs, backoffMsMax } = this.#options
    partition.deadlineMs = nowMs() + backoffMs(error, partition.failures++, backoffMsMax)
    this.suspend(partition)
    this.#backoffs.add(partition)
  }

  /** Suspends a throttled partition. Operators may change the throttle at any time. */
  #throttle(partition: FollowedPartition, throttleMs: number): void {
    partition.deadlineMs = this.#options.nowMs() + Math.min(throttleMs, THROTTLE_MS_MAX)
    this.suspend(partition)
    this.#backoffs.add(partition)
  }

  /** Resumes the partitions whose backoff is over. It runs once a tick. */
  run(nowMs: number): void {
    for (let due = this.#backoffs.popDue(nowMs); due !== undefined; due = this.#backoffs.popDue(nowMs)) this.resume(due)
  }

  nextDeadlineMs(): number {
    return this.#backoffs.nextMs()
  }

  // --- the next request ---------------------------------------------------------------------------------------------

  /**
   * Adds the partitions to the request. A full request begins a session, which the next requests complete. With
   * `listsAll` it has every partition that may be fetched, for a leader that grants no session.
   */
  fill(request: FetchRequest, isFull: boolean, listsAll = false): void {
    if (isFull) this.#beginSession()
    this.#dequeue(listsAll ? Number.POSITIVE_INFINITY : this.#options.addedMax)

    this.#copyCount = 0
    for (let i = 0; i < this.#dirty.count; i++) {
      const partition = this.#dirty.at(i)
      if (partition.isGone) continue
      // A partition that has left and returned is first removed from the session. The leader does not repeat a high
      // watermark that was ignored meanwhile, and it forgets a partition that one request both lists and removes.
      if (this.#left.has(partition.route)) this.enqueue(partition)
      else this.#addTo(partition, request)
      if (partition.isInSession && !partition.mayBeFetched) forget(partition.route, request)
    }
    if (this.#left.size > 0) for (const route of this.#nextLeft()) forget(route, request)
  }

  /** Records that the request from `fill` was sent. */
  onSent(): void {
    for (let i = 0; i < this.#dirty.count; i++) {
      const partition = this.#dirty.at(i)
      partition.isDirty = false
      partition.isInSession = partition.mayBeFetched
    }
    this.#dirty.clear()
    if (this.#left.size > 0) for (const route of this.#nextLeft()) this.#left.delete(route)
  }

  #beginSession(): void {
    this.#left.clear()
    for (const partition of this.#all.values()) {
      partition.isInSession = false
      if (!partition.isDirty) this.enqueue(partition)
    }
  }

  #dequeue(countMax: number): void {
    for (let count = 0; count < countMax && this.#queue.length > 0;) {
      const partition = this.#queue.shift()!
      partition.isQueued = false
      if (partition.isGone) continue
      this.markDirty(partition)
      count++
    }
  }

  /** Yields the partitions that have left, as many as one request removes from the session. */
  *#nextLeft(): Generator<PartitionRoute> {
    let count = 0
    for (const route of this.#left) {
      if (count++ === this.#options.addedMax) return
      yield route
    }
  }

  #addTo(partition: FollowedPartition, request: FetchRequest): void {
    if (!partition.mayBeFetched) {
      // The log is still being truncated to an earlier leader's end.
      if (!partition.isSuspended) this.backOff(partition, ErrorCode.NotLeaderOrFollower)
      return
    }

    const { copies, bytesMax, hasRoom, nowMs } = this.#options
    const log = partition.openLog
    const isCopy = log !== null && copies.applies(partition)
    const throttleMs = isCopy ? copies.waitMs(partition) : this.#options.throttleMs(partition)
    if (throttleMs > 0) {
      this.#throttle(partition, throttleMs)
      return
    }

    partition.requestedEpoch = partition.leaderEpoch
    partition.requestedOffset = partition.endOffset
    partition.isRequestedWithoutRoom = !hasRoom(partition)
    const wantedBytes = isCopy ? Math.min(bytesMax, copies.bytesFor(partition, this.#copyCount++)) : bytesMax
    const requested = addPartition(partition.route, request)
    requested.currentLeaderEpoch = partition.requestedEpoch
    requested.fetchOffset = partition.requestedOffset
    requested.lastFetchedEpoch = log?.lastRecordEpoch ?? NO_EPOCH
    requested.logStartOffset = log?.logStartOffset ?? 0
    requested.partitionMaxBytes = partition.isRequestedWithoutRoom ? WITHOUT_ROOM_BYTES : wantedBytes
    if (log === null) return

    partition.isRead = !log.waits.consumers.isEmpty || nowMs() - partition.readAtMs < READ_MS
    if (partition.isRead) requested.highWatermark = log.highWatermark
  }

  #areSafe(): boolean {
    const unsafe = this.#unsafe
    for (; unsafe.count > 0; unsafe.count--) {
      const { isGone, isSuspended, isSafe, isUnavailable } = unsafe.at(unsafe.count - 1)
      if (!isSafe && !isGone && !isSuspended && !isUnavailable) return false
    }
    return true
  }
}

function addPartition(route: PartitionRoute, request: FetchRequest): FetchPartition {
  const requested = lastTopicOf(route, request.topics).partitions.add()
  requested.partition = route.partition
  return requested
}

function forget(route: PartitionRoute, request: FetchRequest): void {
  lastTopicOf(route, request.forgottenTopicsData).partitions.push(route.partition)
}

/** Returns the last of `topics`, and first adds one unless that is the route's. */
function lastTopicOf<Topic extends FetchTopic | ForgottenTopic>(route: PartitionRoute, topics: Rows<Topic>): Topic {
  const { name, topicId } = route.topic.image
  if (topics.count > 0 && topics.at(topics.count - 1).topicId === topicId) return topics.at(topics.count - 1)

  const topic = topics.add()
  topic.topic = name
  topic.topicId = topicId
  return topic
}
