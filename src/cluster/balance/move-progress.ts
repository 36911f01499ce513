// Follows how far each running reassignment has come, from the load reports of the brokers that receive the copies.
// Pure.
//
// The `Planner` updates it once a round. The result only goes into the report, and from there into the metrics and
// their alert. No decision of the balancer depends on it.
import type { MoveProgress } from '../../base/wire/generated/46-list-partition-reassignments.ts'
import type { LoadReport } from '../../base/wire/generated/63-broker-heartbeat.ts'
import type { Move, Plan, RunningMove } from './plan.ts'

/** The report has this in place of a number that is not known. */
export const UNKNOWN = -1

/**
 * The rate of a copy is measured over at least this time. It was chosen to span a few reports, because rounds can be
 * more frequent than reports, and the rate between two rounds would jump between zero and a burst.
 */
const RATE_WINDOW_MS = 5000
/**
 * A copy that has not advanced for this long is shown with a rate of zero, even if its target has stopped reporting.
 */
const RATE_EXPIRY_MS = 2 * RATE_WINDOW_MS
/**
 * A move that has not advanced for this long gets a notice. The time was chosen to outlast a broker's quick restart.
 */
const STANDSTILL_MS = 60_000

/** This history of a running move is kept from round to round. */
interface CopyHistory {
  readonly firstSeenMs: number
  copiedBytes: number
  lastAdvancedMs: number
  bytesPerSecond: number
  /** The current measurement of the rate began with these values. */
  rateWindow: { readonly beganMs: number; readonly copiedBytes: number } | null
}

export class ProgressTracker {
  /** Each round has new `Move` objects, so the key is made of the partition and the targets. */
  #histories = new Map<string, CopyHistory>()
  #progress = new Map<Move, MoveProgress>()

  /** Returns the progress of a move of the current round. One that only begins in this round has copied nothing. */
  progressOf(move: Move): MoveProgress {
    return this.#progress.get(move) ?? { copiedBytes: 0, bytesPerSecond: UNKNOWN, ageMs: 0, idleMs: 0 }
  }

  /** Forgets the moves that have ended. `wallMs` gives the age of a move that an earlier controller has begun. */
  update(plan: Plan, reports: ReadonlyMap<number, LoadReport>, wallMs: number): void {
    const reportedBytes = copiedBytesByReplica(reports)
    const lastHistories = this.#histories
    this.#histories = new Map()
    this.#progress = new Map()

    for (const move of plan.runningMoves) {
      const { partition, targetIds } = move
      const key = `${partition.topicId} ${partition.partition} ${targetIds.join()}`
      const history = lastHistories.get(key) ?? newHistory(plan.nowMs)
      this.#histories.set(key, history)

      const copiedBytes = slowestCopyBytes(move, reportedBytes)
      this.#progress.set(move, trackMove(plan, move, history, copiedBytes, wallMs))
    }
  }
}

function newHistory(nowMs: number): CopyHistory {
  return { firstSeenMs: nowMs, copiedBytes: UNKNOWN, lastAdvancedMs: nowMs, bytesPerSecond: UNKNOWN, rateWindow: null }
}

/** An operator's reassignment may add several replicas. The result is `UNKNOWN` unless all of them are reported. */
function slowestCopyBytes({ partition, targetIds }: Move, reportedBytes: ReadonlyMap<string, number>): number {
  if (targetIds.length === 0) return UNKNOWN

  const keys = targetIds.map((id) => replicaKey(id, partition.topicId, partition.partition))
  return Math.min(...keys.map((key) => reportedBytes.get(key) ?? UNKNOWN))
}

/** Updates the history of the move, adds a notice if it stands still, and returns its progress. */
function trackMove(
  plan: Plan,
  { partition, targetIds, note }: RunningMove,
  history: CopyHistory,
  copiedBytes: number,
  wallMs: number,
): MoveProgress {
  const { nowMs } = plan

  // A new replica that is in sync grows with its leader, which is no progress of the move.
  const isCopying = targetIds.some((id) => !partition.state.isr.includes(id))
  if (copiedBytes !== UNKNOWN) {
    // Retention and compaction can shrink a copy that is advancing, so any change of its size counts.
    if (isCopying && copiedBytes !== history.copiedBytes) history.lastAdvancedMs = nowMs
    history.copiedBytes = copiedBytes
    measureRate(history, nowMs)
  }

  // A report lists a limited number of copies. So a target that serves may well be advancing without reporting this
  // one.
  const isUnreported = isCopying && copiedBytes === UNKNOWN && targetIds.every((id) => plan.broker(id).isServing)
  if (isUnreported) history.lastAdvancedMs = nowMs

  const idleMs = nowMs - history.lastAdvancedMs
  if (idleMs >= STANDSTILL_MS) {
    plan.notices.add(`the move of ${partition.name} has stood still for ${Math.floor(idleMs / 1000)} s`)
  }

  const beganWallMs = note?.beganWallMs ?? null
  const notedAgeMs = beganWallMs === null ? 0 : wallMs - beganWallMs
  return {
    copiedBytes: history.copiedBytes,
    bytesPerSecond: idleMs > RATE_EXPIRY_MS ? 0 : Math.round(history.bytesPerSecond),
    ageMs: Math.round(Math.max(notedAgeMs, nowMs - history.firstSeenMs)),
    idleMs: isUnreported ? UNKNOWN : Math.round(idleMs),
  }
}

function measureRate(history: CopyHistory, nowMs: number): void {
  const { copiedBytes } = history
  history.rateWindow ??= { beganMs: nowMs, copiedBytes }
  const elapsedMs = nowMs - history.rateWindow.beganMs
  if (elapsedMs < RATE_WINDOW_MS) return

  const addedBytes = Math.max(0, copiedBytes - history.rateWindow.copiedBytes)
  history.bytesPerSecond = (addedBytes * 1000) / elapsedMs
  history.rateWindow = { beganMs: nowMs, copiedBytes }
}

function copiedBytesByReplica(reports: ReadonlyMap<number, LoadReport>): Map<string, number> {
  const byReplica = new Map<string, number>()
  for (const [brokerId, { copies = [] }] of reports) {
    for (const { topicId, partition, copiedBytes } of copies) {
      byReplica.set(replicaKey(brokerId, topicId, partition), copiedBytes)
    }
  }
  return byReplica
}

function replicaKey(brokerId: number, topicId: string, partition: number): string {
  return `${brokerId} ${topicId} ${partition}`
}
