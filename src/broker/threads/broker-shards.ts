// The shards of a broker as the control thread has them, all as one: their threads, what they are started with, and what they
// ask for.
//
// Thread: control. All take a step of the start before any takes the next: they recover, from what each shard of the last run
// has left; they write a checkpoint; they open their journals.
import type { ActiveProducer, LogSize, PartitionName } from '../../api/define-api.ts'
import { brokerApis } from '../../api/table.ts'
import { CleanerPool } from '../../cleaner/cleaner-pool.ts'
import type { Settings } from '../../config/settings.ts'
import { DiskError, type Env } from '../../lib/env.ts'
import type { ImageCopy, MetadataBatch } from '../../metadata/image.ts'
import type { Log } from '../../observe/log.ts'
import { packMetadata } from '../../raft/packed-metadata.ts'
import type { IsrChange } from '../../replication/isr-tracker.ts'
import type { ClosedLogs } from '../../shard/reports/closed-logs.ts'
import type { PartitionLoad } from '../../shard/reports/partition-loads.ts'
import type { SharedMemory } from '../../shard/shared-memory.ts'
import type { PartitionOffset } from '../../storage/disk/offset-checkpoint.ts'
import type { RecoveryReport } from '../../storage/recovery/shard-recovery.ts'
import type { UnknownPartition } from '../../storage/unknown-partition.ts'
import { TrustedTime } from '../../upkeep/trusted-time.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import type { ControlRequests } from '../control/control-requests.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import { AppliedMetadata } from './applied-metadata.ts'
import { movePartition } from './partition-mover.ts'
import { ShardBalancer } from './shard-balancer.ts'
import { callingThread, ShardHandle, type ShardThread, workerThread } from './shard-handle.ts'
import { hasSpreadNote, storeSpreadNote } from './spread-note.ts'
import type { ShardApi } from './thread-apis.ts'

/** In workers, those that were started for them if there are any, or all in the calling thread. */
export type ShardsPlace = readonly ShardThread[] | 'workers' | 'here'

export interface BrokerShardsOptions {
  env: Env
  settings: Settings
  listenerNames: readonly string[]
  shared: SharedMemory
  /** `here`: there is one. */
  where: ShardsPlace
  /** A program that embeds the engine has no connection that could follow a partition to its new shard. */
  hasCaller: boolean
  /** Resolves with what ended the broker: nothing is waited for then. */
  failed: Promise<Error>
  onFatal: (error: Error) => void
  /** A shard's own thread has ended, for whatever reason. */
  onWorkerEnded: (shardIndex: number) => void
  /** Every thread has the metadata up to and including `offset`. */
  onApplied: (offset: number) => void
  alterIsr: (changes: readonly IsrChange[], shard: Pick<ShardApi, 'onIsrAltered'>) => void
  /** A log directory has no room for records, or all of them have. */
  onDisk: (isFull: boolean) => void
  log: Log
}

/** What a run begins with. */
export interface RunStart {
  readonly plane: ControlPlane
  readonly directories: DataDirectories
  readonly requests: ControlRequests
  readonly runEpoch: number
  /** How far another broker, which was here before, had synced its logs. */
  readonly recoveryPoints: readonly PartitionOffset[]
  /** See `LastRun`. */
  readonly lossMs: number
  /** Told what metadata the shards begin with. */
  readonly onImage: (image: ImageCopy) => void
  /** Throws if metadata can't be what is missing a topic is judged by. */
  readonly requireOwnMetadata: (what: string) => void
}

export class BrokerShards {
  /** These shards refuse records for want of room. */
  readonly fullShards = new Set<number>()
  readonly #options: BrokerShardsOptions
  readonly #cleaners: CleanerPool
  /** That wait for their shards; none if the shard is here. */
  #workers: ShardThread[] = []
  #trustedTime: TrustedTime | null = null
  /** Metadata that came while the shards were recovering, or while a partition moves: logs stay as they are until then. */
  #held: MetadataBatch[] | null = []
  #balancer: ShardBalancer | null = null
  #beginsTogether = false
  #isClosing = false
  /** The last move of a partition. */
  #moving: Promise<unknown> = Promise.resolve()
  /** None before `start`. */
  all: readonly ShardHandle[] = []

  constructor(options: BrokerShardsOptions) {
    this.#options = options
    this.#cleaners = new CleanerPool(options.settings, options.where === 'here', options.log)
  }

