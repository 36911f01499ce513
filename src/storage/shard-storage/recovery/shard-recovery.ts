// Recovers a shard's logs at startup: opens them from checkpoints and segments, then replays the journals on top.
//
// The number of shards may have changed, so each looks for its partitions in all checkpoints of the last run, and in
// the journals that survey.ts has found them in. Nothing of the last run is overwritten until all shards have
// recovered. The control thread holds them at two barriers: before their first checkpoints, which supersede the last
// run's, and before they open their journals.

import { LIMITS } from '../../../base/config/limits.ts'
import type { Disk } from '../../../base/lib/env.ts'
import type { Pool } from '../../../base/lib/pool.ts'
import type { Arena } from '../../../base/memory/arena.ts'
import type { DamageMark } from '../../../base/model/damage.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import { type Checkpoint, checkpointIn } from '../../journal/checkpoint.ts'
import type { IsWanted, TakeBare } from '../../journal/checkpoint-part.ts'
import type { PartitionCheckpoint } from '../../journal/checkpoint-row.ts'
import type { JournalReader } from '../../journal/journal-reader.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { PartitionOffset } from '../disk/offset-checkpoint.ts'
import type { LogManager } from '../log-manager.ts'
import type { PartitionRoute } from '../routes.ts'
import type { UnknownPartition } from '../unknown-partition.ts'
import type { Drainer } from '../write/drainer.ts'
import { NO_ENTRIES } from '../write/journal-entries.ts'
import { correctEpochStarts, doubtLoneEpochs, takeLastEpoch } from './epoch-starts.ts'
import { byPartition, type Evidence, gatherEvidence, NO_SURROUNDINGS, startOffsetOf } from './evidence.ts'
import { neededEvidence, type OfflinePartition } from './held-evidence.ts'
import { LogOpener } from './log-opener.ts'
import { settleEnd } from './lost-ends.ts'
import type { RecoveryNotices } from './recovery-notices.ts'
import { Replay, type ReplayOptions } from './replay.ts'
import { routesOnDisk } from './routes-on-disk.ts'
import type { SleepingLogs } from './sleeping-logs.ts'
import { concerns, type Survey } from './survey.ts'
import { trustedCheckpoints, trustedSlots } from './trusted-checkpoints.ts'

export interface ShardRecoveryOptions {
  shardIndex: number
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
  /** The partitions that could not be opened. Their evidence must be held before any checkpoint is written. */
  offlinePartitions: readonly OfflinePartition[]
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
  offlinePartitions: [],
}

/** `survey` is null if the log directory has no other shard. */
export async function recoverShard(options: ShardRecoveryOptions, survey: Survey | null): Promise<RecoveryReport> {
  const { disk, directory, native, manager, sleeping, notices } = options
  const isLocal: IsWanted = (topicId, partition) => manager.isLocal(topicId, partition)
  const sleepOn: TakeBare = (topicId, partition, batches) => {
    const route = manager.sleeperOf(topicId, partition)
    return route !== null && sleeping.add(route, batches)
  }
  const slots = survey?.slots ?? (await trustedSlots(disk, directory, native))
  const checkpoints = slots.map((slot) => checkpointIn(slot, isLocal, sleepOn))
  const surveyOf = ({ checkpoint }: JournalReader) => survey?.journals.find(({ shard }) => shard === checkpoint.shard)
  const isInCharge = (journal: JournalReader) => survey === null || surveyOf(journal)!.surveyor === options.shardIndex
  const onTorn: ReplayOptions['onTorn'] = async (journal, ...torn) => {
    if (isInCharge(journal)) await notices.onDiscarded(...torn)
  }
  const replay = new Replay({ ...options, makeRoom: () => drainReplayed(options), onTorn }, checkpoints)
  for (const journal of replay.journals) {
    if (!isInCharge(journal) && !concerns(surveyOf(journal)!, isLocal)) journal.skip(surveyOf(journal)!)
  }
  const evidence = await gatherEvidence(replay, {
    starts: byPartition(options.logStarts),
    cleanOffsets: byPartition(options.cleanOffsets),
    recoveryPoints: byPartition(options.recoveryPoints),
    untornTopics: options.untornTopics,
  })
  for (const journal of replay.journals.filter(isInCharge)) await notices.onJournal(journal)

  const localRoutes = manager.localRoutes()
  const opener = new LogOpener(options)
  await recoverHeld(options, opener, localRoutes, evidence)
  const onDisk = await routesOnDisk(options, localRoutes, evidence)
  for (const route of onDisk.keys()) {
    if (route.log !== null) onDisk.delete(route)
    else if (sleeping.has(route)) addRow(checkpoints[0]!, evidence.rows, sleeping.giveUp(route))
  }
  const held = new Set(manager.logs)
  await opener.openAll(onDisk, evidence, null)
  const logOf = (topicId: Uuid, partition: number) => {
    const log = manager.openForReplay(topicId, partition, evidence.rows.get(topicId, partition)?.highWatermark ?? 0)
    return log === null || log.isClosed || held.has(log) ? null : log
  }
  await replay.run(logOf, {
    logs: sleeping,
    routeOf: (topicId, partition) => (areFew(options) ? null : manager.sleeperOf(topicId, partition)),
  })
  sleeping.endReplay()
  await finishLogs(
    options,
    opener,
    [...manager.logs].filter((log) => !held.has(log)),
    evidence,
  )

  const shortReplicas = await settleDamage(options, evidence.rows)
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
    shortReplicas: [...shortReplicas, ...opener.offlineReplicas],
    offlinePartitions: opener.offlinePartitions,
  }
}

