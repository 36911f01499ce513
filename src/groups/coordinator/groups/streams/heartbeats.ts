// StreamsGroupHeartbeat: a member joins with its topology, reports its tasks, learns its next ones, and leaves. Trouble
// with the topology's topics is a status, and not an error. The response waits until the group's records are committed.
import { isSameValue } from '../../../../base/lib/same-value.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { STATIC_LEAVING_EPOCH } from '../../../../base/model/protocol-values.ts'
import type { Unthrottled } from '../../../../base/wire/codec.ts'
import type {
  Status,
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
  Topology,
} from '../../../../base/wire/generated/88-streams-group-heartbeat.ts'
import type { RequestEvent } from '../../contract.ts'
import type { Turn } from '../../turn.ts'
import { Change } from '../change.ts'
import type { Rebalances } from '../classic/rebalance.ts'
import type { GroupMachineOptions } from '../contract.ts'
import type { GroupWrites } from '../group-writes.ts'
import type { Groups } from '../groups.ts'
import { fencedMessage, isEpochValid } from '../modern/member.ts'
import { areSame, type Partitions, some } from '../modern/partitions.ts'
import {
  BEING_DELETED,
  findMember,
  NO_MEMORY,
  notFound,
  type Rejection,
  validateSuccessor,
  writeRejection,
} from '../modern/rejections.ts'
import { tombstonesOf } from '../tombstones.ts'
import { endpointsOf } from './descriptions.ts'
import type { StreamsEdit } from './edit.ts'
import { type Member, StreamsGroup, type Subscription } from './group.ts'
import type { StreamsMembership } from './membership.ts'
import { withoutPromoted } from './roles.ts'
import { fromLists, type TaskLists, toLists } from './tasks.ts'
import { StatusCode } from './topology.ts'
import { validateHeartbeat } from './validation.ts'

type Request = StreamsGroupHeartbeatRequest
type Response = Unthrottled<StreamsGroupHeartbeatResponse>
type HeartbeatEvent = RequestEvent<Request, StreamsGroupHeartbeatResponse>

const SHOWN_CHARACTERS_MAX = 255
/** Older clients do not know the status for missing tags. */
const MISSING_TAGS_FROM = 1
const UNKNOWN_MEMBER: Rejection = { code: ErrorCode.UnknownMemberId, message: 'The group has no member with this id.' }

export interface StreamsParts {
  readonly turn: Turn
  readonly groups: Groups
  readonly writes: GroupWrites
  readonly rebalances: Rebalances
  readonly membership: StreamsMembership
  readonly options: GroupMachineOptions
}

export class StreamsHeartbeats {
  readonly #parts: StreamsParts

  constructor(parts: StreamsParts) {
    this.#parts = parts
  }

  onRequest(event: HeartbeatEvent): void {
    const { turn, writes } = this.#parts
    const { request, token } = event
    const invalid = validateHeartbeat(request)
    if (invalid !== null) {
      turn.respond(token, streamsFailure(invalid))
      return
    }
    const response = request.memberEpoch < 0 ? this.#leave(request) : this.#heartbeat(event)
    // An error too may rest on a change that is not durable yet.
    writes.whenCommitted(request.groupId, (error) =>
      turn.respond(token, error === ErrorCode.None ? response : streamsFailure(writeRejection(error))),
    )
  }

