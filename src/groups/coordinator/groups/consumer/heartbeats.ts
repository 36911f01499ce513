// ConsumerGroupHeartbeat: a member joins, reports what it owns, learns its assignment, and leaves. The response waits
// until the group's records are committed.
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { LEAVING_EPOCH } from '../../../../base/model/protocol-values.ts'
import type { Unthrottled } from '../../../../base/wire/codec.ts'
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../../base/wire/generated/68-consumer-group-heartbeat.ts'
import type { RequestEvent } from '../../contract.ts'
import type { Turn } from '../../turn.ts'
import { Change } from '../change.ts'
import type { GroupMachineOptions } from '../contract.ts'
import type { GroupWrites } from '../group-writes.ts'
import type { Groups } from '../groups.ts'
import { fencedMessage, isEpochValid } from '../modern/member.ts'
import { areSame, fromList, type Partitions, toList } from '../modern/partitions.ts'
import {
  BEING_DELETED,
  findMember,
  NO_MEMORY,
  notFound,
  type Rejection,
  validateSuccessor,
  writeRejection,
} from '../modern/rejections.ts'
import type { Conversions } from './conversions.ts'
import type { Edit } from './edit.ts'
import type { ConsumerGroup } from './group.ts'
import { newMember, type Subscription } from './member.ts'
import type { Membership } from './membership.ts'
import { distinct } from './records.ts'
import { isValidRegex, type Regexes } from './regexes.ts'
import { validateHeartbeat } from './validation.ts'

type HeartbeatEvent = RequestEvent<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>
type Response = Unthrottled<ConsumerGroupHeartbeatResponse>

export interface HeartbeatParts {
  readonly turn: Turn
  readonly groups: Groups
  readonly writes: GroupWrites
  readonly membership: Membership
  readonly conversions: Conversions
  readonly regexes: Regexes
  readonly options: GroupMachineOptions
}

export class ConsumerHeartbeats {
  readonly #parts: HeartbeatParts

  constructor(parts: HeartbeatParts) {
    this.#parts = parts
  }

  onRequest(event: HeartbeatEvent): void {
    const { turn, writes, options } = this.#parts
    const { request, apiVersion, token } = event
    const invalid = validateHeartbeat(request, apiVersion, options.settings.consumerGroup(request.groupId))
    if (invalid !== null) {
      turn.respond(token, rejection(invalid))
      return
    }
    const response = request.memberEpoch < 0 ? this.#leave(request) : this.#heartbeat(event)
    // An error too may rest on a change that is not durable yet.
    writes.whenCommitted(request.groupId, (error) =>
      turn.respond(token, error === ErrorCode.None ? response : rejection(writeRejection(error))),
    )
  }

