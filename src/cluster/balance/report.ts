// Describes a round for `millrace cluster balance`, the console and the metrics. Pure. The `Planner` builds the rows of
// the brokers before the goals run, and the rest of the report at the end of the round.
//
// The report travels in a tagged field of the ListPartitionReassignments response. A round can plan a move for every
// partition, so the lists of moves and messages are cut off. The counts and totals cover everything.

import type {
  BalancedBroker,
  BalanceMove,
  BalanceReport,
} from '../../base/wire/generated/46-list-partition-reassignments.ts'
import { avoidanceOf } from '../metadata/balance-state.ts'
import type { BrokerReadiness } from './broker-states.ts'
import { type Broker, usedPercentOf } from './layout.ts'
import { type ProgressTracker, UNKNOWN } from './move-progress.ts'
import type { Move, Plan } from './plan.ts'
import type { Schedule } from './schedule.ts'
import type { Steps } from './steps.ts'
import type { Survey } from './survey.ts'

/** The report lists this many running moves, and as many waiting ones. The limits are what a person will still read. */
const LISTED_MOVES_MAX = 100
/** It lists this many obstacles, and as many notices. */
const LISTED_MESSAGES_MAX = 20

/**
 * Returns a row for each broker, in the order of their ids. The totals of the layout already include the running moves.
 * The rows show the cluster as it is now, so they are summed up again from the metadata.
 */
export function* brokerRowsOf(plan: Plan, survey: Survey, readiness: BrokerReadiness): Steps<BalancedBroker[]> {
  const rows = new Map<number, BalancedBroker>()
  for (const broker of plan.brokers.sort((a, b) => a.id - b.id)) {
    rows.set(broker.id, emptyRowOf(plan, broker, readiness))
  }

  // Only its leader reports a partition, so a leader without a report leaves the totals of all its replicas unknown.
  const incompleteRows = new Set<BalancedBroker>()
  yield* plan.forEachPartition(({ state, sizeBytes, evictableBytes, inRate, leaderLoad }) => {
    const { replicas, leader } = state
    for (const id of replicas) {
      const row = rows.get(id)
      if (row === undefined) continue
      if (leader >= 0 && !survey.hasReportOf(leader)) incompleteRows.add(row)

      row.replicaCount++
      row.sizeBytes += sizeBytes + evictableBytes
      row.inRate += inRate
      if (id === leader) {
        row.leaderCount++
        row.outRate += leaderLoad
      }
    }
  })

  for (const row of rows.values()) {
    const areTotalsKnown = plan.broker(row.id).isServing && !incompleteRows.has(row)
    for (const field of ['sizeBytes', 'inRate', 'outRate'] as const) {
      row[field] = areTotalsKnown ? Math.round(row[field]) : UNKNOWN
    }
  }
  return [...rows.values()]
}

/** An urgent round does not add up the sizes and the traffic, so its rows repeat those of the last full round. */
export function withAmountsOf(fullRows: readonly BalancedBroker[], rows: readonly BalancedBroker[]): BalancedBroker[] {
  const fullRowsById = new Map(fullRows.map((row) => [row.id, row]))
  return rows.map((row) => {
    const fullRow = row.sizeBytes === UNKNOWN ? undefined : fullRowsById.get(row.id)
    const { sizeBytes = UNKNOWN, inRate = UNKNOWN, outRate = UNKNOWN } = fullRow ?? {}
    return { ...row, sizeBytes, inRate, outRate }
  })
}

function emptyRowOf(plan: Plan, broker: Broker, readiness: BrokerReadiness): BalancedBroker {
  const refusal = refusalOf(plan, broker, readiness)
  return {
    id: broker.id,
    rack: broker.rack,
    state: stateOf(plan, broker, readiness),
    diskPercent: Math.max(UNKNOWN, ...broker.disks.map(usedPercentOf)),
    replicaCount: 0,
    leaderCount: 0,
    ...plan.settledCounts.get(broker.id),
    sizeBytes: 0,
    inRate: 0,
    outRate: 0,
    ...(refusal !== null && { refusal }),
  }
}

function stateOf({ image }: Plan, { id, isServing }: Broker, { recovering, unfit }: BrokerReadiness): string {
  const avoidance = avoidanceOf(image, id)
  if (avoidance !== null) return avoidance
  if (!isServing) return 'fenced'

  const unfitness = unfit.get(id)
  if (unfitness !== undefined) return unfitness
  return recovering.includes(id) ? 'recovering' : 'serves'
}

/** Returns why a command such as `millrace cluster spread` should give the broker no new replica, or null. */
function refusalOf({ image, settings }: Plan, broker: Broker, { unfit }: BrokerReadiness): string | null {
  const state = avoidanceOf(image, broker.id) ?? unfit.get(broker.id)
  if (state !== undefined) return state
  if (broker.isCordoned) return 'cordoned'
  return broker.hasRoom(0, settings.diskShare) ? null : 'full'
}

/** The report needs these facts of a round, besides its plan. */
export interface RoundOutcome {
  readonly brokerRows: BalancedBroker[]
  /** This says why the balancer may not move anything unasked, and is null if it may. */
  readonly restraint: string | null
  readonly schedule: Schedule
  readonly progress: ProgressTracker
}

export function reportOf(plan: Plan, { brokerRows, restraint, schedule, progress }: RoundOutcome): BalanceReport {
  const { mode, paused } = plan.settings
  const { begun, waiting } = schedule
  const running = [...plan.runningMoves, ...begun]

  let idleMsMax = 0
  let remainingBytes = 0
  for (const move of running) {
    if (move.kind !== 'replica') continue
    const { idleMs, copiedBytes } = progress.progressOf(move)
    const knownCopiedBytes = Math.max(0, copiedBytes)
    idleMsMax = Math.max(idleMsMax, idleMs)
    remainingBytes += Math.max(0, move.partition.sizeBytes - knownCopiedBytes)
  }

  const runningRows = running.slice(0, LISTED_MOVES_MAX).map((move) => ({
    ...moveRowOf(move, 'running'),
    ...(move.kind === 'replica' && { progress: [progress.progressOf(move)] }),
  }))
  const waitingRows = waiting.slice(0, LISTED_MOVES_MAX).map(({ move, state }) => moveRowOf(move, state))

  return {
    mode,
    restraint,
    ...(paused !== null && { paused }),
    brokers: brokerRows,
    runningCount: running.length,
    waitingCount: waiting.length,
    idleMsMax,
    remainingBytes,
    moves: [...runningRows, ...waitingRows],
    obstacles: plan.obstacles.slice(0, LISTED_MESSAGES_MAX),
    notices: [...plan.notices].slice(0, LISTED_MESSAGES_MAX),
  }
}

function moveRowOf(move: Move, state: string): BalanceMove {
  const { kind, sourceIds, targetIds, reason } = move
  const { topic, partition, sizeBytes } = move.partition
  return {
    topic,
    partition,
    kind,
    from: [...sourceIds],
    to: [...targetIds],
    sizeBytes: kind === 'replica' ? sizeBytes : 0,
    state,
    reason,
  }
}
