// DescribeGroups and ListGroups.

import { ErrorCode } from '../../model/error-codes.ts'
import type {
  DescribedGroup,
  DescribeGroupsRequest,
  DescribeGroupsResponse,
} from '../../wire/generated/15-describe-groups.ts'
import type { ListGroupsRequest, ListGroupsResponse } from '../../wire/generated/16-list-groups.ts'
import type { RequestEvent } from '../contract.ts'
import type { Turn } from '../turn.ts'
import type { Group } from './classic/group.ts'
import { NO_ASSIGNMENT } from './classic/member.ts'
import type { Groups } from './groups.ts'

const GROUP_ID_NOT_FOUND_FROM = 6
const NO_AUTHORIZED_OPERATIONS = -2147483648
const GROUP_TYPE = 'classic'
/** An error message shortens the group id, because the id alone may already be as long as a string can be. */
const SHOWN_ID_CHARACTERS_MAX = 256

export class Descriptions {
  readonly #turn: Turn
  readonly #groups: Groups

  constructor(turn: Turn, groups: Groups) {
    this.#turn = turn
    this.#groups = groups
  }

  onDescribe({ token, apiVersion, request }: RequestEvent<DescribeGroupsRequest, DescribeGroupsResponse>): void {
    const groups = request.groups.map((id) => {
      const group = this.#groups.find(id)
      return group ? described(group) : notFound(id, apiVersion)
    })
    this.#turn.respond(token, { groups })
  }

  onList({ token, request }: RequestEvent<ListGroupsRequest, ListGroupsResponse>): void {
    const { statesFilter, typesFilter } = request
    const states = new Set(statesFilter.map((state) => state.trim().toLowerCase()))
    const isTypeListed =
      typesFilter.length === 0 || typesFilter.some((type) => type.trim().toLowerCase() === GROUP_TYPE)
    const groups = []
    for (const { id, protocolType, state } of isTypeListed ? this.#groups.all() : [])
      if (states.size === 0 || states.has(state.toLowerCase()))
        groups.push({ groupId: id, protocolType: protocolType ?? '', groupState: state, groupType: GROUP_TYPE })
    this.#turn.respond(token, { errorCode: ErrorCode.None, groups })
  }
}

/** Member metadata is returned only for a stable group, whose selected protocol says which metadata applies. */
function described(group: Group): DescribedGroup {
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
    authorizedOperations: NO_AUTHORIZED_OPERATIONS,
  }
}
