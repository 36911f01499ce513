// The rebalance of a classic group: members rejoin (PreparingRebalance), learn the new generation
// (CompletingRebalance), and receive the leader's assignment (Stable, see syncs.ts).
//
// The rules are Kafka's. A group's first rebalance waits `group.initial.rebalance.delay.ms` for more members, and again
// as long as they keep coming (KIP-134). A later rebalance waits until every member has rejoined, at most for the
// longest rebalance timeout. Then the missing dynamic members are removed, while static members stay until their
// sessions expire.

import { isSameValue } from '../../../../base/lib/same-value.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { Unthrottled } from '../../../../base/wire/codec.ts'
import { subscribedTopicsOf } from '../../../../base/wire/consumer-protocol.ts'
import type {
  JoinGroupRequest,
  JoinGroupRequestProtocol,
  JoinGroupResponse,
} from '../../../../base/wire/generated/11-join-group.ts'
import type { SyncGroupResponse } from '../../../../base/wire/generated/14-sync-group.ts'
import { type Settled, Timer, type Turn } from '../../turn.ts'
import type { GroupMachineOptions, GroupSettings } from '../contract.ts'
import type { GroupHome } from '../group.ts'
import { groupRecord } from '../group-records.ts'
import type { GroupWrites } from '../group-writes.ts'
import type { Groups } from '../groups.ts'
import { type Cause, type Historian, rebalanceMember, UNKNOWN } from '../history.ts'
import { countGained } from './consumer-protocol.ts'
import { ClassicGroup } from './group.ts'
import { GroupMember, type MemberOptions, NO_ASSIGNMENT, type WaitingRequest } from './member.ts'

/** The time that a new member's JoinGroup may wait. The member has no id yet, so it cannot send heartbeats. */
const NEW_MEMBER_JOIN_TIMEOUT_MS = 300_000
/** The minimum backoff before another attempt to complete a rebalance that no member has joined. */
const RETRY_MIN_MS = 1000

export const PROVISIONAL: Cause = {
  kind: 'coordinator',
  member: null,
  reason: 'its assignment lacks partitions that the coordinator did not know while no controller responded',
}

export const CONVERSION: Cause = {
  kind: 'conversion',
  member: null,
  reason: 'only classic members are left, so it is a classic group again',
}

export type JoinFields = Partial<JoinGroupResponse>

export class Rebalances {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #settings: GroupSettings
  readonly #writes: GroupWrites
  readonly #historian: Historian
  readonly #log: (message: string) => void

  constructor(
    turn: Turn,
    groups: Groups,
    writes: GroupWrites,
    historian: Historian,
    { settings, log }: GroupMachineOptions,
  ) {
    this.#turn = turn
    this.#groups = groups
    this.#settings = settings
    this.#writes = writes
    this.#historian = historian
    this.#log = log ?? (() => {})
  }

