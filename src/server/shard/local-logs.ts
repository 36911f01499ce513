// The logs of one shard, with everything that keeps them on its disk. It opens them at a start, and closes them at a
// shutdown.
//
// Owner: the shard. All shards go through the steps of a start together: `recover`, `recoverStrays`, `checkpoint`,
// `open`.

import type { LossAcceptance, LossRefusal } from '../../base/model/damage.ts'
import { partitionOf } from '../../cluster/metadata/topics.ts'
import type { Slot } from '../../storage/journal/checkpoint.ts'
import type { PartitionLog } from '../../storage/log/partition-log.ts'
import type { RollSource } from '../../storage/log/segment/segment-list.ts'
import type { Tier } from '../../storage/log/tier.ts'
import { ShardDirectory } from '../../storage/shard-storage/disk/shard-directory.ts'
import type { LogManagerOptions } from '../../storage/shard-storage/log-manager.ts'
import { LogManager } from '../../storage/shard-storage/log-manager.ts'
import { LogMoves } from '../../storage/shard-storage/log-moves.ts'
import { RecoveryNotices } from '../../storage/shard-storage/recovery/recovery-notices.ts'
import {
  NOTHING_RECOVERED,
  type RecoveryReport,
  recoverShard,
  type ShardRecoveryOptions,
} from '../../storage/shard-storage/recovery/shard-recovery.ts'
import { recoverStrays } from '../../storage/shard-storage/recovery/stray-recovery.ts'
import {
  type JournalSurvey,
  type Survey,
  surveyCheckpoints,
  surveyJournals,
} from '../../storage/shard-storage/recovery/survey.ts'
import { Truncations } from '../../storage/shard-storage/removal/truncations.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'
import { type LastCheckpoint, Storage } from '../../storage/shard-storage/storage.ts'
import type { UnknownPartition } from '../../storage/shard-storage/unknown-partition.ts'
import { LogStarts } from '../../storage/upkeep/log-starts.ts'
import { BY_NAME_VERSION, type ShareStartOf } from '../../storage/upkeep/retention-holds.ts'
import { ShardProducers } from '../../storage/upkeep/shard-producers.ts'
import { Upkeep, type UpkeepOptions } from '../../storage/upkeep/upkeep.ts'
import { ClusterGroups } from './coordinators/cluster-groups.ts'
import { FollowerAppends } from './replica/follower-appends.ts'
import type { FollowedLogs } from './replica/follower-changes.ts'
import { ReplicaRecords } from './replica/replica-records.ts'
import type { ShardCore } from './shard-core.ts'
import type { ShardOptions } from './shard-options.ts'
import { workOfOthers } from './shared-disk.ts'

export interface LocalLogsOptions {
  shard: ShardOptions
  shareStartOf: ShareStartOf
  /** Called when the ISR of a partition that this broker leads is known. */
  onLed: (log: PartitionLog) => void
  /** Called when the log directory has failed, so that the users of these logs stop. */
  onLost: () => void
  policiesOf: NonNullable<LogManagerOptions['policiesOf']>
  tier: () => Tier
  onDamageChanged: UpkeepOptions['onDamageChanged']
  replication: UpkeepOptions['replication']
}

export class LocalLogs {
  readonly directory: ShardDirectory
  readonly storage: Storage
  readonly manager: LogManager
  readonly producers: ShardProducers
  readonly moves: LogMoves
  readonly starts: LogStarts
  readonly upkeep: Upkeep
  /** The first tiered log builds it, at a start or when a topic's config changes. */
  readonly tier: () => Tier
  readonly followed: FollowedLogs
  readonly rolls: RollSource
  readonly #options: LocalLogsOptions
  readonly #counters: ShardCore['counters']
  readonly #routes: ShardCore['routes']
  readonly #image: ShardCore['image']
  /** The checkpoint that recovery read. */
  #lastCheckpoint: LastCheckpoint | null = null

