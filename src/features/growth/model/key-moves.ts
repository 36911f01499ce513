// The rules for the keys that a growth moves out of the parents of a compacted topic. Pure.
// features/growth/shard/moves/README.md explains the phases.

import type { Uuid } from '../../../base/model/uuid.ts'
import { type Growth, type GrowthStep, type KeyMove, SPENT } from './growth.ts'

export const MOVE_EVENTS = ['following', 'diverged', 'copied', 'passed', 'dropped'] as const
export type MoveEvent = (typeof MOVE_EVENTS)[number]

/** A replica of a parent tells the controller how far the move is. Only `dropped` may come from a follower. */
export interface MoveReport {
  readonly topicId: Uuid
  /** This names the step. */
  readonly from: number
  readonly parent: number
  readonly event: MoveEvent
  readonly brokerId: number
  readonly partitionEpoch: number
}

/**
 * In a child's copy, a transaction has its producer's id plus this. The producer itself may write to the child while
 * the copy of its transaction is still open there. No cluster gives out ids this high: see producer-ids.ts.
 */
export const COPIED_PRODUCER_IDS = 1e15
/** Each copy of a copy adds to the id again, and after more of them it would not be a safe integer. */
export const MOVES_MAX = 8

/** Only the marker from the parent may end such a producer's transaction, so nobody else is told of it. */
export function isCopiedProducer(producerId: number): boolean {
  return producerId >= COPIED_PRODUCER_IDS
}

/** Returns whether a parent may still have keys that it is to drop. */
export function isMoving({ steps }: Growth): boolean {
  return steps.some(({ moves, cuts }) => moves !== undefined && cuts.some((cut) => cut !== SPENT))
}

/** A parent that keeps its keys for good has nothing more to do once its children have their copy. */
export function willMoveKeys({ steps }: Growth): boolean {
  return steps.some(({ cuts, moves = [] }) =>
    moves.some(({ phase, isKept }, parent) => cuts[parent] !== SPENT && !(isKept && phase === 'copied')),
  )
}

/** Returns the step that has added the partition, if the move of its parent has not ended. */
export function movingStepOf({ steps }: Growth, child: number): GrowthStep | undefined {
  for (const step of steps) {
    if (child < step.from || child >= step.to) continue
    return step.moves !== undefined && step.cuts[child % step.from] !== SPENT ? step : undefined
  }
  return undefined
}

/** A copy keeps the parent's offsets and ends at the cut. So a child with an earlier end takes no other record. */
export function awaitsCopy(growth: Growth, partition: number, endOffset: number): boolean {
  const step = movingStepOf(growth, partition)
  if (step === undefined) return false
  const cut = step.cuts[partition % step.from]!
  return cut < 0 || endOffset < cut
}

export function childrenOfParent({ from, to }: Pick<GrowthStep, 'from' | 'to'>, parent: number): number[] {
  return Array.from({ length: to / from - 1 }, (_, i) => parent + (i + 1) * from)
}

/**
 * Returns the step as another cluster begins it, which has its records from a mirror or a restore. That cluster drops
 * the keys by itself, and cannot know whether its parents still have all of them.
 */
export function inherited(step: GrowthStep): GrowthStep {
  const moveOf = ({ isKept }: KeyMove, parent: number): KeyMove => {
    if (isKept) return { phase: 'following', isKept }
    return { phase: step.cuts[parent]! < 0 ? 'following' : 'inherited' }
  }
  return step.moves === undefined ? step : { ...step, moves: step.moves.map(moveOf) }
}
