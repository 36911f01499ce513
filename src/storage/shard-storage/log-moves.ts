// Moves logs between shards. From step 1 to step 3 nothing is appended to them: see server/shard/moving-partitions.ts.
//
// Owner: the shard. The *giver* has the log, and the *taker* gets it.
//
//   1. Freeze.   The giver drains the log into fsynced segments, and describes it.
//   2. Take.     The taker opens the log from that, and writes its row to a durable checkpoint.
//   3. Give.     The giver closes the log, and the taker appends.
//   4. Release.  The giver writes a durable checkpoint without the log. Only then may the taker change the log's files.
//
// So recovery finds a row after a crash at any step. Of two rows it takes the taker's, which counts one move more.
// Batches that remain in the giver's journal are in segments too, and recovery skips them.
//
// Recovery orders truncations and batches only within one journal. So the giver's journal has no truncation of the log
// after step 1, and nothing at all after step 4 if the log may be truncated later.

import { forEachLimited } from '../../base/lib/limited.ts'
import { ENTRY_LOG_START } from '../log/entry-kinds.ts'
import { describeLog, type MovedLog, resumeLog, stateOfMoved } from '../log/moved-log.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { indexTurns } from '../log/segment/index-turns.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
import type { FileChanges } from './disk/file-changes.ts'
import type { LogDirectories } from './disk/log-directories.ts'
import type { OffsetChange } from './disk/offset-checkpoint.ts'
import type { LogManager } from './log-manager.ts'
import { BUSY, DAMAGED, FULL, type Obstacle, UNCOMMITTED, UNSETTLED } from './obstacles.ts'
import type { SleepingLogs } from './recovery/sleeping-logs.ts'
import type { PartitionRoute, Routes } from './routes.ts'
import type { DirectWrites } from './write/direct-writes.ts'
import type { Drainer } from './write/drainer.ts'
import type { JournalEntryWriter } from './write/journal-entry-writer.ts'

/** The first checkpoint may be slow only because it has much to fsync. */
const CHECKPOINTS_TRIED = 3
/** A shard has four threads for fsyncs, and these keep them busy. */
const LOGS_AT_ONCE = 64
const UNSTORED_INDEXES = { storedOffsetEntries: 0, storedTimeEntries: 0, storedAbortedEntries: 0, hasIndexFiles: false }

/**
 * Where the taker finds the files. `shared`: both shards have one log directory. `copied`: its directory has a copy.
 * `displaced`: an operator has moved them there. That is found at a start, before the journals open.
 */
export type MovedFiles = 'shared' | 'copied' | 'displaced'

export interface LogMovesOptions {
  /** See `ShardOptions`. */
  hasFollowers: boolean
  manager: LogManager
  routes: Routes
  directories: LogDirectories
  sleeping: SleepingLogs
  drainer: Drainer
  files: SegmentFiles
  directWrites: DirectWrites
  fileChanges: FileChanges
  entries: JournalEntryWriter
  /** Resolves when a checkpoint is durable that began after this call. */
  checkpoint: () => Promise<void>
  /** Resolves when recovery needs none of the journal writes that are fsynced by now. */
  passJournal: () => Promise<void>
  /** Resolves when the log is not being compacted. */
  endCleaning: (log: PartitionLog) => Promise<void>
  /** Resolves to whether the disk has room for what the journal has. */
  mayDrain: () => Promise<boolean>
  storeLogStarts: (changes: readonly OffsetChange[]) => Promise<void>
  storeCleanOffsets: (changes: readonly OffsetChange[]) => Promise<void>
  nowMs: () => number
}

export class LogMoves {
  readonly #options: LogMovesOptions
  /** Each of these ends the turn that a move has among the changes of a log's files. */
  readonly #turns = new Map<PartitionLog, () => void>()

  constructor(options: LogMovesOptions) {
    this.#options = options
  }

  /** A giver does most of step 1 while the logs still take records. */
  async prepareToGive(leaving: readonly PartitionRoute[]): Promise<Obstacle | null> {
    const { routes, sleeping, drainer, endCleaning, mayDrain } = this.#options
    if (!(await mayDrain())) return FULL
    const logs = leaving
      .flatMap((route) => (sleeping.has(route) ? routes.logOf(route) : route.log) ?? [])
      .filter(({ isClosed, damage }) => !isClosed && damage === null)
    await Promise.all(logs.map(endCleaning))
    await this.#passTruncations(logs)
    await drainer.drainInTurns(logs.filter(({ tail }) => tail !== null))
    await forEachLimited(logs, LOGS_AT_ONCE, (log) => drainer.syncLog(log))
    return null
  }

  /** Producers wait for the checkpoint of step 2. So a taker tries one, which also writes what would make that slow. */
  async prepareToTake(checkpointMsMax: number): Promise<Obstacle | null> {
    const { checkpoint, mayDrain, nowMs } = this.#options
    if (!(await mayDrain())) return FULL
    for (let i = 0; i < CHECKPOINTS_TRIED; i++) {
      const startedMs = nowMs()
      await checkpoint()
      if (nowMs() - startedMs <= checkpointMsMax) return null
    }
    return { reason: `the disk is the limit: a checkpoint takes over ${checkpointMsMax} ms`, isFinal: false }
  }

