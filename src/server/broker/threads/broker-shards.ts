// All shards of a broker, as the control thread sees them: it starts and stops their threads, and serves their calls
// (`ControlApi`).
//
// Thread: control. All shards finish a step of the start before any begins the next: they recover from the files of
// every shard of the last run, write a checkpoint, and open their journals.

import type { Settings } from '../../../base/config/settings.ts'
import { assert } from '../../../base/lib/assert.ts'
import { DiskError, type Env } from '../../../base/lib/env.ts'
import {
  type DamageMark,
  type DamageReport,
  joinDamageReports,
  type LossAcceptance,
  type LossRefusal,
} from '../../../base/model/damage.ts'
import type { StrandedPartition } from '../../../base/model/links.ts'
import { warnOfDamagedFile } from '../../../base/observe/damaged-file.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { BrokenLink } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import { followCleanerSettings } from '../../../cluster/metadata/cleaner-settings.ts'
import type { ImageCopy, MetadataBatch } from '../../../cluster/metadata/image.ts'
import { ShardFeed } from '../../../cluster/metadata/shard-feed.ts'
import { type PackedMetadata, packMetadata } from '../../../cluster/raft/packed-metadata.ts'
import type { IsrChange } from '../../../cluster/replication/isr-tracker.ts'
import { CleanerPool } from '../../../storage/cleaner/cleaner-pool.ts'
import type { PartitionOffset } from '../../../storage/shard-storage/disk/offset-checkpoint.ts'
import { holdEvidence, releaseEvidence } from '../../../storage/shard-storage/recovery/held-evidence.ts'
import type { RecoveryReport } from '../../../storage/shard-storage/recovery/shard-recovery.ts'
import type { DisplacedPartition } from '../../../storage/shard-storage/relocation/whereabouts.ts'
import type { UnknownPartition } from '../../../storage/shard-storage/unknown-partition.ts'
import { TrustedTime } from '../../../storage/upkeep/trusted-time.ts'
import type { ConnectionList } from '../../api/connection-list.ts'
import type { ActiveProducer, LogSize, PartitionName } from '../../api/define-api.ts'
import { brokerApis } from '../../api/table.ts'
import type { RequestFaults } from '../../net/requests.ts'
import type { AreRegistered } from '../../shard/produce/schema-validation.ts'
import type { RelocatingShard } from '../../shard/relocation/relocating-shard.ts'
import type { ClosedLogs } from '../../shard/reports/closed-logs.ts'
import type { LedTraffic } from '../../shard/reports/led-traffic.ts'
import type { PartitionLoad } from '../../shard/reports/partition-loads.ts'
import type { SharedMemory } from '../../shard/shared-memory.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import type { ControlRequests } from '../control/control-requests.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import type { NodeLogLevel } from '../log-level.ts'
import type { NodeSecurity } from '../security/node-security.ts'
import { AppliedMetadata } from './applied-metadata.ts'
import { serveFeatures } from './feature-calls.ts'
import { movePartition } from './partition-mover.ts'
import { ShardBalancer } from './shard-balancer.ts'
import { callingThread, ShardHandle, type ShardThread, workerThread } from './shard-handle.ts'
import { hasSpreadNote, storeSpreadNote } from './spread-note.ts'
import type { ShardApi } from './thread-apis.ts'

/** Where the shards run: in workers that are already started, in new workers, or as one shard on the calling thread. */
export type ShardsPlace = readonly ShardThread[] | 'workers' | 'here'

