// What a shard does for its logs as time goes by, whoever asks for them: retention, compaction, and the search for what the
// disk has changed.
//
// Owner: the shard. Each looks at so many logs a tick, and does the rest by promise. Between `open` and `close` all logs are
// complete and have a journal.
import type { CoordinatorCalls } from '../api/coordinator-calls.ts'
import type { Settings } from '../config/settings.ts'
import type { Clock, Disk, Env } from '../lib/env.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { DescriptorHolds } from '../memory/descriptor-holds.ts'
import type { Native } from '../native/contract.ts'
import type { Counters } from '../observe/counters.ts'
import type { Log } from '../observe/log.ts'
import type { OffsetChange } from '../storage/disk/offset-checkpoint.ts'
import type { LogManager } from '../storage/log-manager.ts'
import type { Storage } from '../storage/storage.ts'
import { type CleanElsewhere, Cleaning, type CleaningState } from './cleaning.ts'
import type { LogStarts } from './log-starts.ts'
import { Retention } from './retention.ts'
import { type HeldState, RetentionHolds } from './retention-holds.ts'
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
  /** Up to where compaction has been, for partitions of this shard; durable when it resolves. */
  storeCleanOffsets: (changes: readonly OffsetChange[]) => Promise<void>
  /** Has a pass of compaction carried out on another thread. */
  clean: CleanElsewhere
  /** The wall clock when it was last trusted, before this start; null if it never was. And of this run, from time to time. */
  trustedTimeMs: number | null
  onTimeTrusted: (wallMs: number) => void
}

export interface UpkeepOptions {
  shard: UpkeepSetup
  disk: Disk
  holds: DescriptorHolds
  storage: Storage
  manager: LogManager
  starts: LogStarts
  counters: Counters
  /** For questions of our own, in a version of OffsetFetch with topics by name. */
  groups: Pick<CoordinatorCalls, 'ask'>
  /** Every replica of the log has what is committed. */
  areAllInSync: (log: PartitionLog) => boolean
  /** For damaged segments. */
  replicas: OtherReplicasRecords
  /** The log directory is lost for this process. */
  onFailure: (error: Error) => void
  /** Has a tick run soon. */
  wake: () => void
}

export class Upkeep {
  readonly #clock: Clock
  readonly #guard: WallClockGuard
  readonly #retentionHolds: RetentionHolds
  readonly #retention: Retention
  readonly #scrubber: Scrubber
  readonly #cleaning: Cleaning

  constructor({
    shard,
    disk,
    holds,
    storage,
    manager,
    starts,
    counters,
    groups,
    areAllInSync,
    replicas,
    onFailure,
    wake,
  }: UpkeepOptions) {
    const { settings, env, native, log, trustedTimeMs } = shard
    const { files, drainer, fileChanges } = storage
    this.#clock = env.clock
    this.#guard = new WallClockGuard(settings['millrace.retention.clock.jump.max.ms'], trustedTimeMs, (jumpMs) => {
      if (jumpMs === 0) log.info('the clock is trusted again: retention goes by it')
      else log.warn({ jumpMs: Math.round(jumpMs) }, 'the clock has jumped: retention goes by the time that passes')
    })
    this.#retentionHolds = new RetentionHolds({ logs: () => manager.held, groups, counters, log })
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
    // It waits for no room: what makes some may wait for the scrubber.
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
    this.#cleaning = new Cleaning({
      ...common,
      replacements: new SegmentReplacements({ disk, files, drainer, fileChanges, onFailure }),
      logs: () => manager.compacted,
      areAllInSync,
      isEnabled: settings['log.cleaner.enable'] && settings['log.cleaner.threads'] > 0,
      backoffMs: settings['log.cleaner.backoff.ms'],
      clean: shard.clean,
      checkpoint: () => storage.checkpointAgain(),
      storeCleanOffsets: shard.storeCleanOffsets,
    })
  }

  /** The clock has jumped: retention by time goes by what has passed. */
  get isRetentionHeld(): boolean {
    return this.#guard.isDoubted
  }

  /** The time of day, and if the clock has jumped, what it would be by the time that has passed. */
  trustedMs(): number {
    return this.#guard.look(this.#clock.nowMs(), this.#clock.wallMs())
  }

  /** What is kept for slow groups. */
  heldForGroups(nowMs: number): HeldState {
    return this.#retentionHolds.state(nowMs)
  }

  get cleaning(): CleaningState {
    return this.#cleaning.state
  }

  open(nowMs: number): void {
    this.#retention.open(nowMs)
    this.#scrubber.open(nowMs)
    this.#cleaning.open(nowMs)
  }

  /** Nothing more is begun; resolves when nothing is under way. */
  async close(): Promise<void> {
    await Promise.all([this.#retention.close(), this.#scrubber.close(), this.#cleaning.close()])
  }

  /** The log is closed: resolves when nothing of it is written any more. */
  leave(log: PartitionLog): Promise<void> {
    return this.#cleaning.leave(log)
  }

  /** Once a tick. */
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
