// ConsumerGroupHeartbeat (key 68), versions 0-1: joins, keeps and leaves a consumer group (KIP-848). Runs on the
// connection's shard, which calls the group coordinator.
//
//   v1  regular expressions

import { Operation } from '../../base/model/acl.ts'
import { consumerGroupHeartbeatCodec } from '../../base/wire/generated/68-consumer-group-heartbeat.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { GROUP_FEATURE } from '../../cluster/controller/feature-levels.ts'
import { defineShardApi } from './define-api.ts'
import { validateFeature } from './group-calls.ts'
import { groupDenied, isGroupAllowed, isTopicAllowed, topicDenied } from './permissions.ts'

export const consumerGroupHeartbeat = defineShardApi(consumerGroupHeartbeatCodec, async (request, context) => {
  const disabled = validateFeature(context, GROUP_FEATURE)
  if (disabled !== null) return errorResponse(disabled)
  if (!isGroupAllowed(context, Operation.Read, request.groupId)) return errorResponse(groupDenied)
  if (request.subscribedTopicNames?.some((name) => !isTopicAllowed(context, Operation.Describe, name)))
    return errorResponse(topicDenied)
  const { response, error } = await context.groups.send(consumerGroupHeartbeatCodec, request.groupId, request)
  return response ?? errorResponse({ code: error })
})

function errorResponse({ code, message }: Pick<ApiError, 'code'> & Partial<ApiError>) {
  return {
    errorCode: code,
    errorMessage: message ?? null,
    memberId: null,
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    assignment: null,
  }
}
