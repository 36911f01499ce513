// JoinGroup: decides whether a member may join, with which member id, and whether that starts a rebalance.

import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { hasOutgrown, subscribedTopicsOf } from '../../../../base/wire/consumer-protocol.ts'
import type {
  JoinGroupRequest,
  JoinGroupRequestProtocol,
  JoinGroupResponse,
} from '../../../../base/wire/generated/11-join-group.ts'
import { appendError } from '../../append-error.ts'
import type { RequestEvent } from '../../contract.ts'
import type { Turn } from '../../turn.ts'
import type { GroupMachineOptions, GroupSettings } from '../contract.ts'
import type { Groups } from '../groups.ts'
import type { ClassicGroup } from './group.ts'
import { type GroupMember, type MemberOptions, memberBytes, protocolsBytes, type WaitingRequest } from './member.ts'
import { causeBy, currentGeneration, type JoinFields, joinResponse, type Rebalances } from './rebalance.ts'

/**
 * From this version on, a new member first gets its id and then joins with it, so that a retry adds no second member
 * (KIP-394).
 */
export const MEMBER_ID_REQUIRED_FROM = 4
/** From this version on, a static leader that rejoins a stable group can be told to skip the assignment (KIP-814). */
const SKIP_ASSIGNMENT_FROM = 9

type JoinEvent = RequestEvent<JoinGroupRequest, JoinGroupResponse>

export class Joins {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #rebalances: Rebalances
  readonly #options: GroupMachineOptions

  constructor(turn: Turn, groups: Groups, rebalances: Rebalances, options: GroupMachineOptions) {
    this.#turn = turn
    this.#groups = groups
    this.#rebalances = rebalances
    this.#options = options
  }

