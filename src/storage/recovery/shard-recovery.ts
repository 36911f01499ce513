// Recovers a shard's logs at startup: opens them from checkpoints and segments, then replays the journals on top.
//
// Each shard reads all checkpoints and journals of the last run, because the number of shards may have changed, and
// keeps the records of its partitions. Nothing of the last run is overwritten until all shards have recovered. The
// control thread holds them at two barriers: before their first checkpoints, which supersede the last run's, and before
// they open their journals.

import { LIMITS } from '../../config/limits.ts'
import { type Checkpoint, readCheckpoints, shardsOnDisk } from '../../journal/checkpoint.ts'
import type { IsWanted, TakeBare } from '../../journal/checkpoint-part.ts'
import type { PartitionCheckpoint } from '../../journal/checkpoint-row.ts'
import { requireNeededRun } from '../../journal/needed-run.ts'
import { lastJournalRun } from '../../journal/replay.ts'
import type { Disk } from '../../lib/env.ts'
import { forEachLimited } from '../../lib/limited.ts'
import type { Pool } from '../../lib/pool.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Arena } from '../../memory/arena.ts'
import { PartitionMap, type ReadonlyPartitionMap } from '../../model/partition-map.ts'
import type { Native } from '../../native/contract.ts'
import { isBatchIntact } from '../../wire/record-batch.ts'
import { clearOtherTopic } from '../disk/log-directories.ts'
import type { PartitionOffset } from '../disk/offset-checkpoint.ts'
import type { LogManager } from '../log-manager.ts'
import type { PartitionRoute } from '../routes.ts'
import type { UnknownPartition } from '../unknown-partition.ts'
import type { Drainer } from '../write/drainer.ts'
import {
  concernsFiles,
  type EntriesByPartition,
  type JournalEntries,
  logStartOf,
  NO_ENTRIES,
} from '../write/journal-entries.ts'
import { recoverLog } from './log-recovery.ts'
import { type OnDiscarded, Replay } from './replay.ts'
import type { SleepingLogs } from './sleeping-logs.ts'

const LOGS_AT_ONCE = 64

/** The rows of the last run's checkpoints. */
export type Rows = ReadonlyPartitionMap<PartitionCheckpoint>

export interface ShardRecoveryOptions {
  shardIndex: number
  /** The number of shards in this run. */
  shards: number
  disk: Disk
  directory: string
  arena: Arena
  native: Native
  manager: LogManager
  sleeping: SleepingLogs
  drainer: Drainer
  /** Keeps a log's replayed batches in memory, for the first checkpoint to store. Returns false if there is no room. */
  keep: (log: PartitionLog) => boolean
  batches: Pool<Batch>
  /** The log start offsets from Kafka's checkpoint file, including those of other shards. */
  logStarts: readonly PartitionOffset[]
  /** How far each log is compacted. */
  cleanOffsets: readonly PartitionOffset[]
  /** How far another broker had fsynced each log. */
  recoveryPoints: readonly PartitionOffset[]
  /** The records that only another broker's remote tier has are given up. */
  ignoresForeignTier: boolean
  nowMs: number
  /** Called for bytes that recovery cuts off without a proof that nobody was told about them. */
  onDiscarded: OnDiscarded
  onUnreadableManifest: (path: string) => void
}

export interface RecoveryReport {
  partitions: number
  /** Partitions that have something on disk. */
  logs: number
  replayedBatches: number
  replayedBytes: number
  /** Batches that the journal has ahead of their predecessors, which were carried forward. */
  batchesAhead: number
  /** The generation of this shard's last checkpoint; 0 if there was none. */
  lastGeneration: number
  /** That checkpoint's slot; -1 if there was none. */
  lastSlot: number
  /** Checkpoint files that are corrupt although they were fsynced. Their twins had the same rows. */
  corruptPaths: readonly string[]
  /** Partitions that journals and checkpoints know, and metadata does not. */
  unknownPartitions: readonly UnknownPartition[]
}

