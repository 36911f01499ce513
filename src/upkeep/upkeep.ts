// A shard's background tasks for its logs: retention, compaction and scrubbing.
//
// Owner: the shard. Each task visits a limited number of logs a tick, and does its I/O asynchronously. Between `open`
// and `close` all logs are recovered and the journal is open.

import type { CoordinatorCalls } from '../api/coordinator-calls.ts'
import type { Settings } from '../config/settings.ts'
import type { Clock, Disk, Env } from '../lib/env.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { DescriptorHolds } from '../memory/descriptor-holds.ts'
import { cleanerSettings, followCleanerSettings } from '../metadata/cleaner-settings.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { Native } from '../native/contract.ts'
import type { Counters } from '../observe/counters.ts'
import type { Log } from '../observe/log.ts'
import type { OffsetChange } from '../storage/disk/offset-checkpoint.ts'
import type { LogManager } from '../storage/log-manager.ts'
import type { Storage } from '../storage/storage.ts'
import { Cleaning, type CleaningState, type RunCleaning } from './cleaning.ts'
import type { LogStarts } from './log-starts.ts'
import { Retention } from './retention.ts'
import { type HeldState, RetentionHolds, type ShareStartOf } from './retention-holds.ts'
import { Scrubber } from './scrubber.ts'
import { type OtherReplicasRecords, SegmentRepairs } from './segment-repairs.ts'
import { SegmentReplacements } from './segment-replacements.ts'
import { WallClockGuard } from './wall-clock-guard.ts'

/** The part of a shard's options that upkeep needs. */
export interface UpkeepSetup {
  settings: Settings
  env: Env
  native: Pick<Native, 'crc32c'>
  log: Log
  /** Stores how far this shard's partitions are compacted, and resolves when that is durable. */
  storeCleanOffsets: (changes: readonly OffsetChange[]) => Promise<void>
  /** Runs a compaction pass on a cleaner thread. */
  clean: RunCleaning
  /**
   * The last trusted wall-clock time before this start, or null. `onTimeTrusted` reports this run's from time to time.
   */
  trustedTimeMs: number | null
  onTimeTrusted: (wallMs: number) => void
}

export interface UpkeepOptions {
  shard: UpkeepSetup
  image: MetadataImage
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
  /** The source of repairs for corrupt segments. */
  replicas: OtherReplicasRecords
  /** Takes the log directory offline. */
  onFailure: (error: Error) => void
  /** Schedules a tick. */
  wake: () => void
}

export class Upkeep {
  readonly #clock: Clock
  readonly #image: MetadataImage
  readonly #settings: Settings
  readonly #guard: WallClockGuard
  readonly #retentionHolds: RetentionHolds
  readonly #retention: Retention
  readonly #scrubber: Scrubber
  readonly #cleaning: Cleaning

  constructor({
    shard,
    image,
    disk,
    holds,
    storage,
    manager,
    starts,
    counters,
    groups,
    shareStartOf,
    areAllInSync,
    replicas,
    onFailure,
    wake,
  }: UpkeepOptions) {
    const { settings, env, native, log, trustedTimeMs } = shard
    const { files, drainer, fileChanges } = storage
    this.#clock = env.clock
    this.#image = image
    this.#settings = settings
    this.#guard = new WallClockGuard(settings['millrace.retention.clock.jump.max.ms'], trustedTimeMs, (jumpMs) => {
      if (jumpMs === 0) log.info('the clock is trusted again: retention goes by it')
      else log.warn({ jumpMs: Math.round(jumpMs) }, 'the clock has jumped: retention goes by the time that passes')
    })
    this.#retentionHolds = new RetentionHolds({ logs: () => manager.held, groups, shareStartOf, counters, log })
    const common = {
      ...{ disk, files, holds, drainer, counters, onFailure, log, wake },
      guard: this.#guard,
      retentionHolds: this.#retentionHolds,
    }
    this.#retention = new Retention({
      ...common,
      logs: () => manager.everyLog(),
      starts,
      checkIntervalMs: settings['log.retention.check.interval.ms'],
      initialDelayMs: settings['log.initial.task.delay.ms'],
      onTimeTrusted: shard.onTimeTrusted,
      producerExpirationMs: () =>
        Number(manager.server('producer.id.expiration.ms') ?? settings['producer.id.expiration.ms']),
    })
    const { crc32c } = native
    // The scrubber's disk does not wait for free space, because the deletions that free some may wait for the scrubber.
    const { disk: impatient } = env
    this.#scrubber = new Scrubber({
      disk: impatient,
      fileChanges,
      repairs: new SegmentRepairs({ disk: impatient, crc32c, fileChanges, replicas }),
      logs: () => manager.logs,
      crc32c,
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
    })
  }

  /** Whether the wall clock has jumped, so that retention goes by elapsed time. */
  get isRetentionHeld(): boolean {
    return this.#guard.isDoubted
  }

  /** The wall-clock time; after a jump, the last trusted time plus the time elapsed since. */
  trustedMs(): number {
    return this.#guard.now(this.#clock.nowMs(), this.#clock.wallMs())
  }

  /** The data that retention holds for slow groups. */
  heldForGroups(nowMs: number): HeldState {
    return this.#retentionHolds.state(nowMs)
  }

  get cleaning(): CleaningState {
    return this.#cleaning.state
  }

  open(nowMs: number): void {
    this.#retention.open(nowMs)
    this.#scrubber.open(nowMs)
    // The image was still empty when this object was made.
    followCleanerSettings(this.#image, this.#settings, (now) => this.#cleaning.configure(now.isEnabled, now.backoffMs))
    this.#cleaning.open(nowMs)
  }

  /** Starts no more work, and resolves when none is in flight. */
  async close(): Promise<void> {
    await Promise.all([this.#retention.close(), this.#scrubber.close(), this.#cleaning.close()])
  }

  /** Stops the work on a closed log, and resolves when nothing writes to it any more. */
  leave(log: PartitionLog): Promise<void> {
    return this.#cleaning.leave(log)
  }

  /** Called once a tick. */
  run(nowMs: number, wallMs: number): void {
    this.#retention.run(nowMs, wallMs)
    this.#scrubber.run(nowMs)
    this.#cleaning.run(nowMs, wallMs)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return Math.min(this.#retention.nextDeadlineMs(), this.#scrubber.nextDeadlineMs(), this.#cleaning.nextDeadlineMs())
  }

  /** Whether `run` goes on in the next tick. */
  get hasMore(): boolean {
    return this.#retention.hasMore || this.#scrubber.hasMore || this.#cleaning.hasMore
  }
}