  onRequest(event: JoinEvent): void {
    const request = withoutDuplicates(event.request)
    const { memberId } = request
    const reject = (errorCode: number, knownId = memberId): void =>
      this.#respond(event, { errorCode, memberId: knownId })
    const invalid = validateJoin(request, this.#options.settings)
    if (event.apiVersion === 0) request.rebalanceTimeoutMs = request.sessionTimeoutMs
    const group = this.#groupOf(request, invalid)
    if (typeof group === 'number') {
      reject(group)
      return
    }
    if (group.state === 'Dead') reject(ErrorCode.CoordinatorNotAvailable)
    else if (!this.#hasRoomFor(group, knownIdOf(group, request))) {
      this.#remove(group, memberId)
      // The rebalance may have been waiting only for this member.
      this.#rebalances.completeIfAllJoined(group)
      reject(ErrorCode.GroupMaxSizeReached, '')
    } else if (!this.#mayGrow(group, request)) reject(ErrorCode.CoordinatorNotAvailable)
    else if (!this.#hasMemoryForNew(group, event, request)) reject(ErrorCode.GroupMaxSizeReached, '')
    else if (!group.supports(request.protocolType, request.protocols)) reject(ErrorCode.InconsistentGroupProtocol)
    else if (memberId === '') this.#joinAsNew(event, request, group)
    else this.#rejoin(event, request, group)
    this.#groups.forgetIfBlank(group)
  }

  /** Only a new member creates a group. A member that has an id got it from a group that no longer exists. */
  #groupOf({ groupId, memberId }: JoinGroupRequest, invalid: ErrorCode): ClassicGroup | ErrorCode {
    if (invalid !== ErrorCode.None) return invalid
    if (this.#groups.findShare(groupId) !== undefined) return ErrorCode.InconsistentGroupProtocol
    if ((this.#groups.findStreams(groupId)?.members.size ?? 0) > 0) return ErrorCode.InconsistentGroupProtocol
    if (memberId === '') this.#groups.admit(groupId)
    return (
      this.#groups.findClassic(groupId) ??
      (memberId === '' ? ErrorCode.CoordinatorNotAvailable : ErrorCode.UnknownMemberId)
    )
  }

  /**
   * Applies `group.max.size`. During PreparingRebalance only members that have rejoined count, so the last members of
   * an oversized group are rejected.
   */
  #hasRoomFor(group: ClassicGroup, memberId: string): boolean {
    const { groupMaxSize } = this.#options.settings
    if (group.state === 'Empty') return true
    const member = group.members.get(memberId)
    if (group.state === 'PreparingRebalance') return !!member?.join || group.awaitingJoinCount < groupMaxSize
    return member !== undefined || group.members.size < groupMaxSize
  }

  /**
   * A member may rejoin with larger metadata. If there is no memory for that, the request fails and the member stays.
   */
  #mayGrow(group: ClassicGroup, request: JoinGroupRequest): boolean {
    const { protocols } = request
    const known = group.members.get(knownIdOf(group, request))
    return !known || group.memory.hasRoomToGrow(protocolsBytes(protocols) - protocolsBytes(known.protocols))
  }

  #hasMemoryForNew(group: ClassicGroup, { caller }: JoinEvent, request: JoinGroupRequest): boolean {
    const { memberId, groupInstanceId } = request
    const isNew = memberId === '' ? !group.memberIdOfInstance.has(groupInstanceId ?? '') : group.isPending(memberId)
    if (!isNew) return true
    return group.memory.hasRoomFor(memberBytes(this.#member(request, memberId, caller.clientId, caller.clientHost)))
  }

  #remove(group: ClassicGroup, memberId: string): void {
    const member = group.members.get(memberId)
    if (member) this.#rebalances.drop(group, member)
    this.#rebalances.dropPending(group, memberId)
  }

  #joinAsNew(event: JoinEvent, request: JoinGroupRequest, group: ClassicGroup): void {
    const { groupInstanceId } = request
    const { clientId, clientHost } = event.caller
    const newId = this.#options.newMemberId(groupInstanceId ?? clientId)
    if (groupInstanceId === null && event.apiVersion >= MEMBER_ID_REQUIRED_FROM) {
      this.#rebalances.addPending(group, newId, request.sessionTimeoutMs)
      this.#respond(event, { errorCode: ErrorCode.MemberIdRequired, memberId: newId })
      return
    }
    const oldId = groupInstanceId === null ? undefined : group.memberIdOfInstance.get(groupInstanceId)
    if (oldId !== undefined) this.#replaceStatic(event, request, group, group.members.get(oldId)!, newId)
    else this.#rebalances.admit(group, this.#member(request, newId, clientId, clientHost), request.protocolType, event)
  }

  #rejoin(event: JoinEvent, request: JoinGroupRequest, group: ClassicGroup): void {
    const { memberId, groupInstanceId, protocols } = request
    const { clientId, clientHost } = event.caller
    if (group.isPending(memberId) && groupInstanceId === null) {
      const member = this.#member(request, memberId, clientId, clientHost)
      this.#rebalances.admit(group, member, request.protocolType, event)
      return
    }
    const error = group.validateMember(memberId, groupInstanceId)
    if (error !== ErrorCode.None) {
      this.#respond(event, { errorCode: error, memberId })
      return
    }
    const member = group.members.get(memberId)!
    const isLeader = group.leaderId === memberId
    // The leader of a stable group rejoins to trigger a new assignment. Any other unchanged member has only missed a
    // response.
    if (group.state === 'CompletingRebalance' && member.supportsSame(protocols))
      this.#respond(event, currentGeneration(group, member, isLeader))
    else if (group.state === 'Stable' && !isLeader && member.supportsSame(protocols))
      this.#respond(event, currentGeneration(group, member, false))
    else this.#rebalances.rejoin(group, member, request, event)
  }

  /** A restarted static member replaces itself under a new member id, and the old id is fenced (KIP-345). */
  #replaceStatic(
    event: JoinEvent,
    request: JoinGroupRequest,
    group: ClassicGroup,
    old: GroupMember,
    newId: string,
  ): void {
    const oldLeaderId = group.leaderId
    const keepsTopics = !group.usesConsumerProtocol || !haveOtherTopics(old, request)
    const member = this.#replace(group, old, newId)
    this.#rebalances.update(group, member, request.protocols, request.rebalanceTimeoutMs, request.sessionTimeoutMs)
    this.#rebalances.wait(group, member, event)
    const isUnchanged = group.state === 'Stable' && keepsTopics && group.selectProtocol() === group.protocolName
    if (isUnchanged && group.leaderId === newId && this.#hasUnassignedPartitions(group))
      this.#rebalances.prepare(group, causeBy(member, 'join', 'partitions were added while it was away'))
    else if (isUnchanged) this.#storeReplacement(event, group, member, old, oldLeaderId)
    else if (group.state === 'PreparingRebalance') this.#rebalances.completeIfAllJoined(group)
    else
      this.#rebalances.prepare(group, causeBy(member, 'join', 'it has replaced the static member with its instance id'))
  }

  /** Only the leader watches for added partitions, and after a restart it takes all that it finds for assigned. */
  #hasUnassignedPartitions(group: ClassicGroup): boolean {
    if (!group.usesConsumerProtocol) return false
    const countOf = (topic: string) => this.#options.topics.shapeOf(topic)?.partitionCount ?? 0
    const assignments = Array.from(group.members.values(), ({ assignment }) => assignment)
    return hasOutgrown(assignments, new Map(Array.from(group.knownTopics, (topic) => [topic, countOf(topic)])))
  }

