// A shard's background tasks for its logs: retention, compaction, scrubbing and repairs.
//
// Owner: the shard. Each task visits a limited number of logs a tick, and does its I/O asynchronously. Between `open`
// and `close` all logs are recovered and the journal is open.

import type { Settings } from '../../base/config/settings.ts'
import type { Clock, Disk, Env } from '../../base/lib/env.ts'
import type { NodeTime } from '../../base/lib/node-time.ts'
import type { DescriptorHolds } from '../../base/memory/descriptor-holds.ts'
import type { Native } from '../../base/native/contract.ts'
import type { Counters } from '../../base/observe/counters.ts'
import type { Log } from '../../base/observe/log.ts'
import { cleanerSettings, followCleanerSettings } from '../../cluster/metadata/cleaner-settings.ts'
import type { ImageView } from '../../cluster/metadata/image.ts'
import type { CoordinatorCalls } from '../../groups/coordinator/coordinator-calls.ts'
import type { QueueNotice } from '../../groups/share/contract.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { OffsetChange } from '../shard-storage/disk/offset-checkpoint.ts'
import type { LogManager } from '../shard-storage/log-manager.ts'
import type { Storage } from '../shard-storage/storage.ts'
import { Cleaning, type CleaningState, type RunCleaning } from './cleaning.ts'
import type { LogStarts } from './log-starts.ts'
import { AbortedIndexes } from './repair/aborted-indexes.ts'
import { Inspector } from './repair/inspector.ts'
import type { PeerRequests } from './repair/repair-sources.ts'
import type { ReplicationHooks } from './repair/repair-step.ts'
import { Repairs, type RepairsOptions } from './repair/repairs.ts'
import { SetAsideExpiry } from './repair/set-aside-expiry.ts'
import { Retention } from './retention.ts'
import { type HeldState, RetentionHolds, type ShareStartOf } from './retention-holds.ts'
import { Scrubber } from './scrubber.ts'
import { SegmentReplacements } from './segment-replacements.ts'

/** The part of a shard's options that upkeep needs. */
export interface UpkeepSetup {
  settings: Settings
  env: Env
  native: Pick<Native, 'crc32c' | 'evictFile'>
  log: Log
  /** Stores how far this shard's partitions are compacted, and resolves when that is durable. */
  storeCleanOffsets: (changes: readonly OffsetChange[]) => Promise<void>
  /** Runs a compaction pass on a cleaner thread. */
  clean: RunCleaning
}

export interface UpkeepOptions {
  shard: UpkeepSetup & { readonly directory: string }
  time: NodeTime
  image: ImageView
  disk: Disk
  holds: DescriptorHolds
  storage: Storage
  manager: LogManager
  starts: LogStarts
  counters: Counters
  /** Sends internal OffsetFetch requests, in a version with topics by name. */
  groups: Pick<CoordinatorCalls, 'send'>
  shareStartOf: ShareStartOf
  /** Whether every replica of the log has all committed records. */
  areAllInSync: (log: PartitionLog) => boolean
  /** The source of repairs. */
  peers: PeerRequests
  replication: ReplicationHooks
  appendEmptyBatch: RepairsOptions['appendEmptyBatch']
  /** Called when a log has got new damage, and when it has none any more. */
  onDamageChanged: (log: PartitionLog) => void
  /** Takes the log directory offline. */
  onFailure: (error: Error) => void
  /** Schedules a tick. */
  wake: () => void
}

export class Upkeep {
  readonly #clock: Clock
  readonly #image: ImageView
  readonly #settings: Settings
  readonly #retentionHolds: RetentionHolds
  readonly #retention: Retention
  readonly #scrubber: Scrubber
  readonly #cleaning: Cleaning
  readonly #setAside: SetAsideExpiry
  readonly #onDamageChanged: UpkeepOptions['onDamageChanged']
  readonly inspector: Inspector
  readonly abortedIndexes: AbortedIndexes
  readonly repairs: Repairs