  newGroup(home: GroupHome): ClassicGroup {
    const timers = {
      join: new Timer(() => this.#onJoinTimer(group)),
      sync: new Timer(() => this.#onSyncTimer(group)),
    }
    const group: ClassicGroup = new ClassicGroup(home, this.#turn.wallMs, timers)
    return group
  }

  /** Ends a group that has become a consumer group. Its waiting members are told to join again. */
  retire(group: ClassicGroup): void {
    for (const member of group.members.values()) {
      this.respondToJoin(group, member, { memberId: member.id, errorCode: ErrorCode.RebalanceInProgress })
      this.respondToSync(group, member, ErrorCode.RebalanceInProgress)
      this.#turn.cancel(member.session)
    }
    for (const memberId of [...group.pendingIds()]) this.dropPending(group, memberId)
    this.#turn.cancel(group.timers.join)
    this.#turn.cancel(group.timers.sync)
    group.state = 'Dead'
  }

  /** Appends the group's record with these assignments. */
  store(group: ClassicGroup, assignmentOf: (member: GroupMember) => Uint8Array, settled: Settled): void {
    this.#writes.writeClassic(group.id, groupRecord(group, assignmentOf), settled)
  }

  /** The group is Stable or Empty again. The coordinator does not see when members stop and start to consume. */
  onSettled(group: ClassicGroup): void {
    const { open } = group.home.history
    if (open === null) return
    const gains = Array.from(group.members.values(), ({ id, instanceId, assignment }) =>
      group.usesConsumerProtocol
        ? countGained(group.assignmentsBefore.get(instanceId ?? id) ?? NO_ASSIGNMENT, assignment)
        : null,
    )
    open.movedPartitions = gains.includes(null) ? UNKNOWN : gains.reduce<number>((sum, gain) => sum + gain!, 0)
    open.longestUnownedMs = UNKNOWN
    group.assignmentsBefore = new Map()
    this.#historian.onSettled(group)
  }

  newMember(group: ClassicGroup, options: MemberOptions): GroupMember {
    const member: GroupMember = new GroupMember(options, new Timer(() => this.#onSessionTimer(group, member)))
    return member
  }

  /** Adds a new member, whose JoinGroup waits. */
  admit(
    group: ClassicGroup,
    options: MemberOptions,
    protocolType: string,
    join: WaitingRequest<JoinGroupResponse>,
  ): void {
    this.dropPending(group, options.id)
    const member = this.newMember(group, options)
    member.isNew = true
    member.join = { token: join.token, apiVersion: join.apiVersion }
    if (group.state === 'PreparingRebalance' && group.isInitialRebalance) group.newMemberAdded = true
    if (group.members.size === 0) group.protocolType = protocolType
    group.add(member)
    this.#turn.schedule(member.session, NEW_MEMBER_JOIN_TIMEOUT_MS)
    this.rebalanceOrComplete(group, causeBy(member, 'join', 'it has joined'))
  }

  /** Takes the JoinGroup of a known member, whose protocols and timeouts may have changed. */
  rejoin(
    group: ClassicGroup,
    member: GroupMember,
    request: JoinGroupRequest,
    join: WaitingRequest<JoinGroupResponse>,
  ): void {
    const cause = causeOfRejoining(group, member, request)
    this.update(group, member, request.protocols, request.rebalanceTimeoutMs, request.sessionTimeoutMs)
    this.wait(group, member, join)
    // A member that follows a rebalance is not one of its causes.
    if (group.state === 'PreparingRebalance') this.#afterJoin(group, member)
    else this.prepare(group, cause)
  }

  update(
    group: ClassicGroup,
    member: GroupMember,
    protocols: readonly JoinGroupRequestProtocol[],
    rebalanceTimeoutMs: number,
    sessionTimeoutMs: number,
  ): void {
    group.setProtocols(member, protocols)
    member.rebalanceTimeoutMs = rebalanceTimeoutMs
    member.sessionTimeoutMs = sessionTimeoutMs
  }

  /** Makes the JoinGroup wait. An earlier one, which the client has timed out, gets REBALANCE_IN_PROGRESS. */
  wait(group: ClassicGroup, member: GroupMember, join: WaitingRequest<JoinGroupResponse>): void {
    this.respondToJoin(group, member, { memberId: member.id, errorCode: ErrorCode.RebalanceInProgress })
    group.setJoin(member, { token: join.token, apiVersion: join.apiVersion })
  }

  rebalanceOrComplete(group: ClassicGroup, cause: Cause): void {
    if (group.state !== 'PreparingRebalance') this.prepare(group, cause)
    else {
      this.#historian.onCause(group, cause)
      this.completeIfAllJoined(group)
    }
  }

  prepare(group: ClassicGroup, cause: Cause): void {
    if (group.state === 'Stable') {
      group.assignmentsBefore = new Map(
        Array.from(group.members.values(), ({ id, instanceId, assignment }) => [instanceId ?? id, assignment]),
      )
    }
    this.#historian.onCause(group, cause)
    if (group.state === 'CompletingRebalance') this.failSyncs(group, ErrorCode.RebalanceInProgress)
    group.pendingSyncs.clear()
    this.#turn.cancel(group.timers.sync)
    group.transitionTo('PreparingRebalance', this.#turn.wallMs)
    if (group.isInitialRebalance) {
      const delayMs = this.#settings.groupInitialRebalanceDelayMs
      group.newMemberAdded = false
      group.initialDelayMs = delayMs
      group.initialRemainingMs = Math.max(group.rebalanceTimeoutMs() - delayMs, 0)
      this.#turn.schedule(group.timers.join, delayMs)
    } else if (group.allHaveJoined) this.completeJoin(group)
    else this.#turn.schedule(group.timers.join, group.rebalanceTimeoutMs())
  }

  /** Only its timer ends the initial rebalance. */
  completeIfAllJoined(group: ClassicGroup): void {
    if (group.state === 'PreparingRebalance' && !group.isInitialRebalance && group.allHaveJoined)
      this.completeJoin(group)
  }

  completeJoin(group: ClassicGroup): void {
    this.#turn.cancel(group.timers.join)
    for (const member of group.members.values()) {
      if (member.join) continue
      this.#blame(group, member)
      if (member.instanceId !== null) continue
      this.#historian.onCause(
        group,
        causeBy(member, 'max-poll-interval', 'it has not rejoined within max.poll.interval.ms'),
      )
      this.drop(group, member)
    }
    if (!group.electJoinedLeader() && group.members.size > 0) {
      this.#turn.schedule(group.timers.join, Math.max(group.rebalanceTimeoutMs(), RETRY_MIN_MS))
      return
    }
    group.startGeneration(this.#turn.wallMs)
    if (group.state === 'Empty') this.#writeEmpty(group)
    else this.#announce(group)
  }

  /** Removes a member. Its waiting requests get UNKNOWN_MEMBER_ID. */
  drop(group: ClassicGroup, member: GroupMember): void {
    this.#turn.cancel(member.session)
    this.respondToJoin(group, member, { errorCode: ErrorCode.UnknownMemberId })
    this.respondToSync(group, member, ErrorCode.UnknownMemberId)
    group.remove(member)
  }

  dropPending(group: ClassicGroup, memberId: string): void {
    const timer = group.removePending(memberId)
    if (timer) this.#turn.cancel(timer)
  }

  /** Registers a pending member, which rebalances wait for until its session timeout. */
  addPending(group: ClassicGroup, memberId: string, sessionTimeoutMs: number): void {
    const timer = new Timer(() => {
      group.removePending(memberId)
      this.#completeAfterRemoval(group)
      this.#groups.forgetIfBlank(group)
    })
    group.addPending(memberId, timer)
    this.#turn.schedule(timer, sessionTimeoutMs)
  }

  renewSession(member: GroupMember): void {
    this.#turn.schedule(member.session, member.sessionTimeoutMs)
  }

  failSyncs(group: ClassicGroup, errorCode: number): void {
    for (const member of group.members.values()) {
      group.setAssignment(member, NO_ASSIGNMENT)
      if (this.respondToSync(group, member, errorCode)) this.renewSession(member)
    }
  }

  /** Returns whether a SyncGroup was waiting. */
  respondToSync(group: ClassicGroup, member: GroupMember, errorCode: number): boolean {
    const { sync } = member
    if (!sync) return false
    member.sync = null
    this.#turn.respond(sync.token, syncResponse(group, member, errorCode))
    return true
  }

  respondToJoin(group: ClassicGroup, member: GroupMember, fields: JoinFields): void {
    const { join } = member
    if (!join) return
    group.setJoin(member, null)
    this.#turn.respond(join.token, joinResponse(join.apiVersion, fields))
  }

  #afterJoin(group: ClassicGroup, member: GroupMember): void {
    this.#blame(group, member)
    this.completeIfAllJoined(group)
  }

  /** The slowest member is the last that the rebalance has waited for. */
  #blame({ home }: ClassicGroup, member: GroupMember): void {
    if (home.history.open !== null) home.history.open.slowestMember = rebalanceMember(member.id, member)
  }

  #announce(group: ClassicGroup): void {
    for (const member of group.members.values()) {
      this.respondToJoin(group, member, currentGeneration(group, member, member.id === group.leaderId))
      this.renewSession(member)
      member.isNew = false
      group.pendingSyncs.add(member.id)
    }
    this.#turn.schedule(group.timers.sync, group.rebalanceTimeoutMs())
  }

  /**
   * No response depends on this record. If it is lost, the earlier members are loaded again and their sessions expire.
   */
  #writeEmpty(group: ClassicGroup): void {
    this.onSettled(group)
    this.store(
      group,
      () => NO_ASSIGNMENT,
      (error) => {
        if (error !== 0)
          this.#log(`group ${group.id}: the record of the empty group could not be written (error ${error})`)
      },
    )
  }

  #onJoinTimer(group: ClassicGroup): void {
    if (!group.isInitialRebalance || !group.newMemberAdded || group.initialRemainingMs === 0) {
      this.completeJoin(group)
      return
    }
    const delayMs = Math.min(this.#settings.groupInitialRebalanceDelayMs, group.initialRemainingMs)
    group.newMemberAdded = false
    group.initialRemainingMs = Math.max(group.initialRemainingMs - group.initialDelayMs, 0)
    group.initialDelayMs = delayMs
    this.#turn.schedule(group.timers.join, delayMs)
  }

  #onSyncTimer(group: ClassicGroup): void {
    if (group.pendingSyncs.size === 0) return
    const late = Array.from(group.pendingSyncs, (memberId) => group.members.get(memberId)!)
    for (const member of late) this.drop(group, member)
    this.prepare(group, causeBy(late[0]!, 'max-poll-interval', 'it has sent no SyncGroup within max.poll.interval.ms'))
  }

  #onSessionTimer(group: ClassicGroup, member: GroupMember): void {
    if (member.isWaiting) return
    if (group.state === 'PreparingRebalance') this.#blame(group, member)
    this.drop(group, member)
    const cause = causeBy(member, 'session-timeout', 'it has sent no heartbeat within the session timeout')
    if (group.state !== 'PreparingRebalance') this.prepare(group, cause)
    else {
      this.#historian.onCause(group, cause)
      this.#completeAfterRemoval(group)
    }
  }