  constructor(core: ShardCore, options: LocalLogsOptions) {
    this.#options = options
    this.tier = options.tier
    this.#image = core.image
    this.#routes = core.routes
    this.#counters = core.counters
    const { shard } = options
    const { shared, directories: all } = shard
    const { nodeId, settings, image, clock, random, disk, wakeAgain: wake } = core
    this.directory = new ShardDirectory({
      directories: all,
      release: () => this.#releaseDirectory(),
      onLost: (error) => shard.onDirectoryLost?.(error),
      onFatal: shard.onFatal,
    })
    this.storage = new Storage({
      ...core,
      position: Math.floor(core.shardIndex / core.routes.directoryCount),
      shards: all?.shards ?? shared.shards,
      runEpoch: shard.runEpoch,
      directory: shard.directory,
      isOnlyMemory: shard.isOnlyMemory,
      journalBytes: settings['millrace.journal.bytes'],
      journalBytesMax: settings['millrace.journal.bytes.max'],
      onceBytes: settings['millrace.write.once.bytes'],
      workOfOthers: workOfOthers(shared, core.shardIndex, core.routes.directoryCount),
      segmentFilesMax: shared.segmentFilesMax,
      indexBytesMax: settings['millrace.shard.index.bytes.max'],
      isRingWanted: settings['millrace.io.uring.enable'],
      env: { ...shard.env, disk },
      doorbell: shard.doorbell,
      logs: () => this.manager.logs,
      storeLogStarts: shard.storeLogStarts,
      onWriteDurable: () => this.manager.removeLeaving(),
      onFull: (isFull) => shard.onDisk?.(isFull),
      onFailure: (error) => this.directory.onFailure(error),
      wake,
    })
    const { files, drainer, directWrites, directories, entries, rows, fileChanges, batches, sleeping } = this.storage
    for (const each of all?.displaced ?? []) directories.addDisplaced(each)
    this.rolls = { wallMs: clock.wallMs(), chance: () => random.uint32() / 2 ** 32 }
    this.producers = new ShardProducers({
      ...core,
      producersMax: settings['millrace.producers.max'],
      logs: () => this.manager.logs,
      limitProducers: shard.limitProducers,
    })
    this.manager = new LogManager({
      ...core,
      directories,
      files,
      drainer,
      directWrites,
      fileChanges,
      rolls: this.rolls,
      rows,
      sleeping,
      producerTally: this.producers,
      storeLogStarts: shard.storeLogStarts,
      storeCleanOffsets: shard.storeCleanOffsets,
      onLeaving: (log) => this.upkeep.leave(log),
      keptPathOf: (log) => this.tier().keptPathOf(log),
      isOpen: () => this.storage.isOpen,
      forget: (log) => this.storage.forget(log),
      checkpoint: () => this.storage.checkpointAgain(),
      passJournal: () => this.storage.passJournal(),
      reroute: (log) => this.storage.reroute(log),
      beginEpoch: (log) => this.storage.beginEpoch(log),
      onLed: options.onLed,
      claimTier: (log, lead) => this.tier().claim(log, lead),
      deleteBefore: (log, offset) =>
        this.starts.advance([{ log, offset }]).catch((error) => this.directory.onFailure(error)),
      policiesOf: options.policiesOf,
      onTiered: options.tier,
      onDamaged: (log) => this.upkeep.onDamaged(log),
    })
    const wallMs = () => this.rolls.wallMs
    const { commits } = this.storage
    const onEpoch = (log: PartitionLog) => this.storage.noteEpoch(log)
    const followerAppends = new FollowerAppends({ ...core, commits, drainer, directWrites, batches, wallMs, onEpoch })
    const truncations = new Truncations({
      ...core,
      wallMs,
      files,
      drainer,
      fileChanges,
      entries,
      journaled: (log) => this.storage.journaled(log),
      onDamaged: (log) => this.upkeep.onDamaged(log),
      reroute: (log) => this.storage.reroute(log),
    })
    this.moves = new LogMoves({
      ...core,
      passJournal: () => this.storage.passJournal(),
      endCleaning: (log) => this.upkeep.leave(log),
      mayDrain: () => this.storage.mayDrain(),
      manager: this.manager,
      directories,
      sleeping,
      drainer,
      files,
      directWrites,
      fileChanges,
      entries,
      checkpoint: () => this.storage.checkpointAgain(),
      storeLogStarts: shard.storeLogStarts,
      storeCleanOffsets: shard.storeCleanOffsets,
      nowMs: () => clock.nowMs(),
    })
    this.starts = new LogStarts({
      advanceTierStart: (log, offset) => this.tier().advanceStart(log, offset),
      manager: this.manager,
      drainer,
      entries,
      truncateFully: (log, offset) => truncations.truncateFully(log, offset),
    })
    const { storage, manager, starts, areAllInSync } = this
    const logs = { storage, manager, starts, areAllInSync }
    const replicas = new ReplicaRecords(nodeId, image, core.brokerRequests)
    const groups = new ClusterGroups({ ...core, apiVersion: BY_NAME_VERSION })
    const appendEmptyBatch = (log: PartitionLog) => {
      const isAppended = followerAppends.appendEmpty(log)
      wake()
      return isAppended
    }
    this.upkeep = new Upkeep({ ...core, ...logs, ...options, groups, peers: replicas, appendEmptyBatch, wake })
    const isDiskFull = () => storage.isFull
    const mayLackLog = (route: PartitionRoute) => manager.mayLackLog(route)
    this.followed = {
      followerAppends,
      truncations,
      starts,
      directWrites,
      replicas,
      isDiskFull,
      mayLackLog,
      tier: this.tier,
    }
  }

