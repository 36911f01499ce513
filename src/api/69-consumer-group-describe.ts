// ConsumerGroupDescribe (key 69), versions 0-1: consumer groups and their members (KIP-848). Runs on the connection's shard, which calls
// each group's coordinator. Duplicate groups are dropped, or a small request could demand a huge response.
//
//   v1  the member's protocol
import { undescribed } from '../coordinator/groups/consumer/descriptions.ts'
import { Operation, ResourceType } from '../model/acl.ts'
import { ErrorCode } from '../model/error-codes.ts'
import {
  type ConsumerGroupDescribeRequest,
  consumerGroupDescribeCodec,
  type DescribedConsumerGroup,
} from '../wire/generated/69-consumer-group-describe.ts'
import { authorizedOperations } from './authorized-operations.ts'
import { callForEach } from './coordinator-calls.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { callGroupCoordinator, validateConsumerGroups } from './group-calls.ts'
import { isTopicAllowed } from './permissions.ts'

export const consumerGroupDescribe = defineShardApi(consumerGroupDescribeCodec, async (request, context) => ({
  groups: await callForEach([...new Set(request.groupIds)], (groupId) => describe(groupId, request, context)),
}))

async function describe(
  groupId: string,
  request: ConsumerGroupDescribeRequest,
  context: ShardContext,
): Promise<DescribedConsumerGroup> {
  // Classic groups have a history too.
  const disabled = request.onlyHistory ? null : validateConsumerGroups(context)
  if (disabled !== null) return undescribed(groupId, disabled.code, disabled.message)
  const ofOne = { ...request, groupIds: [groupId] }
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Describe,
    consumerGroupDescribeCodec,
    groupId,
    ofOne,
  )
  const group = response?.groups[0] ?? undescribed(groupId, error!, null)
  const assigned = group.members.flatMap(({ assignment, targetAssignment }) => [
    ...assignment.topicPartitions,
    ...targetAssignment.topicPartitions,
  ])
  if (
    [...new Set(assigned.map(({ topicName }) => topicName))].some(
      (name) => !isTopicAllowed(context, Operation.Describe, name),
    )
  ) {
    return undescribed(
      groupId,
      ErrorCode.TopicAuthorizationFailed,
      'The group has topics that the client may not describe.',
    )
  }
  const isIncluded = request.includeAuthorizedOperations && group.errorCode === ErrorCode.None
  return isIncluded
    ? { ...group, authorizedOperations: authorizedOperations(context, ResourceType.Group, groupId) }
    : group
}
