// ShareGroupHeartbeat (key 76), version 1: joins, keeps and leaves a share group (KIP-932). Runs on the connection's
// shard, which calls the group coordinator.

import { Operation } from '../../base/model/acl.ts'
import { shareGroupHeartbeatCodec } from '../../base/wire/generated/76-share-group-heartbeat.ts'
import { SHARE_FEATURE } from '../../cluster/controller/feature-levels.ts'
import { shareFailure } from '../../groups/coordinator/groups/share/heartbeats.ts'
import { defineShardApi } from './define-api.ts'
import { validateGroupCall } from './group-calls.ts'
import { isTopicAllowed, topicDenied } from './permissions.ts'

export const shareGroupHeartbeat = defineShardApi(shareGroupHeartbeatCodec, async (request, context) => {
  const rejected = validateGroupCall(context, SHARE_FEATURE, Operation.Read, request.groupId)
  if (rejected !== null) return shareFailure(rejected)
  if (request.subscribedTopicNames?.some((name) => !isTopicAllowed(context, Operation.Describe, name)))
    return shareFailure(topicDenied)
  const { response, error } = await context.groups.send(shareGroupHeartbeatCodec, request.groupId, request)
  return response ?? shareFailure({ code: error, message: null })
})
