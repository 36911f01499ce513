// Turns the result of a round into the controller's command `apply-moves`. Pure. The `Planner` calls it at the end of
// each round, and cluster/controller/balance/moves.ts carries the command out.
//
// The metadata may change while a round is planned. So each move names the partition epoch that it was planned for, and
// the controller skips it if the partition has changed since.
import type { BalanceHints, CommandOf, PlannedMove } from '../controller/commands.ts'
import type { NotedPartition } from '../metadata/move-notes.ts'
import { MOVE_NOTE, type MoveNote } from '../metadata/move-notes.ts'
import type { BrokerReadiness } from './broker-states.ts'
import type { BalancerMove, Plan } from './plan.ts'
import type { Schedule } from './schedule.ts'

/** `restraint` is null if the balancer may move things unasked. `wallMs` is noted as the start of the reassignments. */
export function commandOf(
  plan: Plan,
  { begun, recalledIds }: Schedule,
  readiness: BrokerReadiness,
  restraint: string | null,
  wallMs: number,
): CommandOf<'apply-moves'> {
  return {
    moves: begun.map((move) => plannedMoveOf(move, wallMs)),
    hints: hintsOf(plan, readiness, restraint, recalledIds),
    endedNotes: endedNotes(plan),
  }
}

/** Returns the notes to delete, because their reassignment has completed, or has been cancelled or replaced. */
function endedNotes({ image, runningMoves }: Plan): NotedPartition[] {
  const notedMoves = runningMoves.filter(({ note }) => note !== null)
  const namesInUse = new Set(notedMoves.map(({ partition }) => MOVE_NOTE.nameOf(partition)))
  return MOVE_NOTE.keys(image).filter((key) => !namesInUse.has(MOVE_NOTE.nameOf(key)))
}

function plannedMoveOf(move: BalancerMove, wallMs: number): PlannedMove {
  const { kind, goal, replicas, directory } = move
  const { topicId, partition, state } = move.partition
  const note = kind === 'replica' ? noteOf(move, wallMs) : null
  return { kind, goal, topicId, partition, partitionEpoch: state.partitionEpoch, replicas, directory, note }
}

/** The controller completes the move only when `inSyncCount` replicas are in sync, so that it never shrinks the ISR. */
function noteOf({ partition, replicas, goal, reason, targetIds }: BalancerMove, wallMs: number): MoveNote {
  // The target of a running move that gets another purpose may be in the ISR already, and does not count.
  const inSyncBeforeMove = partition.state.isr.filter((id) => !targetIds.includes(id))
  // The new replica list is shorter than that only if an operator lowers the replication factor.
  const inSyncCount = Math.min(inSyncBeforeMove.length, replicas.length)
  return { replicas, goal, reason, inSyncCount, beganWallMs: Math.round(wallMs) }
}

/**
 * The hints tell the controller what only the balancer knows about brokers, for its own elections and for the placement
 * of new partitions. A restrained balancer names no recovering or full brokers, and leaves preferred elections to the
 * controller.
 */
function hintsOf(
  plan: Plan,
  readiness: BrokerReadiness,
  restraint: string | null,
  recalledIds: ReadonlySet<number>,
): BalanceHints {
  const isUnrestrained = restraint === null
  const fullBrokers = plan.openBrokers.filter((broker) => !broker.hasRoom(0, plan.settings.diskShare))
  return {
    recovering: isUnrestrained ? readiness.recovering : [],
    full: isUnrestrained ? fullBrokers.map(({ id }) => id) : [],
    unfit: [...readiness.unfit.keys()],
    recalled: [...recalledIds],
    returnsLeaders: isUnrestrained,
  }
}
