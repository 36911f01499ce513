// Tells a start what the run before it may have lost, also when that run was killed or lost its power.
//
//   - A clean stop lost nothing: see clean-shutdown.ts.
//   - After any other stop, records of durable topics are there: they were synced before they were acknowledged, and a start that
//     does not find them fails. Records of other topics are there if the machine still runs, because its kernel has them. If it does not,
//     the controllers ask others, and transactions that wrote to such topics before can only be aborted.
//
// For that, `millrace.last-run` says in each log directory which run is here, on which start of the machine, and which topics it acknowledges
// before they are synced. A node that is alone writes it only if it has such topics. The broker keeps it up to date: broker/directories/run-record.ts.
// A run that ends before it opened a log acknowledged nothing. It registers all the same, and leaves the record of the run before it, with
// its own name. Control thread.
import type { Disk } from '../../lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../../lib/files.ts'
import { join } from '../../lib/paths.ts'
import { NO_EPOCH } from '../../model/ids.ts'
import type { Uuid } from '../../model/uuid.ts'
import { readCleanShutdown } from '../checkpoint/clean-shutdown.ts'

const FILE = 'millrace.last-run'

export interface RunRecord {
  /** Of the run's registration. */
  readonly brokerEpoch: number
  /** Of the machine's kernel; '' if nobody knows. */
  readonly bootId: string
  /** The topics whose records may not be synced. */
  readonly unsyncedTopics: readonly Uuid[]
  /** Incarnations that came after it, and opened no log. */
  readonly idleRuns?: readonly Uuid[]
  /** See `LastRun`. */
  readonly lossMs?: number
}

export interface LastRun {
  /** Of its registration; -1 if nobody knows what it lost. */
  readonly brokerEpoch: number
  /** Topics whose logs may lack records here that the run acknowledged. */
  readonly unprovenTopics: readonly Uuid[]
  /** Topics with records that may not be synced yet, though they are there. */
  readonly unsyncedTopics: readonly Uuid[]
  /** Incarnations that came after it, and acknowledged nothing. */
  readonly idleRuns: readonly Uuid[]
  /**
   * When the first run after the last power cut began, by the wall clock, if the cut may have taken records that were acknowledged before
   * they were synced. -1: none is known. It is never later than this run's start, although the clock may have been ahead then.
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

export function writeRunRecord(disk: Disk, directory: string, record: RunRecord): Promise<void> {
  return replaceSmallFile(disk, join(directory, FILE), `${JSON.stringify(record)}\n`)
}

/** `bootId`: of the machine's kernel now. `wallMs`: when this run begins. */
export async function readLastRun(disk: Disk, directory: string, bootId: string, wallMs: number): Promise<LastRun> {
  const record = await readRecord(disk, directory)
  if (record === null) return UNKNOWN_RUN
  const { brokerEpoch, unsyncedTopics, idleRuns = [] } = record
  const isSameMachine = record.bootId === bootId && bootId !== ''
  const unprovenTopics = isSameMachine ? [] : unsyncedTopics
  const lossMs = unprovenTopics.length > 0 ? wallMs : Math.min(wallMs, record.lossMs ?? NO_LOSS)
  return { brokerEpoch, unsyncedTopics, idleRuns, unprovenTopics, lossMs }
}

/** This incarnation is about to register. */
export async function announceToLastRun(disk: Disk, directory: string, incarnationId: Uuid): Promise<void> {
  const record = await readRecord(disk, directory)
  if (record === null) return
  const idleRuns = [...(record.idleRuns ?? []), incarnationId].slice(-IDLE_RUNS_MAX)
  await writeRunRecord(disk, directory, { ...record, idleRuns })
}

/** Null if nothing is known of the last run. A clean stop tells of itself, and its record says who came after it. */
async function readRecord(disk: Disk, directory: string): Promise<RunRecord | null> {
  const record = parse(await readSmallFile(disk, join(directory, FILE)))
  const cleanEpoch = await readCleanShutdown(disk, directory)
  if (cleanEpoch === null) return record
  const idleRuns = record?.brokerEpoch === cleanEpoch ? (record.idleRuns ?? []) : []
  return { brokerEpoch: cleanEpoch, bootId: '', unsyncedTopics: [], idleRuns, lossMs: record?.lossMs ?? NO_LOSS }
}

/** What all directories say together. One that has missed a run knows nothing of it. */
export function lastRunOfAll(runs: readonly LastRun[]): LastRun {
  const epochs = new Set(runs.map(({ brokerEpoch }) => brokerEpoch))
  const lossMs = Math.max(NO_LOSS, ...runs.map((run) => run.lossMs))
  if (epochs.size !== 1) return { ...UNKNOWN_RUN, lossMs }
  const all = (topics: (run: LastRun) => readonly Uuid[]) => [...new Set(runs.flatMap(topics))]
  return {
    brokerEpoch: runs[0]!.brokerEpoch,
    unprovenTopics: all(({ unprovenTopics }) => unprovenTopics),
    unsyncedTopics: all(({ unsyncedTopics }) => unsyncedTopics),
    // One that has missed an incarnation was not there for it, and so has nothing of it.
    idleRuns: all(({ idleRuns }) => idleRuns),
    lossMs,
  }
}

/** Null if it is none: then the last run counts as one that lost something. */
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
