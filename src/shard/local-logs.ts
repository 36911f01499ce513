// The logs of one shard, with everything that keeps them on its disk. It opens them at a start, and closes them at a shutdown.
//
// Owner: the shard. All shards go through the steps of a start together: `recover`, `recoverStrays`, `checkpoint`, `open`.

import type { CoordinatorCalls } from '../api/coordinator-calls.ts'
import type { Env } from '../lib/env.ts'
import type { PatientDisk } from '../lib/patient-disk.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { AbortedSearch } from '../log/read/aborted-search.ts'
import type { RollSource } from '../log/segment/segment-list.ts'
import type { DescriptorHolds } from '../memory/descriptor-holds.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { Counters } from '../observe/counters.ts'
import type { Histograms, TickClock } from '../observe/histograms.ts'
import { ShardDirectory } from '../storage/disk/shard-directory.ts'
import { LogManager } from '../storage/log-manager.ts'
import { LogMoves } from '../storage/log-moves.ts'
import {
  NOTHING_RECOVERED,
  type RecoveryReport,
  recoverShard,
  type ShardRecoveryOptions,
} from '../storage/recovery/shard-recovery.ts'
import { recoverStrays } from '../storage/recovery/stray-recovery.ts'
import { Truncations } from '../storage/removal/truncations.ts'
import type { Routes } from '../storage/routes.ts'
import { type LastCheckpoint, Storage } from '../storage/storage.ts'
import type { UnknownPartition } from '../storage/unknown-partition.ts'
import { LogStarts } from '../upkeep/log-starts.ts'
import type { ShareStartOf } from '../upkeep/retention-holds.ts'
import type { OtherReplicasRecords } from '../upkeep/segment-repairs.ts'
import { Upkeep } from '../upkeep/upkeep.ts'
import type { InternTable } from '../wire/intern.ts'
import { FollowerAppends } from './replica/follower-appends.ts'
import type { ShardOptions } from './shard-options.ts'
import { TierCalls } from './tier/tier-calls.ts'
import { TierFiles } from './tier/tier-files.ts'
import { Tiering } from './tier/tiering.ts'

export interface LocalLogsOptions {
  shard: ShardOptions
  env: Env & { readonly disk: PatientDisk }
  image: MetadataImage
  routes: Routes
  names: InternTable
  topicIds: InternTable
  counters: Counters
  histograms: Histograms
  tick: TickClock
  holds: DescriptorHolds
  groups: Pick<CoordinatorCalls, 'send'>
  shareStartOf: ShareStartOf
  replicas: OtherReplicasRecords
  /** Called when the ISR of a partition that this broker leads is known. */
  onLed: (log: PartitionLog) => void
  /** Called when the log directory has failed, so that the users of these logs stop. */
  onLost: () => void
  wake: () => void
}

export class LocalLogs {
  readonly directory: ShardDirectory
  readonly storage: Storage
  readonly manager: LogManager
  readonly followerAppends: FollowerAppends
  readonly truncations: Truncations
  readonly moves: LogMoves
  readonly starts: LogStarts
  readonly upkeep: Upkeep
  readonly tierFiles: TierFiles
  readonly tierCalls: TierCalls
  readonly tiering: Tiering
  readonly rolls: RollSource
  readonly #options: LocalLogsOptions
  /** The checkpoint that recovery read. */
  #lastCheckpoint: LastCheckpoint | null = null