  /** Has the threads load their program, while there is nothing to start yet. */
  load(): void {
    const { where, shared } = this.#options
    if (where === 'here') return
    this.#workers = where === 'workers' ? [] : [...where]
    for (const spare of this.#workers.splice(shared.shards)) spare.terminate?.()
    while (this.#workers.length < shared.shards) this.#workers.push(workerThread(this.#workers.length))
  }

  async start(run: RunStart): Promise<void> {
    const { shared, log } = this.#options
    const { plane, directories } = run
    const { topics } = plane.image
    await directories.openOffsets((topic) => topics.byName(topic)?.topicId)
    this.#beginsTogether = this.#mayMove && !(await hasSpreadNote(this.#options.env.disk, directories.firstPath))
    await this.#startThreads(run)
    const reports = await this.#each((shard) => shard.call.recover())
    for (const [shard, { unknownPartitions: _, ...report }] of reports.entries()) {
      log.info({ shard, ...report }, 'recovered')
    }
    for (const path of new Set(reports.flatMap(({ damagedPaths }) => damagedPaths))) {
      log.warn({ path }, 'the disk has changed a checkpoint: its copy was whole, and nothing is lost')
    }
    await this.#recoverStrays(run, reports)
    await this.#each((shard) => shard.call.checkpoint())
    await directories.onRecovered(shared.shards)
    await this.#each((shard) => shard.open())
    this.#applyHeld()
  }

  /** From now on partitions move to where they cost least. `welcomeAt`: see `ShardBalancer`. */
  balance(welcomeAt: (shard: number | null) => void): void {
    const { env, settings, log } = this.#options
    if (!this.#mayMove) return
    this.#balancer = new ShardBalancer({
      clock: env.clock,
      shards: this.all,
      lightMsMin: settings['millrace.shards.gather.ms'],
      beginsTogether: this.#beginsTogether,
      move: (...move) => this.#move(...move),
      storeSpread: (isSpread) => storeSpreadNote(env.disk, settings['log.dirs'][0]!, isSpread),
      welcomeAt,
      log,
    })
  }

  /** A partition keeps its log directory, so it moves only where all shards have the same one. */
  get #mayMove(): boolean {
    const { settings, shared, hasCaller } = this.#options
    return (
      settings['millrace.shards.gather.ms'] >= 0 && settings['log.dirs'].length === 1 && shared.shards > 1 && !hasCaller
    )
  }