  #heartbeat(event: HeartbeatEvent): Response {
    const { groups, membership, regexes, options } = this.#parts
    const { request, caller } = event
    const { groupId, memberEpoch } = request
    const known = memberEpoch === 0 ? groups.admit(groupId) : groups.find(groupId)
    if (known === undefined && memberEpoch === 0) return rejection(NO_MEMORY)
    const heldBytes = known?.home.memory.heldBytes ?? 0
    const change = new Change()
    const fail = (response: Response) => {
      change.undo()
      if (known !== undefined) groups.forgetIfBlank(known)
      return response
    }
    const group = this.#groupOf(request, change)
    if ('errorCode' in group) return fail(group)
    const id = request.memberId || options.newMemberId(caller.clientId)
    const owned = request.topicPartitions && fromList(request.topicPartitions)
    const edit = membership.edit(group, change)
    const rejected = this.#admit(edit, request, id, owned)
    if (rejected !== null) return fail(rejected)
    const old = group.members.get(id) ?? newMember(id)
    const subscription = subscriptionOf(event, old.subscription)
    const regex = subscription.subscribedTopicRegex
    if (regex && !group.regexes.has(regex) && !isValidRegex(regex)) {
      return fail(
        failure(
          ErrorCode.InvalidRegularExpression,
          'SubscribedTopicRegex is not a valid regular expression of RE2, or is too large.',
        ),
      )
    }
    membership.subscribe(edit, id, subscription)
    membership.advance(edit, id)
    edit.reconcile(id, owned)
    const error = membership.commit(edit, heldBytes)
    // A member must not lose its session because the coordinator cannot write.
    const member = group.members.get(id)
    if (member !== undefined && groups.find(groupId) === group) membership.renewSession(group, member)
    if (error !== ErrorCode.None) {
      groups.forgetIfBlank(group)
      return rejection(writeRejection(error))
    }
    const { epoch, assigned } = member!.current
    // A client sends every field after it has missed a response.
    const isFull =
      request.rebalanceTimeoutMs !== -1 &&
      (request.subscribedTopicNames ?? request.subscribedTopicRegex) !== null &&
      owned !== null
    const hasAssignment = memberEpoch !== old.current.epoch || isFull || !areSame(old.current.assigned, assigned)
    return {
      errorCode: ErrorCode.None,
      errorMessage: null,
      memberId: id,
      memberEpoch: epoch,
      heartbeatIntervalMs: membership.nextHeartbeatMs(group, member!, regexes.onHeartbeat(group, member!, caller)),
      assignment: hasAssignment ? { topicPartitions: toList(assigned) } : null,
    }
  }

  /** A join converts a classic group. */
  #groupOf({ groupId, memberEpoch }: ConsumerGroupHeartbeatRequest, change: Change): ConsumerGroup | Response {
    const { groups, conversions, membership } = this.#parts
    const classic = groups.findClassic(groupId)
    if (memberEpoch !== 0 || classic === undefined)
      return groups.findConsumer(groupId) ?? rejection(notFound(groups, groupId, 'consumer'))
    if (classic.state === 'Dead') return rejection(BEING_DELETED)
    const group = conversions.upgrade(classic, change)
    if (typeof group === 'string')
      return failure(ErrorCode.GroupIdNotFound, `The classic group cannot become a consumer group: ${group}.`)
    change.onAccept(() => membership.start(group))
    return group
  }

  /** Returns the error if the member may not go on. */
  #admit(
    edit: Edit,
    { memberEpoch, instanceId }: ConsumerGroupHeartbeatRequest,
    id: string,
    owned: Partitions | null,
  ): Response | null {
    const { group } = edit
    if (memberEpoch !== 0) {
      const member = findMember(group, id, instanceId)
      if ('code' in member) return rejection(member)
      return isEpochValid(member, memberEpoch, owned)
        ? null
        : failure(ErrorCode.FencedMemberEpoch, fencedMessage(member, memberEpoch))
    }
    const predecessor = instanceId === null ? undefined : group.staticMember(instanceId)
    if (predecessor === undefined) {
      const { maxSize } = this.#parts.options.settings.consumerGroup(group.id)
      const isFull = group.members.size >= maxSize && !group.members.has(id)
      return isFull
        ? failure(
            ErrorCode.GroupMaxSizeReached,
            `The consumer group has reached its maximum capacity of ${maxSize} members.`,
          )
        : null
    }
    const rejected = validateSuccessor(group, predecessor, id)
    if (rejected !== null) return rejection(rejected)
    edit.succeed(predecessor, id)
    return null
  }

  #leave({ groupId, memberId, memberEpoch, instanceId }: ConsumerGroupHeartbeatRequest): Response {
    const { groups, membership } = this.#parts
    const group = groups.findConsumer(groupId)
    if (group === undefined) return rejection(notFound(groups, groupId, 'consumer'))
    const member = findMember(group, memberId, instanceId)
    if ('code' in member) return rejection(member)
    const error =
      memberEpoch === LEAVING_EPOCH
        ? membership.remove(group, [member], 'leave', 'it has left')
        : membership.suspend(group, member)
    return error === ErrorCode.None
      ? { ...failure(error, null), memberId, memberEpoch }
      : rejection(writeRejection(error))
  }
}

function subscriptionOf({ request, caller }: HeartbeatEvent, old: Subscription): Subscription {
  return {
    instanceId: request.instanceId ?? old.instanceId,
    rackId: request.rackId ?? old.rackId,
    clientId: caller.clientId,
    clientHost: caller.clientHost,
    subscribedTopicNames:
      request.subscribedTopicNames === null ? old.subscribedTopicNames : distinct(request.subscribedTopicNames),
    subscribedTopicRegex: request.subscribedTopicRegex ?? old.subscribedTopicRegex,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs === -1 ? old.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? old.serverAssignor,
    classicMemberMetadata: null,
  }
}

function rejection({ code, message }: Rejection): Response {
  return failure(code, message)
}

function failure(errorCode: number, errorMessage: string | null): Response {
  return { errorCode, errorMessage, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null }
}
