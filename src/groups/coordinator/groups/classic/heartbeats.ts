// Heartbeat and LeaveGroup.

import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { Unthrottled } from '../../../../base/wire/codec.ts'
import type { HeartbeatRequest, HeartbeatResponse } from '../../../../base/wire/generated/12-heartbeat.ts'
import type {
  LeaveGroupRequest,
  LeaveGroupResponse,
  MemberIdentity,
} from '../../../../base/wire/generated/13-leave-group.ts'
import type { RequestEvent } from '../../contract.ts'
import type { Turn } from '../../turn.ts'
import { HANG_UP } from '../contract.ts'
import type { Groups } from '../groups.ts'
import type { Cause } from '../history.ts'
import type { GroupPolicy } from '../policy.ts'
import type { ClassicGroup } from './group.ts'
import { causeBy, type Rebalances } from './rebalance.ts'

/** From this version on, LeaveGroup names several members and returns an error for each (KIP-345). */
const SEVERAL_MEMBERS_FROM = 3
const POLL_TIMEOUT = /poll timeout|max\.poll\.interval/i

type LeaveEvent = RequestEvent<LeaveGroupRequest, LeaveGroupResponse>

export class Heartbeats {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #rebalances: Rebalances
  readonly #policy: GroupPolicy

  constructor(turn: Turn, groups: Groups, rebalances: Rebalances, policy: GroupPolicy) {
    this.#policy = policy
    this.#turn = turn
    this.#groups = groups
    this.#rebalances = rebalances
  }

  onHeartbeat(event: RequestEvent<HeartbeatRequest, HeartbeatResponse>): void {
    this.#turn.respond(event.token, { errorCode: this.#heartbeat(event.request) })
  }

  #heartbeat({ groupId, memberId, groupInstanceId, generationId }: HeartbeatRequest): number {
    if (groupId === '') return ErrorCode.InvalidGroupId
    const group = this.#groups.findClassic(groupId)
    if (!group) return ErrorCode.UnknownMemberId
    if (group.state === 'Dead') return ErrorCode.CoordinatorNotAvailable
    const error = group.validateMember(memberId, groupInstanceId)
    if (error !== ErrorCode.None) return error
    if (generationId !== group.generationOf(memberId)) return ErrorCode.IllegalGeneration
    this.#rebalances.renewSession(group.members.get(memberId)!)
    if (this.#policy.hangsUpOn(group, memberId)) return HANG_UP
    return group.state === 'PreparingRebalance' ? ErrorCode.RebalanceInProgress : ErrorCode.None
  }

  onLeave(event: LeaveEvent): void {
    const { groupId } = event.request
    const group = this.#groups.findClassic(groupId)
    if (groupId === '' || group?.state === 'Dead') {
      const errorCode = groupId === '' ? ErrorCode.InvalidGroupId : ErrorCode.CoordinatorNotAvailable
      this.#turn.respond(event.token, leaveResponse(event, errorCode, []))
      return
    }
    const causes: Cause[] = []
    const members = leavingOf(event).map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      errorCode: group ? this.#leave(group, member, causes) : ErrorCode.UnknownMemberId,
    }))
    this.#turn.respond(event.token, leaveResponse(event, ErrorCode.None, members))
    if (!group) return
    if (causes.length > 0 && group.state !== 'Empty') this.#rebalances.rebalanceOrComplete(group, causes[0]!)
    this.#groups.forgetIfBlank(group)
  }

  #leave(group: ClassicGroup, { memberId, groupInstanceId, reason }: MemberIdentity, causes: Cause[]): ErrorCode {
    if (group.isPending(memberId)) {
      this.#rebalances.dropPending(group, memberId)
      causes.push({ kind: 'leave', member: null, reason: 'a member has left before it had joined' })
      return ErrorCode.None
    }
    // An operator removes a static member by its instance id alone.
    const isByInstanceId = memberId === '' && groupInstanceId !== null
    const id = isByInstanceId ? (group.memberIdOfInstance.get(groupInstanceId) ?? '') : memberId
    const error = group.validateMember(id, groupInstanceId)
    if (error !== ErrorCode.None) return error
    const member = group.members.get(id)!
    const cause = causeOfLeaving(reason)
    causes.push(causeBy(member, cause.kind, cause.reason))
    this.#rebalances.drop(group, member)
    return ErrorCode.None
  }
}

export function leavingOf({ apiVersion, request }: LeaveEvent): readonly MemberIdentity[] {
  return apiVersion >= SEVERAL_MEMBERS_FROM
    ? request.members
    : [{ memberId: request.memberId, groupInstanceId: null, reason: null }]
}

/** A client that has not polled in time leaves by itself, and may say so (KIP-800). */
export function causeOfLeaving(given: string | null): Omit<Cause, 'member'> {
  if (given !== null && POLL_TIMEOUT.test(given))
    return { kind: 'max-poll-interval', reason: 'it has not polled within max.poll.interval.ms, and has left' }
  return { kind: 'leave', reason: given ? `it has left: ${given}` : 'it has left' }
}

export function leaveResponse(
  { apiVersion }: LeaveEvent,
  errorCode: number,
  members: LeaveGroupResponse['members'],
): Unthrottled<LeaveGroupResponse> {
  const isSingleMember = apiVersion < SEVERAL_MEMBERS_FROM && errorCode === ErrorCode.None
  return { errorCode: isSingleMember ? members[0]!.errorCode : errorCode, members }
}
