// The errors that the heartbeats of consumer, streams and share groups have in common.
import { ErrorCode } from '../../../model/error-codes.ts'
import { appendError } from '../../append-error.ts'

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
    message: isTooLarge ? "The group's records do not fit into one batch: raise message.max.bytes." : null,
  }
}
