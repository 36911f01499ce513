// Heartbeat and LeaveGroup.

import { ErrorCode } from '../../../model/error-codes.ts'
import type { HeartbeatRequest, HeartbeatResponse } from '../../../wire/generated/12-heartbeat.ts'
import type { LeaveGroupRequest, LeaveGroupResponse, MemberIdentity } from '../../../wire/generated/13-leave-group.ts'
import type { RequestEvent } from '../../contract.ts'
import type { Turn } from '../../turn.ts'
import { validateMember } from '../errors.ts'
import type { Groups } from '../groups.ts'
import type { Group } from './group.ts'
import type { Rebalances } from './rebalance.ts'

/** From this version on, LeaveGroup names several members and returns an error for each (KIP-345). */
const SEVERAL_MEMBERS_FROM = 3

export class Heartbeats {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #rebalances: Rebalances

  constructor(turn: Turn, groups: Groups, rebalances: Rebalances) {
    this.#turn = turn
    this.#groups = groups
    this.#rebalances = rebalances
  }

  onHeartbeat(event: RequestEvent<HeartbeatRequest, HeartbeatResponse>): void {
    this.#turn.respond(event.token, { errorCode: this.#heartbeat(event.request) })
  }

  #heartbeat({ groupId, memberId, groupInstanceId, generationId }: HeartbeatRequest): ErrorCode {
    if (groupId === '') return ErrorCode.InvalidGroupId
    const group = this.#groups.find(groupId)
    if (!group) return ErrorCode.UnknownMemberId
    if (group.state === 'Dead') return ErrorCode.CoordinatorNotAvailable
    const error = validateMember(group, memberId, groupInstanceId)
    if (error !== ErrorCode.None) return error
    if (generationId !== group.generation) return ErrorCode.IllegalGeneration
    this.#rebalances.renewSession(group.members.get(memberId)!)
    return group.state === 'PreparingRebalance' ? ErrorCode.RebalanceInProgress : ErrorCode.None
  }

  onLeave(event: RequestEvent<LeaveGroupRequest, LeaveGroupResponse>): void {
    const { request } = event
    const leaving =
      event.apiVersion >= SEVERAL_MEMBERS_FROM
        ? request.members
        : [{ memberId: request.memberId, groupInstanceId: null, reason: null }]
    const group = this.#groups.find(request.groupId)
    if (request.groupId === '') this.#respondToLeave(event, ErrorCode.InvalidGroupId, [])
    else if (group?.state === 'Dead') this.#respondToLeave(event, ErrorCode.CoordinatorNotAvailable, [])
    else {
      const members = leaving.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
        errorCode: group ? this.#leave(group, member) : ErrorCode.UnknownMemberId,
      }))
      this.#respondToLeave(event, ErrorCode.None, members)
      if (!group) return
      if (members.some(({ errorCode }) => errorCode === ErrorCode.None)) this.#afterLeaving(group)
      this.#groups.forgetIfBlank(group)
    }
  }

  #leave(group: Group, { memberId, groupInstanceId }: MemberIdentity): ErrorCode {
    if (group.isPending(memberId)) {
      this.#rebalances.dropPending(group, memberId)
      return ErrorCode.None
    }
    // An operator removes a static member by its instance id alone.
    const isByInstanceId = memberId === '' && groupInstanceId !== null
    const id = isByInstanceId ? (group.memberIdOfInstance.get(groupInstanceId) ?? '') : memberId
    const error = validateMember(group, id, groupInstanceId)
    if (error === ErrorCode.None) this.#rebalances.drop(group, group.members.get(id)!)
    return error
  }

  #afterLeaving(group: Group): void {
    if (group.state === 'Stable' || group.state === 'CompletingRebalance')
      this.#rebalances.prepare(group, 'members have left')
    else this.#rebalances.completeIfAllJoined(group)
  }

  #respondToLeave(
    event: RequestEvent<LeaveGroupRequest, LeaveGroupResponse>,
    errorCode: number,
    members: LeaveGroupResponse['members'],
  ): void {
    const isSingleMember = event.apiVersion < SEVERAL_MEMBERS_FROM && errorCode === ErrorCode.None
    const topLevelError = isSingleMember ? members[0]!.errorCode : errorCode
    this.#turn.respond(event.token, { errorCode: topLevelError, members })
  }
}
