// The rebalance of a classic group: members rejoin (PreparingRebalance), learn the new generation (CompletingRebalance), and receive the
// leader's assignment (Stable, see syncs.ts).
//
// The rules are Kafka's. A group's first rebalance waits `group.initial.rebalance.delay.ms` for more members, and again as long as they
// keep coming (KIP-134). A later rebalance waits until every member has rejoined, at most for the longest rebalance timeout. Then the
// missing dynamic members are removed, while static members stay until their sessions expire.

import { ErrorCode } from '../../../model/error-codes.ts'
import type { Unthrottled } from '../../../wire/codec.ts'
import type {
  JoinGroupRequest,
  JoinGroupRequestProtocol,
  JoinGroupResponse,
} from '../../../wire/generated/11-join-group.ts'
import type { SyncGroupResponse } from '../../../wire/generated/14-sync-group.ts'
import type { CoordinatorMemory } from '../../memory.ts'
import { Timer, type Turn } from '../../turn.ts'
import type { GroupSettings } from '../contract.ts'
import { groupRecord } from '../group-records.ts'
import type { Groups } from '../groups.ts'
import { Group } from './group.ts'
import { GroupMember, type MemberOptions, NO_ASSIGNMENT, type WaitingRequest } from './member.ts'

/** The time that a new member's JoinGroup may wait. The member has no id yet, so it cannot send heartbeats. */
const NEW_MEMBER_JOIN_TIMEOUT_MS = 300_000
/** The minimum backoff before another attempt to complete a rebalance that no member has joined. */
const RETRY_MIN_MS = 1000

export type JoinFields = Partial<JoinGroupResponse>

export class Rebalances {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #settings: GroupSettings
  readonly #log: (message: string) => void

  constructor(turn: Turn, groups: Groups, settings: GroupSettings, log: (message: string) => void) {
    this.#turn = turn
    this.#groups = groups
    this.#settings = settings
    this.#log = log
  }

