// All shards of a broker, as the rest of the control thread sees them: it starts and stops them, and asks them all.
//
// Thread: control. All shards finish a step of the start before any begins the next: they recover from the files of
// the last run, write a checkpoint, and open their journals.

import type { Env } from '../../../base/lib/env.ts'
import {
  type DamageMark,
  type DamageReport,
  joinDamageReports,
  type LossAcceptance,
  type LossRefusal,
} from '../../../base/model/damage.ts'
import type { StrandedPartition } from '../../../base/model/health/links.ts'
import type { RankedTraffic } from '../../../base/model/private-calls.ts'
import type { Native } from '../../../base/native/contract.ts'
import { warnOfDamagedFile } from '../../../base/observe/damaged-file.ts'
import type { BrokenLink } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import type { MetadataBatch } from '../../../cluster/metadata/image.ts'
import { ShardFeed } from '../../../cluster/metadata/shard-feed.ts'
import { packMetadata } from '../../../cluster/raft/packed-metadata.ts'
import { directoryOfShard, type ShardSet, shardsIn } from '../../../storage/shard-storage/placement.ts'
import { holdEvidence, releaseEvidence } from '../../../storage/shard-storage/recovery/held-evidence.ts'
import type { RecoveryReport } from '../../../storage/shard-storage/recovery/shard-recovery.ts'
import { candidatesOf } from '../../../storage/shard-storage/recovery/survey.ts'
import type { UnknownPartition } from '../../../storage/shard-storage/unknown-partition.ts'
import type { ConnectionList } from '../../api/connection-list.ts'
import type { ActiveProducer, LogSize, PartitionName } from '../../api/define-api.ts'
import type { RequestFaults } from '../../net/requests.ts'
import { type ClosedLogs, divideDrains, drainsMaxOf } from '../../shard/reports/closed-logs.ts'
import type { ShardTraffic } from '../../shard/reports/led-traffic.ts'
import type { CallingThread } from '../calling-thread.ts'
import type { NodeLogLevel } from '../log-level.ts'
import { NodeScaling } from '../scaling/node-scaling.ts'
import type { ShardScaler } from '../scaling/shard-scaler.ts'
import { AppliedMetadata } from './applied-metadata.ts'
import { surveyLastRun } from './last-run-survey.ts'
import { NodeTraffic } from './node-traffic.ts'
import { ProducerLimit } from './producer-limit.ts'
import { RunningShards } from './running-shards.ts'
import { callingThread, type ShardHandle, type ShardThread, workerThread } from './shard-handle.ts'
import { type RunParts, ShardLauncher, type ShardsHost } from './shard-launcher.ts'

/**
 * Where the shards run: in workers that the command has started, in new workers, or as one shard on the calling thread.
 */
export type ShardsPlace = readonly ShardThread[] | 'workers' | 'here'

export interface BrokerShardsOptions extends ShardsHost {
  env: Env
  native: Native
  where: ShardsPlace
  /** A test's faults, for a shard on this thread. */
  faults: RequestFaults | undefined
  /** The engine has no connection that could follow a partition to its new shard, so with it no partition moves. */
  engine: CallingThread | null
  /** Resolves with the error that ended the broker, which ends every wait. */
  failed: Promise<Error>
  /** Every thread has the metadata up to and including `offset`. */
  onApplied: (offset: number) => void
  /** Called with true while any log directory has no space for records, and with false when all have space again. */
  onDisk: (isFull: boolean) => void
  /** New connections must go to these shards from now on. */
  directTo: (shards: readonly number[]) => void
  /** A shard has begun in the running node, and serves nobody yet. */
  onShardBegun: (shard: ShardHandle) => void
  /** See `BrokerRun`. */
  noteLoss: () => Promise<void>
  /** Tells the controller of a loss that has been accepted. */
  onLossAccepted: (acceptance: LossAcceptance) => Promise<void>
}

/** The state that a run starts with. */
export interface RunStart extends RunParts {
  readonly logLevel: NodeLogLevel
  /** Resolves when each displaced partition belongs to a shard of the directory that has its files. */
  readonly handOverDisplaced: () => Promise<void>
  /** Resolves when the metadata has these marks. */
  readonly fence: (marks: readonly DamageMark[]) => Promise<void>
  /** Throws if the metadata does not know this broker, and so cannot prove that a topic is gone. */
  readonly requireKnownBroker: (what: string) => void
}

export class BrokerShards {
  /** The shards that reject records for lack of disk space. */
  readonly fullShards = new Set<number>()
  readonly #options: BrokerShardsOptions
  /** The workers that wait for `start`, by the number of their shard. Empty if the shard runs on this thread. */
  #workers: ShardThread[] = []
  /** These six are null before `start`. */
  #quorum: { readonly kraftVersion: number } | null = null
  #launcher: ShardLauncher | null = null
  #running: RunningShards | null = null
  #scaling: NodeScaling | null = null
  #feed: ShardFeed | null = null
  #traffic: NodeTraffic | null = null

  constructor(options: BrokerShardsOptions) {
    this.#options = options
  }

  /** The shards that run at this moment, in the order of their numbers. Empty before `start`. */
  get all(): readonly ShardHandle[] {
    return this.#running?.all ?? []
  }

