// Reviews the moves that are running: it cancels those that cannot end or are no longer needed, and turns one whose
// partition has lost a replica meanwhile into the repair of that replica. Pure.
//
// Invariant: a cancellation leaves the ISR as large as it would be without the move.
import { avoidanceOf } from '../metadata/balance-state.ts'
import type { MoveNote } from '../metadata/move-notes.ts'
import type { Durations } from './durations.ts'
import type { Plan, RunningMove } from './plan.ts'
import { isFull, offlineMs } from './repairs.ts'

/** A copy outlasts a restart or a pause of its target. */
const TARGET_AWAY_MS = 60_000

/** `slowIds` are the brokers that their peers have just reported as slow. */
export function reviewRunningMoves(plan: Plan, durations: Durations, slowIds: readonly number[]): void {
  for (const move of plan.running) {
    if (move.of.state.leader < 0) {
      plan.block('a reassignment waits for a leader', move.of)
      continue
    }

    const fault = move.to.map((id) => faultOfTarget(plan, durations, slowIds, move, id)).find((each) => each !== null)
    if (move.note === null) {
      if (fault !== undefined) plan.block(`${fault}, and an operator's reassignment adds it`, move.of)
    } else if (fault !== undefined && mayCancel(move)) cancel(plan, move, fault)
    else review(plan, durations, move, move.note)
  }
}

function faultOfTarget(
  plan: Plan,
  durations: Durations,
  slowIds: readonly number[],
  { of: partition }: RunningMove,
  targetId: number,
): string | null {
  const target = plan.broker(targetId)
  const disk = partition.diskOn(target)
  const avoidance = avoidanceOf(plan.image, targetId)
  const isSlow = avoidance === 'slow' && slowIds.includes(targetId)

  if (offlineMs(plan, durations, partition, target) >= TARGET_AWAY_MS) return `broker ${targetId} is offline`
  if (disk !== undefined && isFull(disk)) return `broker ${targetId} is full`
  if (isSlow && durations.holds(`slow ${targetId}`) >= TARGET_AWAY_MS) return `broker ${targetId} is slow`
  return avoidance === 'leaving' ? `broker ${targetId} is leaving` : null
}

function review(plan: Plan, durations: Durations, move: RunningMove, note: MoveNote): void {
  const { of: partition, from, to } = move
  const { isr, replicas } = partition.state
  const isGone = (id: number) => {
    if (isr.includes(id) || to.includes(id)) return false
    const avoidance = avoidanceOf(plan.image, id)
    if (avoidance === 'leaving' || avoidance === 'drained') return avoidance === 'leaving'
    return offlineMs(plan, durations, partition, plan.broker(id)) >= plan.settings.lostMs
  }
  const gone = replicas.filter(isGone)
  const isRepair = note.goal === 'lost'
  const isKept = note.goal === 'leaving' && from.every((id) => avoidanceOf(plan.image, id) !== 'leaving')
  const isNeedless = (isRepair || isKept) && from.length > 0 && from.every((id) => isr.includes(id))
  const canEnd = move.replicas.filter((id) => !gone.includes(id)).length >= note.inSyncCount

  if (isNeedless && gone.length === 0 && mayCancel(move))
    cancel(plan, move, `broker ${from.join()} ${isRepair ? 'is in sync again' : 'is no longer leaving'}`)
  else if (gone.length > 0 && (isNeedless || !canEnd)) redirect(plan, move, from.find(isGone) ?? gone[0]!)
  else if (to.every((id) => isr.includes(id))) {
    const awaited = move.replicas.filter((id) => !isr.includes(id))
    const text = `a move that has been copied ends once broker ${awaited.join(' or ')} is in sync again`
    // A drained broker never counts as lost, so only an operator can end this wait.
    const needsOperator = awaited.every((id) => avoidanceOf(plan.image, id) === 'drained' && !plan.broker(id).isServing)
    if (needsOperator) plan.block(text, partition)
    else plan.notices.add(text)
  }
}

/** A new replica that is in sync is one of the good copies, unless all the earlier ones are good too. */
function mayCancel({ of: { state }, to }: RunningMove): boolean {
  if (to.includes(state.leader)) return false
  return !to.some((id) => state.isr.includes(id)) || state.isr.length === state.replicas.length
}

function cancel(plan: Plan, move: RunningMove, reason: string): void {
  const { from, to } = move
  // A replica that was to be replaced gets its place in the order back.
  const replicas = move.replicas.flatMap((id) => (to.includes(id) ? from : id))
  plan.add({ ...move, kind: 'cancel', goal: 'cancelled', reason, from: to, to: from, replicas })
}

/** The copy goes on, and replaces the replica that is gone. The one that it was to replace stays. */
function redirect(plan: Plan, move: RunningMove, goneId: number): void {
  const isLeaving = avoidanceOf(plan.image, goneId) === 'leaving'
  plan.add({
    ...move,
    goal: isLeaving ? 'leaving' : 'lost',
    reason: `broker ${goneId} is ${isLeaving ? 'leaving' : 'lost'}`,
    from: [goneId],
    replicas: move.replicas.flatMap((id) => (id === goneId ? move.from : id)),
  })
}
