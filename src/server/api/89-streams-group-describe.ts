// StreamsGroupDescribe (key 89), versions 0-1: streams groups, their topologies and their members (KIP-1071). Runs on
// the connection's shard, which calls each group's coordinator. Duplicate groups are dropped, or a small request could
// demand a huge response.

import { Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import {
  type DescribedStreamsGroup,
  type StreamsGroupDescribeRequest,
  streamsGroupDescribeCodec,
} from '../../base/wire/generated/89-streams-group-describe.ts'
import { STREAMS_FEATURE } from '../../cluster/controller/feature-levels.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import { undescribedStreams } from '../../groups/coordinator/groups/streams/descriptions.ts'
import { topicsOf } from '../../groups/coordinator/groups/streams/topology.ts'
import { authorizedOperations } from './authorized-operations.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { callGroupCoordinator, HIDDEN_TOPICS, validateFeature } from './group-calls.ts'
import { isTopicAllowed } from './permissions.ts'

/** Only a plugin stores topology descriptions (KIP-1331). */
const NOT_STORED = 1

export const streamsGroupDescribe = defineShardApi(streamsGroupDescribeCodec, async (request, context) => ({
  groups: await callForEach([...new Set(request.groupIds)], (groupId) => describe(groupId, request, context)),
}))

async function describe(
  groupId: string,
  request: StreamsGroupDescribeRequest,
  context: ShardContext,
): Promise<DescribedStreamsGroup> {
  const disabled = validateFeature(context, STREAMS_FEATURE)
  if (disabled !== null) return undescribedStreams(groupId, disabled.code, disabled.message)
  const ofOne = { ...request, groupIds: [groupId] }
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Describe,
    streamsGroupDescribeCodec,
    groupId,
    ofOne,
  )
  const group = response?.groups[0] ?? undescribedStreams(groupId, error!, null)
  if (topicsOf(group.topology?.subtopologies ?? []).some((name) => !isTopicAllowed(context, Operation.Describe, name)))
    return undescribedStreams(groupId, ErrorCode.TopicAuthorizationFailed, HIDDEN_TOPICS)
  if (group.errorCode !== ErrorCode.None) return group
  return {
    ...group,
    ...(request.includeTopologyDescription && { topologyDescriptionStatus: NOT_STORED }),
    ...(request.includeAuthorizedOperations && {
      authorizedOperations: authorizedOperations(context, ResourceType.Group, groupId),
    }),
  }
}
