// Describes a round for `millrace cluster balance`, the console and the metrics. Pure. Its size is bounded.
import { avoidanceOf } from '../metadata/balance-state.ts'
import type { BalancedBroker, BalanceReport } from '../wire/generated/46-list-partition-reassignments.ts'
import { percentOf, type Steps } from './layout.ts'
import type { Move, Plan } from './plan.ts'
import type { Survey } from './survey.ts'

const MOVES_MAX = 100
const LINES_MAX = 20
const UNKNOWN = -1

/** The rows show the brokers as they are now, not as they will be. */
export function* brokerRows(plan: Plan, survey: Survey, recovering: readonly number[]): Steps<BalancedBroker[]> {
  const rows = new Map<number, BalancedBroker>()
  for (const { id, rack, isServing, disks } of plan.brokers.sort((a, b) => a.id - b.id)) {
    const state =
      avoidanceOf(plan.image, id) ?? (recovering.includes(id) ? 'recovering' : isServing ? 'serves' : 'fenced')
    const diskPercent = Math.max(UNKNOWN, ...disks.map(percentOf))
    rows.set(id, { id, rack, state, diskPercent, replicaCount: 0, leaderCount: 0, sizeBytes: 0, inRate: 0, outRate: 0 })
  }
  const unmeasured = new Set<BalancedBroker>()
  yield* plan.each(({ state: { replicas, leader }, sizeBytes, inRate, leaderLoad }) => {
    for (const id of replicas) {
      const row = rows.get(id)
      if (row === undefined) continue
      if (leader >= 0 && !survey.hasReportOf(leader)) unmeasured.add(row)
      row.replicaCount++
      row.sizeBytes += sizeBytes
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

export function reportOf(
  plan: Plan,
  brokers: BalancedBroker[],
  restraint: string | null,
  begun: readonly Move[],
  waiting: readonly [Move, string][],
): BalanceReport {
  const running = [...plan.running, ...begun]
  const shown = [
    ...running.slice(0, MOVES_MAX).map((move) => [move, 'running'] as const),
    ...waiting.slice(0, MOVES_MAX),
  ]
  return {
    ...{ mode: plan.settings.mode, restraint, brokers, runningCount: running.length, waitingCount: waiting.length },
    moves: shown.map(([{ of, kind, from, to, reason }, state]) => {
      const sizeBytes = kind === 'replica' ? of.sizeBytes : 0
      return { topic: of.topic, partition: of.partition, kind, from: [...from], to: [...to], sizeBytes, state, reason }
    }),
    obstacles: plan.obstacles.slice(0, LINES_MAX),
    notices: [...plan.notices].slice(0, LINES_MAX),
  }
}