  readonly areAllInSync = ({ identity }: PartitionLog): boolean => {
    const partition = partitionOf(this.#image.topics.byId(identity.topicId), identity.partition)
    return partition === undefined || partition.isr.length === partition.replicas.length
  }

  /** See survey.ts for these two. Both resolve to null if the directory has failed. */
  async surveyCheckpoints(): Promise<Slot[] | null> {
    return (await this.#atStart(() => surveyCheckpoints(this.#recoveryOptions))) ?? null
  }

  async surveyJournals(slots: readonly Slot[]): Promise<JournalSurvey[] | null> {
    return (await this.#atStart(() => surveyJournals(this.#recoveryOptions, slots))) ?? null
  }

  /** Opens the logs and recovers them up to the last durable record. The metadata must be applied first. */
  async recover(survey: Survey | null): Promise<RecoveryReport> {
    return (await this.#atStart(() => this.#recover(survey))) ?? NOTHING_RECOVERED
  }

  #atStart<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    if (this.#options.shard.directories?.isLost) this.directory.lose()
    return this.directory.use(work)
  }

  async #recover(survey: Survey | null): Promise<RecoveryReport> {
    const report = await recoverShard(this.#recoveryOptions, survey)
    this.#lastCheckpoint = report
    // The segments that recovery scanned have their indexes in memory.
    const { indexes } = this.storage
    for (const { segments } of this.manager.logs) for (const each of segments) if (each.isComplete) indexes.add(each)
    return report
  }

  /**
   * Saves the journaled records of partitions that the metadata lacks. Every shard of the log directory must have
   * recovered.
   */
  async recoverStrays(partitions: readonly UnknownPartition[]): Promise<void> {
    const { log } = this.#options.shard
    const onIncomplete = (error: Error) =>
      log.warn({ err: error }, 'some records of a stray partition could not be recovered')
    const { files } = this.storage
    await this.directory.use(() => recoverStrays({ ...this.#recoveryOptions, files, onIncomplete }, partitions))
  }

  get #recoveryOptions(): ShardRecoveryOptions {
    const { shardIndex, env, native, directory, logStarts, cleanOffsets, recoveryPoints, arena } = this.#options.shard
    const { drainer, batches, sleeping } = this.storage
    return {
      shardIndex,
      disk: env.disk,
      directory,
      arena,
      native,
      manager: this.manager,
      sleeping,
      drainer,
      keep: (log) => this.storage.keep(log),
      batches,
      logStarts,
      cleanOffsets,
      recoveryPoints,
      ignoresForeignTier: this.#options.shard.settings['millrace.metadata.ignore'].includes('tiering'),
      nowMs: env.clock.wallMs(),
      untornTopics: new Set(this.#options.shard.untornTopics),
      notices: new RecoveryNotices({
        counters: this.#counters,
        disk: env.disk,
        directory,
        wallMs: env.clock.wallMs(),
        log: this.#options.shard.log,
        onDamaged: (log) => this.upkeep.onDamaged(log),
        onOffline: (log, fault) => this.upkeep.repairs.addOffline(log, fault),
      }),
    }
  }

  /**
   * Writes the first checkpoint of this run. Every shard must have recovered, because recovery reads the last run's
   * checkpoints.
   */
  async checkpoint(): Promise<void> {
    await this.directory.use(async () => {
      await this.storage.checkpoint(this.#lastCheckpoint!)
      for (const log of this.manager.logs) await this.manager.removeObsolete(log)
    })
  }

  /**
   * Resolves to one result for each, which is undefined if the partition is not on this shard. See
   * `Repairs.acceptLoss`.
   */
  acceptLosses(acceptances: readonly LossAcceptance[]): Promise<(LossRefusal | undefined)[]> {
    const accept = async ({ topic, partition, missingCount }: LossAcceptance) => {
      const log = this.#routes.logOf(this.#routes.topicByName(topic)?.partitions[partition])
      if (log === null) return undefined
      return this.upkeep.repairs.acceptLoss(log, missingCount).then(
        () => null,
        ({ message }: Error) => message,
      )
    }
    return Promise.all(acceptances.map(accept))
  }

  /** The number of logs with records that no segment has. */
  get undrainedCount(): number {
    const { sleeping, drainer } = this.storage
    return sleeping.count + drainer.dirtyCount
  }

  /** Drains all acknowledged records into segments: see `Storage.close`. The upkeep must be closed first. */
  async close(drainsMax: number): Promise<number> {
    if (this.undrainedCount <= drainsMax) this.manager.wakeAll()
    return this.storage.close(drainsMax)
  }

  #releaseDirectory(): void {
    this.#options.onLost()
    this.upkeep.close()
    this.manager.loseDirectory()
    this.storage.lose()
  }
}
