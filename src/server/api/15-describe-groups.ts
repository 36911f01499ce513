// DescribeGroups (key 15), versions 0-6: classic groups and their members. Runs on the connection's shard, which calls
// each group's coordinator. Duplicate groups are dropped, or a small request could demand a huge response.
//
//   v3  authorized operations   v4  instance ids   v6  GROUP_ID_NOT_FOUND and a message

import { OPERATIONS_OMITTED, Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { type DescribedGroup, describeGroupsCodec } from '../../base/wire/generated/15-describe-groups.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import { authorizedOperations } from './authorized-operations.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { callGroupCoordinator } from './group-calls.ts'

export const describeGroups = defineShardApi(describeGroupsCodec, async (request, context) => {
  const { includeAuthorizedOperations } = request
  const ids = [...new Set(request.groups)]
  const groups = await callForEach(ids, (groupId) => describe(groupId, includeAuthorizedOperations, context))
  return { groups }
})

async function describe(
  groupId: string,
  includeAuthorizedOperations: boolean,
  context: ShardContext,
): Promise<DescribedGroup> {
  const request = { groups: [groupId], includeAuthorizedOperations }
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Describe,
    describeGroupsCodec,
    groupId,
    request,
  )
  if (response !== null) {
    const group = response.groups[0]!
    const isIncluded = includeAuthorizedOperations && group.errorCode === ErrorCode.None
    const operations = isIncluded ? authorizedOperations(context, ResourceType.Group, groupId) : OPERATIONS_OMITTED
    return { ...group, authorizedOperations: operations }
  }
  return {
    errorCode: error,
    errorMessage: null,
    groupId,
    groupState: '',
    protocolType: '',
    protocolData: '',
    members: [],
    authorizedOperations: OPERATIONS_OMITTED,
  }
}
