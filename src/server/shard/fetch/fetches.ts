// Runs the Fetch requests of this shard's connections, whichever shards own their partitions. cross-shard-fetches.ts is
// the other side.
//
// Owner: the shard.

import { LIMITS } from '../../../base/config/limits.ts'
import { Deadlines } from '../../../base/lib/deadlines.ts'
import { List } from '../../../base/lib/list.ts'
import { Pool } from '../../../base/lib/pool.ts'
import { forEachAborted, releaseSlices } from '../../../base/memory/slices.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { COUNTER, type Counters, type TotalCounters } from '../../../base/observe/counters.ts'
import type { BrokersImage } from '../../../cluster/metadata/brokers.ts'
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { awaitsSync } from '../../../storage/log/read/commit-limit.ts'
import type { Routes } from '../../../storage/shard-storage/routes.ts'
import type { FetchCall, FetchContext } from '../../api/01-fetch.ts'
import type { FetchPart } from '../../api/fetch-part.ts'
import type { FetchSessions } from '../../api/fetch-sessions.ts'
import type { PartitionWatcher, RemoteWatch } from '../../api/partition-watcher.ts'
import { FetchMessage, FetchResponseMessage } from '../cross-shard/messages/fetch.ts'
import { WatchCancel, WatchMessage } from '../cross-shard/messages/watch.ts'
import type { Requester } from '../cross-shard/shard-channels.ts'
import type { ShardCore } from '../shard-core.ts'
import { type PartitionReads, takeTable } from './partition-reads.ts'

export interface FetchesOptions extends ShardCore {
  sessions: FetchSessions
  fetchBytesMax: number
  selectsByRack: boolean
  metadataWaitMsMax: number
  reads: PartitionReads
  allCounters: Pick<TotalCounters, 'get'>
  /** Schedules a tick, because a file read completes outside of one. */
  wake: () => void
}

/** For this long after this broker has become a partition's leader, its followers may be about to fetch it. */
const FOLLOWERS_COME_MS = 1000
/**
 * Followers of Apache Kafka cannot interrupt a fetch. Theirs wait no longer than this meanwhile, because only their
 * next request can list the partition.
 */
const COMING_WAIT_MS = 20

export class Fetches implements FetchContext, ImageListener {
  readonly #options: FetchesOptions
  readonly routes: Routes
  readonly counters: Counters
  readonly brokers: BrokersImage
  readonly sessions: FetchSessions
  readonly nodeId: number
  readonly fetchBytesMax: number
  readonly selectsByRack: boolean
  readonly metadataWaitMsMax: number
  readonly #fetch = new FetchMessage()
  readonly #fetchResult = new FetchResponseMessage()
  readonly #watch = new WatchMessage()
  readonly #cancel = new WatchCancel()
  readonly #deadlines = new Deadlines<FetchCall>()
  #resuming = new List<FetchCall>()
  /** This list and `#resuming` swap on each tick. */
  #resumed = new List<FetchCall>()
  /** The fetches whose clients have newer metadata than this shard. */
  readonly #awaitingMetadata = new Set<FetchCall>()
  /** The waiting fetches of followers that cannot interrupt them. */
  readonly #pollingFetches = new Set<FetchCall>()
  #followersComeUntilMs = Number.NEGATIVE_INFINITY
  readonly #crossShardReads: Pool<CrossShardRead> = new Pool(() => new CrossShardRead(this))
  readonly #watching: Pool<CrossShardWatch> = new Pool(() => new CrossShardWatch(this))
  nowMs = 0

  constructor(options: FetchesOptions) {
    this.#options = options
    this.routes = options.routes
    this.counters = options.counters
    this.brokers = options.brokers
    this.sessions = options.sessions
    this.nodeId = options.nodeId
    this.fetchBytesMax = options.fetchBytesMax
    this.selectsByRack = options.selectsByRack
    this.metadataWaitMsMax = options.metadataWaitMsMax
  }

  nextDeadlineMs(): number {
    return this.#deadlines.nextMs()
  }

  get followerWaitMsMax(): number {
    return this.nowMs < this.#followersComeUntilMs ? COMING_WAIT_MS : LIMITS.fetchWaitMsMax
  }

  partitionAdded(topic: TopicImage, partition: number): void {
    if (topic.partitions[partition]!.replicas.length > 1) this.partitionChanged(topic, partition)
  }