  #heartbeat(event: HeartbeatEvent): Response {
    const { groups, membership } = this.#parts
    const { groupId, memberId, memberEpoch } = event.request
    const known = memberEpoch === 0 ? groups.admit(groupId) : groups.find(groupId)
    if (known === undefined) return streamsFailure(memberEpoch === 0 ? NO_MEMORY : notFound(groups, groupId, 'streams'))
    const { heldBytes } = known.home.memory
    const change = new Change()
    const group = this.#groupOf(event.request, change)
    if ('code' in group) {
      groups.forgetIfBlank(known)
      return streamsFailure(group)
    }
    const old = group.members.get(memberId) ?? group.newMember(memberId)
    const edit = membership.edit(group, change)
    const rejected = this.#advance(edit, event, old)
    if (rejected !== null) change.undo()
    const error = rejected?.code ?? membership.commit(edit, heldBytes)
    groups.forgetIfBlank(known)
    // A member must not lose its session because the coordinator cannot write.
    if (rejected === null && group.members.has(memberId)) membership.renewSession(group, edit.member(memberId))
    if (error !== ErrorCode.None) return streamsFailure(rejected ?? writeRejection(error))
    group.reportTaskOffsets(memberId, event.request)
    return this.#responseTo(event, group, old)
  }

  /** A join takes over a classic group without members. */
  #groupOf({ groupId, memberEpoch }: Request, change: Change): StreamsGroup | Rejection {
    const { groups, rebalances } = this.#parts
    const classic = groups.findClassic(groupId)
    if (memberEpoch !== 0 || classic?.members.size !== 0)
      return groups.findStreams(groupId) ?? notFound(groups, groupId, 'streams')
    if (classic.state === 'Dead') return BEING_DELETED
    const group = new StreamsGroup(classic.home)
    groups.replace(classic, group, change)
    change.write(...tombstonesOf(classic))
    change.onAccept(() => rebalances.retire(classic))
    return group
  }

  /** Applies the request to the group, or returns why the member may not go on. */
  #advance(edit: StreamsEdit, event: HeartbeatEvent, old: Member): Rejection | null {
    const { turn, membership, options } = this.#parts
    const { group, change } = edit
    const { request } = event
    const owned = request.activeTasks && fromLists(request as TaskLists)
    // Static members stay after a shutdown, and their successors must not be told to shut down again.
    if (request.memberEpoch === 0 && group.shutdownBy !== null && [...group.members.values()].every(hasLeft))
      group.shutdownBy = null
    const rejected =
      request.topology === null ? validateMember(group, request, owned) : this.#join(edit, request, request.topology)
    if (rejected !== null) return rejected
    if (group.members.size === 0)
      group.delayedUntilMs = turn.nowMs + options.settings.streamsGroup(group.id).initialRebalanceDelayMs
    membership.subscribe(edit, old.id, subscriptionOf(event, old.subscription))
    if (turn.nowMs < group.delayedUntilMs) edit.advanceEpoch()
    else membership.advance(edit, old.id)
    const { problem, taskCounts } = group.sized(options.topics, group.epochs.metadataHash)
    const isUnknown = (key: string, partition: number) =>
      partition < 0 || partition >= (taskCounts.get(key.slice(1)) ?? 0)
    if (problem === null && owned !== null && some(owned, isUnknown))
      return { code: ErrorCode.InvalidRequest, message: 'The member reports a task that the topology does not have.' }
    edit.reconcile(old.id, owned)
    if (request.shutdownApplication) change.onAccept(() => (group.shutdownBy ??= old.id.slice(0, SHOWN_CHARACTERS_MAX)))
    return null
  }

  /** A member with an older topology is admitted, and told so. */
  #join(edit: StreamsEdit, { memberId, instanceId, processId }: Request, topology: Topology): Rejection | null {
    const { group } = edit
    const { maxSize } = this.#parts.options.settings.streamsGroup(group.id)
    const predecessor = instanceId === null ? undefined : group.staticMember(instanceId)
    // A static member that was fenced, or has lost the response to its join, joins again like any other.
    if (predecessor !== undefined && (predecessor.id !== memberId || hasLeft(predecessor))) {
      const rejected = validateSuccessor(group, predecessor, memberId)
      if (rejected !== null) return rejected
      edit.succeedIn(processId ?? '', predecessor, memberId)
    }
    if (group.members.size >= maxSize && !group.members.has(memberId))
      return {
        code: ErrorCode.GroupMaxSizeReached,
        message: `The streams group has reached its maximum capacity of ${maxSize} members.`,
      }
    if (group.topology === null) edit.initialize(inOrder(topology))
    else if (topology.epoch >= group.topology.epoch && !isSameValue(inOrder(topology), inOrder(group.topology)))
      return {
        code: ErrorCode.InvalidRequest,
        message: 'The topology of a streams group cannot change. Delete the group, or choose another application.id.',
      }
    return null
  }

  #responseTo({ request, apiVersion }: HeartbeatEvent, group: StreamsGroup, old: Member): Response {
    const { membership, options } = this.#parts
    const member = group.members.get(old.id)!
    const { epoch, assigned } = member.current
    const isChanged = request.memberEpoch === 0 || !areSame(old.current.assigned, assigned)
    // A successor may lack the endpoint of its predecessor.
    const isStaticJoin = request.memberEpoch === 0 && request.instanceId !== null
    if (isStaticJoin || (isChanged && member.subscription.userEndpoint !== null)) group.endpointEpoch++
    // After a lost response a client is behind, or reports other tasks than it should have.
    const isBehind =
      request.memberEpoch !== old.current.epoch ||
      (request.activeTasks !== null && !areSame(fromLists(request as TaskLists), assigned))
    const { requiredTags, taskOffsetIntervalMs, acceptableRecoveryLag } = options.settings.streamsGroup(group.id)
    const knowsEndpoints = request.endpointInformationEpoch === group.endpointEpoch
    const { problem, missingTopics } = group.sized(options.topics, group.epochs.metadataHash)
    return {
      ...streamsFailure({ code: ErrorCode.None, message: null }),
      memberId: member.id,
      memberEpoch: epoch,
      heartbeatIntervalMs: membership.nextHeartbeatMs(group, member, false),
      taskOffsetIntervalMs,
      acceptableRecoveryLag,
      ...((isChanged || isBehind) && toLists(assigned)),
      status: statusOf(group, member, problem, apiVersion >= MISSING_TAGS_FROM ? requiredTags : []),
      endpointInformationEpoch: group.endpointEpoch,
      partitionsByUserEndpoint: knowsEndpoints ? null : endpointsOf(group, options.topics),
      missingTopics: [...missingTopics],
    }
  }

  #leave({ groupId, memberId, memberEpoch, instanceId, shutdownApplication }: Request): Response {
    const { groups, membership } = this.#parts
    const group = groups.findStreams(groupId)
    if (group === undefined) return streamsFailure(notFound(groups, groupId, 'streams'))
    // A thread that has failed may have lost its session too.
    if (shutdownApplication) group.shutdownBy ??= memberId.slice(0, SHOWN_CHARACTERS_MAX)
    const member = findMember(group, memberId, instanceId)
    if ('code' in member) return streamsFailure(member)
    const code =
      memberEpoch === STATIC_LEAVING_EPOCH
        ? membership.suspend(group, member)
        : membership.remove(
            group,
            [member],
            'leave',
            shutdownApplication ? 'it shuts the application down' : 'it has left',
          )
    if (code !== ErrorCode.None) return streamsFailure(writeRejection(code))
    return { ...streamsFailure({ code, message: null }), memberId, memberEpoch }
  }
}

