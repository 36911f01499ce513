// Takes a member one step towards its target. Pure.
//
// A member first gives up what is no longer its own, and keeps its epoch meanwhile. Then it gets the target's epoch,
// with every partition of its target that nobody else holds.
import type { Uuid } from '../../../../base/model/uuid.ts'
import type { ModernGroup } from './group.ts'
import { type Assignment, MemberState, type ModernMember } from './member.ts'
import { areSame, filter, has, NO_PARTITIONS, type Partitions, since, some, union } from './partitions.ts'

/**
 * `owned` is what the member says it has. Null confirms no revocation. Returns the member's own assignment if nothing
 * changes.
 */
export function reconcile(
  group: ModernGroup,
  member: ModernMember,
  isSubscribed: (topicId: Uuid) => boolean,
  owned: Partitions | null,
): Assignment {
  return stepTo(member.current, nextOf(group, member, isSubscribed, owned))
}

/** Returns `current` itself if `next` changes nothing. */
export function stepTo(current: Assignment, next: Assignment): Assignment {
  const isSame =
    next.epoch === current.epoch &&
    next.state === current.state &&
    areSame(next.assigned, current.assigned) &&
    areSame(next.revoking, current.revoking)
  return isSame ? current : { ...next, previousEpoch: current.epoch }
}

function nextOf(
  group: ModernGroup,
  member: ModernMember,
  isSubscribed: (topicId: Uuid) => boolean,
  owned: Partitions | null,
): Assignment {
  const { target, current } = member
  const stillOwns = (partitions: Partitions) =>
    some(partitions, (topicId, partition) => owned === null || has(owned, topicId, partition))
  if (stillOwns(current.revoking)) {
    // An unsubscribed topic goes at once. Other changes wait for the revocation in progress.
    const unsubscribed = filter(current.assigned, (topicId) => !isSubscribed(topicId))
    return {
      ...current,
      assigned: filter(current.assigned, isSubscribed),
      revoking: union(current.revoking, unsubscribed),
    }
  }
  const wanted = filter(target, isSubscribed)
  const assigned = filter(current.assigned, (topicId, partition) => has(wanted, topicId, partition))
  const revoking = filter(current.assigned, (topicId, partition) => !has(wanted, topicId, partition))
  if (stillOwns(revoking)) return { ...current, state: MemberState.Unrevoked, assigned, revoking }
  const missing = filter(wanted, (topicId, partition) => !has(assigned, topicId, partition))
  const free = filter(missing, (topicId, partition) => group.isFreeFor(member, topicId, partition))
  const { targetEpoch } = group.epochs
  const state = areSame(free, missing) ? MemberState.Stable : MemberState.Unreleased
  return {
    ...current,
    epoch: targetEpoch,
    state,
    assigned: union(assigned, since(free, targetEpoch)),
    revoking: NO_PARTITIONS,
  }
}
