// Tells a starting broker what its previous run may have lost, even after a kill or a power cut.
//
// - A clean shutdown lost nothing: see storage/shard-storage/checkpoint/clean-shutdown.ts.
// - After an unclean one, durable topics have their records: those were fsynced before they were acknowledged, and
//   recovery fails if it does not find them. Other topics have theirs if the machine has not rebooted, because the page
//   cache kept them. After a reboot the controllers turn to other replicas, and transactions that wrote to such topics
//   can only be aborted.
//
// For this, `millrace.last-run` in each log directory names the run, the machine's boot id, and the topics that the run
// acknowledges before an fsync. A standalone node writes it only if it has such topics.
// server/broker/directories/run-record.ts keeps it up to date. A run that ends before it opens a log has acknowledged
// nothing. It has registered all the same, so it adds its incarnation id to the previous run's record.
//
// Thread: control.
import type { Disk } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { readCleanShutdown } from '../checkpoint/clean-shutdown.ts'

const FILE = 'millrace.last-run'

export interface RunRecord {
  /** The epoch of the run's registration. */
  readonly brokerEpoch: number
  /** The kernel's boot id; '' if it is unknown. */
  readonly bootId: string
  /** The topics whose records may not be fsynced. */
  readonly unsyncedTopics: readonly Uuid[]
  /** Later incarnations that opened no log. */
  readonly idleRuns?: readonly Uuid[]
  /** See `LastRun`. */
  readonly lossMs?: number
}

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
   * The wall-clock start of the first run after the last power cut that may have lost acknowledged records; -1 if none
   * is known. It is never later than this run's start, even if the clock was ahead then.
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

/** Returns the topics that a killed run has left unsynced on a machine that has kept running. */
export function untornTopicsOf({ unsyncedTopics, unprovenTopics }: LastRun): readonly Uuid[] {
  return unprovenTopics.length === 0 ? unsyncedTopics : []
}

export function writeRunRecord(disk: Disk, directory: string, record: RunRecord): Promise<void> {
  return replaceSmallFile(disk, join(directory, FILE), `${JSON.stringify(record)}\n`)
}

/** `bootId` is the kernel's current boot id, and `wallMs` the start of this run. */
export async function readLastRun(disk: Disk, directory: string, bootId: string, wallMs: number): Promise<LastRun> {
  const record = await readRecord(disk, directory)
  if (record === null) return UNKNOWN_RUN
  const { brokerEpoch, unsyncedTopics, idleRuns = [] } = record
  const isSameMachine = record.bootId === bootId && bootId !== ''
  const unprovenTopics = isSameMachine ? [] : unsyncedTopics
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

/**
 * Returns null if nothing is known about the last run. After a clean shutdown the marker file gives the epoch, and the
 * record the later incarnations.
 */
async function readRecord(disk: Disk, directory: string): Promise<RunRecord | null> {
  const record = parse(await readSpareFile(disk, join(directory, FILE)))
  const cleanEpoch = await readCleanShutdown(disk, directory)
  if (cleanEpoch === null) return record
  const idleRuns = record?.brokerEpoch === cleanEpoch ? (record.idleRuns ?? []) : []
  return { brokerEpoch: cleanEpoch, bootId: '', unsyncedTopics: [], idleRuns, lossMs: record?.lossMs ?? NO_LOSS }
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

/** Returns null for a missing or malformed file. The last run then counts as one that lost data. */
function parse(text: string | null): RunRecord | null {
  try {
    const { brokerEpoch, bootId, unsyncedTopics, idleRuns = [], lossMs } = JSON.parse(text ?? '') as Partial<RunRecord>
    const areLists = Array.isArray(unsyncedTopics) && Array.isArray(idleRuns)
    const isWhole = typeof brokerEpoch === 'number' && typeof bootId === 'string' && areLists
    return isWhole ? { brokerEpoch, bootId, unsyncedTopics, idleRuns, lossMs: Number(lossMs ?? NO_LOSS) } : null
  } catch {
    return null
  }
}