  constructor(options: LocalLogsOptions) {
    this.#options = options
    const { shard, env, image, routes, names, topicIds, counters, histograms, tick, holds, wake } = options
    const { shardIndex, nodeId, shared, native, settings, log, directories: all, arena, arenas } = shard
    const onFailure = (error: Error) => this.storage.onFailure(error)
    this.directory = new ShardDirectory({
      directories: all,
      release: () => this.#releaseDirectory(),
      onLost: (error) => shard.onDirectoryLost?.(error),
      onFatal: shard.onFatal,
    })
    this.storage = new Storage({
      shardIndex,
      shards: all?.shards ?? shared.shards,
      runEpoch: shard.runEpoch,
      directory: shard.directory,
      isOnlyMemory: shard.isOnlyMemory,
      journalBytes: settings['millrace.journal.bytes'],
      journalBytesMax: settings['millrace.journal.bytes.max'],
      segmentFilesMax: shared.segmentFilesMax,
      indexBytesMax: settings['millrace.shard.index.bytes.max'],
      isRingWanted: settings['millrace.io.uring.enable'],
      env,
      native,
      arena,
      arenas,
      holds,
      doorbell: shard.doorbell,
      counters,
      histograms,
      tick,
      logs: () => this.manager.logs,
      storeLogStarts: shard.storeLogStarts,
      onWriteDurable: () => this.manager.removeLeaving(),
      onFull: (isFull) => shard.onDisk?.(isFull),
      onFailure: (error) => this.directory.onFailure(error),
      log,
      wake,
    })
    const { files, drainer, directWrites, directories, entries, rows, fileChanges, batches, sleeping } = this.storage
    this.rolls = { wallMs: env.clock.wallMs(), chance: () => env.random.uint32() / 2 ** 32 }
    this.manager = new LogManager({
      shardIndex,
      nodeId,
      hasFollowers: shard.hasFollowers ?? false,
      disk: env.disk,
      image,
      routes,
      names,
      topicIds,
      settings,
      directories,
      files,
      drainer,
      directWrites,
      fileChanges,
      rolls: this.rolls,
      rows,
      sleeping,
      storeLogStarts: shard.storeLogStarts,
      storeCleanOffsets: shard.storeCleanOffsets,
      onLeaving: (log) => this.upkeep.leave(log),
      isOpen: () => this.storage.isOpen,
      forget: (log) => this.storage.forget(log),
      checkpoint: () => this.storage.checkpointAgain(),
      onRouteChanged: () => this.storage.onRouteChanged(),
      beginEpoch: (log) => this.storage.beginEpoch(log),
      onLed: options.onLed,
      claimTier: (log, lead) => this.tiering.claim(log, lead),
      onFailure,
    })
    const wallMs = () => this.rolls.wallMs
    const journal = () => this.storage.journal
    this.followerAppends = new FollowerAppends({
      shardIndex,
      native,
      arena,
      journal,
      drainer,
      directWrites,
      batches,
      tick,
      wallMs,
    })
    this.truncations = new Truncations({
      disk: env.disk,
      crc32c: native.crc32c,
      wallMs,
      files,
      holds,
      drainer,
      fileChanges,
      entries,
      journaled: (log) => this.storage.journaled(log),
      onRouteChanged: () => this.storage.onRouteChanged(),
      onFailure,
    })
    this.moves = new LogMoves({
      hasFollowers: shard.hasFollowers ?? false,
      passJournal: () => this.storage.passJournal(),
      endCleaning: (log) => this.upkeep.leave(log),
      disk: env.disk,
      native,
      arenas,
      manager: this.manager,
      drainer,
      files,
      directWrites,
      fileChanges,
      entries,
      checkpoint: () => this.storage.checkpointAgain(),
      nowMs: () => env.clock.nowMs(),
      wallMs: () => env.clock.wallMs(),
    })
    this.tierFiles = new TierFiles(env.disk, this.storage)
    this.starts = new LogStarts({
      tierFiles: this.tierFiles,
      manager: this.manager,
      drainer,
      entries,
      truncateFully: (log, offset) => this.truncations.truncateFully(log, offset),
    })
    const areAllInSync = ({ identity }: PartitionLog) => {
      const partition = image.topics.byId(identity.topicId)?.partitions[identity.partition]
      return partition === undefined || partition.isr.length === partition.replicas.length
    }
    this.upkeep = new Upkeep({
      shard,
      disk: env.disk,
      holds,
      storage: this.storage,
      manager: this.manager,
      starts: this.starts,
      counters,
      groups: options.groups,
      shareStartOf: options.shareStartOf,
      areAllInSync,
      replicas: options.replicas,
      onFailure,
      wake,
    })
    this.tierCalls = new TierCalls(shard.tier, env.clock, wake)
    this.tiering = new Tiering({
      image,
      log,
      wake,
      areAllInSync,
      clock: env.clock,
      storage: this.storage,
      manager: this.manager,
      starts: this.starts,
      calls: this.tierCalls,
      disk: env.disk,
      tierFiles: this.tierFiles,
      aborted: new AbortedSearch(env.disk, this.storage.indexes),
      intervalMs: settings['remote.log.manager.task.interval.ms'],
      rollMs: settings['millrace.tier.roll.ms'],
      compacts: settings['log.cleaner.enable'] && settings['log.cleaner.threads'] > 0,
      trustedMs: () => this.upkeep.trustedMs(),
    })
  }

  /** Opens the logs and recovers them up to the last durable record. The metadata must be applied first. */
  async recover(): Promise<RecoveryReport> {
    if (this.#options.shard.directories?.isLost) this.directory.lose()
    return (await this.directory.use(() => this.#recover())) ?? NOTHING_RECOVERED
  }

  async #recover(): Promise<RecoveryReport> {
    const report = await recoverShard(this.#recoveryOptions)
    this.#lastCheckpoint = report
    // The segments that recovery scanned have their indexes in memory.
    const { indexes } = this.storage
    for (const { segments } of this.manager.logs) for (const each of segments) if (each.isComplete) indexes.add(each)
    return report
  }

  /** Saves the journaled records of partitions that the metadata lacks. Every shard of the log directory must have recovered. */
  async recoverStrays(partitions: readonly UnknownPartition[]): Promise<void> {
    const { log } = this.#options.shard
    const onIncomplete = (error: Error) =>
      log.warn({ err: error }, 'some records of a stray partition could not be recovered')
    const { files } = this.storage
    await this.directory.use(() => recoverStrays({ ...this.#recoveryOptions, files, onIncomplete }, partitions))
  }

  get #recoveryOptions(): ShardRecoveryOptions {
    const { shardIndex, shared, env, native, directory, logStarts, cleanOffsets, recoveryPoints, arena } =
      this.#options.shard
    const { drainer, batches, sleeping } = this.storage
    return {
      shardIndex,
      shards: shared.shards,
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
    }
  }

  /** Writes the first checkpoint of this run. Every shard must have recovered, because recovery reads the last run's checkpoints. */
  async checkpoint(): Promise<void> {
    await this.directory.use(async () => {
      await this.storage.checkpoint(this.#lastCheckpoint!)
      for (const log of this.manager.logs) await this.manager.removeObsolete(log)
    })
  }

  /** Drains all acknowledged records into segments: see `Storage.close`. The upkeep must be closed first. */
  async close(): Promise<number> {
    const { settings, shared } = this.#options.shard
    const nodeDrainsMax = settings['millrace.stop.drains.max']
    const drainsMax = nodeDrainsMax < 0 ? Number.POSITIVE_INFINITY : nodeDrainsMax / shared.shards
    const { sleeping, drainer } = this.storage
    if (sleeping.count + drainer.dirtyCount <= drainsMax) this.manager.wakeAll()
    return this.storage.close(drainsMax)
  }

  #releaseDirectory(): void {
    this.#options.onLost()
    this.upkeep.close()
    this.tiering.close()
    this.manager.loseDirectory()
    this.storage.lose()
  }
}
