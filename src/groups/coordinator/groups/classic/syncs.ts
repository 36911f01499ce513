// SyncGroup: the leader sends the generation's assignment. Once that is durable, each member receives its part.

import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { SyncGroupRequest, SyncGroupResponse } from '../../../../base/wire/generated/14-sync-group.ts'
import { appendError } from '../../append-error.ts'
import type { RequestEvent } from '../../contract.ts'
import type { Turn } from '../../turn.ts'
import type { Groups } from '../groups.ts'
import type { GroupPolicy } from '../policy.ts'
import type { ClassicGroup } from './group.ts'
import { type GroupMember, NO_ASSIGNMENT } from './member.ts'
import type { Rebalances } from './rebalance.ts'

const PROTOCOL_REQUIRED_FROM = 5

export class Syncs {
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

  onRequest(event: RequestEvent<SyncGroupRequest, SyncGroupResponse>): void {
    const { request } = event
    const group = this.#groups.findClassic(request.groupId)
    const error = validateSync(group, request, event.apiVersion)
    if (error !== ErrorCode.None || !group) {
      const fields = { errorCode: error, protocolType: null, protocolName: null }
      this.#turn.respond(event.token, { ...fields, assignment: NO_ASSIGNMENT })
      return
    }
    const member = group.members.get(request.memberId)!
    // The client has timed out any earlier SyncGroup that still waits.
    this.#rebalances.respondToSync(group, member, ErrorCode.RebalanceInProgress)
    group.pendingSyncs.delete(member.id)
    if (group.pendingSyncs.size === 0) this.#turn.cancel(group.timers.sync)
    member.sync = { token: event.token, apiVersion: event.apiVersion }
    if (group.state === 'Stable') this.#rebalances.respondToSync(group, member, ErrorCode.None)
    else if (group.leaderId === member.id && group.storingGeneration !== group.generation) {
      const given = new Map(request.assignments.map(({ memberId, assignment }) => [memberId, assignment]))
      group.storingGeneration = group.generation
      this.#policy.adjustAssignments(group, given, (assigned) => this.#store(group, assigned))
    }
  }

  #store(group: ClassicGroup, assigned: ReadonlyMap<string, Uint8Array>): void {
    const { generation } = group
    const assignmentOf = ({ id }: GroupMember): Uint8Array => assigned.get(id) ?? NO_ASSIGNMENT
    if (!hasRoomFor(group, assignmentOf)) {
      this.#fail(group, ErrorCode.CoordinatorNotAvailable, 'there is no memory for its assignment')
      return
    }
    this.#rebalances.store(group, assignmentOf, (error) => {
      if (group.storingGeneration === generation) group.storingGeneration = -1
      if (group.state !== 'CompletingRebalance' || group.generation !== generation) return
      if (error !== 0) {
        this.#fail(group, appendError(error), `its assignment could not be written (error ${error})`)
        return
      }
      group.transitionTo('Stable', this.#turn.wallMs)
      for (const member of group.members.values()) {
        group.setAssignment(member, assignmentOf(member))
        if (this.#rebalances.respondToSync(group, member, ErrorCode.None)) this.#rebalances.renewSession(member)
      }
      this.#rebalances.onSettled(group)
    })
  }

  #fail(group: ClassicGroup, errorCode: number, reason: string): void {
    this.#rebalances.failSyncs(group, errorCode)
    this.#rebalances.prepare(group, { kind: 'coordinator', member: null, reason })
  }
}

function hasRoomFor(group: ClassicGroup, assignmentOf: (member: GroupMember) => Uint8Array): boolean {
  let addedBytes = 0
  for (const member of group.members.values()) addedBytes += assignmentOf(member).length - member.assignment.length
  return group.memory.hasRoomToGrow(addedBytes)
}

function validateSync(group: ClassicGroup | undefined, request: SyncGroupRequest, apiVersion: number): ErrorCode {
  const { groupId, protocolType, protocolName, generationId } = request
  if (groupId === '') return ErrorCode.InvalidGroupId
  if (apiVersion >= PROTOCOL_REQUIRED_FROM && (protocolType === null || protocolName === null))
    return ErrorCode.InconsistentGroupProtocol
  if (!group || group.state === 'Empty') return ErrorCode.UnknownMemberId
  if (group.state === 'Dead') return ErrorCode.CoordinatorNotAvailable
  const error = group.validateMember(request.memberId, request.groupInstanceId)
  if (error !== ErrorCode.None) return error
  if (generationId !== group.generationOf(request.memberId)) return ErrorCode.IllegalGeneration
  // A consumer group tells each member its own first protocol, which the others may have outvoted since.
  if (group.members.get(request.memberId)!.epoch !== null) return ErrorCode.RebalanceInProgress
  if (differs(protocolType, group.protocolType) || differs(protocolName, group.protocolName))
    return ErrorCode.InconsistentGroupProtocol
  return group.state === 'PreparingRebalance' ? ErrorCode.RebalanceInProgress : ErrorCode.None
}

const differs = (requested: string | null, known: string | null): boolean =>
  requested !== null && known !== null && requested !== known