export interface BrokerShardsOptions {
  env: Env
  settings: Settings
  listenerNames: readonly string[]
  shared: SharedMemory
  where: ShardsPlace
  /** A test's faults, for a shard on this thread. */
  faults: RequestFaults | undefined
  /**
   * The engine uses the shards. It has no connection that could follow a partition to its new shard, so no partition
   * moves.
   */
  hasEngine: boolean
  /** Resolves with the error that ended the broker, which ends every wait. */
  failed: Promise<Error>
  onFatal: (error: Error) => void
  /** A shard's worker has ended, for whatever reason. */
  onWorkerEnded: (shardIndex: number) => void
  /** Every thread has the metadata up to and including `offset`. */
  onApplied: (offset: number) => void
  alterIsr: (changes: readonly IsrChange[], shard: Pick<ShardApi, 'onIsrAltered'>) => void
  /** Called with true while any log directory has no space for records, and with false when all have space again. */
  onDisk: (isFull: boolean) => void
  onSlowBroker: (brokerId: number) => void
  onLateFollower: (brokerId: number) => void
  onFetchFailure: (shardIndex: number, leaderId: number, error: string | null) => void
  markDamaged: (marks: readonly DamageMark[]) => void
  /** See `BrokerRun`. */
  noteLoss: () => Promise<void>
  log: Log
}

/** The state that a run starts with. */
export interface RunStart {
  readonly plane: ControlPlane
  readonly directories: DataDirectories
  readonly requests: ControlRequests
  readonly security: NodeSecurity
  readonly logLevel: NodeLogLevel
  readonly areRegistered: AreRegistered
  /** Returns the methods that a feature's service serves to the shards. */
  readonly callsOf: (feature: string) => object
  readonly runEpoch: number
  /** The recovery points of another broker, such as Apache Kafka, that ran on these directories before. */
  readonly recoveryPoints: readonly PartitionOffset[]
  /** See `LastRun`. */
  readonly lossMs: number
  readonly untornTopics: readonly string[]
  readonly displaced: readonly DisplacedPartition[]
  /** Resolves when each of them belongs to a shard of the directory that has its files. */
  readonly handOverDisplaced: () => Promise<void>
  /** Resolves when the metadata has these marks. */
  readonly fence: (marks: readonly DamageMark[]) => Promise<void>
  /** Receives the metadata image that the shards start with. */
  readonly onImage: (image: ImageCopy) => void
  /** Throws if the metadata does not know this broker, and so cannot prove that a topic is gone. */
  readonly requireKnownBroker: (what: string) => void
}

export class BrokerShards {
  /** The shards that reject records for lack of disk space. */
  readonly fullShards = new Set<number>()
  readonly #options: BrokerShardsOptions
  readonly #cleaners: CleanerPool
  /** The workers that wait for `start`. Empty if the shard runs on this thread. */
  #workers: ShardThread[] = []
  #trustedTime: TrustedTime | null = null
  /**
   * The metadata that is held back while the shards recover or a partition moves, because the set of logs must not
   * change then.
   */
  #held: PackedMetadata[] | null = []
  /** Null before `start`. */
  #feed: ShardFeed | null = null
  #balancer: ShardBalancer | null = null
  #beginsTogether = false
  #isClosing = false
  /** The latest move of a partition between shards. */
  #moving: Promise<unknown> = Promise.resolve()
  /** Empty before `start`. */
  all: readonly ShardHandle[] = []

  constructor(options: BrokerShardsOptions) {
    this.#options = options
    this.#cleaners = new CleanerPool(options.shared.shards, options.where === 'here', options.log)
  }

  /** Starts the workers early, so that they load their program while the control thread prepares the start. */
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
    followCleanerSettings(plane.image, this.#options.settings, (settings) => this.#cleaners.configure(settings))
    await directories.openOffsets(
      (topic) => topics.byName(topic)?.topicId,
      (path) => warnOfDamagedFile(log, path),
      run.displaced,
    )
    this.#beginsTogether = this.#mayMove && !(await hasSpreadNote(this.#options.env.disk, directories.firstPath))
    await this.#startThreads(run)
    const reports = await this.#each((shard) => shard.call.recover())
    for (const [shard, { unknownPartitions: _, shortReplicas, offlinePartitions, ...report }] of reports.entries()) {
      log.info(
        { shard, ...report, shortReplicas: shortReplicas.length, offline: offlinePartitions.length },
        'recovered',
      )
    }
    for (const path of new Set(reports.flatMap(({ corruptPaths }) => corruptPaths))) {
      log.warn({ path }, 'a checkpoint was corrupt on disk: its copy was intact, and nothing is lost')
    }
    await this.#recoverStrays(run, reports)
    const withOffline = (step: typeof holdEvidence) =>
      directories.each((directory) => {
        const here = reports.filter((_, shard) => directories.ofShard(shard) === directory)
        return step(
          this.#options.env.disk,
          directory.path,
          run.runEpoch,
          here.flatMap(({ offlinePartitions }) => offlinePartitions),
        )
      })
    await withOffline(holdEvidence)
    await this.#each((shard) => shard.call.checkpoint())
    await directories.onRecovered(shared.shards, run.runEpoch)
    await withOffline(releaseEvidence)
    await run.handOverDisplaced()
    await run.fence(reports.flatMap(({ shortReplicas }) => shortReplicas))
    await this.#each((shard) => shard.open())
    this.#applyHeld()
  }

