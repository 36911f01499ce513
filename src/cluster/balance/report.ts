// Describes a round for `millrace cluster balance`, the console and the metrics. Pure. Its size is bounded.

import type {
  BalancedBroker,
  BalanceMove,
  BalanceReport,
} from '../../base/wire/generated/46-list-partition-reassignments.ts'
import { avoidanceOf } from '../metadata/balance-state.ts'
import type { Judgement } from './broker-states.ts'
import { type Broker, percentOf, type Steps } from './layout.ts'
import { type MovesProgress, UNKNOWN } from './move-progress.ts'
import type { Move, Plan } from './plan.ts'
import type { Survey } from './survey.ts'

const MOVES_MAX = 100
const LINES_MAX = 20

/** The rows show the brokers as they are now, not as they will be. */
export function* brokerRows(plan: Plan, survey: Survey, judgement: Judgement): Steps<BalancedBroker[]> {
  const rows = new Map<number, BalancedBroker>()
  for (const broker of plan.brokers.sort((a, b) => a.id - b.id)) {
    const { id, rack, disks } = broker
    const refusal = refusalOf(plan, broker, judgement)
    rows.set(id, {
      id,
      rack,
      state: stateOf(plan, broker, judgement),
      diskPercent: Math.max(UNKNOWN, ...disks.map(percentOf)),
      replicaCount: 0,
      leaderCount: 0,
      sizeBytes: 0,
      inRate: 0,
      outRate: 0,
      ...(refusal !== null && { refusal }),
    })
  }

  const unmeasured = new Set<BalancedBroker>()
  yield* plan.each(({ state: { replicas, leader }, sizeBytes, evictableBytes, inRate, leaderLoad }) => {
    for (const id of replicas) {
      const row = rows.get(id)
      if (row === undefined) continue
      if (leader >= 0 && !survey.hasReportOf(leader)) unmeasured.add(row)
      row.replicaCount++
      row.sizeBytes += sizeBytes + evictableBytes
      row.inRate += inRate
      if (id !== leader) continue
      row.leaderCount++
      row.outRate += leaderLoad
    }
  })
  for (const row of rows.values()) {
    const isKnown = plan.broker(row.id).isServing && !unmeasured.has(row)
    for (const field of ['sizeBytes', 'inRate', 'outRate'] as const)
      row[field] = isKnown ? Math.round(row[field]) : UNKNOWN
  }
  return [...rows.values()]
}

function stateOf({ image }: Plan, { id, isServing }: Broker, { recovering, unfit }: Judgement): string {
  const avoidance = avoidanceOf(image, id)
  if (avoidance !== null) return avoidance
  if (!isServing) return 'fenced'
  return unfit.get(id) ?? (recovering.includes(id) ? 'recovering' : 'serves')
}

/** Returns why a command should give the broker no new replica, or null. */
function refusalOf({ image, settings }: Plan, broker: Broker, { unfit }: Judgement): string | null {
  const state = avoidanceOf(image, broker.id) ?? unfit.get(broker.id)
  if (state !== undefined) return state
  if (broker.isCordoned) return 'cordoned'
  return broker.hasRoom(0, settings.diskShare) ? null : 'full'
}

export interface RoundFacts {
  readonly brokers: BalancedBroker[]
  readonly restraint: string | null
  readonly begun: readonly Move[]
  readonly waiting: readonly [Move, string][]
  readonly progress: MovesProgress
}

export function reportOf(plan: Plan, { brokers, restraint, begun, waiting, progress }: RoundFacts): BalanceReport {
  const { mode, paused } = plan.settings
  const running = [...plan.running, ...begun]

  let idleMsMax = 0
  let remainingBytes = 0
  for (const move of running.filter(({ kind }) => kind === 'replica')) {
    const { idleMs, copiedBytes } = progress.of(move)
    idleMsMax = Math.max(idleMsMax, idleMs)
    remainingBytes += Math.max(0, move.of.sizeBytes - Math.max(0, copiedBytes))
  }

  const runningRows = running.slice(0, MOVES_MAX).map((move) => ({
    ...moveRow(move, 'running'),
    ...(move.kind === 'replica' && { progress: [progress.of(move)] }),
  }))
  return {
    mode,
    restraint,
    ...(paused !== null && { paused }),
    brokers,
    runningCount: running.length,
    waitingCount: waiting.length,
    idleMsMax,
    remainingBytes,
    moves: [...runningRows, ...waiting.slice(0, MOVES_MAX).map(([move, state]) => moveRow(move, state))],
    obstacles: plan.obstacles.slice(0, LINES_MAX),
    notices: [...plan.notices].slice(0, LINES_MAX),
  }
}

function moveRow(move: Move, state: string): BalanceMove {
  const { kind, from, to, reason } = move
  const { topic, partition, sizeBytes } = move.of
  return {
    topic,
    partition,
    kind,
    from: [...from],
    to: [...to],
    sizeBytes: kind === 'replica' ? sizeBytes : 0,
    state,
    reason,
  }
}
