// Serves the classic protocol in a consumer group, so that an application can change its protocol instance by instance.
//
// JoinGroup is a member's heartbeat, and its response has no leader. The generation is the member epoch, and SyncGroup
// returns the member's assignment. Heartbeat tells a member to rejoin whenever the coordinator has news for it.

import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { assignmentBytes, readSubscription } from '../../../../base/wire/consumer-protocol.ts'
import type { JoinGroupRequest, JoinGroupResponse } from '../../../../base/wire/generated/11-join-group.ts'
import type { HeartbeatRequest, HeartbeatResponse } from '../../../../base/wire/generated/12-heartbeat.ts'
import type { LeaveGroupRequest, LeaveGroupResponse } from '../../../../base/wire/generated/13-leave-group.ts'
import type { SyncGroupRequest, SyncGroupResponse } from '../../../../base/wire/generated/14-sync-group.ts'
import { appendError } from '../../append-error.ts'
import type { RequestEvent } from '../../contract.ts'
import { causeOfLeaving, leaveResponse, leavingOf } from '../classic/heartbeats.ts'
import { MEMBER_ID_REQUIRED_FROM, validateJoin, withoutDuplicates } from '../classic/joins.ts'
import { NO_ASSIGNMENT } from '../classic/member.ts'
import { type JoinFields, joinResponse } from '../classic/rebalance.ts'
import { MemberState } from '../modern/member.ts'
import { some } from '../modern/partitions.ts'
import { findMember } from '../modern/rejections.ts'
import { byId, byName } from './conversions.ts'
import type { ConsumerGroup } from './group.ts'
import type { HeartbeatParts } from './heartbeats.ts'
import { isClassic, type Member, newMember } from './member.ts'
import { distinct } from './records.ts'

type JoinEvent = RequestEvent<JoinGroupRequest, JoinGroupResponse>

export class ClassicMembers {
  readonly #parts: HeartbeatParts

  constructor(parts: HeartbeatParts) {
    this.#parts = parts
  }

  onJoin(group: ConsumerGroup, event: JoinEvent): void {
    const { turn, writes } = this.#parts
    const fields = { memberId: event.request.memberId, ...this.#join(group, event) }
    writes.whenCommitted(group.id, (error) => {
      const failed = { memberId: event.request.memberId, errorCode: appendError(error) }
      turn.respond(event.token, joinResponse(event.apiVersion, error === ErrorCode.None ? fields : failed))
    })
  }

  #join(group: ConsumerGroup, { apiVersion, caller, request: given }: JoinEvent): JoinFields {
    const { groups, membership, options } = this.#parts
    const request = withoutDuplicates(given)
    const { memberId, groupInstanceId: instanceId, sessionTimeoutMs, protocols } = request
    const { allowsUpgrade, allowsDowngrade, maxSize } = options.settings.consumerGroup(group.id)
    const invalid = validateJoin(request, options.settings)
    if (invalid !== ErrorCode.None) return { errorCode: invalid }
    const predecessor = memberId === '' && instanceId !== null ? group.staticMember(instanceId) : undefined
    if (group.members.size >= maxSize && !group.members.has(memberId) && predecessor === undefined)
      return { errorCode: ErrorCode.GroupMaxSizeReached }
    const isSupported =
      request.protocolType === group.protocolType && protocols.some(({ name }) => group.supportsClassic(name))
    if (!isSupported || !(allowsUpgrade || allowsDowngrade)) return { errorCode: ErrorCode.InconsistentGroupProtocol }
    const id = memberId || options.newMemberId(instanceId ?? caller.clientId)
    if (memberId === '' && instanceId === null && apiVersion >= MEMBER_ID_REQUIRED_FROM)
      return { errorCode: ErrorCode.MemberIdRequired, memberId: id }
    const subscribed = readSubscription(protocols[0]!.metadata)
    if (subscribed === null) return { errorCode: ErrorCode.InconsistentGroupProtocol }
    const known = memberId !== '' && instanceId !== null ? findMember(group, id, instanceId) : undefined
    if (known !== undefined && 'code' in known) return { errorCode: known.code }

    const edit = membership.edit(group)
    const { heldBytes } = group.home.memory
    if (predecessor !== undefined) edit.succeed(predecessor, id)
    const old = (group.members.get(id) ?? newMember(id)).subscription
    membership.subscribe(edit, id, {
      instanceId: instanceId ?? old.instanceId,
      rackId: subscribed.rackId || old.rackId,
      clientId: caller.clientId,
      clientHost: caller.clientHost,
      subscribedTopicNames: distinct(subscribed.topics),
      subscribedTopicRegex: '',
      serverAssignor: old.serverAssignor,
      rebalanceTimeoutMs: apiVersion === 0 ? sessionTimeoutMs : request.rebalanceTimeoutMs,
      classicMemberMetadata: { sessionTimeoutMs, supportedProtocols: protocols },
    })
    membership.advance(edit, id)
    edit.reconcile(id, byId(subscribed.ownedPartitions, options.topics))
    const member = edit.member(id)
    const error = membership.commit(edit, heldBytes)
    if (error !== ErrorCode.None) return { errorCode: appendError(error) }
    // The member may have taken the place of the last one with the new protocol.
    if (groups.find(group.id) === group) {
      membership.renewSession(group, member)
      membership.onProgress(group, member)
      membership.expectProgress(group, member)
    }
    return {
      memberId: id,
      generationId: member.current.epoch,
      protocolType: group.protocolType,
      protocolName: protocols[0]!.name,
    }
  }

