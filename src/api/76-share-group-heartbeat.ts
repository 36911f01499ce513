// ShareGroupHeartbeat (key 76), version 1: joins, keeps and leaves a share group (KIP-932). Runs on the connection's shard, which calls
// the group coordinator.
import { SHARE_FEATURE } from '../controller/features.ts'
import { shareFailure } from '../coordinator/groups/share/heartbeats.ts'
import { Operation } from '../model/acl.ts'
import { shareGroupHeartbeatCodec } from '../wire/generated/76-share-group-heartbeat.ts'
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
