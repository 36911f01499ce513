// The fetches of this shard's connections, wherever their partitions live. Other shards' fetches are in cross-shard-fetches.ts.
//
// Owner: the shard.
import type { FetchCall, FetchContext } from '../../api/01-fetch.ts'
import type { FetchPart } from '../../api/fetch-part.ts'
import type { FetchSessions } from '../../api/fetch-sessions.ts'
import type { PartitionWatcher, RemoteWatch } from '../../api/partition-watcher.ts'
import { LIMITS } from '../../config/limits.ts'
import { Deadlines } from '../../lib/deadlines.ts'
import { List } from '../../lib/list.ts'
import { Pool } from '../../lib/pool.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { awaitsSync, watchersOf } from '../../log/read/commit-limit.ts'
import type { ArenaView } from '../../memory/arena.ts'
import type { DescriptorHolds } from '../../memory/descriptor-holds.ts'
import { forEachAborted, releaseSlices } from '../../memory/slices.ts'
import type { BrokersImage } from '../../metadata/brokers.ts'
import type { ImageListener } from '../../metadata/listener.ts'
import type { TopicImage } from '../../metadata/topics.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { COUNTER, type Counters, type TotalCounters } from '../../observe/counters.ts'
import type { Routes } from '../../storage/routes.ts'
import { FetchAnswer, FetchMessage } from '../cross-shard/messages/fetch.ts'
import { WatchCancel, WatchMessage } from '../cross-shard/messages/watch.ts'
import type { Asker, ShardChannels } from '../cross-shard/shard-channels.ts'
import { hasMoved, type PartitionReads, takeTable } from './partition-reads.ts'

export interface FetchesOptions {
  shardIndex: number
  nodeId: number
  routes: Routes
  brokers: BrokersImage
  sessions: FetchSessions
  fetchBytesMax: number
  selectsByRack: boolean
  metadataWaitMsMax: number
  reads: PartitionReads
  arenas: readonly ArenaView[]
  holds: DescriptorHolds
  peers: ShardChannels
  counters: Counters
  allCounters: TotalCounters
  metadataVersion: () => number
  /** Has a tick run soon: a file read is done outside of one. */
  wake: () => void
}

/** For so long after this node has come to lead a partition, its followers may be about to ask for it. */
const FOLLOWERS_COME_MS = 1000
/** So their fetches, which name it only with the next one, do not wait longer. */
const COMING_WAIT_MS = 20

export class Fetches implements FetchContext, ImageListener {
  readonly #options: FetchesOptions
  readonly routes: Routes
  readonly brokers: BrokersImage
  readonly sessions: FetchSessions
  readonly nodeId: number
  readonly fetchBytesMax: number
  readonly selectsByRack: boolean
  readonly metadataWaitMsMax: number
  readonly #fetch = new FetchMessage()
  readonly #fetchAnswer = new FetchAnswer()
  readonly #watch = new WatchMessage()
  readonly #cancel = new WatchCancel()
  readonly #deadlines = new Deadlines<FetchCall>()
  #resuming = new List<FetchCall>()
  /** Takes turns with it. */
  #resumed = new List<FetchCall>()
  /** They know newer metadata than we do. */
  readonly #awaitingMetadata = new Set<FetchCall>()
  /** Of other brokers, while they wait. */
  readonly #ofFollowers = new Set<FetchCall>()
  #followersComeUntilMs = Number.NEGATIVE_INFINITY
  readonly #asked: Pool<AskedRead> = new Pool(() => new AskedRead(this))
  readonly #watching: Pool<AskedWatch> = new Pool(() => new AskedWatch(this))
  nowMs = 0

