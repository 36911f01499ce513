// ShareGroupHeartbeat: a member joins, learns its assignment, and leaves. The response waits until the group's records
// are committed.
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { LEAVING_EPOCH, MEMBER_ID_LENGTH_MAX } from '../../../../base/model/protocol-values.ts'
import type { Unthrottled } from '../../../../base/wire/codec.ts'
import type {
  ShareGroupHeartbeatRequest as Request,
  ShareGroupHeartbeatResponse,
} from '../../../../base/wire/generated/76-share-group-heartbeat.ts'
import type { RequestEvent } from '../../contract.ts'
import { Change } from '../change.ts'
import { distinct } from '../consumer/records.ts'
import { fencedMessage, isEpochValid } from '../modern/member.ts'
import { areSame, NO_PARTITIONS, toList } from '../modern/partitions.ts'
import { notFound, type Rejection, writeRejection } from '../modern/rejections.ts'
import { ShareGroup } from './group.ts'
import type { ShareParts, StateChanges } from './state-changes.ts'

type HeartbeatEvent = RequestEvent<Request, ShareGroupHeartbeatResponse>
type Response = Unthrottled<ShareGroupHeartbeatResponse>

const UNKNOWN_MEMBER: Rejection = {
  code: ErrorCode.UnknownMemberId,
  message: 'The group has no member with this member id.',
}

export class ShareHeartbeats {
  readonly #parts: ShareParts
  readonly #stateChanges: StateChanges

  constructor(parts: ShareParts, stateChanges: StateChanges) {
    this.#parts = parts
    this.#stateChanges = stateChanges
  }

  onRequest(event: HeartbeatEvent): void {
    const { turn, writes } = this.#parts
    const { request, token } = event
    const message = problemOf(request)
    if (message !== null) {
      turn.respond(token, shareFailure({ code: ErrorCode.InvalidRequest, message }))
      return
    }
    const response = request.memberEpoch === LEAVING_EPOCH ? this.#leave(request) : this.#heartbeat(event)
    // An error too may rest on a change that is not durable yet.
    writes.whenCommitted(request.groupId, (error) =>
      turn.respond(token, error === ErrorCode.None ? response : shareFailure(writeRejection(error))),
    )
  }

  #heartbeat({ request, caller }: HeartbeatEvent): Response {
    const { groups, membership } = this.#parts
    const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames: names } = request
    const change = new Change()
    const group = memberEpoch === 0 ? membership.admit(groups, groupId, change) : this.#find(groupId)
    if (!(group instanceof ShareGroup)) return shareFailure(group)
    const rejected = this.#admit(group, request)
    if (rejected !== null) {
      change.undo()
      return shareFailure(rejected)
    }
    const { heldBytes } = group.home.memory
    const { subscription, current: old } = group.members.get(memberId) ?? group.newMember(memberId)
    const edit = membership.edit(group, change)
    membership.subscribe(edit, memberId, {
      ...subscription,
      rackId: rackId ?? subscription.rackId,
      clientId: caller.clientId,
      clientHost: caller.clientHost,
      subscribedTopicNames: names === null ? subscription.subscribedTopicNames : distinct(names),
    })
    membership.advance(edit, memberId)
    edit.reconcile(memberId)
    const error = membership.commit(edit, heldBytes)
    // A member must not lose its session because the coordinator cannot write.
    const member = group.members.get(memberId)
    if (member !== undefined) membership.renewSession(group, member)
    if (error !== ErrorCode.None) return shareFailure(writeRejection(error))
    this.#stateChanges.tend(group)
    const { epoch, assigned } = member!.current
    const hasAssignment = names !== null || memberEpoch !== old.epoch || !areSame(old.assigned, assigned)
    return {
      errorCode: ErrorCode.None,
      errorMessage: null,
      memberId,
      memberEpoch: epoch,
      heartbeatIntervalMs: membership.nextHeartbeatMs(group, member!, group.isWaitingForState),
      assignment: hasAssignment ? { topicPartitions: toList(assigned) } : null,
    }
  }

  /** Returns why the member may not go on, or null. */
  #admit(group: ShareGroup, { memberId, memberEpoch }: Request): Rejection | null {
    const member = group.members.get(memberId)
    if (member !== undefined) {
      const isValid = memberEpoch === 0 || isEpochValid(member, memberEpoch, NO_PARTITIONS)
      return isValid ? null : { code: ErrorCode.FencedMemberEpoch, message: fencedMessage(member, memberEpoch) }
    }
    const { maxSize } = this.#parts.options.settings.shareGroup(group.id)
    if (group.members.size >= maxSize) {
      const message = `The share group has reached its maximum capacity of ${maxSize} members.`
      return { code: ErrorCode.GroupMaxSizeReached, message }
    }
    if (memberEpoch !== 0) return UNKNOWN_MEMBER
    const message = "The group's offsets are being changed."
    return group.mustStayEmpty ? { code: ErrorCode.CoordinatorNotAvailable, message } : null
  }

  #leave({ groupId, memberId, memberEpoch }: Request): Response {
    const group = this.#find(groupId)
    if (!(group instanceof ShareGroup)) return shareFailure(group)
    const member = group.members.get(memberId)
    if (member === undefined) return shareFailure(UNKNOWN_MEMBER)
    const code = this.#parts.membership.remove(group, [member], 'leave', 'it has left')
    return code === ErrorCode.None
      ? { ...shareFailure({ code, message: null }), memberId, memberEpoch }
      : shareFailure(writeRejection(code))
  }

  #find(groupId: string): ShareGroup | Rejection {
    const { groups } = this.#parts
    return groups.findShare(groupId) ?? notFound(groups, groupId, 'share')
  }
}

function problemOf({ groupId, memberId, memberEpoch, rackId, subscribedTopicNames }: Request): string | null {
  if (memberId.trim() === '' || memberId.length > MEMBER_ID_LENGTH_MAX)
    return `MemberId must have 1 to ${MEMBER_ID_LENGTH_MAX} characters.`
  if (groupId.trim() === '') return "GroupId can't be empty."
  if (rackId?.trim() === '') return "RackId can't be empty."
  if (memberEpoch < LEAVING_EPOCH) return 'MemberEpoch is invalid.'
  return memberEpoch === 0 && !subscribedTopicNames?.length ? 'A join needs SubscribedTopicNames.' : null
}

export function shareFailure({ code: errorCode, message: errorMessage }: Rejection): Response {
  return { errorCode, errorMessage, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null }
}
