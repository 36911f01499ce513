// Heartbeat (key 12), versions 0-4: a member is alive. Runs on the shard of the connection, which asks the group's
// coordinator.

import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { heartbeatCodec } from '../wire/generated/12-heartbeat.ts'
import { defineShardApi } from './define-api.ts'
import { askGroup } from './group-calls.ts'

export const heartbeat = defineShardApi(heartbeatCodec, async (request, context) => {
  const { response, error } = await askGroup(context, Operation.Read, heartbeatCodec, request.groupId, request)
  if (response !== null) return response
  // While the group is loaded no session of its members ends: as in Kafka, a member need not know.
  const isLoading = error === ErrorCode.CoordinatorLoadInProgress
  return { errorCode: isLoading ? ErrorCode.None : error }
})
