// Reviews the reassignments that are in progress, because the cluster may have changed since they began. Pure. The
// `Planner` does this first in each round. For one of the balancer's own moves the outcome is one of these:
//
//   - It is cancelled, because its target has failed or its reason has gone away. A later round may plan another.
//   - It is redirected, because a replica of the partition is now lost or leaving. The copy goes on, but it replaces
//     that replica. A partition has one move at a time, so the repair would otherwise wait for a move that may never
//     end.
//   - It goes on as it is.
//
// An operator's reassignment is never changed. If it is stuck, that is reported as an obstacle.
//
// Invariant: a cancellation leaves the ISR as large as it would be without the move.
import { avoidanceOf } from '../metadata/balance-state.ts'
import type { MoveNote } from '../metadata/move-notes.ts'
import type { Durations } from './durations.ts'
import type { Plan, RunningMove } from './plan.ts'
import { isDiskFull, observeOfflineMs } from './repairs.ts'

/**
 * A move is cancelled once its target has been offline or slow for this long. The time was chosen, not measured. It
 * lets a copy survive a restart or a pause of its target, and delays a repair whose target has really died by as much.
 */
const TARGET_FAULT_MS = 60_000

/** `slowIds` are the brokers that leaders have recently reported as slow. */
export function reviewRunningMoves(plan: Plan, durations: Durations, slowIds: readonly number[]): void {
  for (const move of plan.runningMoves) {
    const { partition, targetIds, note } = move
    if (partition.state.leader < 0) {
      plan.addObstacle('a reassignment waits for a leader', partition)
      continue
    }

    // Every target is examined, also after the first fault, so that all their durations keep running.
    const faults = targetIds.map((id) => faultOfTarget(plan, durations, slowIds, move, id))
    const fault = faults.find((text) => text !== null)

    if (note === null) {
      if (fault !== undefined) plan.addObstacle(`${fault}, and an operator's reassignment adds it`, partition)
    } else if (fault !== undefined && mayCancel(move)) {
      cancel(plan, move, fault)
    } else {
      reviewPurpose(plan, durations, move, note)
    }
  }
}

/** Returns why the target should not get its new replica, or null. */
function faultOfTarget(
  plan: Plan,
  durations: Durations,
  slowIds: readonly number[],
  { partition }: RunningMove,
  targetId: number,
): string | null {
  const target = plan.broker(targetId)
  if (observeOfflineMs(plan, durations, partition, target) >= TARGET_FAULT_MS) return `broker ${targetId} is offline`

  const disk = partition.diskOn(target)
  if (disk !== undefined && isDiskFull(disk)) return `broker ${targetId} is full`

  // The mark alone is not enough, because a broker that has recovered keeps it until its backoff is over.
  const avoidance = avoidanceOf(plan.image, targetId)
  const isSlow = avoidance === 'slow' && slowIds.includes(targetId)
  if (isSlow && durations.observe(`slow ${targetId}`) >= TARGET_FAULT_MS) return `broker ${targetId} is slow`

  return avoidance === 'leaving' ? `broker ${targetId} is leaving` : null
}

/** Checks that one of the balancer's moves is still needed, and can still complete. */
function reviewPurpose(plan: Plan, durations: Durations, move: RunningMove, note: MoveNote): void {
  const { partition, sourceIds, targetIds } = move
  const { isr, replicas } = partition.state
  const goneIds = replicas.filter((id) => isReplicaGone(plan, durations, move, id))

  // A repair is needless once the lost replica is back in sync, and so is a removal that the operator has taken back.
  const isRepair = note.goal === 'lost'
  const isRevokedRemoval = note.goal === 'leaving' && sourceIds.every((id) => avoidanceOf(plan.image, id) !== 'leaving')
  const areSourcesInSync = sourceIds.length > 0 && sourceIds.every((id) => isr.includes(id))
  const isNeedless = (isRepair || isRevokedRemoval) && areSourcesInSync

  // The controller completes the move only when as many of its replicas are in sync as the note says.
  const viableCount = move.replicas.filter((id) => !goneIds.includes(id)).length
  const canComplete = viableCount >= note.inSyncCount

  const firstGoneId = goneIds[0]
  if (isNeedless && firstGoneId === undefined && mayCancel(move)) {
    const change = isRepair ? 'is in sync again' : 'is no longer leaving'
    cancel(plan, move, `broker ${sourceIds.join()} ${change}`)
  } else if (firstGoneId !== undefined && (isNeedless || !canComplete)) {
    const goneSourceId = sourceIds.find((id) => isReplicaGone(plan, durations, move, id))
    redirect(plan, move, goneSourceId ?? firstGoneId)
  } else if (targetIds.every((id) => isr.includes(id))) {
    explainWaitAfterCopy(plan, move)
  }
}

/** A replica is gone if it is out of sync and not expected back, because it is lost or its broker is leaving. */
function isReplicaGone(plan: Plan, durations: Durations, move: RunningMove, brokerId: number): boolean {
  const { partition, targetIds } = move
  if (partition.state.isr.includes(brokerId) || targetIds.includes(brokerId)) return false

  const avoidance = avoidanceOf(plan.image, brokerId)
  if (avoidance === 'leaving') return true
  if (avoidance === 'drained') return false
  return observeOfflineMs(plan, durations, partition, plan.broker(brokerId)) >= plan.settings.lostMs
}

/** The new replica is in sync, but the move cannot complete, because another replica has dropped out of the ISR. */
function explainWaitAfterCopy(plan: Plan, { partition, replicas }: RunningMove): void {
  const awaitedIds = replicas.filter((id) => !partition.state.isr.includes(id))
  const text = `a move that has been copied ends once broker ${awaitedIds.join(' or ')} is in sync again`

  // A drained broker never counts as lost, so only an operator can end the wait for one that is down.
  const isDrainedAndDown = (id: number) => avoidanceOf(plan.image, id) === 'drained' && !plan.broker(id).isServing
  if (awaitedIds.every(isDrainedAndDown)) plan.addObstacle(text, partition)
  else plan.notices.add(text)
}

/**
 * A cancellation drops the new replica. That is not allowed if it leads, or if it is in sync while one of the earlier
 * replicas is not, because it then makes up for that one.
 */
function mayCancel({ partition, targetIds }: RunningMove): boolean {
  const { leader, isr, replicas } = partition.state
  if (targetIds.includes(leader)) return false

  const isTargetInSync = targetIds.some((id) => isr.includes(id))
  return !isTargetInSync || isr.length === replicas.length
}

function cancel(plan: Plan, move: RunningMove, reason: string): void {
  const { sourceIds, targetIds } = move
  plan.addMove({
    ...move,
    kind: 'cancel',
    goal: 'cancelled',
    reason,
    sourceIds: targetIds,
    targetIds: sourceIds,
    // The replica that was to be replaced gets its position in the list back.
    replicas: move.replicas.flatMap((id) => (targetIds.includes(id) ? sourceIds : id)),
  })
}

/** Lets the running copy replace the replica on `goneId`. The replica that it was meant to replace stays. */
function redirect(plan: Plan, move: RunningMove, goneId: number): void {
  const goal = avoidanceOf(plan.image, goneId) === 'leaving' ? 'leaving' : 'lost'
  plan.addMove({
    ...move,
    goal,
    reason: `broker ${goneId} is ${goal}`,
    sourceIds: [goneId],
    replicas: move.replicas.flatMap((id) => (id === goneId ? move.sourceIds : id)),
  })
}
