// LeaveGroup (key 13), versions 0-5: removes members from a group. Runs on the connection's shard, which calls the
// group coordinator.
//
//   v3  several members, static ones by their instance id   v5  reason
import { Operation } from '../../base/model/acl.ts'
import { leaveGroupCodec } from '../../base/wire/generated/13-leave-group.ts'
import { defineShardApi } from './define-api.ts'
import { callGroupCoordinator } from './group-calls.ts'

export const leaveGroup = defineShardApi(leaveGroupCodec, async (request, context) => {
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Read,
    leaveGroupCodec,
    request.groupId,
    request,
  )
  return response ?? { errorCode: error, members: [] }
})