export const NOTHING_RECOVERED: RecoveryReport = {
  partitions: 0,
  logs: 0,
  replayedBatches: 0,
  replayedBytes: 0,
  batchesAhead: 0,
  lastGeneration: 0,
  lastSlot: -1,
  corruptPaths: [],
  unknownPartitions: [],
}

export async function recoverShard(options: ShardRecoveryOptions): Promise<RecoveryReport> {
  const { disk, directory, native, manager, sleeping } = options
  const isLocal: IsWanted = (topicId, partition) => manager.isLocal(topicId, partition)
  const sleepOn: TakeBare = (topicId, partition, batches) => {
    const route = manager.sleeperOf(topicId, partition)
    return route !== null && sleeping.add(route, batches)
  }
  const checkpoints = await trustedCheckpoints(disk, directory, native, isLocal, sleepOn)
  const starts = byPartition(options.logStarts)
  const makeRoom = () => drainReplayed(options)
  const replay = new Replay({ ...options, makeRoom })
  const journalEntries = await replay.collectEntries(checkpoints)
  const rows = rowsOf(checkpoints)
  const localRoutes = manager.localRoutes()
  const onDisk = await routesOnDisk(options, localRoutes, rows, starts, journalEntries)
  for (const route of onDisk.keys()) if (sleeping.has(route)) addRow(checkpoints[0]!, rows, sleeping.giveUp(route))
  await openLogs(options, onDisk, checkpoints.length === 0, rows, starts, journalEntries)
  await replay.run(
    checkpoints,
    (topicId, partition) => manager.openForReplay(topicId, partition, rows.get(topicId, partition)?.highWatermark ?? 0),
    {
      logs: sleeping,
      routeOf: (topicId, partition) => (areFew(options) ? null : manager.sleeperOf(topicId, partition)),
    },
  )
  sleeping.endReplay()
  await makeRoom()
  await options.drainer.syncAll()
  for (const log of manager.logs) {
    const { topicId, partition } = log.identity
    const entries = journalEntries.get(topicId, partition) ?? NO_ENTRIES
    if (starts.size > 0 || entries.logStartOffset > 0) await restoreLogStart(options, log, starts, entries, rows)
    takeLastEpoch(log, rows.get(topicId, partition), entries)
  }
  manager.beginEpochs()
  const local = checkpoints.find(({ shard }) => shard === options.shardIndex)
  return {
    partitions: localRoutes.length,
    logs: manager.logs.size + sleeping.count,
    replayedBatches: replay.batches,
    replayedBytes: replay.bytes,
    batchesAhead: replay.batchesAhead,
    lastGeneration: local?.generation ?? 0,
    lastSlot: local?.slot ?? -1,
    corruptPaths: checkpoints.flatMap(({ corruptPath }) => corruptPath ?? []),
    unknownPartitions: manager.takeUnknown(),
  }
}

/**
 * Reads the checkpoints of the last run, with the partitions that are wanted. Throws if they are too old for a journal, or for
 * the run that the directory needs.
 */
export async function trustedCheckpoints(
  disk: Disk,
  directory: string,
  native: Pick<Native, 'crc32c'>,
  isWanted?: IsWanted,
  takeBare?: TakeBare,
): Promise<Checkpoint[]> {
  const checkpoints = await readCheckpoints(disk, directory, native.crc32c, isWanted, takeBare)
  const runEpoch = checkpoints[0]?.runEpoch ?? 0
  for (const shard of await shardsOnDisk(disk, directory)) {
    const last = await lastJournalRun(disk, directory, shard, native.crc32c)
    if (last > runEpoch) {
      throw new Error(`${directory}: shard ${shard} has a journal of run ${last}, whose checkpoints cannot all be read`)
    }
  }
  await requireNeededRun(disk, directory, checkpoints, native.crc32c)
  return checkpoints
}

/**
 * Drains the replayed batches to segments. With very many logs that would take minutes, so small logs then stay in
 * memory, and the first checkpoint stores their batches.
 */