function hasLeft({ current }: Member): boolean {
  return current.epoch === STATIC_LEAVING_EPOCH
}

function validateMember(
  group: StreamsGroup,
  { memberId, memberEpoch, instanceId }: Request,
  owned: Partitions | null,
): Rejection | null {
  const member = findMember(group, memberId, instanceId)
  if ('code' in member) return member
  // A compacted log may have members before their topology.
  if (group.topology === null) return UNKNOWN_MEMBER
  return isEpochValid(member, memberEpoch, owned && withoutPromoted(member, owned))
    ? null
    : { code: ErrorCode.FencedMemberEpoch, message: fencedMessage(member, memberEpoch) }
}

function subscriptionOf({ request, caller }: HeartbeatEvent, old: Subscription): Subscription {
  const clientTags = request.clientTags ?? old.clientTags
  return {
    instanceId: request.instanceId ?? old.instanceId,
    rackId: request.rackId ?? old.rackId,
    clientId: caller.clientId,
    clientHost: caller.clientHost,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs === -1 ? old.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? old.topologyEpoch,
    processId: request.processId ?? old.processId,
    userEndpoint: request.userEndpoint ?? old.userEndpoint,
    clientTags: [...clientTags].sort((a, b) => (a.key < b.key ? -1 : 1)),
  }
}

function inOrder({ epoch, subtopologies }: Topology): Topology {
  return { epoch, subtopologies: [...subtopologies].sort((a, b) => (a.subtopologyId < b.subtopologyId ? -1 : 1)) }
}

function statusOf(
  { topology, epochs, shutdownBy }: StreamsGroup,
  { subscription }: Member,
  problem: Status | null,
  requiredTags: readonly string[],
): Status[] {
  const status = (holds: boolean, statusCode: number, statusDetail: string) =>
    holds ? [{ statusCode, statusDetail }] : []
  const missingTags = requiredTags.filter((tag) => !subscription.clientTags.some(({ key }) => key === tag))
  const own = subscription.topologyEpoch
  const current = topology!.epoch
  return [
    ...status(
      own < current,
      StatusCode.StaleTopology,
      `The member has topology epoch ${own}, and the group ${current}.`,
    ),
    ...status(
      epochs.targetEpoch < epochs.epoch,
      StatusCode.AssignmentDelayed,
      'The assignment waits for the initial rebalance delay or the assignment interval.',
    ),
    ...(problem === null ? [] : [problem]),
    ...status(
      shutdownBy !== null,
      StatusCode.ShutdownApplication,
      `Member ${shutdownBy} has asked the application to shut down.`,
    ),
    ...status(
      missingTags.length > 0,
      StatusCode.MissingClientTags,
      `The group asks for these client tags: ${missingTags.join(', ').slice(0, SHOWN_CHARACTERS_MAX)}. Set client.tag.<name> for each.`,
    ),
  ]
}

export function streamsFailure({ code, message }: Rejection): Response {
  return {
    errorCode: code,
    errorMessage: message,
    memberId: '',
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    status: [],
    acceptableRecoveryLagLegacy: 0,
    acceptableRecoveryLag: -1,
    taskOffsetIntervalMs: 0,
    topologyDescriptionRequired: false,
    activeTasks: null,
    standbyTasks: null,
    warmupTasks: null,
    endpointInformationEpoch: 0,
    partitionsByUserEndpoint: null,
    missingTopics: [],
  }
}
