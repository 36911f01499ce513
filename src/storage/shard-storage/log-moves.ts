// Moves logs between the shards of one log directory. Nothing is appended to them meanwhile: see
// server/shard/moving-partitions.ts.
//
// Owner: the shard. The steps, on both shards:
//
//   1. The old shard drains the log into fsynced segments, and describes it in a checkpoint row.
//   2. The new shard opens the log from that row, as recovery would, and writes the row to a durable checkpoint.
//   3. The old shard writes a durable checkpoint without the log.
//   4. The new shard appends, and may change the log's files. A compaction before step 3 would belie the old row.
//
// So recovery finds a row after a crash at any step. It finds two only while they are equal, and every batch that no
// row covers is in the journal of one shard. Batches that remain in the old shard's journal are in segments too, and
// recovery skips them.
//
// A replica may be truncated, and recovery orders truncations and batches only within one journal. So in a cluster,
// step 1 lasts until recovery needs none of the log's entries in the old shard's journal.

import type { Disk } from '../../base/lib/env.ts'
import type { ArenaView } from '../../base/memory/arena.ts'
import type { Native } from '../../base/native/contract.ts'
import type { PartitionCheckpoint } from '../journal/checkpoint-row.ts'
import type { Arrivals } from '../log/arrivals.ts'
import { ENTRY_LOG_START } from '../log/entry-kinds.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { indexTurns } from '../log/segment/index-turns.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
import { rowOf } from './checkpoint/row-changes.ts'
import type { FileChanges } from './disk/file-changes.ts'
import type { LogDirectories } from './disk/log-directories.ts'
import type { LogManager } from './log-manager.ts'
import { keepsOffline } from './recovery/log-opener.ts'
import { recoverLog } from './recovery/log-recovery.ts'
import type { SleepingLogs } from './recovery/sleeping-logs.ts'
import type { PartitionRoute, Routes } from './routes.ts'
import type { DirectWrites } from './write/direct-writes.ts'
import type { Drainer } from './write/drainer.ts'
import type { JournalEntryWriter } from './write/journal-entry-writer.ts'

/** The first checkpoint may be slow only because it has much to fsync. */
const CHECKPOINTS_TRIED = 3

/** The state from which the new shard opens a log. Plain data, which is posted between threads. */
export interface MovedLog {
  readonly checkpointRow: PartitionCheckpoint
  readonly cleanOffset: number
  readonly arrivals: Arrivals
}

/** A log that is drained, and whose files nothing changes until it is released or thawed. */
export interface FrozenLog {
  readonly route: PartitionRoute
  readonly log: PartitionLog
  /** Ends the turn among the changes of the log's files. */
  readonly endTurn: () => void
}

export interface LogMovesOptions {
  /** See `ShardOptions`. */
  hasFollowers: boolean
  disk: Disk
  native: Pick<Native, 'crc32c' | 'evictFile'>
  arenas: readonly ArenaView[]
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
  nowMs: () => number
  wallMs: () => number
}

export class LogMoves {
  readonly #options: LogMovesOptions

  constructor(options: LogMovesOptions) {
    this.#options = options
  }

