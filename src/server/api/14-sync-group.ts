// SyncGroup (key 14), versions 0-5: the group leader sends the assignment, and each member gets its part. Runs on the
// connection's shard, which calls the group coordinator. The response waits for the leader's request.
//
//   v3  static members   v5  protocol type and name
import { Operation } from '../../base/model/acl.ts'
import { syncGroupCodec } from '../../base/wire/generated/14-sync-group.ts'
import { defineShardApi } from './define-api.ts'
import { callGroupCoordinator } from './group-calls.ts'

export const syncGroup = defineShardApi(syncGroupCodec, async (request, context) => {
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Read,
    syncGroupCodec,
    request.groupId,
    request,
  )
  if (response !== null) return response
  return { errorCode: error, protocolType: null, protocolName: null, assignment: new Uint8Array(0) }
})