  /** Starts moving partitions to the shards where they cost least. `ShardBalancerOptions` explains `directTo`. */
  balance(directTo: (shards: readonly number[]) => void): void {
    const { env, settings, log } = this.#options
    if (!this.#mayMove) return
    this.#balancer = new ShardBalancer({
      clock: env.clock,
      shards: this.all,
      lightMsMin: settings['millrace.shards.gather.ms'],
      beginsTogether: this.#beginsTogether,
      move: (...move) => this.#move(...move),
      storeSpread: (isSpread) => storeSpreadNote(env.disk, settings['log.dirs'][0]!, isSpread),
      directTo,
      log,
    })
  }

  /** This kind of move keeps the log directory, so it happens only where all shards have the same one. */
  get #mayMove(): boolean {
    const { settings, shared, hasEngine } = this.#options
    return (
      settings['millrace.shards.gather.ms'] >= 0 && settings['log.dirs'].length === 1 && shared.shards > 1 && !hasEngine
    )
  }

  /** Moves a partition to another shard, and resolves to false if it has stayed. Only one move may be in flight. */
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
    return this.withoutMetadata(() => movePartition(this.all, topicId, partition, from, to))
  }

  get relocating(): RelocatingShard[] {
    return this.all.map(({ relocation }) => relocation)
  }

  /** Runs a task that gives a partition another owner. The shards get their metadata when it has ended. */
  withoutMetadata<Result>(task: () => Promise<Result>): Promise<Result> {
    assert(this.#held === null, 'one partition changes its shard at a time')
    this.#held = []
    const moving = task().finally(() => this.#applyHeld())
    this.#moving = moving
    return moving
  }

  #applyHeld(): void {
    const held = this.#held ?? []
    this.#held = null
    for (const slice of held) this.#send(slice)
  }

  /**
   * Passes on a batch that the control thread has just applied. Returns the slices that the shards get in its place,
   * which are none before they start.
   */
  applyMetadata(batch: MetadataBatch): readonly MetadataBatch[] {
    if (this.#feed === null) {
      if (!batch.isPart) this.#options.onApplied(batch.offset)
      return []
    }
    const slices = this.#feed.slicesOf(batch)
    for (const slice of slices) this.#send(packMetadata(slice))
    return slices
  }

  #send(slice: PackedMetadata): void {
    if (this.#held !== null) this.#held.push(slice)
    else for (const shard of this.all) shard.notify.applyMetadata(slice)
  }

  /** Tells the shards of a failed log directory to go on without it. */
  loseDirectory(isOfShard: (shardIndex: number) => boolean): void {
    for (const [shardIndex, shard] of this.all.entries()) if (isOfShard(shardIndex)) shard.notify.loseDirectory()
  }

  /** Resolves to one list for each shard. */
  logSizes(): Promise<(readonly LogSize[])[]> {
    return Promise.all(this.all.map((shard) => shard.shared.logSizes()))
  }

  ledTraffic(): Promise<LedTraffic[]> {
    return Promise.all(this.all.map((shard) => shard.call.ledTraffic()))
  }

  /** Resolves to why that broker does not respond, or to null. All shards connect alike, so one stands for them. */
  probe(brokerId: number, clusterId: string): Promise<string | null> {
    return this.all[0]!.call.probe(brokerId, clusterId)
  }

  onBrokenLinks(links: readonly BrokenLink[]): void {
    for (const shard of this.all) shard.notify.onBrokenLinks(links)
  }

  async strandedPartitions(): Promise<StrandedPartition[]> {
    return (await Promise.all(this.all.map((shard) => shard.call.strandedPartitions()))).flat()
  }

  /** Resolves to whether the in-sync followers have every record that this broker has acknowledged. */
  async isAllReplicated(): Promise<boolean> {
    const answers = await Promise.all(this.all.map((shard) => shard.call.isAllReplicated()))
    return !answers.includes(false)
  }

  connections(): Promise<ConnectionList[]> {
    return Promise.all(this.all.map((shard) => shard.shared.connections()))
  }

  /** Resolves to one list for each of `partitions`. */
  async activeProducers(partitions: readonly PartitionName[]): Promise<ActiveProducer[][]> {
    const found = await Promise.all(this.all.map((shard) => shard.call.activeProducers(partitions)))
    return partitions.map((_, i) => found.flatMap((ofShard) => ofShard[i]!))
  }

  async damage(isComplete = false): Promise<DamageReport> {
    return joinDamageReports(await Promise.all(this.all.map((shard) => shard.call.damage(isComplete))))
  }

  async acceptLosses(acceptances: readonly LossAcceptance[]): Promise<LossRefusal[]> {
    if (acceptances.length > 0) await this.#options.noteLoss()
    const outcomes = await Promise.all(this.all.map((shard) => shard.call.acceptLosses(acceptances)))
    return acceptances.map((_, i) => {
      const ofOwner = outcomes.find((ofShard) => ofShard[i] !== undefined)
      return ofOwner === undefined ? 'this broker has no replica of it' : ofOwner[i]!
    })
  }

  /** Resolves when all acknowledged records are durable. Only `end` remains to be called. */
  async close(): Promise<ClosedLogs[]> {
    this.#balancer?.close()
    this.#isClosing = true
    // A move in flight completes first, unless the broker has failed.
    await this.#each(() => this.#moving)
    await this.#each((shard) => shard.settle())
    return this.#each((shard) => shard.close())
  }

  async end(): Promise<void> {
    await Promise.all(this.all.map((shard) => shard.end()))
    await this.#settle()
  }

  /** Ends the threads at once, and finishes nothing. */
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

  /** Saves the journaled records of partitions that the metadata lacks, unless it records their deletion. */
  async #recoverStrays({ plane, directories, requireKnownBroker }: RunStart, reports: RecoveryReport[]): Promise<void> {
    const strays = new Map<string, UnknownPartition>()
    for (const each of reports.flatMap(({ unknownPartitions }) => unknownPartitions)) {
      if (!plane.deletedTopics.has(each.topicId)) strays.set(`${each.topicId}:${each.partition}`, each)
    }
    if (strays.size === 0) return
    requireKnownBroker('the journals have records')
    // The first shards have one log directory each.
    const shards = this.all.slice(0, directories.all.length)
    await this.#each((shard) =>
      shards.includes(shard) ? shard.call.recoverStrays([...strays.values()]) : Promise.resolve(),
    )
  }

  /** Runs a step on all shards. Rejects as soon as the broker has failed. */
  #each<Result>(step: (shard: ShardHandle) => Promise<Result>): Promise<Result[]> {
    const broken = this.#options.failed.then((error) => Promise.reject(error))
    return Promise.race([Promise.all(this.all.map(step)), broken])
  }

  /** The import is dynamic because workers load that module themselves. */
  async #callingThread(): Promise<ShardThread> {
    const { runShard } = await import('./shard-thread.ts')
    return callingThread((data, port) => runShard(data, port, false, this.#options.faults))
  }

  async #startThreads(run: RunStart): Promise<void> {
    const { plane, directories, requests, security, runEpoch, recoveryPoints, lossMs, onImage } = run
    const { env, settings, listenerNames, shared, where, onFatal, onApplied, alterIsr, onDisk } = this.#options
    const { nodeId, clusterId } = directories.metadata
    const trustedTime = await TrustedTime.open(env.disk, directories.firstPath)
    this.#trustedTime = trustedTime
    const threads = where === 'here' ? [await this.#callingThread()] : this.#workers
    // The engine has a route for every partition, and its handles must be those of the shards.
    const feed = new ShardFeed(plane.image, settings.cluster === null || this.#options.hasEngine ? null : nodeId)
    this.#feed = feed
    const image = feed.begin()
    onImage(image)
    const applied = new AppliedMetadata(shared.shards, (offset) => {
      feed.onApplied(offset)
      onApplied(offset)
    })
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
        handleRequest: (request) => whenApplied(requests.serve(brokerApis, request)),
        createTopics: (names, caller) => whenApplied(requests.createTopics(names, caller)),
        takeProducerId: () => requests.takeProducerId(),
        confirmMetadata: () => whenApplied(requests.confirmMetadata()),
        createDeadLetterTopic: (name) => whenApplied(requests.createDeadLetterTopic(name)),
        ensureSecret: () => whenApplied(requests.ensureSecret()),
        areRegistered: run.areRegistered,
        callFeature: serveFeatures(run.callsOf),
        verifyJwt: security.verifyJwt,
        storeLogStarts: (changes) => directory.logStarts!.store(changes).catch(onDirectoryLost),
        storeCleanOffsets: (changes) => directory.cleanOffsets!.store(changes).catch(onDirectoryLost),
        cleanLog: (job, port) => this.#cleaners.clean(job, port),
        onApplied: (offset) => applied.advance(shardIndex, offset),
        alterIsr: (changes) => alterIsr(changes, shard.notify),
        onSlowBroker: this.#options.onSlowBroker,
        onLateFollower: this.#options.onLateFollower,
        onFetchFailure: (leaderId, error) => this.#options.onFetchFailure(shardIndex, leaderId, error),
        markDamaged: this.#options.markDamaged,
        onDisk: (isFull) => {
          if (isFull) fullShards.add(shardIndex)
          else fullShards.delete(shardIndex)
          onDisk(fullShards.size > 0)
        },
        onTimeTrusted: (wallMs) => trustedTime.store(wallMs).catch(onFatal),
        onDirectoryLost,
        onFatal: (error, disk) => {
          if (disk === null) return onFatal(error)
          const diskError = new DiskError(disk.operation, disk.path, disk.code, error)
          diskError.message = error.message
          onFatal(diskError)
        },
      })
      return shard
    })
    security.certificates.onRenewed((tls) => {
      for (const shard of this.all) shard.notify.renewCertificates(tls)
    })
    for (const [shardIndex, thread] of threads.entries()) {
      const directory = directories.ofShard(shardIndex)
      if (where !== 'here') thread.onEnd(() => this.#options.onWorkerEnded(shardIndex))
      thread.start({
        shardIndex,
        nodeId,
        // No other broker can register with a single node.
        hasFollowers: settings.cluster !== null,
        beginsTogether: this.#beginsTogether,
        clusterId,
        runEpoch,
        settings,
        listenerNames,
        tls: security.certificates.current,
        ownDecoyKey: security.ownDecoyKey,
        shared,
        image,
        recoveryPoints,
        lossMs,
        untornTopics: run.untornTopics,
        trustedTimeMs: trustedTime.lastMs,
        directory: directory.path,
        directories: {
          ...directories.describeFor(shardIndex, shared.shards),
          displaced: run.displaced.filter(({ home }) => directories.all[home] === directory),
        },
        logStarts: directory.logStarts?.starts ?? [],
        cleanOffsets: directory.cleanOffsets?.offsets ?? [],
      })
    }
    // A shard's first message must be its data.
    security.onKeysWithdrawn((keyIds) => {
      for (const shard of this.all) shard.notify.withdrawKeys(keyIds)
    })
    run.logLevel.watch((level) => {
      for (const shard of this.all) shard.notify.setLogLevel(level)
    })
  }
}