  constructor(options: UpkeepOptions) {
    const { shard, image, disk, holds, storage, manager, starts, counters, groups, shareStartOf } = options
    const { time, areAllInSync, onFailure, wake } = options
    const { settings, env, native, log } = shard
    const { files, drainer, fileChanges, indexes } = storage
    this.#clock = env.clock
    this.#image = image
    this.#settings = settings
    this.#onDamageChanged = options.onDamageChanged
    this.#retentionHolds = new RetentionHolds({ logs: () => manager.held, groups, shareStartOf, counters, log })
    const common = {
      disk,
      files,
      holds,
      drainer,
      counters,
      onFailure,
      log,
      wake,
      time,
      retentionHolds: this.#retentionHolds,
    }
    this.#retention = new Retention({
      ...common,
      logs: () => manager.everyLog(),
      starts,
      verify: (checked, offset) => this.inspector.verify(checked, offset),
      checkIntervalMs: settings['log.retention.check.interval.ms'],
      initialDelayMs: settings['log.initial.task.delay.ms'],
      producerExpirationMs: () =>
        Number(manager.server('producer.id.expiration.ms') ?? settings['producer.id.expiration.ms']),
    })
    const { crc32c } = native
    // This disk does not wait for free space, because the deletions that free some may wait for its users.
    const { disk: impatient } = env
    const nowMs = () => env.clock.nowMs()
    const trustedMs = () => time.expiryMs()
    const onDamaged = (damaged: PartitionLog) => this.onDamaged(damaged)
    this.inspector = new Inspector({ disk: impatient, native, fileChanges, indexes, nowMs, onDamaged, counters, log })
    const suspect = (suspected: PartitionLog) => void this.inspector.inspectLog(suspected)
    this.abortedIndexes = new AbortedIndexes({ disk: impatient, crc32c, fileChanges, suspect, log })
    this.#setAside = new SetAsideExpiry({ disk: impatient, directory: shard.directory, trustedMs, log, wake })
    this.repairs = new Repairs({
      ...common,
      disk: impatient,
      crc32c,
      fileChanges,
      nowMs,
      wallMs: () => time.stampMs(),
      peers: options.peers,
      replication: options.replication,
      appendEmptyBatch: options.appendEmptyBatch,
      sync: (damaged) => storage.directWrites.sync(damaged),
      checkpoint: () => storage.checkpointAgain(),
      hasRoom: (bytes) => storage.hasRoomFor(bytes),
      ensureDirectory: (identity) => storage.directories.ensure(identity),
      endCleaning: (damaged) => this.#cleaning.leave(damaged),
      onSetAside: () => this.#setAside.onSetAside(),
      onRepaired: options.onDamageChanged,
      isHere: (offline) => manager.logs.has(offline),
    })
    this.#scrubber = new Scrubber({
      disk: impatient,
      fileChanges,
      inspector: this.inspector,
      logs: () => manager.logs,
      crc32c,
      evictFile: native.evictFile,
      intervalMs: settings['millrace.scrub.interval.ms'],
      bytesPerSecondMax: settings['millrace.scrub.bytes.per.second.max'],
      wallMs: () => env.clock.wallMs(),
      counters,
      log,
      wake,
    })
    const { isEnabled, backoffMs } = cleanerSettings(image.configs, settings)
    this.#cleaning = new Cleaning({
      ...common,
      replacements: new SegmentReplacements({ disk, files, drainer, fileChanges, onFailure }),
      logs: () => manager.compacted,
      areAllInSync,
      isEnabled,
      backoffMs,
      clean: shard.clean,
      checkpoint: () => storage.checkpointAgain(),
      storeCleanOffsets: shard.storeCleanOffsets,
      suspect,
    })
  }

  /** The data that retention holds for slow groups. */
  heldForGroups(nowMs: number): HeldState {
    return this.#retentionHolds.state(nowMs)
  }

  holdNotices(): QueueNotice[] {
    return this.#retentionHolds.notices()
  }

  get cleaning(): CleaningState {
    return this.#cleaning.state(this.#clock.nowMs())
  }

  /** A log has got a `KeyDrop`, or may now be able to carry it out. */
  cleanSoon(): void {
    this.#cleaning.scanSoon()
  }

  /** The log has new damage, or was opened with some. */
  onDamaged(log: PartitionLog): void {
    this.repairs.add(log)
    this.#onDamageChanged(log)
  }

  open(nowMs: number): void {
    this.repairs.open()
    this.#setAside.open(nowMs)
    this.#retention.open(nowMs)
    this.#scrubber.open(nowMs)
    // The image was still empty when this object was made.
    followCleanerSettings(this.#image, this.#settings, (now) => this.#cleaning.configure(now.isEnabled, now.backoffMs))
    this.#cleaning.open(nowMs)
  }

  /** Starts no more work, and resolves when none is in flight. */
  async close(): Promise<void> {
    const tasks = [this.#retention, this.#scrubber, this.#cleaning, this.inspector, this.repairs, this.#setAside]
    await Promise.all(tasks.map((task) => task.close()))
  }

  /** Stops the work on a closed log, and resolves when nothing writes to it any more. */
  async leave(log: PartitionLog): Promise<void> {
    await Promise.all([this.#cleaning.leave(log), this.repairs.leave(log)])
  }

  /** Compacts every log but this one, until the next call. Resolves when no pass writes to it. */
  pauseCleaning(log: PartitionLog | null): Promise<void> {
    return this.#cleaning.pause(log)
  }

  /** Called once a tick. */
  run(nowMs: number): void {
    this.#retention.run(nowMs)
    this.#scrubber.run(nowMs)
    this.#cleaning.run(nowMs)
    this.repairs.run(nowMs)
    this.#setAside.run(nowMs)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return Math.min(
      this.#retention.nextDeadlineMs(),
      this.#scrubber.nextDeadlineMs(),
      this.#cleaning.nextDeadlineMs(),
      this.repairs.nextDeadlineMs(),
      this.#setAside.nextDeadlineMs(),
    )
  }

  /** Whether `run` goes on in the next tick. */
  get hasMore(): boolean {
    return this.#retention.hasMore || this.#scrubber.hasMore || this.#cleaning.hasMore
  }
}