async function drainReplayed(options: ShardRecoveryOptions): Promise<void> {
  const { drainer, keep } = options
  const logs = [...drainer.dirty]
  await drainer.drainInTurns(areFew(options) ? logs : logs.filter((log) => !keep(log)))
}

/** Whether so few logs have replayed batches that all can be drained. No log sleeps until there are more. */
function areFew({ drainer, sleeping }: ShardRecoveryOptions): boolean {
  return sleeping.count === 0 && drainer.dirtyCount <= LIMITS.checkpointDrainsMax
}

/**
 * Restores the log start offset, which deletes again the records that the journal brought back or whose files were
 * about to be removed. The files go after the first checkpoint, because until then they may be the only evidence of the
 * log end.
 */
export async function restoreLogStart(
  { drainer }: { drainer: Pick<Drainer, 'drainTo'> },
  log: PartitionLog,
  starts: ReadonlyMap<string, number>,
  entries: JournalEntries,
  rows: Rows,
): Promise<void> {
  const { topic, topicId, partition } = log.identity
  const storedStart = starts.get(`${topic} ${partition}`) ?? 0
  const start = logStartOf(entries, storedStart)
  if (start > log.localStartOffset) await drainer.drainTo(log, log.endOffset)
  if (start > log.endOffset) {
    const checkpointRow = rows.get(topicId, partition)
    if (checkpointRow !== undefined && !checkpointRow.isWalked) {
      throw new Error(`${topic}-${partition}: the log start offset is ${start}, but the log ends at ${log.endOffset}`)
    }
    log.skipTo(start)
  }
  log.checkpoint.storeLogStart(storedStart)
  // Only committed records are ever deleted.
  log.partition.learnCommitted(start)
  log.advanceLocalStart(start)
}

/** Takes the last leader epoch from the log's row or the journal, since an epoch without records is in no batch. */
function takeLastEpoch(
  log: PartitionLog,
  checkpointRow: PartitionCheckpoint | undefined,
  journalEntries: JournalEntries,
): void {
  const { endOffset, leaderEpochs } = log
  const isInRow =
    checkpointRow !== undefined &&
    journalEntries.fullTruncationOffset === null &&
    endOffset <= journalEntries.truncationOffset
  for (const last of [isInRow ? checkpointRow.leaderEpochs.at(-1) : undefined, journalEntries.leaderEpoch]) {
    if (last?.[1] === endOffset && last[0] > leaderEpochs.latest()) leaderEpochs.assign(last[0], endOffset)
  }
}

/** Keys the offsets by `topic partition`. */
function byPartition(offsets: readonly PartitionOffset[]): Map<string, number> {
  return new Map(offsets.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]))
}

export function rowsOf(checkpoints: Checkpoint[]): PartitionMap<PartitionCheckpoint> {
  const rows = new PartitionMap<PartitionCheckpoint>()
  for (const { partitions } of checkpoints) {
    for (const checkpointRow of partitions) rows.set(checkpointRow.topicId, checkpointRow.partition, checkpointRow)
  }
  return rows
}

/**
 * The log may already have a later row, if it woke while the base was written or moved to another shard. That row
 * includes this one.
 */
function addRow(checkpoint: Checkpoint, rows: PartitionMap<PartitionCheckpoint>, row: PartitionCheckpoint): void {
  if (rows.get(row.topicId, row.partition) !== undefined) return
  rows.set(row.topicId, row.partition, row)
  checkpoint.partitions.push(row)
}