  /**
   * Drains the logs that are about to leave while they still take records. Resolves to whether a checkpoint finishes
   * within `checkpointMsMax` then, since producers wait for two or three during a move. The trial also writes whatever
   * would make those slow.
   */
  async prepare(leaving: readonly PartitionRoute[], checkpointMsMax: number): Promise<boolean> {
    const { routes, sleeping, drainer, checkpoint, passJournal, mayDrain, nowMs } = this.#options
    if (!(await mayDrain())) return false
    const logs = leaving.flatMap((route) => (sleeping.has(route) ? routes.logOf(route) : route.log) ?? [])
    await drainer.drainInTurns(logs.filter(({ tail, isClosed }) => tail !== null && !isClosed))
    if (this.#mustPassJournal(logs)) await passJournal()
    for (let i = 0; i < CHECKPOINTS_TRIED; i++) {
      const startedMs = nowMs()
      await checkpoint()
      if (nowMs() - startedMs <= checkpointMsMax) return true
    }
    return false
  }

  /** Returns whether another shard could open the partition as it is here. */
  mayMove(route: PartitionRoute): boolean {
    const { manager, sleeping, fileChanges } = this.#options
    const { log, topic, partition } = route
    if (manager.isRemoving(manager.identityOf(route))) return false
    if (log === null) return !sleeping.has(route)
    // A change of its files may take long, because the scrubber reads them slowly.
    if (log.damage !== null || fileChanges.isBusy(log)) return false
    const isLeaderless = topic.image.partitions[partition]!.replicas.length < 2 && !manager.leads(route)
    return !isLeaderless && this.matchesMetadata(route, log) && this.isCommitted(log)
  }

  /** Takes step 1 for a partition with a log, up to `separate`. Resolves to null, with no effect, if it must stay. */
  async freeze(route: PartitionRoute): Promise<FrozenLog | null> {
    const { directories, fileChanges, endCleaning } = this.#options
    if (!this.mayMove(route)) return null
    const log = route.log!
    log.beginMove()
    await endCleaning(log)
    const endTurn = await fileChanges.begin(log)
    await this.quiesce(log)
    // A later checkpoint of this shard would write that file while the new shard may.
    await directories.storeLeaderEpochs(log)
    return { route, log, endTurn }
  }

  /** Ends step 1 for all frozen logs together. */
  async separate(frozen: readonly FrozenLog[]): Promise<void> {
    if (this.#mustPassJournal(frozen.map(({ log }) => log))) await this.#options.passJournal()
  }

  /** Takes step 3 for the logs that other shards have taken. */
  async release(given: readonly { readonly frozen: FrozenLog; readonly shard: number }[]): Promise<void> {
    const { manager, drainer, files, checkpoint } = this.#options
    if (given.length === 0) return
    for (const { frozen, shard } of given) manager.handOver(frozen.route, shard)
    for (const { frozen } of given) await drainer.discard(frozen.log)
    await checkpoint()
    for (const { frozen } of given) {
      frozen.log.endMove()
      frozen.endTurn()
      for (const segment of frozen.log.segments) await files.forget(segment)
    }
  }

  /** The log stays on this shard after all. */
  thaw({ log, endTurn }: FrozenLog): void {
    for (const segment of log.segments) segment.isHandedOver = false
    log.endMove()
    endTurn()
  }

  #mustPassJournal(logs: readonly PartitionLog[]): boolean {
    const { hasFollowers, manager } = this.#options
    const hasVoided = manager.removals.hasVoided
    return logs.some(({ checkpoint }) => hasFollowers || hasVoided || checkpoint.wasTruncated)
  }

  /** The new shard knows only the row and the metadata, as after a restart. So it must find the same state there. */
  matchesMetadata(route: PartitionRoute, log: PartitionLog): boolean {
    const { isr, isLeader } = log.partition
    const { leaderEpoch, partitionEpoch, replicas } = route.topic.image.partitions[route.partition]!
    if (log.isClosed || log.isTruncating || log.partition.leaderEpoch !== leaderEpoch) return false
    // An only replica takes itself for the leader from its start until the metadata changes.
    if (this.#options.manager.leads(route) ? !isLeader : isLeader && replicas.length > 1) return false
    return isr === null || isr.isSettledAt(partitionEpoch)
  }

  /** The new shard of a leader would not know which of its records were acknowledged before they were committed. */
  isCommitted({ partition, highWatermark, endOffset }: PartitionLog): boolean {
    return partition.isr === null || highWatermark === endOffset
  }

  /** Drains the whole log into fsynced segments. Nothing is appended meanwhile, and every producer has its response. */
  async quiesce(log: PartitionLog): Promise<void> {
    const { drainer, directWrites, entries } = this.#options
    const { endOffset } = log
    await directWrites.whenIdle(log)
    if (!log.isDirect) await log.durable(endOffset)
    await drainer.drainTo(log, endOffset)
    await drainer.syncLog(log)
    log.advanceDurable(endOffset)
    log.commit()
    // This journal entry follows those of earlier deletions and the last reference. Once it is durable, the log start
    // offset is final, and this journal gets nothing more for the log.
    await entries.write(log, ENTRY_LOG_START, log.localStartOffset, () => undefined)
  }

  /** Leaves the index files of a drained log to its new shard, and resolves to what that opens the log from. */
  async describe(log: PartitionLog): Promise<MovedLog> {
    // Readers and retention go on here until the new shard has the log, and may be rebuilding an index.
    for (const segment of log.segments) segment.isHandedOver = true
    for (const segment of log.segments) await indexTurns.whenIdle(segment)
    return { checkpointRow: rowOf(log, this.#options.arenas), cleanOffset: log.cleanOffset, arrivals: log.arrivals }
  }

  /**
   * Like `open`, but the log stands still until its `endMove`. Resolves to null if a file of the log cannot be used,
   * which its old shard may still have open.
   */
  async take(route: PartitionRoute, moved: MovedLog): Promise<PartitionLog | null> {
    try {
      const log = await this.open(route, moved)
      log.beginMove()
      return log
    } catch (error) {
      if (!keepsOffline(error)) throw error
      return null
    }
  }

  /** Opens a moved log from its checkpoint row. A checkpoint must follow before anything is appended. */
  async open(route: PartitionRoute, { checkpointRow, cleanOffset, arrivals }: MovedLog): Promise<PartitionLog> {
    const { disk, native, manager, wallMs } = this.#options
    const { crc32c } = native
    const identity = manager.identityOf(route)
    const state = await recoverLog({
      disk,
      identity,
      config: manager.configOf(identity.topic),
      mayHaveGaps: false,
      leaderEpoch: 0,
      checkpointRow,
      logStartOffset: checkpointRow.logStartOffset,
      truncationOffset: Number.POSITIVE_INFINITY,
      fullTruncationOffset: null,
      syncedOffset: 0,
      intendedOffset: 0,
      evictFile: native.evictFile,
      crc32c,
      lastStop: 'clean',
      nowMs: wallMs(),
    })
    const log = manager.take(route, { ...state, arrivals }, checkpointRow.highWatermark)
    log.markClean(cleanOffset)
    return log
  }
}