  newGroup(id: string, memory: CoordinatorMemory): Group {
    const timers = {
      join: new Timer(() => this.#onJoinTimer(group)),
      sync: new Timer(() => this.#onSyncTimer(group)),
    }
    const group: Group = new Group(id, this.#turn.wallMs, timers, memory)
    return group
  }

  newMember(group: Group, options: MemberOptions): GroupMember {
    const member: GroupMember = new GroupMember(options, new Timer(() => this.#onSessionTimer(group, member)))
    return member
  }

  /** Adds a new member, whose JoinGroup waits. */
  admit(group: Group, options: MemberOptions, protocolType: string, join: WaitingRequest<JoinGroupResponse>): void {
    this.dropPending(group, options.id)
    const member = this.newMember(group, options)
    member.isNew = true
    member.join = { token: join.token, apiVersion: join.apiVersion }
    if (group.state === 'PreparingRebalance' && group.isInitialRebalance) group.newMemberAdded = true
    if (group.members.size === 0) group.protocolType = protocolType
    group.add(member)
    this.#turn.schedule(member.session, NEW_MEMBER_JOIN_TIMEOUT_MS)
    this.rebalanceOrComplete(group, `member ${member.id} joined`)
  }

  /** Takes the JoinGroup of a known member, whose protocols and timeouts may have changed. */
  rejoin(group: Group, member: GroupMember, request: JoinGroupRequest, join: WaitingRequest<JoinGroupResponse>): void {
    this.update(group, member, request.protocols, request.rebalanceTimeoutMs, request.sessionTimeoutMs)
    this.wait(group, member, join)
    this.rebalanceOrComplete(group, `member ${member.id} rejoined`)
  }

  update(
    group: Group,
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
  wait(group: Group, member: GroupMember, join: WaitingRequest<JoinGroupResponse>): void {
    this.respondToJoin(group, member, { memberId: member.id, errorCode: ErrorCode.RebalanceInProgress })
    group.setJoin(member, { token: join.token, apiVersion: join.apiVersion })
  }

  rebalanceOrComplete(group: Group, reason: string): void {
    if (group.state === 'PreparingRebalance') this.completeIfAllJoined(group)
    else this.prepare(group, reason)
  }

  prepare(group: Group, reason: string): void {
    if (group.state === 'CompletingRebalance') this.failSyncs(group, ErrorCode.RebalanceInProgress)
    group.pendingSyncs.clear()
    this.#turn.cancel(group.timers.sync)
    group.transitionTo('PreparingRebalance', this.#turn.wallMs)
    this.#log(`group ${group.id} rebalances after generation ${group.generation}: ${reason}`)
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
  completeIfAllJoined(group: Group): void {
    if (group.state === 'PreparingRebalance' && !group.isInitialRebalance && group.allHaveJoined)
      this.completeJoin(group)
  }

  completeJoin(group: Group): void {
    this.#turn.cancel(group.timers.join)
    for (const member of group.members.values()) {
      if (member.join || member.instanceId !== null) continue
      this.#log(`group ${group.id}: member ${member.id} did not rejoin within the rebalance timeout`)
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
  drop(group: Group, member: GroupMember): void {
    this.#turn.cancel(member.session)
    this.respondToJoin(group, member, { errorCode: ErrorCode.UnknownMemberId })
    this.respondToSync(group, member, ErrorCode.UnknownMemberId)
    group.remove(member)
  }

  dropPending(group: Group, memberId: string): void {
    const timer = group.removePending(memberId)
    if (timer) this.#turn.cancel(timer)
  }

  /** Registers a pending member, which rebalances wait for until its session timeout. */
  addPending(group: Group, memberId: string, sessionTimeoutMs: number): void {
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

  failSyncs(group: Group, errorCode: number): void {
    for (const member of group.members.values()) {
      group.setAssignment(member, NO_ASSIGNMENT)
      if (this.respondToSync(group, member, errorCode)) this.renewSession(member)
    }
  }

  /** Returns whether a SyncGroup was waiting. */
  respondToSync(group: Group, member: GroupMember, errorCode: number): boolean {
    const { sync } = member
    if (!sync) return false
    member.sync = null
    this.#turn.respond(sync.token, syncResponse(group, member, errorCode))
    return true
  }

  respondToJoin(group: Group, member: GroupMember, fields: JoinFields): void {
    const { join } = member
    if (!join) return
    group.setJoin(member, null)
    this.#turn.respond(join.token, joinResponse(join.apiVersion, fields))
  }

  #announce(group: Group): void {
    this.#log(`group ${group.id} has generation ${group.generation} with ${group.members.size} members`)
    for (const member of group.members.values()) {
      this.respondToJoin(group, member, currentGeneration(group, member, member.id === group.leaderId))
      this.renewSession(member)
      member.isNew = false
      group.pendingSyncs.add(member.id)
    }
    this.#turn.schedule(group.timers.sync, group.rebalanceTimeoutMs())
  }

  /** No response depends on this record. If it is lost, the earlier members are loaded again and their sessions expire. */
  #writeEmpty(group: Group): void {
    this.#log(`group ${group.id} is empty with generation ${group.generation}`)
    this.#turn.append([groupRecord(group, () => NO_ASSIGNMENT)], (error) => {
      if (error !== 0)
        this.#log(`group ${group.id}: the record of the empty group could not be written (error ${error})`)
    })
  }

  #onJoinTimer(group: Group): void {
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

  #onSyncTimer(group: Group): void {
    if (group.pendingSyncs.size === 0) return
    for (const memberId of [...group.pendingSyncs]) this.drop(group, group.members.get(memberId)!)
    this.prepare(group, 'members did not send SyncGroup within the rebalance timeout')
  }

  #onSessionTimer(group: Group, member: GroupMember): void {
    if (member.isWaiting) return
    this.#log(`group ${group.id}: the session of member ${member.id} has expired`)
    this.drop(group, member)
    if (group.state === 'Stable' || group.state === 'CompletingRebalance')
      this.prepare(group, "a member's session has expired")
    else this.#completeAfterRemoval(group)
  }

  #completeAfterRemoval(group: Group): void {
    if (group.state === 'PreparingRebalance' && group.allHaveJoined) this.completeJoin(group)
  }
}

/** Returns the fields of a JoinGroup response that describe the current generation. */
export function currentGeneration(group: Group, member: GroupMember, withMembers: boolean): JoinFields {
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

function syncResponse(group: Group, member: GroupMember, errorCode: number): Unthrottled<SyncGroupResponse> {
  const isSuccess = errorCode === ErrorCode.None
  return {
    errorCode,
    protocolType: isSuccess ? group.protocolType : null,
    protocolName: isSuccess ? group.protocolName : null,
    assignment: isSuccess ? member.assignment : NO_ASSIGNMENT,
  }
}