  /** Replaces a member, whose waiting requests get FENCED_INSTANCE_ID. */
  #replace(group: ClassicGroup, old: GroupMember, newId: string): GroupMember {
    const wasLeader = group.leaderId === old.id
    this.#rebalances.respondToJoin(group, old, { memberId: old.id, errorCode: ErrorCode.FencedInstanceId })
    this.#rebalances.respondToSync(group, old, ErrorCode.FencedInstanceId)
    this.#turn.cancel(old.session)
    group.remove(old)
    const member = this.#rebalances.newMember(group, { ...old, id: newId })
    member.assignment = old.assignment
    group.add(member)
    if (wasLeader) group.leaderId = newId
    this.#rebalances.renewSession(member)
    return member
  }

  /** Only the member id changes, so there is no rebalance. The new id must be durable before the member learns it. */
  #storeReplacement(
    event: JoinEvent,
    group: ClassicGroup,
    member: GroupMember,
    old: GroupMember,
    oldLeaderId: string | null,
  ): void {
    const { generation } = group
    this.#rebalances.store(
      group,
      ({ assignment }) => assignment,
      (error) => {
        // A rebalance that began meanwhile responds to this JoinGroup, and stores the new id with its assignment.
        if (group.state !== 'Stable' || group.generation !== generation) return
        if (group.members.get(member.id) !== member || member.join?.token !== event.token) return
        if (error !== 0) {
          this.#restore(group, member, old)
          this.#respond(event, { errorCode: appendError(error) })
          return
        }
        const skips = event.apiVersion >= SKIP_ASSIGNMENT_FROM
        const isLeader = group.leaderId === member.id
        this.#rebalances.renewSession(member)
        this.#rebalances.respondToJoin(group, member, {
          ...currentGeneration(group, member, skips && isLeader),
          skipAssignment: skips && isLeader,
          // A client that cannot skip the assignment must not learn that it is the leader, or it would compute a new
          // one.
          leader: (skips ? group.leaderId : oldLeaderId) ?? '',
        })
      },
    )
  }

  /** Restores the old member after its replacement could not be written. */
  #restore(group: ClassicGroup, member: GroupMember, old: GroupMember): void {
    group.setJoin(member, null)
    const back = this.#replace(group, member, old.id)
    this.#rebalances.update(group, back, old.protocols, old.rebalanceTimeoutMs, old.sessionTimeoutMs)
  }

  #member(request: JoinGroupRequest, id: string, clientId: string, clientHost: string): MemberOptions {
    const { groupInstanceId: instanceId, rebalanceTimeoutMs, sessionTimeoutMs, protocols } = request
    return { id, instanceId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs, protocols }
  }

  #respond(to: WaitingRequest<JoinGroupResponse>, fields: JoinFields): void {
    this.#turn.respond(to.token, joinResponse(to.apiVersion, fields))
  }
}

export function validateJoin({ groupId, sessionTimeoutMs }: JoinGroupRequest, settings: GroupSettings): ErrorCode {
  if (groupId === '') return ErrorCode.InvalidGroupId
  const isInRange =
    sessionTimeoutMs >= settings.groupMinSessionTimeoutMs && sessionTimeoutMs <= settings.groupMaxSessionTimeoutMs
  return isInRange ? ErrorCode.None : ErrorCode.InvalidSessionTimeout
}

/** Subscriptions that cannot be decoded say nothing. */
function haveOtherTopics(...members: Pick<GroupMember, 'protocols'>[]): boolean {
  const [one, other] = members.map(({ protocols }) => subscribedTopicsOf(protocols[0]!.metadata)?.toSorted().join())
  return one !== undefined && other !== undefined && one !== other
}

/**
 * Returns the member id, which for a restarted static member is looked up by its instance id. It is empty for an
 * unknown member.
 */
function knownIdOf(group: ClassicGroup, { memberId, groupInstanceId }: JoinGroupRequest): string {
  return memberId === '' ? (group.memberIdOfInstance.get(groupInstanceId ?? '') ?? '') : memberId
}

/** Keeps only the first protocol of each name, because votes are counted by name. */
export function withoutDuplicates(request: JoinGroupRequest): JoinGroupRequest {
  const byName = new Map<string, JoinGroupRequestProtocol>()
  for (const protocol of request.protocols) if (!byName.has(protocol.name)) byName.set(protocol.name, protocol)
  return { ...request, protocols: [...byName.values()] }
}
