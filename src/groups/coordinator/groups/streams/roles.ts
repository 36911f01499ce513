// Changes the role in which a member holds a task. Pure.
//
// Invariant: every assignment on the way has the task in one of its roles, because a client closes the stores of a task
// that is missing.
import type { Assignment } from '../modern/member.ts'
import { each, filter, has, type Partitions, partitionsOf, union } from '../modern/partitions.ts'
import { reconcile, stepTo } from '../modern/reconcile.ts'
import type { Member, StreamsGroup } from './group.ts'
import { ACTIVE, STANDBY } from './tasks.ts'

/**
 * Works like `reconcile`. A standby stays until it becomes active, and an active task becomes a standby as it is
 * revoked.
 */
export function reconcileTasks(group: StreamsGroup, member: Member, owned: Partitions | null): Assignment {
  const { current, target } = member
  const promoted = common(current.assigned, recast(target, ACTIVE, STANDBY))
  const others = { ...member, current: { ...current, assigned: without(current.assigned, promoted) } }
  // A member that has not heard of a promotion still has the stores open, so it must confirm that the task has left it.
  const held = owned && union(owned, recast(without(outdated(current, owned), target), STANDBY, ACTIVE))
  const next = reconcile(group, others, () => true, held)
  const waiting = without(promoted, recast(next.assigned, ACTIVE, STANDBY))
  const demoted = common(target, recast(next.revoking, ACTIVE, STANDBY))
  return stepTo(current, { ...next, assigned: union(next.assigned, union(waiting, demoted)) })
}

/** Leaves out the standbys that have become active, which a member still reports after a lost response. */
export function withoutPromoted({ current }: Member, owned: Partitions): Partitions {
  return without(owned, outdated(current, owned))
}

function outdated({ assigned, revoking }: Assignment, owned: Partitions): Partitions {
  return without(common(owned, recast(union(assigned, revoking), ACTIVE, STANDBY)), assigned)
}

/** Returns the tasks that have one role, in another. */
function recast(tasks: Partitions, from: string, to: string): Partitions {
  const chosen = [...each(tasks)].filter(([key]) => key.startsWith(from))
  return partitionsOf(chosen.map(([key, partition]) => [to + key.slice(1), partition, 0]))
}

function common(tasks: Partitions, others: Partitions): Partitions {
  return filter(tasks, (key, partition) => has(others, key, partition))
}

function without(tasks: Partitions, others: Partitions): Partitions {
  return filter(tasks, (key, partition) => !has(others, key, partition))
}
