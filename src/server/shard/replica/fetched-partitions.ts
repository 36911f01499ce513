// The partitions that are fetched from one leader, and what the next Fetch request says about them.
//
// Owner: the leader's fetcher. A partition that backs off, or whose log is being changed, is suspended: it leaves the
// fetch session, so it delays no other. An incremental request lists only the partitions that have changed, which are
// marked dirty for it.
import { Deadlines } from '../../../base/lib/deadlines.ts'
import { List } from '../../../base/lib/list.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { FetchRequest } from '../../../base/wire/generated/01-fetch.ts'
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
    return this.#dirty.count > 0
  }

  /** The time until the first suspended partition resumes. A fetch must not wait at the leader for longer. */
  get resumeInMs(): number {
    if (this.#suspendedCount > this.#backoffs.size) return CHANGE_WAIT_MS
    return Math.max(0, Math.ceil(this.#backoffs.nextMs() - this.#options.nowMs()))
  }

  add(partition: FollowedPartition): void {
    this.#all.set(partition.route, partition)
    this.markDirty(partition)
    this.#unsafe.push(partition)
  }

  remove(partition: FollowedPartition): void {
    this.resume(partition)
    partition.isGone = true
    this.#all.delete(partition.route)
    this.markDirty(partition)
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

  /** Adds the partitions to the request. With `isNew` it is a full request, which lists all that may be fetched. */
  fill(request: FetchRequest, isFull: boolean): void {
    this.#copyCount = 0
    if (isFull) {
      for (const partition of this.#all.values()) this.#addTo(partition, request)
      return
    }
    for (let i = 0; i < this.#dirty.count; i++) {
      const partition = this.#dirty.at(i)
      this.#addTo(partition, request)
      if (partition.isInSession && !partition.mayBeFetched && !this.#isBack(partition)) forget(partition, request)
    }
  }

  /**
   * Whether the leadership left and returned between two requests. A leader forgets a partition that a request both
   * lists and removes.
   */
  #isBack({ isGone, route }: FollowedPartition): boolean {
    return isGone && this.#all.get(route)?.mayBeFetched === true
  }

  /** Records that the request from `fill` was sent. */
  onSent(isFull: boolean): void {
    if (isFull) for (const partition of this.#all.values()) partition.isInSession = partition.mayBeFetched
    for (let i = 0; i < this.#dirty.count; i++) {
      const partition = this.#dirty.at(i)
      partition.isDirty = false
      partition.isInSession = partition.mayBeFetched
    }
    this.#dirty.clear()
  }

  #addTo(partition: FollowedPartition, request: FetchRequest): void {
    if (!partition.mayBeFetched) {
      // The log is still being truncated to an earlier leader's end.
      if (!partition.isGone && !partition.isSuspended) this.backOff(partition, ErrorCode.NotLeaderOrFollower)
      return
    }
    const { copies, bytesMax } = this.#options
    const isCopy = copies.applies(partition)
    const throttleMs = isCopy ? copies.waitMs(partition) : this.#options.throttleMs(partition)
    if (throttleMs > 0) {
      this.#throttle(partition, throttleMs)
      return
    }
    const { route, log } = partition
    const { name, topicId } = route.topic.image
    const { topics } = request
    let topic = topics.count > 0 ? topics.at(topics.count - 1) : null
    if (topic === null || topic.topicId !== topicId) {
      topic = topics.add()
      topic.topic = name
      topic.topicId = topicId
    }
    const requested = topic.partitions.add()
    requested.partition = route.partition
    requested.currentLeaderEpoch = log.partition.leaderEpoch
    requested.fetchOffset = log.endOffset
    requested.lastFetchedEpoch = log.lastRecordEpoch
    requested.logStartOffset = log.logStartOffset
    partition.isRequestedWithoutRoom = !this.#options.hasRoom(partition)
    const wantedBytes = isCopy ? Math.min(bytesMax, copies.bytesFor(partition, this.#copyCount++)) : bytesMax
    requested.partitionMaxBytes = partition.isRequestedWithoutRoom ? WITHOUT_ROOM_BYTES : wantedBytes
    partition.isRead = !log.waits.consumers.isEmpty || this.#options.nowMs() - partition.readAtMs < READ_MS
    if (partition.isRead) requested.highWatermark = log.highWatermark
    partition.requestedEpoch = log.partition.leaderEpoch
    partition.requestedOffset = log.endOffset
  }

  #areSafe(): boolean {
    const unsafe = this.#unsafe
    for (; unsafe.count > 0; unsafe.count--) {
      const { isGone, isSuspended, isSafe, log } = unsafe.at(unsafe.count - 1)
      if (!isSafe && !isGone && !isSuspended && !log.isClosed && !log.isTruncating) return false
    }
    return true
  }
}

function forget({ route }: FollowedPartition, request: FetchRequest): void {
  const topic = request.forgottenTopicsData.add()
  topic.topic = route.topic.image.name
  topic.topicId = route.topic.image.topicId
  topic.partitions.push(route.partition)
}