/** Recovers the logs that an earlier start could not open, by the evidence that it has held for them. */
async function recoverHeld(
  options: ShardRecoveryOptions,
  opener: LogOpener,
  localRoutes: readonly PartitionRoute[],
  { rows, starts, cleanOffsets }: Evidence,
): Promise<void> {
  const { disk, native } = options
  for (const { path, partitions } of await neededEvidence(disk, options.directory, rows)) {
    const keys = new Set(partitions.map(({ topicId, partition }) => `${topicId} ${partition}`))
    const isHeld: IsWanted = (topicId, partition) => keys.has(`${topicId} ${partition}`)
    const routes = localRoutes.filter(({ topic, partition }) => isHeld(topic.image.topicId, partition))
    if (routes.length === 0) continue

    const makeRoom = () => drainReplayed(options)
    const checkpoints = await trustedCheckpoints(disk, path, native, isHeld)
    const replay = new Replay({ ...options, directory: path, makeRoom, onTorn: async () => undefined }, checkpoints)
    const evidence = await gatherEvidence(replay, { ...NO_SURROUNDINGS, starts, cleanOffsets })
    await opener.openAll(new Map(routes.map((route) => [route, true])), evidence, path)

    const logs = new PartitionMap<PartitionLog>()
    for (const { topic, partition, log } of routes) if (!log!.isClosed) logs.set(topic.image.topicId, partition, log!)
    await replay.run((topicId, partition) => logs.get(topicId, partition) ?? null)
    await finishLogs(options, opener, logs.values(), evidence)
  }
}

/** Follows the replay. */
async function finishLogs(
  options: ShardRecoveryOptions,
  opener: LogOpener,
  logs: readonly PartitionLog[],
  evidence: Evidence,
): Promise<void> {
  await drainReplayed(options)
  await options.drainer.syncAll()
  for (const log of logs) {
    if (log.isClosed) continue
    const { topicId, partition } = log.identity
    const row = evidence.rows.get(topicId, partition)
    const entries = evidence.journalEntries.get(topicId, partition) ?? NO_ENTRIES
    if (evidence.starts.size > 0 || entries.logStartOffset > 0) await restoreLogStart(options, log, evidence)
    takeLastEpoch(log, row, entries)
    correctEpochStarts(log, entries)
    const walked = opener.walkedParts.get(log)
    if (walked !== undefined && !options.manager.isOnlyReplica(log)) doubtLoneEpochs(log, walked, row, entries)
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

/**
 * The log may already have a later row, if it woke while the base was written or moved to another shard. That row
 * includes this one.
 */
function addRow(checkpoint: Checkpoint, rows: PartitionMap<PartitionCheckpoint>, row: PartitionCheckpoint): void {
  if (rows.get(row.topicId, row.partition) !== undefined) return
  rows.set(row.topicId, row.partition, row)
  checkpoint.partitions.push(row)
}