  /** Moves a partition to another shard. Resolves to false if it has stayed. One at a time. */
  async #move(
    { topicId, partition }: PartitionLoad,
    from: number,
    to: number,
    checkpointMsMax: number,
  ): Promise<boolean> {
    const mayMove = await Promise.all(
      [from, to].map((shard) => this.all[shard]!.call.mayMovePartitions(checkpointMsMax)),
    )
    if (mayMove.includes(false) || this.#isClosing) return false
    this.#held = []
    const moving = movePartition(this.all, topicId, partition, from, to).finally(() => this.#applyHeld())
    this.#moving = moving
    return moving
  }

  #applyHeld(): void {
    const held = this.#held ?? []
    this.#held = null
    for (const batch of held) this.applyMetadata(batch)
  }

  /** The control thread has it already. */
  applyMetadata(batch: MetadataBatch): void {
    if (this.all.length === 0) {
      if (!batch.isPart) this.#options.onApplied(batch.offset)
    } else if (this.#held !== null) this.#held.push(batch)
    else {
      const packed = packMetadata(batch)
      for (const shard of this.all) shard.notify.applyMetadata(packed)
    }
  }

  /** The directory of some of them has failed: they go on without it. */
  loseDirectory(isOfShard: (shardIndex: number) => boolean): void {
    for (const [shardIndex, shard] of this.all.entries()) if (isOfShard(shardIndex)) shard.notify.loseDirectory()
  }

  /** In the order of the shards. */
  logSizes(): Promise<(readonly LogSize[])[]> {
    return Promise.all(this.all.map((shard) => shard.shared.logSizes()))
  }

  /** The producers of each partition, in order. */
  async activeProducers(partitions: readonly PartitionName[]): Promise<ActiveProducer[][]> {
    const found = await Promise.all(this.all.map((shard) => shard.call.activeProducers(partitions)))
    return partitions.map((_, i) => found.flatMap((ofShard) => ofShard[i]!))
  }

  /** Resolves when what was acknowledged is where it stays; what is left to do then is `end`. */
  async close(): Promise<ClosedLogs[]> {
    this.#balancer?.close()
    this.#isClosing = true
    // A move ends first, unless the broker has failed.
    await this.#each(() => this.#moving)
    await this.#each((shard) => shard.settle())
    return this.#each((shard) => shard.close())
  }

  async end(): Promise<void> {
    await Promise.all(this.all.map((shard) => shard.end()))
    await this.#settle()
  }

  /** Nothing is finished. */
  async terminate(): Promise<void> {
    this.#balancer?.close()
    await Promise.all(this.all.map((shard) => shard.terminate()))
    if (this.all.length === 0) for (const worker of this.#workers) worker.terminate?.()
    await this.#settle()
  }

  async #settle(): Promise<void> {
    await this.#cleaners.close()
    await this.#trustedTime?.settle()
  }

  /** Keeps the journaled records of partitions that metadata lacks, unless it has their deletion. */
  async #recoverStrays({ plane, directories, requireOwnMetadata }: RunStart, reports: RecoveryReport[]): Promise<void> {
    const strays = new Map<string, UnknownPartition>()
    for (const each of reports.flatMap(({ unknownPartitions }) => unknownPartitions)) {
      if (!plane.deletedTopics.has(each.topicId)) strays.set(`${each.topicId}:${each.partition}`, each)
    }
    if (strays.size === 0) return
    requireOwnMetadata('the journals have records')
    // One shard of each log directory.
    const shards = this.all.slice(0, directories.all.length)
    await this.#each((shard) =>
      shards.includes(shard) ? shard.call.recoverStrays([...strays.values()]) : Promise.resolve(),
    )
  }

  /** Rejects as soon as the broker has failed. */
  #each<Result>(step: (shard: ShardHandle) => Promise<Result>): Promise<Result[]> {
    const broken = this.#options.failed.then((error) => Promise.reject(error))
    return Promise.race([Promise.all(this.all.map(step)), broken])
  }

  async #startThreads(run: RunStart): Promise<void> {
    const { plane, directories, requests, runEpoch, recoveryPoints, lossMs, onImage } = run
    const { env, settings, listenerNames, shared, where, onFatal, onApplied, alterIsr, onDisk } = this.#options
    const { nodeId, clusterId } = directories.metadata
    const trustedTime = await TrustedTime.open(env.disk, directories.firstPath)
    this.#trustedTime = trustedTime
    // Workers load it for themselves.
    const threads = where === 'here' ? [callingThread((await import('./shard-thread.ts')).runShard)] : this.#workers
    const image = plane.image.copy()
    onImage(image)
    const applied = new AppliedMetadata(shared.shards, onApplied)
    /** A response waits until every shard has the metadata that its request has changed. */
    const whenApplied = async <Response>(handled: Promise<Response>) => {
      const response = await handled
      await applied.reached(plane.image.offset)
      return response
    }
    const { fullShards } = this
    this.all = threads.map((thread, shardIndex) => {
      const directory = directories.ofShard(shardIndex)
      const onDirectoryLost = (error: Error) => directories.lose(directory, error)
      const shard: ShardHandle = new ShardHandle(thread, {
        handleRequest: (request) => whenApplied(requests.answer(brokerApis, request)),
        createTopics: (names, caller) => whenApplied(requests.createTopics(names, caller)),
        takeProducerId: () => requests.takeProducerId(),
        storeLogStarts: (changes) => directory.logStarts!.store(changes).catch(onDirectoryLost),
        storeCleanOffsets: (changes) => directory.cleanOffsets!.store(changes).catch(onDirectoryLost),
        cleanLog: (job, port) => this.#cleaners.clean(job, port),
        onApplied: (offset) => applied.advance(shardIndex, offset),
        alterIsr: (changes) => alterIsr(changes, shard.notify),
        onDisk: (isFull) => {
          if (isFull) fullShards.add(shardIndex)
          else fullShards.delete(shardIndex)
          onDisk(fullShards.size > 0)
        },
        onTimeTrusted: (wallMs) => trustedTime.store(wallMs).catch(onFatal),
        onDirectoryLost,
        onFatal: (error, disk) =>
          onFatal(disk === null ? error : new DiskError(disk.operation, disk.path, disk.code, error)),
      })
      return shard
    })
    for (const [shardIndex, thread] of threads.entries()) {
      const directory = directories.ofShard(shardIndex)
      if (where !== 'here') thread.onEnd(() => this.#options.onWorkerEnded(shardIndex))
      thread.start({
        shardIndex,
        nodeId,
        // Where the controller is ours alone no other broker can register.
        hasFollowers: settings.cluster !== null,
        beginsTogether: this.#beginsTogether,
        clusterId,
        runEpoch,
        settings,
        listenerNames,
        shared,
        image,
        recoveryPoints,
        lossMs,
        trustedTimeMs: trustedTime.lastMs,
        directory: directory.path,
        directories: directories.ofOne(shardIndex, shared.shards),
        logStarts: directory.logStarts?.starts ?? [],
        cleanOffsets: directory.cleanOffsets?.offsets ?? [],
      })
    }
  }
}
