// Tells a starting broker what its previous run may have lost, even after a kill or a power cut.
//
// - A clean shutdown lost nothing.
// - After an unclean one, durable topics have their records: those were fsynced before they were acknowledged, and
//   recovery fails if it does not find them. Other topics have theirs if the page cache has survived. After a reboot or
//   a new mount the controllers turn to other replicas, and transactions that wrote to such topics can only be aborted.
//
// For this, the record in each log directory (storage/journal/run-state.ts) names the run, its page cache, and the
// topics that it acknowledges before an fsync. A standalone node names them only if it has such topics.
// server/broker/directories/run-record.ts keeps that up to date. A run that ends before it opens a log has acknowledged
// nothing. It has registered all the same, so it adds its incarnation id to the previous run's record.
//
// Thread: control.
import type { Disk } from '../../../base/lib/env.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { changeRunState, readRunState } from '../../journal/run-state.ts'
import { afterCleanShutdown, type RunRecord, runRecordIn } from '../../journal/run-state-members.ts'
import { readCleanShutdown } from '../checkpoint/clean-shutdown.ts'

export type { RunRecord }

export interface LastRun {
  /** The epoch of the run's registration; -1 if it is unknown what the run lost. */
  readonly brokerEpoch: number
  /** Topics whose local logs may lack records that the run acknowledged. */
  readonly unprovenTopics: readonly Uuid[]
  /** Topics with records that exist but may not be fsynced yet. */
  readonly unsyncedTopics: readonly Uuid[]
  /** Later incarnations that acknowledged nothing. */
  readonly idleRuns: readonly Uuid[]
  /**
   * The wall-clock start of the first run after the last power cut that may have lost acknowledged records, or the time
   * at which an operator last accepted a loss; -1 if neither is known. It is never later than this run's start, even if
   * the clock was ahead then.
   */
  readonly lossMs: number
}

const NO_LOSS = -1
export const UNKNOWN_RUN: LastRun = {
  brokerEpoch: NO_EPOCH,
  unprovenTopics: [],
  unsyncedTopics: [],
  idleRuns: [],
  lossMs: NO_LOSS,
}
const IDLE_RUNS_MAX = 100

/** Returns the topics that a killed run has left unsynced in a page cache that is still there. */
export function untornTopicsOf({ unsyncedTopics, unprovenTopics }: LastRun): readonly Uuid[] {
  return unprovenTopics.length === 0 ? unsyncedTopics : []
}

export function writeRunRecord(disk: Disk, directory: string, record: RunRecord): Promise<void> {
  return changeRunState(disk, directory, () => ({ idleRuns: [], lossMs: NO_LOSS, ...record }))
}

/** Records a shutdown after which every acknowledged record is fsynced, be it in a segment or in a journal. */
export function endLastRun(disk: Disk, directory: string, brokerEpoch: number): Promise<void> {
  return changeRunState(disk, directory, (state) => afterCleanShutdown(runRecordIn(state), brokerEpoch))
}

/** `bootId` is the directory's current `pageCacheId`, and `wallMs` the start of this run. */
export async function readLastRun(disk: Disk, directory: string, bootId: string, wallMs: number): Promise<LastRun> {
  const record = await readRecord(disk, directory)
  if (record === null) return UNKNOWN_RUN
  const { brokerEpoch, unsyncedTopics, idleRuns = [] } = record
  const isSameCache = record.bootId === bootId && bootId !== ''
  const unprovenTopics = isSameCache ? [] : unsyncedTopics
  const lossMs = unprovenTopics.length > 0 ? wallMs : Math.min(wallMs, record.lossMs ?? NO_LOSS)
  return { brokerEpoch, unsyncedTopics, idleRuns, unprovenTopics, lossMs }
}

/** Adds this incarnation to the record, before it registers. */
export async function announceToLastRun(disk: Disk, directory: string, incarnationId: Uuid): Promise<void> {
  const record = await readRecord(disk, directory)
  if (record === null) return
  const idleRuns = [...(record.idleRuns ?? []), incarnationId].slice(-IDLE_RUNS_MAX)
  await writeRunRecord(disk, directory, { ...record, idleRuns })
}

/** Returns null if nothing is known about the last run. Kafka's marker comes first: Kafka may have run since. */
async function readRecord(disk: Disk, directory: string): Promise<RunRecord | null> {
  const record = runRecordIn(await readRunState(disk, directory))
  const cleanEpoch = await readCleanShutdown(disk, directory)
  return cleanEpoch === null ? record : afterCleanShutdown(record, cleanEpoch)
}

/** Merges the records of all log directories. If one has missed a run, the last run counts as unknown. */
export function lastRunOfAll(runs: readonly LastRun[]): LastRun {
  const epochs = new Set(runs.map(({ brokerEpoch }) => brokerEpoch))
  const lossMs = Math.max(NO_LOSS, ...runs.map((run) => run.lossMs))
  if (epochs.size !== 1) return { ...UNKNOWN_RUN, lossMs }
  const all = (topics: (run: LastRun) => readonly Uuid[]) => [...new Set(runs.flatMap(topics))]
  return {
    brokerEpoch: runs[0]!.brokerEpoch,
    unprovenTopics: all(({ unprovenTopics }) => unprovenTopics),
    unsyncedTopics: all(({ unsyncedTopics }) => unsyncedTopics),
    // A directory that has missed an incarnation was offline for it, and so has none of its data.
    idleRuns: all(({ idleRuns }) => idleRuns),
    lossMs,
  }
}
