// Heartbeat (key 12), versions 0-4: keeps a member's session alive. Runs on the connection's shard, which calls the
// group coordinator.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { heartbeatCodec } from '../../base/wire/generated/12-heartbeat.ts'
import { HANG_UP } from '../../groups/coordinator/groups/contract.ts'
import { defineShardApi } from './define-api.ts'
import { callGroupCoordinator } from './group-calls.ts'

export const heartbeat = defineShardApi(heartbeatCodec, async (request, context) => {
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Read,
    heartbeatCodec,
    request.groupId,
    request,
  )
  if (response?.errorCode === HANG_UP) context.hangUp()
  if (response !== null) return response
  // No session expires while the coordinator is loading, so as in Kafka the member gets no error.
  const isLoading = error === ErrorCode.CoordinatorLoadInProgress
  return { errorCode: isLoading ? ErrorCode.None : error }
})
