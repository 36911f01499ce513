// ListGroups, DescribeGroups, and the APIs that describe the other kinds. Each API that describes knows only its own
// kind of group.

import { OPERATIONS_OMITTED } from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type {
  DescribedGroup,
  DescribeGroupsRequest,
  DescribeGroupsResponse,
} from '../../../base/wire/generated/15-describe-groups.ts'
import type { ListGroupsRequest, ListGroupsResponse } from '../../../base/wire/generated/16-list-groups.ts'
import type {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
  LossForecast,
} from '../../../base/wire/generated/69-consumer-group-describe.ts'
import type {
  ShareGroupDescribeRequest,
  ShareGroupDescribeResponse,
} from '../../../base/wire/generated/77-share-group-describe.ts'
import type {
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from '../../../base/wire/generated/89-streams-group-describe.ts'
import type {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from '../../../base/wire/generated/90-describe-share-group-offsets.ts'
import type { RequestEvent } from '../contract.ts'
import type { Turn } from '../turn.ts'
import type { ClassicGroup } from './classic/group.ts'
import { NO_ASSIGNMENT } from './classic/member.ts'
import { describeConsumerGroup, undescribed } from './consumer/descriptions.ts'
import type { GroupMachineOptions } from './contract.ts'
import type { Groups } from './groups.ts'
import type { OffsetFetches } from './offset-fetches.ts'
import { describeShareGroup, initializedOf, undescribedShare } from './share/descriptions.ts'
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
      const group = this.#groups.find(id)
      const consumers = this.#groups.findConsumer(id)
      if (request.onlyHistory && group)
        return { ...undescribed(id, ErrorCode.None, null), history: group.home.history.all(this.#turn.nowMs) }
      if (request.onlyForecasts && group) {
        const forecasts: LossForecast[] = []
        const add = (topic: string, partition: number, committedOffset: number, recordsPerSecond: number) =>
          forecasts.push({ topic, partition, committedOffset, recordsPerSecond, seconds: Number.NaN })
        for (const each of this.#fetches.positions(this.#turn.wallMs, [group]))
          add(each.topic, each.partition, each.committedOffset, each.recordsPerSecond)
        const shared = this.#groups.findShare(id)
        for (const { topicName, partitions } of shared ? initializedOf(shared, this.#options.topics) : [])
          for (const { partitionIndex, startOffset } of partitions) add(topicName, partitionIndex, startOffset, 0)
        return { ...undescribed(id, ErrorCode.None, null), forecasts }
      }
      if (consumers) return describeConsumerGroup(consumers, this.#options)
      return undescribed(id, ErrorCode.GroupIdNotFound, this.#whyNotFound(id, 'consumer'))
    })
    this.#turn.respond(token, { groups })
  }

  onDescribeStreams({ token, request }: RequestEvent<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse>): void {
    const groups = request.groupIds.map((id) => {
      const group = this.#groups.findStreams(id)
      if (group) return describeStreamsGroup(group, this.#options.topics)
      return undescribedStreams(id, ErrorCode.GroupIdNotFound, this.#whyNotFound(id, 'streams'))
    })
    this.#turn.respond(token, { groups })
  }

  onDescribeShare({ token, request }: RequestEvent<ShareGroupDescribeRequest, ShareGroupDescribeResponse>): void {
    const groups = request.groupIds.map((id) => {
      const group = this.#groups.findShare(id)
      if (group) return describeShareGroup(group, this.#options.topics)
      return undescribedShare(id, ErrorCode.GroupIdNotFound, this.#whyNotFound(id, 'share'))
    })
    this.#turn.respond(token, { groups })
  }

  /** Responds with each group's initialized partitions. Any other id has none. */
  onDescribeShareOffsets({
    token,
    request,
  }: RequestEvent<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>): void {
    const groups = request.groups.map(({ groupId }) => {
      const group = this.#groups.findShare(groupId)
      const topics = group ? initializedOf(group, this.#options.topics) : []
      return { groupId, topics, errorCode: ErrorCode.None, errorMessage: null }
    })
    this.#turn.respond(token, { groups })
  }

  onList({ token, request }: RequestEvent<ListGroupsRequest, ListGroupsResponse>): void {
    const matcherOf = (filter: readonly string[]) => {
      const wanted = new Set(filter.map((each) => each.trim().toLowerCase()))
      return (value: string) => wanted.size === 0 || wanted.has(value.toLowerCase())
    }
    const hasState = matcherOf(request.statesFilter)
    const hasType = matcherOf(request.typesFilter)

    const groups = []
    for (const { id, protocolType, state, kind } of this.#groups.all())
      if (hasState(state) && hasType(kind))
        groups.push({ groupId: id, protocolType: protocolType ?? '', groupState: state, groupType: kind })
    this.#turn.respond(token, { errorCode: ErrorCode.None, groups })
  }

  #whyNotFound(id: string, kind: string): string {
    return `Group ${id.slice(0, SHOWN_ID_CHARACTERS_MAX)} ${this.#groups.has(id) ? `is not a ${kind} group` : 'not found'}.`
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
