// Decides which of a round's planned moves begin now, and why each of the others waits. Pure. The `Planner` calls it
// after all goals have run.
//
// The goals plan their moves in mode `plan` and during a pause too, so that the report can show what would happen. It
// is this file that holds them back. A move begins if it passes three tests, in this order:
//
//   1. It is due: the balancer is allowed to make it, and its goal has waited for long enough.
//   2. If it is an election, the current leader holds no leader lease. With a lease it may have acknowledged records
//      that its followers lack, so the lease is recalled first, and a later round makes the move.
//   3. `Admission` has room for it.
import { isPaused, REQUESTED_GOALS } from '../metadata/balance-pause.ts'
import { holdsLease } from '../metadata/leader-leases.ts'
import { Admission } from './admission.ts'
import { conditions, type Durations } from './durations.ts'
import type { BalancerMove, Plan } from './plan.ts'
import type { Steps } from './steps.ts'
import type { Survey } from './survey.ts'

export interface WaitingMove {
  readonly move: BalancerMove
  /** The report shows this: `paused`, `planned`, `queued`, or the time that is left, such as `in 30 s`. */
  readonly state: string
}

export interface Schedule {
  readonly begun: BalancerMove[]
  readonly waiting: WaitingMove[]
  /** These brokers must give up their leader lease, or stay without one, because an election is waiting. */
  readonly recalledIds: Set<number>
}

/** `restraint` is null if the balancer may move things unasked. */
export function* scheduleMoves(
  plan: Plan,
  durations: Durations,
  survey: Survey,
  restraint: string | null,
): Steps<Schedule> {
  const admission = new Admission(plan)
  const schedule: Schedule = { begun: [], waiting: [], recalledIds: new Set() }

  // A goal with a running move has done its waiting, even if that was under another controller.
  for (const { goal } of plan.copyingMoves) durations.observe(conditions.goalHasMoves(goal), plan.settings.imbalanceMs)

  for (const move of plan.moves) {
    const waitingState = whyNotDue(plan, durations, move, restraint)
    if (waitingState !== null) {
      schedule.waiting.push({ move, state: waitingState })
    } else if (tryToAdmit(plan, admission, move)) {
      schedule.begun.push(move)
      rememberBegunMove(plan, survey, move)
    } else {
      schedule.waiting.push({ move, state: 'queued' })
      if (move.kind === 'leader') schedule.recalledIds.add(move.partition.state.leader)
    }
    if (plan.endsStep()) yield
  }

  observeBrokersBeingFilled(plan, durations, schedule.begun)
  return schedule
}

/** Returns the state in which the move waits, or null if it is due. */
function whyNotDue(plan: Plan, durations: Durations, move: BalancerMove, restraint: string | null): string | null {
  const { mode, paused, imbalanceMs } = plan.settings
  const { goal, reason, partition } = move

  // Counts and racks wait here, and their time runs during a pause too. Traffic and repairs wait before they are
  // planned.
  const waitsHere = goal === 'counts' || goal === 'racks'
  const remainingMs = waitsHere ? imbalanceMs - durations.observe(conditions.goalHasMoves(goal)) : 0

  if (mode === 'auto' && isPaused(paused, goal)) {
    // A forgotten pause must raise the alert if it leaves a partition short of a replica, or lets a disk fill up.
    if (goal === 'lost' || goal === 'disk') plan.addObstacle(`${reason}, but the balancer is paused`, partition)
    return 'paused'
  }
  if (restraint !== null && !REQUESTED_GOALS.has(goal)) return 'planned'
  return remainingMs > 0 ? `in ${Math.ceil(remainingMs / 1000)} s` : null
}

function tryToAdmit(plan: Plan, admission: Admission, move: BalancerMove): boolean {
  const awaitsLease = move.kind === 'leader' && holdsLease(plan.image, move.partition.state.leader)
  if (!awaitsLease) return admission.admit(move)

  admission.defer(move)
  return false
}

/** Records what later rounds must know of the move: the bytes that it shifts, and the start of the cooldown. */
function rememberBegunMove(plan: Plan, survey: Survey, move: BalancerMove): void {
  const { goal, kind, partition } = move
  if (kind === 'replica') survey.recordTransfers(plan, move)

  if (goal !== 'traffic') return
  if (kind === 'leader') partition.leaderMovedMs = plan.nowMs
  else partition.replicaMovedMs = plan.nowMs
}

/** A broker gets no leaderships while replicas are copied to it for the counts. See `BrokerStates.assess`. */
function observeBrokersBeingFilled(plan: Plan, durations: Durations, begun: readonly BalancerMove[]): void {
  for (const { goal, kind, targetIds } of [...plan.copyingMoves, ...begun]) {
    if (goal === 'counts' && kind === 'replica') durations.observe(conditions.brokerBeingFilled(targetIds[0]))
  }

  // The goal stays due for one round after the last copy, so that the leaderships follow without another wait.
  const wasAnyBeingFilled = plan.openBrokers.some(({ id }) => durations.heldLastRound(conditions.brokerBeingFilled(id)))
  if (wasAnyBeingFilled) durations.observe(conditions.goalHasMoves('counts'), plan.settings.imbalanceMs)
}
