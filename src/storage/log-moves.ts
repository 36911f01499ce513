// Gives a log to another shard of the same log directory, and takes one from there. Meanwhile nothing is appended to it: see
// shard/moving-partition.ts.
//
// Owner: the shard. The steps, on both shards:
//
//   1. The old shard brings all of the log into synced segments, and describes it in a checkpoint row.
//   2. The new shard opens the log by that row, as a start would, and has the row in a durable checkpoint of its own.
//   3. The old shard has a durable checkpoint without the log.
//   4. The new shard appends.
//
// So a crash finds a row at any time. It finds two only while both say the same, and every batch that no row knows of is in the journal of
// one shard. Batches that the old shard's journal still has are in segments, and a start skips them.
//
// A replica may be truncated, and a start orders truncations and batches only within one journal. So in a cluster step 1 goes on until a
// start needs nothing of the old shard's journal that is about the log.
import type { PartitionCheckpoint } from '../journal/checkpoint-row.ts'
import type { Disk } from '../lib/env.ts'
import { ENTRY_LOG_START } from '../log/entry-kinds.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
import type { ArenaView } from '../memory/arena.ts'
import type { Native } from '../native/contract.ts'
import { isBatchIntact } from '../wire/record-batch.ts'
import { rowOf } from './checkpoint/row-changes.ts'
import type { FileChanges } from './disk/file-changes.ts'
import type { LogManager } from './log-manager.ts'
import { recoverLog } from './recovery/log-recovery.ts'
import type { PartitionRoute } from './routes.ts'
import type { DirectWrites } from './write/direct-writes.ts'
import type { Drainer } from './write/drainer.ts'
import type { JournalEntryWriter } from './write/journal-entry-writer.ts'

/** The first checkpoint that is tried may have much to sync. */
const CHECKPOINTS_TRIED = 3

/** What the new shard opens a log by. It can be posted. */
export interface MovedLog {
  readonly checkpointRow: PartitionCheckpoint
  readonly cleanOffset: number
}

export interface LogMovesOptions {
  /** See `ShardOptions`. */
  hasFollowers: boolean
  disk: Disk
  native: Pick<Native, 'crc32c'>
  arenas: readonly ArenaView[]
  manager: LogManager
  drainer: Drainer
  files: SegmentFiles
  directWrites: DirectWrites
  fileChanges: FileChanges
  records: JournalEntryWriter
  /** Resolves when a checkpoint is durable that began after this call. */
  checkpoint: () => Promise<void>
  /** Resolves when a start needs no journal group that is synced now. */
  passJournal: () => Promise<void>
  /** Resolves when the log is not being compacted. */
  endCleaning: (log: PartitionLog) => Promise<void>
  nowMs: () => number
  /** Time of day. */
  wallMs: () => number
}

export class LogMoves {
  readonly #options: LogMovesOptions

  constructor(options: LogMovesOptions) {
    this.#options = options
  }

  /** Whether a checkpoint takes no longer now. A move takes two or three, while producers wait. Writes what would take long in them. */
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
   * Gives the log of the partition to `shard`, which has taken it when `take` resolves. Resolves to false if the log has to stay: nothing
   * has happened then.
   */
  async give(route: PartitionRoute, shard: number, take: (log: MovedLog) => Promise<void>): Promise<boolean> {
    const { arenas, manager, drainer, files, fileChanges, records, checkpoint } = this.#options
    const { hasFollowers, passJournal, endCleaning } = this.#options
    const { log } = route
    // A change of its files may take long: the scrubber reads them slowly.
    if (log === null || !this.#mayMove(route, log) || fileChanges.isUnderWay(log)) return false
    log.beginMove()
    await endCleaning(log)
    const end = await fileChanges.begin(log)
    try {
      // The record follows those of earlier deletions, so the log's start does not move any more.
      const startRests = records.write(log, ENTRY_LOG_START, log.logStartOffset, () => undefined)
      await Promise.all([this.#rest(log), startRests])
      if (hasFollowers || log.checkpoint.wasCut) await passJournal()
      await take({ checkpointRow: rowOf(log, arenas), cleanOffset: log.cleanOffset })
      manager.letGo(route, shard)
      await drainer.discard(log)
      await checkpoint()
    } finally {
      log.endMove()
      end()
    }
    for (const segment of log.segments) await files.forget(segment)
    return true
  }

  /**
   * The new shard knows what the row and the metadata say, as after a start. So the log has to be in the state that metadata has, and a
   * leader's records have to be committed. Internal topics stay, since their coordinators cannot move.
   */
  #mayMove(route: PartitionRoute, log: PartitionLog): boolean {
    const { isClosed, isTruncating, highWatermark, endOffset } = log
    const { isr, isLeader } = log.partition
    const { leaderEpoch, partitionEpoch, replicas } = route.topic.image.partitions[route.partition]!
    if (
      route.topic.isInternal ||
      isClosed ||
      isTruncating ||
      endOffset === 0 ||
      log.partition.leaderEpoch !== leaderEpoch
    )
      return false
    if (isLeader !== this.#options.manager.leads(route) || (!isLeader && replicas.length < 2)) return false
    return isr === null || (isr.restsAt(partitionEpoch) && highWatermark === endOffset)
  }

  /** Brings all of the log into synced segments. Nothing is appended meanwhile, and every producer is answered. */
  async #rest(log: PartitionLog): Promise<void> {
    const { drainer, directWrites } = this.#options
    const { endOffset } = log
    await directWrites.whenIdle(log)
    if (!log.isDirect) await log.durable(endOffset)
    await drainer.drainTo(log, endOffset)
    await drainer.syncLog(log)
    log.writes.allSynced()
    log.advanceDurable(endOffset)
    log.commit()
  }

  /** Takes the log of the partition, which rests as its row says. Resolves when this shard may append to it. */
  async take(route: PartitionRoute, { checkpointRow, cleanOffset }: MovedLog): Promise<void> {
    const { disk, native, manager, checkpoint, wallMs } = this.#options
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
      cutOffset: Number.POSITIVE_INFINITY,
      fullTruncationOffset: null,
      syncedOffset: 0,
      crc32c,
      isBatchIntact: (bytes) => isBatchIntact(bytes, crc32c),
      nowMs: wallMs(),
    })
    manager.take(route, state, checkpointRow.highWatermark).markClean(cleanOffset)
    await checkpoint()
  }
}