  onSync(group: ConsumerGroup, { token, request }: RequestEvent<SyncGroupRequest, SyncGroupResponse>): void {
    const { turn, writes, membership, options } = this.#parts
    const { protocolType, protocolName } = request
    const reject = (errorCode: number) =>
      turn.respond(token, { errorCode, protocolType: null, protocolName: null, assignment: NO_ASSIGNMENT })
    const member = memberOf(group, request)
    if (typeof member === 'number') {
      reject(member)
      return
    }
    // A member that has joined before the conversion names the protocol that the classic group chose.
    const { supportedProtocols } = member.subscription.classicMemberMetadata!
    const protocol = supportedProtocols.find(({ name }) => name === (protocolName ?? name))
    const { epoch, state, assigned } = member.current
    if ((protocolType ?? group.protocolType) !== group.protocolType || protocol === undefined)
      reject(ErrorCode.InconsistentGroupProtocol)
    else if (epoch < group.epochs.targetEpoch && state !== MemberState.Unrevoked) {
      membership.expectProgress(group, member)
      reject(ErrorCode.RebalanceInProgress)
    } else {
      membership.onProgress(group, member)
      membership.renewSession(group, member)
      const assignment = assignmentBytes(byName(assigned, options.topics), protocol.metadata)
      writes.whenCommitted(group.id, (errorCode) => {
        if (errorCode === ErrorCode.None) turn.respond(token, { errorCode, protocolType, protocolName, assignment })
        else reject(appendError(errorCode))
      })
    }
  }

  onHeartbeat(group: ConsumerGroup, { token, request }: RequestEvent<HeartbeatRequest, HeartbeatResponse>): void {
    const { turn, membership } = this.#parts
    const member = memberOf(group, request)
    if (typeof member === 'number') {
      turn.respond(token, { errorCode: member })
      return
    }
    membership.renewSession(group, member)
    const { epoch, state } = member.current
    const isHeldByOther = (topicId: string, partition: number) =>
      (group.ownerOf(topicId, partition) ?? member.id) !== member.id
    // Only a request computes the targets, so in a group with only classic members a new group epoch counts too.
    const latestEpoch = group.hasOnlyClassicMembers ? group.epochs.epoch : group.epochs.targetEpoch
    const mustRejoin =
      epoch < latestEpoch ||
      state === MemberState.Unrevoked ||
      (state === MemberState.Unreleased && !some(member.target, isHeldByOther))
    if (mustRejoin) membership.expectProgress(group, member)
    turn.respond(token, { errorCode: mustRejoin ? ErrorCode.RebalanceInProgress : ErrorCode.None })
  }

  /** Operators remove static members of both protocols with this request. */
  onLeave(group: ConsumerGroup, event: RequestEvent<LeaveGroupRequest, LeaveGroupResponse>): void {
    const { turn, writes, membership } = this.#parts
    const leaving = new Set<Member>()
    const identities = leavingOf(event)
    const members = identities.map(({ memberId, groupInstanceId }) => {
      const id = memberId || (group.staticMember(groupInstanceId ?? '')?.id ?? '')
      const member = findMember(group, id, groupInstanceId)
      if (!('code' in member)) leaving.add(member)
      return { memberId, groupInstanceId, errorCode: 'code' in member ? member.code : ErrorCode.None }
    })
    const { kind, reason } = causeOfLeaving(identities[0]?.reason ?? null)
    const rejected = leaving.size === 0 ? ErrorCode.None : membership.remove(group, leaving, kind, reason)
    writes.whenCommitted(group.id, (error) => {
      const errorCode = appendError(rejected || error)
      turn.respond(event.token, leaveResponse(event, errorCode, errorCode === ErrorCode.None ? members : []))
    })
  }
}

function memberOf(
  group: ConsumerGroup,
  { memberId, groupInstanceId, generationId }: HeartbeatRequest,
): Member | number {
  const member = findMember(group, memberId, groupInstanceId)
  if ('code' in member) return member.code
  if (!isClassic(member)) return ErrorCode.UnknownMemberId
  return member.current.epoch === generationId ? member : ErrorCode.IllegalGeneration
}
