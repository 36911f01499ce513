// Recovers a shard's logs at startup: opens them from checkpoints and segments, then replays the journals on top.
//
// Each shard reads all checkpoints and journals of the last run, because the number of shards may have changed, and
// keeps the records of its partitions. Nothing of the last run is overwritten until all shards have recovered. The
// control thread holds them at two barriers: before their first checkpoints, which supersede the last run's, and before
// they open their journals.

import { LIMITS } from '../../../base/config/limits.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import type { Pool } from '../../../base/lib/pool.ts'
import type { Arena } from '../../../base/memory/arena.ts'
import type { DamageMark } from '../../../base/model/damage.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import { type Checkpoint, readCheckpoints, shardsOnDisk } from '../../journal/checkpoint.ts'
import type { IsWanted, TakeBare } from '../../journal/checkpoint-part.ts'
import type { PartitionCheckpoint } from '../../journal/checkpoint-row.ts'
import type { JournalReader } from '../../journal/journal-reader.ts'
import { requireNeededRun } from '../../journal/needed-run.ts'
import { lastJournalRun } from '../../journal/replay.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { clearOtherTopic } from '../disk/log-directories.ts'
import type { PartitionOffset } from '../disk/offset-checkpoint.ts'
import type { LogManager } from '../log-manager.ts'
import type { PartitionRoute } from '../routes.ts'
import type { UnknownPartition } from '../unknown-partition.ts'
import type { Drainer } from '../write/drainer.ts'
import { type JournalEntries, NO_ENTRIES } from '../write/journal-entries.ts'
import { type Evidence, knownOf, startOffsetOf } from './evidence.ts'
import { recoverLog } from './log-recovery.ts'
import { exposeLog, LostWrites, settleEnd } from './lost-ends.ts'
import type { RecoveryNotices } from './recovery-notices.ts'
import { Replay, type ReplayOptions } from './replay.ts'
import { routesOnDisk } from './routes-on-disk.ts'
import type { SleepingLogs } from './sleeping-logs.ts'

const LOGS_AT_ONCE = 64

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
  /** The `os` topics of a killed run, if the kernel has kept running and so has lost none of their writes. */
  untornTopics: ReadonlySet<Uuid>
  notices: RecoveryNotices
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
  /** The replicas that may lack committed records. The broker must not be unfenced before they are marked. */
  shortReplicas: readonly DamageMark[]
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
  shortReplicas: [],
}

export async function recoverShard(options: ShardRecoveryOptions): Promise<RecoveryReport> {
  const { disk, directory, native, manager, sleeping, notices } = options
  const isLocal: IsWanted = (topicId, partition) => manager.isLocal(topicId, partition)
  const sleepOn: TakeBare = (topicId, partition, batches) => {
    const route = manager.sleeperOf(topicId, partition)
    return route !== null && sleeping.add(route, batches)
  }
  const checkpoints = await trustedCheckpoints(disk, directory, native, isLocal, sleepOn)
  const makeRoom = () => drainReplayed(options)
  // Every shard reads every journal, and one is enough to report on it.
  const isInCharge = ({ checkpoint }: JournalReader) => checkpoint.shard % options.shards === options.shardIndex
  const onTorn: ReplayOptions['onTorn'] = async (journal, ...torn) => {
    if (isInCharge(journal)) await notices.onDiscarded(...torn)
  }
  const replay = new Replay({ ...options, makeRoom, onTorn }, checkpoints)
  const journalEntries = await replay.collectEntries()
  for (const journal of replay.journals.filter(isInCharge)) await notices.onJournal(journal)
  const lostWrites = await LostWrites.of(replay.journals)

  const rows = rowsOf(checkpoints)
  const starts = byPartition(options.logStarts)
  const localRoutes = manager.localRoutes()
  const evidence = { rows, starts, journalEntries, lostWrites, journals: replay.journals }
  const onDisk = await routesOnDisk(options, localRoutes, evidence)
  for (const route of onDisk.keys()) if (sleeping.has(route)) addRow(checkpoints[0]!, rows, sleeping.giveUp(route))
  await openLogs(options, onDisk, evidence)
  await replay.run(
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
    if (starts.size > 0 || entries.logStartOffset > 0) await restoreLogStart(options, log, evidence)
    takeLastEpoch(log, rows.get(topicId, partition), entries)
    correctEpochStarts(log, entries)
  }
  const shortReplicas = await settleDamage(options, rows)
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
    shortReplicas,
  }
}

/** Lets the damaged logs go on that have no other replica. Resolves to those of the others that must not lead. */
async function settleDamage(
  { manager, drainer, notices }: ShardRecoveryOptions,
  rows: Evidence['rows'],
): Promise<DamageMark[]> {
  const shortReplicas: DamageMark[] = []
  for (const log of manager.logs) {
    if (log.damage === null) continue
    // A log that was kept in memory before its damage showed is drained too, because a row cannot end with a hole
    // there.
    await drainer.drainTo(log, log.endOffset)
    settleEnd(log, manager.isOnlyReplica(log))
    const { topicId, partition } = log.identity
    notices.onDamagedLog(log, rows.get(topicId, partition)?.damage === undefined)
    if (log.damage.isShort) shortReplicas.push({ topicId, partition, isDamaged: true })
  }
  return shortReplicas
}

