// The validation that several group requests share.

import { ErrorCode } from '../../model/error-codes.ts'
import type { Group } from './classic/group.ts'

/** Returns why this is not a member of the group, or None. A static member's id must also match its instance id (KIP-345). */
export function validateMember(group: Group, memberId: string, instanceId: string | null): ErrorCode {
  if (instanceId !== null) {
    const current = group.memberIdOfInstance.get(instanceId)
    if (current === undefined) return ErrorCode.UnknownMemberId
    if (current !== memberId) return ErrorCode.FencedInstanceId
  }
  return group.members.has(memberId) ? ErrorCode.None : ErrorCode.UnknownMemberId
}
