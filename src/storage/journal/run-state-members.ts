// The members of a log directory's record of its runs (run-state.ts). Plain data.
import type { Uuid } from '../../base/model/uuid.ts'

/** What the last run may have lost. See storage/shard-storage/recovery/last-run.ts. */
export interface RunRecord {
  /** The epoch of the run's registration. */
  readonly brokerEpoch: number
  /** Names the page cache that the run wrote to; '' if it is unknown. See base/lib/page-cache-id.ts. */
  readonly bootId: string
  /** The topics whose records may not be fsynced. */
  readonly unsyncedTopics: readonly Uuid[]
  /** Later incarnations that opened no log. */
  readonly idleRuns?: readonly Uuid[]
  /** Records from before this wall-clock time may be lost; -1 if no loss is known. */
  readonly lossMs?: number
}

/** Which broker has run here. See incarnations.ts. */
export interface Succession {
  /** The incarnation ids of millrace's runs, the latest last. */
  readonly incarnations: readonly Uuid[]
  /** The last run has shut down cleanly, with everything in segments. */
  readonly isClean: boolean
  /** The broker epoch that the clean shutdown has put into Kafka's marker file. */
  readonly cleanEpoch?: number | undefined
  /** The logs that the other broker left are not recovered yet. */
  readonly isTakingOver?: boolean | undefined
}

/** The members of `RunRecord` are absent together while nothing is known of them, and so are those of `Succession`. */
export interface RunState extends Partial<RunRecord>, Partial<Succession> {
  /** Counts the starts; 0 in any directory that was never the first. See run-epoch.ts. */
  readonly runEpoch: number
  /** The run whose checkpoints and journals the directory needs; 0 if it needs none. See needed-run.ts. */
  readonly neededRun: number
}

/** Returns null if the members are absent or malformed. The last run then counts as one that lost data. */
export function runRecordIn(members: Partial<RunRecord> | null): RunRecord | null {
  const { brokerEpoch, bootId, unsyncedTopics, idleRuns = [], lossMs = -1 } = members ?? {}
  const areLists = Array.isArray(unsyncedTopics) && Array.isArray(idleRuns)
  const isWhole = typeof brokerEpoch === 'number' && typeof bootId === 'string' && areLists
  return isWhole ? { brokerEpoch, bootId, unsyncedTopics, idleRuns, lossMs: Number(lossMs) } : null
}

/** Returns null if the members are absent or malformed. */
export function successionIn(members: Partial<Succession> | null): Succession | null {
  const { incarnations, isClean, cleanEpoch, isTakingOver } = members ?? {}
  const isWhole = Array.isArray(incarnations) && typeof isClean === 'boolean'
  return isWhole ? { incarnations, isClean, cleanEpoch, isTakingOver } : null
}

/** Returns the record after a clean shutdown with that epoch, which has lost nothing. */
export function afterCleanShutdown(record: RunRecord | null, brokerEpoch: number): RunRecord {
  const idleRuns = record?.brokerEpoch === brokerEpoch ? (record.idleRuns ?? []) : []
  return { brokerEpoch, bootId: '', unsyncedTopics: [], idleRuns, lossMs: record?.lossMs ?? -1 }
}