  /** It exists from `start` on. */
  get scaler(): ShardScaler {
    return this.#scaling!.scaler
  }

  /** Starts the first workers early, so that they load their program while the control thread prepares the start. */
  load(): void {
    const { where, settings } = this.#options
    if (where === 'here') return
    this.#workers = where === 'workers' ? [] : [...where]
    while (this.#workers.length < settings['log.dirs'].length) this.#workers.push(workerThread(this.#workers.length))
  }

  async start(run: RunStart): Promise<void> {
    const { env, log } = this.#options
    const { plane, directories } = run
    const { topics } = plane.image
    await directories.openOffsets(
      (topic) => topics.byName(topic)?.topicId,
      (path) => warnOfDamagedFile(log, path),
      run.displaced,
    )
    const shards = await this.#startThreads(run)
    const reports = await this.#recover(run, shards)
    await this.#recoverStrays(run, reports)
    const withOffline = (step: typeof holdEvidence) =>
      directories.each((directory) => {
        const here = reports.filter((_, i) => directories.ofShard(shards.running[i]!) === directory)
        const offline = here.flatMap(({ offlinePartitions }) => offlinePartitions)
        return step(env.disk, directory.path, run.runEpoch, offline)
      })
    await withOffline(holdEvidence)
    await this.#each((shard) => shard.call.checkpoint())
    await directories.onRecovered(shards.running, run.runEpoch)
    await withOffline(releaseEvidence)
    await run.handOverDisplaced()
    await run.fence(reports.flatMap(({ shortReplicas }) => shortReplicas))
    await this.#each((shard) => shard.open())
    this.#running!.sendHeld()
  }

  /** From now on shards begin and end as the load needs them. */
  scale(): void {
    this.#scaling!.open()
  }

  /** The shards that run at this moment, by their numbers. */
  get byNumber(): Map<number, ShardHandle> {
    return new Map(this.all.map((shard) => [shard.index, shard]))
  }

  at(index: number): ShardHandle {
    return this.#running!.at(index)
  }

  /** Runs a task that gives a partition another owner. The shards get their metadata when it has ended. */
  withoutMetadata<Result>(task: () => Promise<Result>): Promise<Result> {
    return this.#running!.withoutMetadata(task)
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
    this.#shareKraftVersion()
    const slices = this.#feed.slicesOf(batch)
    for (const slice of slices) this.#running!.send(packMetadata(slice))
    return slices
  }

  /** The level rises with a control batch, which is passed on like any other. */
  #shareKraftVersion(): void {
    Atomics.store(new Uint8Array(this.#options.shared.kraftVersion), 0, this.#quorum!.kraftVersion)
  }

  /** Tells the shards of a failed log directory to go on without it. */
  loseDirectory(isOfShard: (shardIndex: number) => boolean): void {
    for (const shard of this.all) if (isOfShard(shard.index)) shard.notify.loseDirectory()
  }

  /** Resolves to one list for each shard. */
  logSizes(): Promise<(readonly LogSize[])[]> {
    return Promise.all(this.all.map((shard) => shard.shared.logSizes()))
  }

  /** See `NodeTraffic.collect`. */
  async topicTraffic(): Promise<RankedTraffic[]> {
    return this.#traffic?.collect() ?? []
  }

  ledTraffic(): Promise<ShardTraffic[]> {
    return Promise.all(this.all.map(async ({ index, call }) => ({ shardIndex: index, ...(await call.ledTraffic()) })))
  }

  /** Resolves to why that broker does not respond, or to null. All shards connect alike, so one stands for them. */
  probe(brokerId: number, clusterId: string): Promise<string | null> {
    return this.all[0]!.call.probe(brokerId, clusterId)
  }

  onBrokenLinks(links: readonly BrokenLink[]): void {
    this.#running?.tell('onBrokenLinks', links)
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
    const refusals = acceptances.map((_, i) => {
      const ofOwner = outcomes.find((ofShard) => ofShard[i] !== undefined)
      return ofOwner === undefined ? 'this broker has no replica of it' : ofOwner[i]!
    })
    await Promise.all(acceptances.filter((_, i) => refusals[i] === null).map(this.#options.onLossAccepted))
    return refusals
  }

  /** No shard begins or ends from now on. */
  stopScaling(): void {
    void this.#scaling?.close()
  }

  /** Resolves when all acknowledged records are durable. Only `end` remains to be called. */
  async close(): Promise<ClosedLogs[]> {
    // A change in flight completes first, unless the broker has failed.
    await this.#unlessFailed(this.#scaling!.close().then(() => this.withoutMetadata(async () => undefined)))
    await this.#each((shard) => shard.settle())
    const limits = divideDrains(drainsMaxOf(this.#options.settings), await this.#each((shard) => shard.beginClose()))
    return this.#each((shard, i) => shard.close(limits[i]!))
  }

  async end(): Promise<void> {
    await Promise.all(this.all.map((shard) => shard.end()))
    await this.#launcher?.close()
  }

  /** Ends the threads at once, and finishes nothing. */
  async terminate(): Promise<void> {
    this.stopScaling()
    await this.#running?.terminate()
    for (const worker of this.#workers) worker.terminate?.()
    await this.#launcher?.close()
  }

  async #startThreads(run: RunStart): Promise<ShardSet> {
    const { where, engine, onApplied, onDisk, onShardBegun } = this.#options
    const { plane, security, logLevel } = run
    const applied = new AppliedMetadata((offset) => {
      this.#feed!.onApplied(offset)
      onApplied(offset)
    })
    const onShardDisk = (shardIndex: number, isFull: boolean) => {
      if (isFull) this.fullShards.add(shardIndex)
      else if (!this.fullShards.delete(shardIndex)) return
      onDisk(this.fullShards.size > 0)
    }
    const onVacated = () => scaling.onVacated()
    const parts = { ...this.#options, ...run, applied }
    const launcher = new ShardLauncher({
      ...parts,
      isInline: where === 'here',
      onShardDisk,
      onVacated,
      producerLimit: new ProducerLimit(parts.settings['millrace.producers.max'], () => this.all),
    })
    this.#traffic = new NodeTraffic({
      clock: parts.env.clock,
      shards: () => this.all,
      hasTopic: (name) => plane.image.topics.byName(name) !== undefined,
    })
    const running = new RunningShards({
      ...parts,
      launcher,
      traffic: this.#traffic,
      onJoined: onShardBegun,
      onEnded: (shardIndex) => onShardDisk(shardIndex, false),
      onShards: (shards) => scaling.onShards(shards),
    })
    this.#launcher = launcher
    this.#running = running
    const scaling: NodeScaling = await NodeScaling.choose({
      ...parts,
      running,
      topics: plane.image.topics,
      hasEngine: engine !== null,
    })
    this.#scaling = scaling

    const { firstShards } = scaling
    const inline = where === 'here' ? await this.#callingThread() : null
    for (const index of firstShards.running) {
      const sharing = shardsIn(firstShards.running, directoryOfShard(index, running.directories), running.directories)
      running.add(launcher.launch(inline ?? this.#workers[index] ?? workerThread(index), index, sharing.length))
    }
    this.#workers = []
    // A shard's first message must be its data.
    security.certificates.onRenewed((tls) => running.tell('renewCertificates', tls))
    security.onKeysWithdrawn((keyIds) => running.tell('withdrawKeys', keyIds))
    logLevel.watch((level) => running.tell('setLogLevel', level))
    return firstShards
  }

  /** Resolves to one report for each shard. */
  async #recover({ plane, directories }: RunStart, shards: ShardSet): Promise<RecoveryReport[]> {
    const { settings, engine, log } = this.#options
    const running = this.#running!
    const byDirectory = directories.all.map((_, number) => shardsIn(shards.running, number, running.directories))
    const survey = (own: readonly number[]) => surveyLastRun(own, (index) => running.at(index).call)
    const surveys = await this.#unlessFailed(Promise.all(byDirectory.map(survey)))
    const start = { shards, candidates: surveys.map((each, i) => candidatesOf(each?.journals ?? [], byDirectory[i]!)) }

    // The engine has a route for every partition, and its handles must be those of the shards.
    this.#feed = new ShardFeed(plane.image, settings.cluster === null || engine !== null ? null : settings['node.id'])
    this.#quorum = plane.quorum
    this.#shareKraftVersion()
    const image = this.#feed.begin()
    running.enginePlacement = engine?.begin(image, start, this.#options.shared.shards, directories.ids) ?? null
    for (const shard of this.all) shard.notify.begin(image, start)

    const reports = await this.#each(({ call, index }) =>
      call.recover(surveys[directoryOfShard(index, surveys.length)]!),
    )
    for (const [i, { unknownPartitions: _, shortReplicas, offlinePartitions, ...report }] of reports.entries()) {
      const counts = { shortReplicas: shortReplicas.length, offline: offlinePartitions.length }
      log.info({ shard: shards.running[i], ...report, ...counts }, 'recovered')
    }
    for (const path of new Set(reports.flatMap(({ corruptPaths }) => corruptPaths))) {
      log.warn({ path }, 'a checkpoint was corrupt on disk: its copy was intact, and nothing is lost')
    }
    return reports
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
    const shards = this.all.filter(({ index }) => index < directories.all.length)
    await this.#each((shard) =>
      shards.includes(shard) ? shard.call.recoverStrays([...strays.values()]) : Promise.resolve(),
    )
  }

  /** Runs a step on all shards. */
  #each<Result>(step: (shard: ShardHandle, position: number) => Promise<Result>): Promise<Result[]> {
    return this.#unlessFailed(Promise.all(this.all.map(step)))
  }

  /** Rejects as soon as the broker has failed. */
  #unlessFailed<Result>(work: Promise<Result>): Promise<Result> {
    return Promise.race([work, this.#options.failed.then((error) => Promise.reject(error))])
  }

  /** The import is dynamic because workers load that module themselves. */
  async #callingThread(): Promise<ShardThread> {
    const { runShard } = await import('./shard-thread.ts')
    return callingThread((data, port) => runShard(data, port, false, this.#options.faults))
  }
}