/** The partitions that have something on disk beside the journals, each with whether it has a directory. */
async function routesOnDisk(
  { disk, directory }: ShardRecoveryOptions,
  routes: readonly PartitionRoute[],
  rows: Rows,
  starts: ReadonlyMap<string, number>,
  journalEntries: EntriesByPartition,
): Promise<Map<PartitionRoute, boolean>> {
  const present = new Set(await disk.list(directory))
  const topicsPresent = new Set(Array.from(present, (name) => name.slice(0, name.lastIndexOf('-'))))
  const found = new Map<PartitionRoute, boolean>()
  for (const route of routes) {
    const { topic, partition } = route
    const { name, topicId } = topic.image
    const hasDirectory = topicsPresent.has(name) && present.has(`${name}-${partition}`)
    const hasStart = starts.size > 0 && starts.has(`${name} ${partition}`)
    const row = rows.get(topicId, partition)
    const hasState = row !== undefined && (row.drainedOffset > 0 || row.damage !== undefined)
    if (hasDirectory || hasStart || hasState || concernsFiles(journalEntries.get(topicId, partition) ?? NO_ENTRIES)) {
      found.set(route, hasDirectory)
    }
  }
  return found
}

/** `isForeign` says that there is no checkpoint, so any files are another broker's. */
async function openLogs(
  options: ShardRecoveryOptions,
  onDisk: ReadonlyMap<PartitionRoute, boolean>,
  isForeign: boolean,
  rows: Rows,
  starts: ReadonlyMap<string, number>,
  journalEntries: EntriesByPartition,
): Promise<void> {
  const { disk, manager, native, nowMs } = options
  const cleanOffsets = byPartition(options.cleanOffsets)
  const recoveryPoints = byPartition(options.recoveryPoints)
  await forEachLimited(onDisk, LOGS_AT_ONCE, async ([route, hasDirectory]) => {
    const identity = manager.identityOf(route)
    const checkpointRow = rows.get(identity.topicId, identity.partition)
    const entries = journalEntries.get(identity.topicId, identity.partition) ?? NO_ENTRIES
    const { syncedOffset, intendedOffset, truncationOffset, fullTruncationOffset } = entries
    // If the row or a reference says that the log has written to a segment, the directory is certainly this topic's.
    const mayBeOther = hasDirectory && (checkpointRow?.drainedOffset ?? 0) === 0 && syncedOffset === 0
    const isNew = mayBeOther && (await clearOtherTopic(disk, identity))
    const recoveryPoint = isNew ? 0 : (recoveryPoints.get(`${identity.topic} ${identity.partition}`) ?? 0)
    const config = manager.configOf(identity.topic)
    const cleanOffset = cleanOffsets.get(`${identity.topic} ${identity.partition}`) ?? 0
    const state = await recoverLog({
      disk,
      identity,
      config,
      mayHaveGaps: isForeign && (config.cleanupPolicy.compact || cleanOffset > 0),
      leaderEpoch: 0,
      checkpointRow,
      logStartOffset: logStartOf(entries, starts.get(`${identity.topic} ${identity.partition}`) ?? 0),
      truncationOffset,
      fullTruncationOffset,
      intendedOffset,
      hasNoDirectory: !hasDirectory,
      syncedOffset: Math.max(syncedOffset, recoveryPoint),
      evictFile: native.evictFile,
      // Such a log is newer than the last checkpoint, and is written once only when it has a row.
      isRestJournaled: checkpointRow === undefined && !isForeign && config.durable,
      onDiscarded: options.onDiscarded,
      crc32c: native.crc32c,
      isBatchIntact: (bytes) => isBatchIntact(bytes, native.crc32c),
      nowMs,
    })
    const isForeignTier = isForeign && config.tiering.isOn && state.tier === undefined && !options.ignoresForeignTier
    if (isForeignTier && state.logStartOffset > (starts.get(`${identity.topic} ${identity.partition}`) ?? 0)) {
      throw new Error(
        `${identity.topic}-${identity.partition}: the records before offset ${state.logStartOffset} are only in the remote tier of Apache Kafka, ` +
          'which millrace cannot read. Reassign the replicas to a new node, or give those records up with millrace.metadata.ignore=tiering',
      )
    }
    const highWatermark = fullTruncationOffset ?? Math.min(checkpointRow?.highWatermark ?? 0, truncationOffset)
    const log = manager.open(route, state, highWatermark)
    log.markClean(cleanOffset)
  })
}