  /** Returns null if another shard could go on with the partition as it is here. */
  obstacleOf(route: PartitionRoute): Obstacle | null {
    const { manager, sleeping, fileChanges } = this.#options
    const { log } = route
    if (manager.isRemoving(manager.identityOf(route))) return BUSY
    if (log === null) return sleeping.has(route) ? BUSY : null
    if (log.damage !== null) return DAMAGED
    // A change of its files may take long, because the scrubber reads them slowly.
    if (fileChanges.isBusy(log)) return BUSY
    if (!this.#matchesMetadata(route, log)) return UNSETTLED
    // The taker would not know which records of a leader were acknowledged before they were committed.
    return log.partition.isr === null || log.highWatermark === log.endOffset ? null : UNCOMMITTED
  }

  /** The taker gives the log its role by the metadata, so it must find the same state there. */
  #matchesMetadata(route: PartitionRoute, log: PartitionLog): boolean {
    const { isr, isLeader } = log.partition
    const { leaderEpoch, partitionEpoch, replicas } = route.topic.image.partitions[route.partition]!
    if (log.isClosed || log.isTruncating || log.partition.leaderEpoch !== leaderEpoch) return false
    // An only replica takes itself for the leader from its start until the metadata changes.
    if (this.#options.manager.leads(route) ? !isLeader : isLeader && replicas.length > 1) return false
    return isr === null || isr.isSettledAt(partitionEpoch)
  }

  /** Takes step 1. Each log stands still from this call on, until `give` or `thaw`. */
  async freeze(logs: readonly PartitionLog[], files: MovedFiles): Promise<MovedLog[]> {
    const { directories, fileChanges, endCleaning } = this.#options
    for (const log of logs) log.beginMove()
    await forEachLimited(logs, LOGS_AT_ONCE, async (log) => {
      await endCleaning(log)
      this.#turns.set(log, await fileChanges.begin(log))
      await this.#drain(log, files)
      // A later checkpoint of this shard would write that file while the taker may.
      await directories.storeLeaderEpochs(log)
      // Readers and retention go on here until step 3, and may be rebuilding an index.
      for (const segment of log.segments) segment.isHandedOver = true
      for (const segment of log.segments) await indexTurns.whenIdle(segment)
    })
    if (files === 'shared') await this.#passTruncations(logs)
    return logs.map(describeLog)
  }

  async #drain(log: PartitionLog, files: MovedFiles): Promise<void> {
    const { drainer, directWrites, entries } = this.#options
    const { endOffset } = log
    await directWrites.whenIdle(log)
    if (!log.isDirect) await log.durable(endOffset)
    await drainer.drainTo(log, endOffset)
    await drainer.syncLog(log)
    if (files === 'displaced') return
    log.advanceDurable(endOffset)
    log.commit()
    // This journal entry follows those of earlier deletions and the last reference. Once it is durable, the log start
    // offset is final, and this journal gets nothing more for the log.
    await entries.write(log, ENTRY_LOG_START, log.localStartOffset, () => undefined)
  }

  async #passTruncations(logs: readonly PartitionLog[]): Promise<void> {
    const truncated = logs.filter(({ checkpoint }) => checkpoint.isTruncatedInJournal)
    for (const { checkpoint } of truncated) checkpoint.isTruncatedInJournal = false
    if (truncated.length > 0) await this.#options.passJournal()
  }

  /** Takes step 2. Each log stands still until its `endMove`, and its files stay as they are until `thaw`. */
  async take(all: ReadonlyMap<PartitionRoute, MovedLog>, files: MovedFiles): Promise<void> {
    const { manager, fileChanges, checkpoint, storeCleanOffsets } = this.#options
    const cleaned: OffsetChange[] = []
    for (const [route, moved] of all) {
      const log = manager.take(route, stateOfMoved(moved, manager.identityOf(route)), moved.highWatermark)
      const { topic, partition } = log.identity
      resumeLog(log, moved)
      log.beginMove()
      // A copy lacks the index files that could not be read, so those that still grow are written from their start.
      if (files === 'copied') Object.assign(log.active, UNSTORED_INDEXES)
      // Kafka's offset checkpoints belong to a log directory.
      if (files === 'shared') log.checkpoint.storeLogStart(moved.storedLogStart)
      else if (log.cleanOffset > 0) cleaned.push({ topic, partition, offset: log.cleanOffset })
      this.#turns.set(log, await fileChanges.begin(log))
    }
    if (cleaned.length > 0) await storeCleanOffsets(cleaned)
    if (files === 'displaced') manager.beginEpochs()
    await checkpoint()
  }

  /** Takes the giver's part of step 3. The original of a copy is removed like a replica that is reassigned. */
  give(route: PartitionRoute, shard: number, files: MovedFiles): void {
    const { manager } = this.#options
    const log = route.log!
    if (files === 'copied') manager.release(route, shard)
    else manager.handOver(route, shard)
    this.thaw(log)
  }

  /** Takes step 4 for the logs that this shard has given. */
  async release(logs: readonly PartitionLog[], files: MovedFiles): Promise<void> {
    const { hasFollowers, drainer, checkpoint, passJournal, storeCleanOffsets, storeLogStarts } = this.#options
    if (logs.length === 0 || files === 'copied') return
    for (const log of logs) {
      await drainer.discard(log)
      for (const segment of log.segments) await this.#options.files.forget(segment)
    }
    if (files === 'displaced') {
      const lines = logs.map(({ identity: { topic, partition } }) => ({ topic, partition, offset: null }))
      await Promise.all([storeCleanOffsets(lines), storeLogStarts(lines)])
    }
    const mayBeTruncated = hasFollowers || logs.some(({ policies }) => policies.some((each) => each.truncatesCommitted))
    await (files === 'shared' && mayBeTruncated ? passJournal() : checkpoint())
  }

  /** The move no longer holds the log back, on whichever shard it is. */
  thaw(log: PartitionLog): void {
    if (!log.isClosed) for (const segment of log.segments) segment.isHandedOver = false
    log.endMove()
    this.#turns.get(log)?.()
    this.#turns.delete(log)
  }
}