  #completeAfterRemoval(group: ClassicGroup): void {
    if (group.state === 'PreparingRebalance' && group.allHaveJoined) this.completeJoin(group)
  }
}

export function causeBy(member: GroupMember, kind: Cause['kind'], reason: string): Cause {
  return { kind, member: rebalanceMember(member.id, member), reason }
}

/** Clients say why they rejoin (KIP-800). */
function causeOfRejoining(group: ClassicGroup, member: GroupMember, { protocols, reason }: JoinGroupRequest): Cause {
  const topicsIn = (metadata: Uint8Array) => [...(subscribedTopicsOf(metadata) ?? [])].sort()
  const before = topicsIn(member.protocols[0]!.metadata)
  const after = topicsIn(protocols[0]!.metadata)
  if (group.usesConsumerProtocol && !isSameValue(before, after))
    return causeBy(member, 'subscription', 'its subscription has changed')
  return causeBy(member, 'rejoin', reason ? `it has rejoined: ${reason}` : 'it has rejoined')
}

/** Returns the fields of a JoinGroup response that describe the current generation. */
export function currentGeneration(group: ClassicGroup, member: GroupMember, withMembers: boolean): JoinFields {
  const members = withMembers
    ? Array.from(group.members.values(), (each) => ({
        memberId: each.id,
        groupInstanceId: each.instanceId,
        metadata: each.metadataFor(group.protocolName),
      }))
    : []
  return {
    memberId: member.id,
    generationId: group.generation,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: group.leaderId ?? '',
    members,
  }
}

export function joinResponse(apiVersion: number, fields: JoinFields): Unthrottled<JoinGroupResponse> {
  const response: Unthrottled<JoinGroupResponse> = {
    errorCode: ErrorCode.None,
    generationId: -1,
    protocolType: null,
    protocolName: null,
    leader: '',
    skipAssignment: false,
    memberId: '',
    members: [],
    ...fields,
  }
  // The protocol name is not nullable before version 7.
  if (apiVersion < 7) response.protocolName ??= ''
  return response
}

function syncResponse(group: ClassicGroup, member: GroupMember, errorCode: number): Unthrottled<SyncGroupResponse> {
  const isSuccess = errorCode === ErrorCode.None
  return {
    errorCode,
    protocolType: isSuccess ? group.protocolType : null,
    protocolName: isSuccess ? group.protocolName : null,
    assignment: isSuccess ? member.assignment : NO_ASSIGNMENT,
  }
}
