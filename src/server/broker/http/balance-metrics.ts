// The metrics of the balancer. Only the active controller has its gauges. Thread: control.
import { counter, type Family, gauge } from '../../../base/observe/prometheus.ts'
import type { BalanceDriver } from '../control/balance-driver.ts'

export function balanceMetrics(balancer: BalanceDriver | null): Family[] {
  const reports = [balancer?.lastReport ?? []].flat()
  return [
    gauge(
      'balance_obstacles',
      'Reasons why the balancer cannot repair, empty or relieve a broker. `millrace cluster balance` names them.',
      reports.map(({ obstacles }) => ({ value: obstacles.length })),
    ),
    gauge(
      'balance_running_moves',
      "Moves in progress, an operator's reassignments included.",
      reports.map(({ runningCount }) => ({ value: runningCount })),
    ),
    gauge(
      'balance_waiting_moves',
      'Moves that are planned and have not begun.',
      reports.map(({ waitingCount }) => ({ value: waitingCount })),
    ),
    gauge(
      'balance_remaining_bytes',
      'Bytes that the running moves have yet to copy.',
      reports.map(({ remainingBytes = 0 }) => ({ value: remainingBytes })),
    ),
    gauge(
      'balance_move_idle_seconds',
      'Longest time without progress of a running move.',
      reports.map(({ idleMsMax = 0 }) => ({ value: Math.floor(idleMsMax / 1000) })),
    ),
    gauge(
      'balance_paused',
      '1 if the balancer is paused, wholly or for evening out.',
      reports.map(({ paused }) => ({ value: Number(paused !== undefined) })),
    ),
    gauge(
      'balance_slow_broker',
      '1 if the broker is routed around because it is far slower than its peers.',
      reports.flatMap(({ brokers }) =>
        brokers.map(({ id, state }) => ({ labels: { node: id }, value: Number(state === 'slow') })),
      ),
    ),
    counter(
      'balance_moves_total',
      'Moves that this controller has begun. A slow broker counts once.',
      Array.from(balancer?.begunCounts ?? [], ([reason, value]) => ({ labels: { reason }, value })),
    ),
  ]
}