  /**
   * Ends the waits of polling followers when this broker leads the partition: each has one fetch in flight, and only
   * the next can list it.
   */
  partitionChanged({ partitions }: TopicImage, partition: number): void {
    if (partitions[partition]!.leader !== this.nodeId) return
    this.#followersComeUntilMs = this.nowMs + FOLLOWERS_COME_MS
    for (const call of this.#pollingFetches) call.onDeadline()
  }

  /** An idle partition is never read, so its consumer would not learn that it has lost its right. */
  aclsChanged(): void {
    this.sessions.wakeAll()
  }

  /** Ends the waits that have timed out, and resumes the fetches whose partitions have grown. It runs once a tick. */
  run(): void {
    for (let call = this.#deadlines.popDue(this.nowMs); call !== undefined; call = this.#deadlines.popDue(this.nowMs)) {
      call.onDeadline()
    }
    // A fetch that must be resumed again waits for the next tick, because only a tick can free memory for its response.
    const due = this.#resuming
    this.#resuming = this.#resumed
    this.#resumed = due
    for (let i = 0; i < due.count; i++) due.at(i).resume()
    due.clear()
  }

  read(part: FetchPart, bytesMax: number): void {
    const route = part.route!
    const { shardIndex, channels, reads, metadataVersion } = this.#options
    if (route.shard === shardIndex) {
      part.tableArena = shardIndex
      if (reads.read(route, part, bytesMax, part)) this.#onRead(part, bytesMax, shardIndex)
      else this.#readFile(part, route.log!, bytesMax)
      return
    }
    this.#options.counters.add(COUNTER.peerFetches, 1)
    const remote = this.#crossShardReads.take()
    remote.part = part
    remote.bytesMax = bytesMax
    remote.shard = route.shard
    const request = this.#fetch
    request.ticket = channels.issueTicket(route.shard, remote)
    request.handle = route.handle
    request.metadataVersion = metadataVersion()
    request.fetchOffset = part.fetchOffset
    request.bytesMax = bytesMax
    request.currentLeaderEpoch = part.currentLeaderEpoch
    request.lastFetchedEpoch = part.lastFetchedEpoch
    request.isolation = part.isolation
    request.mustLead = part.mustLead
    request.isFirstRead = part.isFirstRead
    request.replicaId = part.replicaId
    request.replicaEpoch = part.replicaEpoch
    request.replicaLogStartOffset = part.replicaLogStartOffset
    channels.request(route.shard, request)
  }

  watch(watcher: PartitionWatcher): void {
    const { route, isolation, mustLead, highWatermark, changeCount, fetchOffset } = watcher
    if (route === null) return
    const { shardIndex, channels, reads, metadataVersion } = this.#options
    if (route.shard === shardIndex) {
      const watchers = reads.watchersOf(route, watcher)
      if (watchers === null) watcher.onGrown()
      else watchers.add(watcher)
      return
    }
    const watching = this.#watching.take()
    watching.watcher = watcher
    watching.ticket = channels.issueTicket(route.shard, watching)
    watching.shard = route.shard
    watcher.remoteWatch = watching
    const request = this.#watch
    request.ticket = watching.ticket
    request.handle = route.handle
    request.metadataVersion = metadataVersion()
    request.highWatermark = highWatermark
    request.changeCount = changeCount
    request.isolation = isolation
    request.mustLead = mustLead
    request.fetchOffset = fetchOffset
    channels.send(route.shard, request)
  }

  cancelWatch({ ticket, shard }: CrossShardWatch): void {
    const { channels, metadataVersion } = this.#options
    this.#cancel.ticket = ticket
    this.#cancel.metadataVersion = metadataVersion()
    channels.send(shard, this.#cancel)
  }

  appendedBatches(): number {
    return this.#options.allCounters.get(COUNTER.appendedBatches)
  }

  /** For another shard's partition this is unknown without a read, so the result is true. */
  mayAwaitSync({ route }: PartitionWatcher): boolean {
    if (route === null || route.shard !== this.#options.shardIndex) return route !== null
    return route.log !== null && awaitsSync(route.log)
  }

  awaitMetadata(call: FetchCall): void {
    this.#awaitingMetadata.add(call)
  }

  unawaitMetadata(call: FetchCall): void {
    this.#awaitingMetadata.delete(call)
  }

  onMetadataApplied(): void {
    for (const call of this.#awaitingMetadata) call.wake()
  }

  /** Whether a partition, a timeout or a cancellation has queued a fetch since the last `run`. */
  get hasMore(): boolean {
    return this.#resuming.count > 0
  }

  resumeLater(call: FetchCall): void {
    this.#resuming.push(call)
  }

  addDeadline(call: FetchCall): void {
    this.#deadlines.add(call)
    if (call.isPollingFollower) this.#pollingFetches.add(call)
  }

  removeDeadline(call: FetchCall): void {
    this.#deadlines.remove(call)
    if (call.isPollingFollower) this.#pollingFetches.delete(call)
  }

  forEachAborted(
    { tableArena, tableOffset, rows }: FetchPart,
    onAborted: (producerId: number, firstOffset: number) => void,
  ): void {
    forEachAborted(this.#options.arenas[tableArena]!, tableOffset, rows, onAborted)
  }

  release(part: FetchPart): void {
    if (part.rows > 0) {
      const { arenas, holds } = this.#options
      releaseSlices(arenas, holds, part.tableArena, part.tableOffset, part.rows)
    }
    part.rows = 0
    part.hasAborted = false
    part.byteLength = 0
  }

  onReadResult(remote: CrossShardRead, words: Int32Array, at: number): void {
    const part = remote.part!
    const result = this.#fetchResult.read(words, at)
    part.error = result.error
    part.highWatermark = result.highWatermark
    part.lastStableOffset = result.lastStableOffset
    part.logStartOffset = result.logStartOffset
    part.changeCount = result.changeCount
    part.tableArena = remote.shard
    part.tableOffset = result.tableOffset
    part.rows = result.rows
    part.hasAborted = result.hasAborted
    part.byteLength = result.byteLength
    part.divergingEpoch = result.divergingEpoch
    part.divergingEndOffset = result.divergingEndOffset
    part.hasMore = result.hasMore
    part.hasUncommitted = result.hasUncommitted
    part.mayIdle = result.mayIdle
    part.isThrottled = result.isThrottled
    const { bytesMax, shard } = remote
    remote.part = null
    this.#crossShardReads.give(remote)
    this.#onRead(part, bytesMax, shard)
  }

  onWatchResult(watching: CrossShardWatch): void {
    const { watcher } = watching
    watching.watcher = null
    this.#watching.give(watching)
    if (watcher === null) return
    watcher.remoteWatch = null
    watcher.onGrown()
  }

  /** A partition that has left `shard`, or is leaving it, is read again on its new shard. The client sees no error. */
  #onRead(part: FetchPart, bytesMax: number, shard: number): void {
    const { moved, shard: shardNow } = part.route!
    if (part.error !== ErrorCode.NotLeaderOrFollower || (moved === null && shardNow === shard)) part.call.onRead(part)
    else {
      part.clearResult()
      // If the partition is deleted by then, the read returns that error.
      ;(moved ?? Promise.resolve()).then(() => this.read(part, bytesMax))
    }
  }

  #readFile(part: FetchPart, log: PartitionLog, bytesMax: number): void {
    const { reads, wake } = this.#options
    reads
      .readFile(log, part.fetchOffset, bytesMax, part.isolation, part.replicaId, (tables) => takeTable(part, tables))
      .catch((failure: Error) => {
        part.fail(reads.errorOf(failure, log, part.fetchOffset))
      })
      .then(() => {
        part.call.onRead(part)
        wake()
      })
  }
}

/** A read in flight on another shard. */
class CrossShardRead implements Requester {
  readonly #owner: Fetches
  part: FetchPart | null = null
  bytesMax = 0
  shard = 0

  constructor(owner: Fetches) {
    this.#owner = owner
  }

  onResponse(words: Int32Array, at: number): void {
    this.#owner.onReadResult(this, words, at)
  }
}

/** A watch on another shard. It gets exactly one result, even if it was cancelled. */
class CrossShardWatch implements Requester, RemoteWatch {
  readonly #owner: Fetches
  /** Null once cancelled. */
  watcher: PartitionWatcher | null = null
  ticket = 0
  shard = 0

  constructor(owner: Fetches) {
    this.#owner = owner
  }

  onResponse(): void {
    this.#owner.onWatchResult(this)
  }

  cancel(): void {
    this.watcher!.remoteWatch = null
    this.watcher = null
    this.#owner.cancelWatch(this)
  }
}