  constructor(options: FetchesOptions) {
    this.#options = options
    this.routes = options.routes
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

  /** A follower has one fetch under way. If this node leads the partition from now on, the next one names it. */
  partitionChanged({ partitions }: TopicImage, partition: number): void {
    if (partitions[partition]!.leader !== this.nodeId) return
    this.#followersComeUntilMs = this.nowMs + FOLLOWERS_COME_MS
    for (const call of this.#ofFollowers) call.onDeadline()
  }

  /** Ends the waits whose time is up and goes on with fetches whose partitions have grown. Once a tick. */
  run(): void {
    for (let call = this.#deadlines.popDue(this.nowMs); call !== undefined; call = this.#deadlines.popDue(this.nowMs)) {
      call.onDeadline()
    }
    // One that has to be resumed again has the next tick: if there is no memory for its answer, only that can bring some.
    const due = this.#resuming
    this.#resuming = this.#resumed
    this.#resumed = due
    for (let i = 0; i < due.count; i++) due.at(i).resume()
    due.clear()
  }

  read(part: FetchPart, bytesMax: number): void {
    const route = part.route!
    const { shardIndex, peers, reads, metadataVersion } = this.#options
    if (route.shard === shardIndex) {
      part.tableArena = shardIndex
      const log = this.routes.logOf(route)
      if (reads.read(log, part, bytesMax, part)) this.#onRead(part, bytesMax, shardIndex)
      else this.#readFile(part, log!, bytesMax)
      return
    }
    this.#options.counters.add(COUNTER.peerFetches, 1)
    const asked = this.#asked.take()
    asked.part = part
    asked.bytesMax = bytesMax
    asked.peer = route.shard
    const request = this.#fetch
    request.ticket = peers.issueTicket(asked)
    request.handle = route.handle
    request.metadataVersion = metadataVersion()
    request.fetchOffset = part.fetchOffset
    request.bytesMax = bytesMax
    request.currentLeaderEpoch = part.currentLeaderEpoch
    request.lastFetchedEpoch = part.lastFetchedEpoch
    request.takesZstd = part.takesZstd
    request.readerKind = part.readerKind
    request.mustLead = part.mustLead
    request.isFirstRead = part.isFirstRead
    request.replicaId = part.replicaId
    request.replicaEpoch = part.replicaEpoch
    request.replicaLogStartOffset = part.replicaLogStartOffset
    peers.ask(route.shard, request)
  }

  watch(watcher: PartitionWatcher): void {
    const { route, readerKind, mustLead, highWatermark, changeCount, fetchOffset } = watcher
    if (route === null) return
    const { shardIndex, peers, metadataVersion } = this.#options
    if (route.shard === shardIndex) {
      const { log } = route
      if (log === null || hasMoved(log, watcher)) watcher.onGrown()
      else watchersOf(log, readerKind).add(watcher)
      return
    }
    const watching = this.#watching.take()
    watching.watcher = watcher
    watching.ticket = peers.issueTicket(watching)
    watching.peer = route.shard
    watcher.remoteWatch = watching
    const request = this.#watch
    request.ticket = watching.ticket
    request.handle = route.handle
    request.metadataVersion = metadataVersion()
    request.highWatermark = highWatermark
    request.changeCount = changeCount
    request.readerKind = readerKind
    request.mustLead = mustLead
    request.fetchOffset = fetchOffset
    peers.tell(route.shard, request)
  }

  cancelWatch({ ticket, peer }: AskedWatch): void {
    const { peers, metadataVersion } = this.#options
    this.#cancel.ticket = ticket
    this.#cancel.metadataVersion = metadataVersion()
    peers.tell(peer, this.#cancel)
  }

  appendedBatches(): number {
    return this.#options.allCounters.get(COUNTER.appendedBatches)
  }

  /** Other shards have to be asked. */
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
    for (const call of this.#awaitingMetadata) call.onGrown()
  }

  /** Calls that a partition, a deadline or a cancel has put back since the last `run`. */
  get hasMore(): boolean {
    return this.#resuming.count > 0
  }

  resumeLater(call: FetchCall): void {
    this.#resuming.push(call)
  }

  addDeadline(call: FetchCall): void {
    this.#deadlines.add(call)
    if (call.replicaId >= 0) this.#ofFollowers.add(call)
  }

  removeDeadline(call: FetchCall): void {
    this.#deadlines.remove(call)
    if (call.replicaId >= 0) this.#ofFollowers.delete(call)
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

  onReadAnswer(asked: AskedRead, words: Int32Array, at: number): void {
    const part = asked.part!
    const answer = this.#fetchAnswer.read(words, at)
    part.error = answer.error
    part.highWatermark = answer.highWatermark
    part.lastStableOffset = answer.lastStableOffset
    part.logStartOffset = answer.logStartOffset
    part.changeCount = answer.changeCount
    part.tableArena = asked.peer
    part.tableOffset = answer.tableOffset
    part.rows = answer.rows
    part.hasAborted = answer.hasAborted
    part.byteLength = answer.byteLength
    part.divergingEpoch = answer.divergingEpoch
    part.divergingEndOffset = answer.divergingEndOffset
    part.hasMore = answer.hasMore
    part.hasUncommitted = answer.hasUncommitted
    part.mayRest = answer.mayRest
    part.isHeldBack = answer.isHeldBack
    const { bytesMax, peer } = asked
    asked.part = null
    this.#asked.give(asked)
    this.#onRead(part, bytesMax, peer)
  }

  onWatchAnswer(watching: AskedWatch): void {
    const { watcher } = watching
    watching.watcher = null
    this.#watching.give(watching)
    if (watcher === null) return
    watcher.remoteWatch = null
    watcher.onGrown()
  }

  /** A partition that has left `shard` is read again where it is now, or is about to be: the client hears nothing of it. */
  #onRead(part: FetchPart, bytesMax: number, shard: number): void {
    const { moved, shard: shardNow } = part.route!
    if (part.error !== ErrorCode.NotLeaderOrFollower || (moved === null && shardNow === shard)) part.call.onRead(part)
    else {
      part.clearAnswer()
      // It may be deleted by then: whoever has it says so.
      ;(moved ?? Promise.resolve()).then(() => this.read(part, bytesMax))
    }
  }

  #readFile(part: FetchPart, log: PartitionLog, bytesMax: number): void {
    const { reads, wake } = this.#options
    reads
      .readFile(log, part.fetchOffset, bytesMax, part.readerKind, part.replicaId, (tables) => takeTable(part, tables))
      .catch((failure: Error) => {
        part.refuse(reads.errorOf(failure))
      })
      .then(() => {
        part.call.onRead(part)
        wake()
      })
  }
}

/** A read asked of another shard. */
class AskedRead implements Asker {
  readonly #owner: Fetches
  part: FetchPart | null = null
  bytesMax = 0
  peer = 0

  constructor(owner: Fetches) {
    this.#owner = owner
  }

  onAnswer(words: Int32Array, at: number): void {
    this.#owner.onReadAnswer(this, words, at)
  }
}

/** A watch asked of another shard: answered once, even when it was cancelled. */
class AskedWatch implements Asker, RemoteWatch {
  readonly #owner: Fetches
  /** Null once cancelled. */
  watcher: PartitionWatcher | null = null
  ticket = 0
  peer = 0

  constructor(owner: Fetches) {
    this.#owner = owner
  }

  onAnswer(): void {
    this.#owner.onWatchAnswer(this)
  }

  cancel(): void {
    this.watcher!.remoteWatch = null
    this.watcher = null
    this.#owner.cancelWatch(this)
  }
}
