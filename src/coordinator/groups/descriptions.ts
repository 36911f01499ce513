// DescribeGroups, ConsumerGroupDescribe and ListGroups. Each API that describes knows only its own kind of group.

import { OPERATIONS_OMITTED } from '../../model/acl.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type {
  DescribedGroup,
  DescribeGroupsRequest,
  DescribeGroupsResponse,
} from '../../wire/generated/15-describe-groups.ts'
import type { ListGroupsRequest, ListGroupsResponse } from '../../wire/generated/16-list-groups.ts'
import type {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
  LossForecast,
} from '../../wire/generated/69-consumer-group-describe.ts'
import type {
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from '../../wire/generated/89-streams-group-describe.ts'
import type { RequestEvent } from '../contract.ts'
import type { Turn } from '../turn.ts'
import type { ClassicGroup } from './classic/group.ts'
import { NO_ASSIGNMENT } from './classic/member.ts'
import { describeConsumerGroup, undescribed } from './consumer/descriptions.ts'
import type { GroupMachineOptions, VisitCommitted } from './contract.ts'
import type { Groups } from './groups.ts'
import type { OffsetFetches } from './offset-fetches.ts'
import { describeStreamsGroup, undescribedStreams } from './streams/descriptions.ts'

const GROUP_ID_NOT_FOUND_FROM = 6
/** An error message shortens the group id, because the id alone may already be as long as a string can be. */
const SHOWN_ID_CHARACTERS_MAX = 256

export class Descriptions {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #fetches: OffsetFetches
  readonly #options: GroupMachineOptions

  constructor(turn: Turn, groups: Groups, fetches: OffsetFetches, options: GroupMachineOptions) {
    this.#fetches = fetches
    this.#options = options
    this.#turn = turn
    this.#groups = groups
  }

  onDescribe({ token, apiVersion, request }: RequestEvent<DescribeGroupsRequest, DescribeGroupsResponse>): void {
    const groups = request.groups.map((id) => {
      const group = this.#groups.findClassic(id)
      return group ? described(group) : notFound(id, apiVersion)
    })
    this.#turn.respond(token, { groups })
  }

  onDescribeConsumer({
    token,
    request,
  }: RequestEvent<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>): void {
    const groups = request.groupIds.map((id) => {
      const [group, consumers] = [this.#groups.find(id), this.#groups.findConsumer(id)]
      if (request.onlyHistory && group)
        return { ...undescribed(id, ErrorCode.None, null), history: group.home.history.all(this.#turn.nowMs) }
      if (request.onlyForecasts && group) {
        const forecasts: LossForecast[] = []
        const visit: VisitCommitted = (_, topic, partition, committedOffset, recordsPerSecond) =>
          forecasts.push({ topic, partition, committedOffset, recordsPerSecond, seconds: Number.NaN })
        this.#fetches.forEachDurable(this.#turn.wallMs, visit, [group])
        return { ...undescribed(id, ErrorCode.None, null), forecasts }
      }
      if (consumers) return describeConsumerGroup(consumers, this.#options)
      return undescribed(
        id,
        ErrorCode.GroupIdNotFound,
        `Group ${id.slice(0, SHOWN_ID_CHARACTERS_MAX)} ${group ? 'is not a consumer group' : 'not found'}.`,
      )
    })
    this.#turn.respond(token, { groups })
  }

  onDescribeStreams({ token, request }: RequestEvent<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse>): void {
    const groups = request.groupIds.map((id) => {
      const group = this.#groups.findStreams(id)
      if (group) return describeStreamsGroup(group, this.#options.topics)
      const problem = this.#groups.find(id) ? 'is not a streams group' : 'not found'
      return undescribedStreams(
        id,
        ErrorCode.GroupIdNotFound,
        `Group ${id.slice(0, SHOWN_ID_CHARACTERS_MAX)} ${problem}.`,
      )
    })
    this.#turn.respond(token, { groups })
  }

  onList({ token, request }: RequestEvent<ListGroupsRequest, ListGroupsResponse>): void {
    const [hasState, hasType] = [request.statesFilter, request.typesFilter].map((filter) => {
      const wanted = new Set(filter.map((each) => each.trim().toLowerCase()))
      return (value: string) => wanted.size === 0 || wanted.has(value.toLowerCase())
    })
    const groups = []
    for (const { id, protocolType, state, kind } of this.#groups.all())
      if (hasState!(state) && hasType!(kind))
        groups.push({ groupId: id, protocolType: protocolType ?? '', groupState: state, groupType: kind })
    this.#turn.respond(token, { errorCode: ErrorCode.None, groups })
  }
}

/** Member metadata is returned only for a stable group, whose selected protocol says which metadata applies. */
function described(group: ClassicGroup): DescribedGroup {
  const isStable = group.state === 'Stable'
  return {
    ...notFound(group.id, 0),
    groupState: group.state,
    protocolType: group.protocolType ?? '',
    protocolData: isStable ? (group.protocolName ?? '') : '',
    members: Array.from(group.members.values(), (member) => ({
      memberId: member.id,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: isStable ? member.metadataFor(group.protocolName) : NO_ASSIGNMENT,
      memberAssignment: member.assignment,
    })),
  }
}

function notFound(groupId: string, apiVersion: number): DescribedGroup {
  const isError = apiVersion >= GROUP_ID_NOT_FOUND_FROM
  return {
    errorCode: isError ? ErrorCode.GroupIdNotFound : ErrorCode.None,
    errorMessage: isError ? `Group ${groupId.slice(0, SHOWN_ID_CHARACTERS_MAX)} not found.` : null,
    groupId,
    groupState: 'Dead',
    protocolType: '',
    protocolData: '',
    members: [],
    authorizedOperations: OPERATIONS_OMITTED,
  }
}
