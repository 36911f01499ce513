// Moves a log between two shards of the same log directory. Nothing is appended to it meanwhile: see
// server/shard/moving-partition.ts.
//
// Owner: the shard. The steps, on both shards:
//
//   1. The old shard drains the log into fsynced segments, and describes it in a checkpoint row.
//   2. The new shard opens the log from that row, as recovery would, and writes the row to a durable checkpoint.
//   3. The old shard writes a durable checkpoint without the log.
//   4. The new shard appends.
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
import type { LogManager } from './log-manager.ts'
import { recoverLog } from './recovery/log-recovery.ts'
import type { PartitionRoute } from './routes.ts'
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

export interface LogMovesOptions {
  /** See `ShardOptions`. */
  hasFollowers: boolean
  disk: Disk
  native: Pick<Native, 'crc32c' | 'evictFile'>
  arenas: readonly ArenaView[]
  manager: LogManager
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
  nowMs: () => number
  wallMs: () => number
}

export class LogMoves {
  readonly #options: LogMovesOptions

  constructor(options: LogMovesOptions) {
    this.#options = options
  }

  /**
   * Whether a checkpoint finishes within `checkpointMsMax` now. Producers wait for two or three during a move. The
   * trial also writes whatever would make those slow.
   */
  async isDiskQuick(checkpointMsMax: number): Promise<boolean> {
    const { checkpoint, nowMs } = this.#options
    for (let i = 0; i < CHECKPOINTS_TRIED; i++) {
      const startedMs = nowMs()
      await checkpoint()
      if (nowMs() - startedMs <= checkpointMsMax) return true
    }
    return false
  }

  /**
   * Gives the partition's log to `shard`, which has it once `take` resolves. Resolves to false, with no effect, if the
   * log must stay.
   */
  async give(route: PartitionRoute, shard: number, take: (log: MovedLog) => Promise<void>): Promise<boolean> {
    const { manager, drainer, files, fileChanges, checkpoint } = this.#options
    const { hasFollowers, passJournal, endCleaning } = this.#options
    const { log } = route
    // A change of its files may take long, because the scrubber reads them slowly.
    if (log === null || !this.#mayMove(route, log) || fileChanges.isBusy(log)) return false
    log.beginMove()
    await endCleaning(log)
    const end = await fileChanges.begin(log)
    try {
      await this.quiesce(log)
      if (hasFollowers || log.checkpoint.wasTruncated) await passJournal()
      await take(await this.describe(log))
      manager.handOver(route, shard)
      await drainer.discard(log)
      await checkpoint()
    } finally {
      log.endMove()
      end()
    }
    for (const segment of log.segments) await files.forget(segment)
    return true
  }

  /** An internal topic stays, because its coordinator would have to be loaded again. */
  #mayMove(route: PartitionRoute, log: PartitionLog): boolean {
    if (route.topic.isInternal || log.damage !== null || log.endOffset === 0) return false
    const isLeaderless =
      route.topic.image.partitions[route.partition]!.replicas.length < 2 && !this.#options.manager.leads(route)
    return !isLeaderless && this.matchesMetadata(route, log) && this.isCommitted(log)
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

  /** Resolves when this shard may append to the moved log. */
  async take(route: PartitionRoute, moved: MovedLog): Promise<void> {
    await this.open(route, moved)
    await this.#options.checkpoint()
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