/**
 * Reads the checkpoints of the last run, with the partitions that are wanted. Throws if they are too old for a journal,
 * or for the run that the directory needs.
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
  await requireNeededRun(disk, directory, checkpoints)
  return checkpoints
}

/**
 * Drains the replayed batches to segments. With very many logs that would take minutes, so small logs then stay in
 * memory, and the first checkpoint stores their batches.
 */
async function drainReplayed(options: ShardRecoveryOptions): Promise<void> {
  const { drainer, keep } = options
  const logs = [...drainer.dirty]
  await drainer.drainInTurns(areFew(options) ? logs : logs.filter((log) => log.damage !== null || !keep(log)))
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
  evidence: Evidence,
): Promise<void> {
  const { topic, topicId, partition } = log.identity
  const { rows, starts } = evidence
  const storedStart = starts.get(`${topic} ${partition}`) ?? 0
  const start = startOffsetOf(log.identity, evidence)
  if (start > log.localStartOffset) await drainer.drainTo(log, log.endOffset)
  if (start > log.endOffset) {
    const checkpointRow = rows.get(topicId, partition)
    if (checkpointRow !== undefined && !checkpointRow.isWalked && log.damage === null) {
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
  for (const last of [isInRow ? checkpointRow.leaderEpochs.at(-1) : undefined, journalEntries.leaderEpochs.at(-1)]) {
    if (last?.[1] === endOffset && last[0] > leaderEpochs.latest()) leaderEpochs.assign(last[0], endOffset)
  }
}

/**
 * No checksum covers a batch's leader epoch. If one at the boundary of two epochs is damaged, the segments say that an
 * epoch began elsewhere, and a follower of this replica would truncate too little. The journal knows better.
 */
function correctEpochStarts(log: PartitionLog, { leaderEpochs }: JournalEntries): void {
  for (const [epoch, startOffset] of leaderEpochs) {
    const offset = startOffset > log.endOffset ? -1 : log.leaderEpochs.correctStart(epoch, startOffset)
    // In a log with gaps or holes there may be no batch at that offset. The scrubber finds one that there is.
    if (offset < log.localStartOffset || log.hasGaps || log.damage?.isShort) continue
    // The repair corrects the batch, before a follower can copy it.
    log.changeDamage().segments.add(log.segmentOf(offset).baseOffset)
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

async function openLogs(
  options: ShardRecoveryOptions,
  onDisk: ReadonlyMap<PartitionRoute, boolean>,
  evidence: Evidence,
): Promise<void> {
  const { disk, manager, native, nowMs, notices } = options
  const { rows, starts, lostWrites } = evidence
  const cleanOffsets = byPartition(options.cleanOffsets)
  const recoveryPoints = byPartition(options.recoveryPoints)
  await forEachLimited(onDisk, LOGS_AT_ONCE, async ([route, hasDirectory]) => {
    const identity = manager.identityOf(route)
    const { topic, topicId, partition } = identity
    const known = knownOf(identity, evidence)
    const { isForeign, syncedOffset, truncationOffset, fullTruncationOffset } = known
    const checkpointRow = rows.get(topicId, partition)
    // If the row or a reference says that the log has written to a segment, the directory is certainly this topic's.
    const mayBeOther = hasDirectory && (checkpointRow?.drainedOffset ?? 0) === 0 && syncedOffset === 0
    const isNew = mayBeOther && (await clearOtherTopic(disk, identity))
    const recoveryPoint = isNew ? 0 : (recoveryPoints.get(`${topic} ${partition}`) ?? 0)
    const config = manager.configOf(topic)
    const cleanOffset = cleanOffsets.get(`${topic} ${partition}`) ?? 0
    const { leaderEpoch, replicas } = route.topic.image.partitions[partition]!
    const state = await recoverLog({
      ...known,
      disk,
      identity,
      config,
      mayHaveGaps: isForeign && (config.cleanupPolicy.compact || cleanOffset > 0),
      leaderEpoch: 0,
      leaderEpochMax: leaderEpoch,
      isReplicated: replicas.length > 1,
      hasNoDirectory: !hasDirectory,
      syncedOffset: Math.max(syncedOffset, recoveryPoint),
      evictFile: native.evictFile,
      // Such a log is newer than the last checkpoint, and is written once only when it has a row.
      isRestJournaled: checkpointRow === undefined && !isForeign && config.durable && !known.mayLackEntries,
      isUntorn: options.untornTopics.has(topicId) && !config.durable && !isForeign,
      onDiscarded: (...discarded) => notices.onDiscarded(...discarded),
      onDamagedFile: (path) => notices.onDamagedFile(path),
      crc32c: native.crc32c,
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
    if (lostWrites !== null)
      exposeLog(log, lostWrites.exposureOf(topicId, partition), checkpointRow, manager.isOnlyReplica(log))
  })
}
