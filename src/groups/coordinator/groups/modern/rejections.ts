// The errors that the heartbeats of consumer, streams and share groups have in common.
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { STATIC_LEAVING_EPOCH } from '../../../../base/model/protocol-values.ts'
import { appendError } from '../../append-error.ts'
import type { ModernGroup } from './group.ts'
import type { BaseSubscription, ModernMember } from './member.ts'

export interface Rejection {
  readonly code: number
  readonly message: string | null
}

export const NO_MEMORY: Rejection = {
  code: ErrorCode.CoordinatorNotAvailable,
  message: 'The coordinator has no memory for another group.',
}

export const BEING_DELETED: Rejection = {
  code: ErrorCode.CoordinatorNotAvailable,
  message: 'The group is being deleted.',
}

export function notFound(groups: { has(id: string): boolean }, groupId: string, kind: string): Rejection {
  const message = groups.has(groupId) ? `The group is not a ${kind} group.` : 'The group does not exist.'
  return { code: ErrorCode.GroupIdNotFound, message }
}

export function writeRejection(error: number): Rejection {
  const isTooLarge = error === ErrorCode.MessageTooLarge
  return {
    code: appendError(error),
    message: isTooLarge
      ? "The group's records do not fit into one batch: raise max.message.bytes of __consumer_offsets."
      : null,
  }
}

/** Finds the sender of a request that is no join. */
export function findMember<Subscription extends BaseSubscription>(
  group: ModernGroup<Subscription>,
  id: string,
  instanceId: string | null,
): ModernMember<Subscription> | Rejection {
  const member = instanceId === null ? group.members.get(id) : group.staticMember(instanceId)
  if (member?.id === id) return member
  return member === undefined
    ? {
        code: ErrorCode.UnknownMemberId,
        message: `The group has no member with this ${instanceId === null ? 'member' : 'instance'} id.`,
      }
    : { code: ErrorCode.FencedInstanceId, message: 'Another member has taken over this instance id.' }
}

/** Returns why a member with this id cannot take the place of a static one, or null. */
export function validateSuccessor(group: ModernGroup, predecessor: ModernMember, id: string): Rejection | null {
  if (!group.isClassic(predecessor) && predecessor.current.epoch !== STATIC_LEAVING_EPOCH)
    return { code: ErrorCode.UnreleasedInstanceId, message: 'Another member has this instance id, and has not left.' }
  return id !== predecessor.id && group.members.has(id)
    ? { code: ErrorCode.InvalidRequest, message: 'Another member has this member id.' }
    : null
}
