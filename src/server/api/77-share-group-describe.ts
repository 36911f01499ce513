// ShareGroupDescribe (key 77), version 1: share groups and their members (KIP-932). Runs on the connection's shard,
// which calls each group's coordinator. Duplicate groups are dropped, or a small request could demand a huge response.

import { Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import {
  type DescribedGroup,
  type ShareGroupDescribeRequest,
  shareGroupDescribeCodec,
} from '../../base/wire/generated/77-share-group-describe.ts'
import { SHARE_FEATURE } from '../../cluster/controller/feature-levels.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import { undescribedShare } from '../../groups/coordinator/groups/share/descriptions.ts'
import { authorizedOperations } from './authorized-operations.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { emptyGroupId, HIDDEN_TOPICS, validateGroupCall } from './group-calls.ts'
import { isTopicAllowed } from './permissions.ts'

export const shareGroupDescribe = defineShardApi(shareGroupDescribeCodec, async (request, context) => ({
  groups: await callForEach([...new Set(request.groupIds)], (groupId) => describe(groupId, request, context)),
}))

async function describe(
  groupId: string,
  request: ShareGroupDescribeRequest,
  context: ShardContext,
): Promise<DescribedGroup> {
  const rejected =
    validateGroupCall(context, SHARE_FEATURE, Operation.Describe, groupId) ?? (groupId === '' ? emptyGroupId : null)
  if (rejected !== null) return undescribedShare(groupId, rejected.code, rejected.message)
  const { response, error } = await context.groups.send(shareGroupDescribeCodec, groupId, {
    ...request,
    groupIds: [groupId],
  })
  const group = response?.groups[0] ?? undescribedShare(groupId, error!, null)
  const names = group.members.flatMap(({ assignment }) => assignment.topicPartitions.map(({ topicName }) => topicName))
  if ([...new Set(names)].some((name) => !isTopicAllowed(context, Operation.Describe, name)))
    return undescribedShare(groupId, ErrorCode.TopicAuthorizationFailed, HIDDEN_TOPICS)
  if (!request.includeAuthorizedOperations || group.errorCode !== ErrorCode.None) return group
  return { ...group, authorizedOperations: authorizedOperations(context, ResourceType.Group, groupId) }
}
