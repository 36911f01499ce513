// One broker's shard, assembled from the real classes that decide about replication. The disk is simulated, and there
// is no native code. Whatever happens to it happens within a tick.

import { loadSettings, type Settings } from '../../../src/base/config/settings.ts'
import { Pool } from '../../../src/base/lib/pool.ts'
import { ConnectionUse } from '../../../src/base/model/connection-use.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { EARLIEST } from '../../../src/base/model/offset-marks.ts'
import type { Log } from '../../../src/base/observe/log.ts'
import { readFetchRequest } from '../../../src/base/wire/generated/01-fetch.ts'
import {
  type ListOffsetsRequest,
  readListOffsetsRequest,
  writeListOffsetsResponse,
} from '../../../src/base/wire/generated/02-list-offsets.ts'
import { nameTable, uuidTable } from '../../../src/base/wire/intern.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import { BATCH_HEADER_BYTES } from '../../../src/base/wire/record-batch.ts'
import { type ImageCopy, type MetadataBatch, MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { IsrChange } from '../../../src/cluster/replication/isr-tracker.ts'
import { FetchCall } from '../../../src/server/api/01-fetch.ts'
import type { Call } from '../../../src/server/api/call.ts'
import { CallPool } from '../../../src/server/api/call-pool.ts'
import type { FetchPart } from '../../../src/server/api/fetch-part.ts'
import { FetchSessions } from '../../../src/server/api/fetch-sessions.ts'
import { openGate } from '../../../src/server/api/gate.ts'
import { Fetches } from '../../../src/server/shard/fetch/fetches.ts'
import { PartitionReads } from '../../../src/server/shard/fetch/partition-reads.ts'
import type { BrokerLinks } from '../../../src/server/shard/inter-broker/broker-links.ts'
import type { AppendCaller } from '../../../src/server/shard/produce/append.ts'
import { Appends, type AppendsOptions } from '../../../src/server/shard/produce/appends.ts'
import { FollowerAppends } from '../../../src/server/shard/replica/follower-appends.ts'
import type { FollowedLogs } from '../../../src/server/shard/replica/follower-changes.ts'
import type { IsrChanges } from '../../../src/server/shard/replica/isr-changes.ts'
import type { ReplicaFetcherManager } from '../../../src/server/shard/replica/replica-fetcher-manager.ts'
import { assembleReplication, type Replication } from '../../../src/server/shard/replica/replication.ts'
import { Batch } from '../../../src/storage/log/batch.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { type FetchIsolation, limitOf } from '../../../src/storage/log/read/commit-limit.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import { LogManager, type LogManagerOptions } from '../../../src/storage/shard-storage/log-manager.ts'
import { Routes } from '../../../src/storage/shard-storage/routes.ts'
import { sessionSlots } from '../../server/api/session-slots.ts'
import { notSimulated, simulatedCore } from '../shard-core.ts'
import { arena, headersOnly, type Message, write } from './memory.ts'
import { TIMEOUT_MS } from './network.ts'
import { Storage, type StorageHost } from './storage.ts'
import type { StoredBatch } from './stored-log.ts'

export const LAG_MS = 1000
const LISTENER = 'PLAINTEXT'
const DECODED_BYTES_MAX = 1 << 20
const PARTITIONS_MAX = 100

export interface ShardHost extends StorageHost {
  readonly nodeId: number
  readonly nowMs: number
  readonly links: BrokerLinks
  /** The most batches in one fetch response. */
  readonly batchesAtOnce: number
  alterIsr(changes: readonly IsrChange[]): void
  /** Schedules a tick. */
  wake(): void
  random(): number
  onLogOpened(log: PartitionLog): void
  onWarning(fields: object, message: string): void
  /** Reports a failure, which ends the history. */
  onFailure(error: Error): void
}

let settings: Settings | null = null
const settingsOf = (): Settings => {
  settings ??= loadSettings({
    overrides: [
      'replica.fetch.backoff.ms=200',
      `replica.lag.time.max.ms=${LAG_MS}`,
      `replica.socket.timeout.ms=${TIMEOUT_MS}`,
    ],
  }).settings
  return settings
}

/** Its tables are large: it serves one shard after the other, each with options of its own. */
interface SpareAppends {
  readonly item: Appends
  readonly options: AppendsOptions
}

const spareAppends: SpareAppends[] = []

function takeAppends(options: AppendsOptions): SpareAppends {
  const spare = spareAppends.pop()
  if (spare === undefined) return { item: new Appends(options), options }
  Object.assign(spare.options, options)
  return spare
}

export class Shard {
  readonly image = new MetadataImage()
  readonly storage: Storage
  readonly manager: LogManager
  readonly #host: ShardHost
  readonly #routes: Routes
  readonly #replication: Replication
  readonly #isr: IsrChanges
  readonly #fetches: Fetches
  readonly #followers: ReplicaFetcherManager
  readonly #appends: SpareAppends
  readonly #reader: Reader
  readonly #calls: CallPool<FetchCall>
  /** The results of reads by their number, until the response is written. */
  readonly #found = new Map<number, readonly StoredBatch[]>()
  #reads = 0

  /**
   * Opens the logs as the disk has them. `metadata` has everything that was committed before the broker registered, and
   * perhaps more.
   */
  constructor(host: ShardHost, metadata: ImageCopy) {
    this.#host = host
    const { nodeId, links } = host
    const { image } = this
    const wake = () => host.wake()
    const nothing = () => undefined
    const done = async () => undefined
    const names = nameTable(PARTITIONS_MAX)
    const topicIds = uuidTable(PARTITIONS_MAX)
    const clock = { nowMs: () => host.nowMs, wallMs: () => host.nowMs, sleep: done }
    this.#reader = new Reader(names, topicIds)
    this.storage = new Storage(host, () => this.manager.removeLeaving())
    this.#routes = new Routes(1, (route) => this.#opened(this.manager.openNew(route)), [], nodeId, false)
    const core = simulatedCore({
      nodeId,
      links,
      image,
      names,
      topicIds,
      clock,
      wake,
      hasFollowers: true,
      routes: this.#routes,
      settings: settingsOf(),
      settingsOf: (topic) => this.manager.configOf(topic),
      native: headersOnly,
      random: { uint32: () => host.random() * 2 ** 32, bytes: (count) => new Uint8Array(count) },
      log: {
        info: nothing,
        warn: (fields: object, message: string) => host.onWarning(fields, message),
      } as unknown as Log,
      onFailure: (error) => host.onFailure(error),
      onReadFailure: (error) => host.onFailure(error),
    })
    this.manager = new LogManager({
      ...core,
      disk: { syncDirectory: done },
      directories: {
        pathOf: (topic: string, partition: number) => `${topic}-${partition}`,
        leave: nothing,
        ensure: done,
        remove: async ({ topicId, partition }: { topicId: string; partition: number }) => {
          host.disk.delete(`${topicId}-${partition}`)
        },
      },
      files: { forget: done },
      drainer: { discard: done },
      directWrites: { whenIdle: done },
      fileChanges: { whenIdle: done },
      rolls: { wallMs: 0, chance: () => 0 },
      rows: { changing: nothing },
      producerTally: { add: nothing, onForgotten: nothing },
      sleeping: { has: () => false, wake: nothing },
      storeLogStarts: done,
      storeCleanOffsets: done,
      onLeaving: done,
      isOpen: () => true,
      forget: done,
      checkpoint: done,
      reroute: nothing,
      beginEpoch: (log: PartitionLog) => this.storage.beginEpoch(log),
      onLed: (log: PartitionLog) => this.#replication.onLed(log),
    } as unknown as LogManagerOptions)
    const common = {
      ...core,
      commits: { add: nothing },
      drainer: { onAppended: (batch: Batch) => this.storage.onAppended(batch) },
      directWrites: { onAppended: nothing, onSparse: notSimulated },
      batches: new Pool(() => new Batch()),
    }
    this.#appends = takeAppends({
      ...common,
      decompressions: { has: () => false, run: nothing },
      recompressions: { isIdle: true, has: () => false },
      verifications: { isIdle: true },
    } as unknown as AppendsOptions)
    const logs: FollowedLogs = {
      followerAppends: new FollowerAppends({ ...common, wallMs: () => 0, onEpoch: () => undefined }),
      truncations: this.storage,
      starts: { advance: ([start]) => this.storage.advanceStart(start!.log, start!.offset) },
      isDiskFull: () => false,
      mayLackLog: (route) => this.manager.mayLackLog(route),
      directWrites: this.storage,
      // No disk is damaged here.
      replicas: { read: notSimulated, verify: async (_brokerId, _log, offset) => offset },
      tier: notSimulated,
    }
    const replication = assembleReplication(core, logs, () => this.manager.logs, {
      alterIsr: (changes) => host.alterIsr(changes),
    })
    this.#replication = replication
    this.#isr = replication.isrChanges
    this.#followers = replication.followers!
    const { tables } = core
    const reads = new PartitionReads({
      ...core,
      replication,
      tier: notSimulated,
      aborted: null as never,
      suspect: notSimulated,
      reader: {
        readFile: notSimulated,
        readOpenFile: notSimulated,
        isInMemory: () => true,
        readMemory: (log: PartitionLog, offset: number, _bytesMax: number, kind: FetchIsolation) => {
          const batches = this.#batchesFrom(log, offset, limitOf(log, kind))
          this.#found.set(++this.#reads, batches)
          tables.offset = this.#reads
          tables.byteLength = batches.length * BATCH_HEADER_BYTES
          tables.hasMore = batches.at(-1)!.nextOffset < limitOf(log, kind)
          return true
        },
      },
    })
    this.#fetches = new Fetches({
      ...core,
      sessions: new FetchSessions({
        slots: sessionSlots(PARTITIONS_MAX),
        bytesMax: DECODED_BYTES_MAX,
        partitionCount: () => 0,
        random: core.random,
      }),
      fetchBytesMax: DECODED_BYTES_MAX,
      selectsByRack: false,
      allCounters: { get: () => this.storage.appendedBatches },
      metadataWaitMsMax: 500,
      reads,
    })
    this.#calls = new CallPool(() => new FetchCall(this.#calls, openGate), { callsMax: 100, bytesMax: 1 << 30 })
    image.listen(this.manager)
    image.listen(replication.throttles)
    image.listen(replication.emptyPartitions)
    image.listen(this.#followers)
    image.begin(metadata)
    this.#recover()
  }

  /** Its process has ended. */
  end(): void {
    for (const log of this.manager.logs) log.waits.dismissProducers(ErrorCode.NotLeaderOrFollower)
    this.#appends.item.acknowledgements.beginClose()
    this.#appends.item.timeouts.nowMs = Number.MAX_SAFE_INTEGER
    this.#appends.item.timeouts.run()
    spareAppends.push(this.#appends)
  }

  logOf(topicId: string, partition: number): PartitionLog | null {
    return this.#routes.topicById(topicId)?.partitions[partition]?.log ?? null
  }

  applyMetadata(batch: MetadataBatch): void {
    this.image.apply(batch)
    this.#isr.onMetadataApplied()
    this.#fetches.onMetadataApplied()
  }

  onIsrAltered(...results: Parameters<IsrChanges['onResponses']>): void {
    this.#replication.onIsrAltered(...results)
  }

  tick(action: () => void): void {
    const { nowMs } = this.#host
    this.#appends.item.timeouts.nowMs = nowMs
    this.#appends.item.acknowledgements.nowMs = nowMs
    this.#fetches.nowMs = nowMs
    this.#isr.nowMs = nowMs
    action()
    this.#appends.item.timeouts.run()
    this.#appends.item.run()
    this.storage.run()
    this.#followers.run(nowMs)
    this.#fetches.run()
    this.#isr.run(nowMs)
    this.#appends.item.acknowledgements.run()
  }

  nextDeadlineMs(): number {
    return Math.min(
      this.#appends.item.timeouts.nextDeadlineMs(),
      this.#appends.item.acknowledgements.nextDeadlineMs(),
      this.#followers.nextDeadlineMs(),
      this.#fetches.nextDeadlineMs(),
      this.#isr.nextDeadlineMs(),
    )
  }

  /** No batch waits for a tick, or for the disk. */
  get isQuiet(): boolean {
    return this.storage.isIdle && !this.#appends.item.hasQueued
  }

  get hasMore(): boolean {
    return this.#appends.item.hasQueued || this.#fetches.hasMore
  }

  /** A producer's batch, which lies in the memory of all. */
  produce(topicId: string, partition: number, { offset, end }: Message, acks: number, caller: AppendCaller): void {
    const append = this.#appends.item.take()
    append.offset = offset
    append.length = end - offset
    append.acks = acks
    append.timeoutMs = LAG_MS
    append.call = caller
    const leader = this.image.topics.byId(topicId)?.partitions[partition]?.leader
    const log =
      leader === this.#host.nodeId ? this.#routes.logOf(this.#routes.topicById(topicId)?.partitions[partition]) : null
    if (log === null) this.#appends.item.reject(append, ErrorCode.NotLeaderOrFollower)
    else {
      append.log = log
      this.#appends.item.queue(append)
    }
  }

  fetch(
    version: number,
    { offset, end }: Message,
    respond: (message: Message) => void,
    interruption?: AbortSignal,
  ): void {
    const call = this.#calls.take()
    this.#reader.reset(arena.bytes, arena.view, offset, end, DECODED_BYTES_MAX)
    readFetchRequest(this.#reader, version, call.request)
    call.apiVersion = version
    call.caller = { principal: '', clientId: '', clientHost: '', listenerName: LISTENER }
    // The call serves another request after its response.
    let isInFlight = true
    const onReady = (ready: Call) => {
      isInFlight = false
      respond(this.#encoded(ready))
    }
    call.owner = { id: 1, use: new ConnectionUse(), pin: () => undefined, ownSession: () => undefined, onReady }
    call.start(this.#fetches)

    const interrupt = () => isInFlight && call.onRequestBehind()
    if (interruption?.aborted) interrupt()
    else interruption?.addEventListener('abort', interrupt)
  }

  /** Serves a follower's ListOffsets request. */
  listOffsets(version: number, { offset, end }: Message): Message {
    this.#reader.reset(arena.bytes, arena.view, offset, end, DECODED_BYTES_MAX)
    const { topics }: ListOffsetsRequest = readListOffsetsRequest(this.#reader, version)
    const results = topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, currentLeaderEpoch, timestamp }) => {
        const log = this.#routes.logOf(this.#routes.topicByName(name)?.partitions[partitionIndex])
        const errorCode = log?.partition.checkLeaderEpoch(currentLeaderEpoch) ?? ErrorCode.NotLeaderOrFollower
        const found = errorCode !== ErrorCode.None ? -1 : timestamp === EARLIEST ? log!.logStartOffset : log!.endOffset
        return {
          partitionIndex,
          errorCode,
          timestamp: -1,
          offset: found,
          leaderEpoch: log?.partition.leaderEpoch ?? -1,
        }
      }),
    }))
    return write((writer) => writeListOffsetsResponse(writer, version, { throttleTimeMs: 0, topics: results }))
  }

  #encoded(call: Call): Message {
    const recordsOf = (part: unknown) => {
      const { byteLength, tableOffset } = part as FetchPart
      return byteLength === 0 ? [] : this.#found.get(tableOffset)!.map(({ bytes }) => bytes)
    }
    const message = write((writer) => call.encode(writer), recordsOf)
    this.#found.clear()
    call.finish(true)
    return message
  }

  #batchesFrom(log: PartitionLog, offset: number, limit: number): readonly StoredBatch[] {
    const { batches } = this.storage.fileOf(log)
    const first = this.storage.fileOf(log).indexOf(offset)
    let end = first
    while (end < batches.length && end < first + this.#host.batchesAtOnce && batches[end]!.nextOffset <= limit) end++
    return batches.slice(first, end)
  }

  #recover(): void {
    for (const [key, file] of this.#host.disk) {
      const route = this.manager
        .localRoutes()
        .find(({ topic, partition }) => key === `${topic.image.topicId}-${partition}`)
      if (route === undefined) {
        this.#host.disk.delete(key)
        continue
      }
      const { startOffset, endOffset, highWatermark } = file
      const state = {
        leaderEpoch: 0,
        logStartOffset: startOffset,
        endOffset,
        segments: [new Segment(this.manager.identityOf(route), startOffset, 0)],
        leaderEpochs: file.leaderEpochs(),
        producers: file.producersAt(endOffset),
        transactions: null,
      }
      const log = this.manager.open(route, state, highWatermark)
      if (log.wantsDirect) log.goDirect()
      this.#opened(log)
    }
    this.manager.beginEpochs()
    this.#followers.open(this.manager.localRoutes())
  }

  #opened(log: PartitionLog | null): PartitionLog | null {
    if (log !== null) this.#host.onLogOpened(log)
    return log
  }
}
