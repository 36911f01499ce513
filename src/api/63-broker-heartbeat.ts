// BrokerHeartbeat (key 63), versions 0-2: a broker lives, and says what it wants. Runs on the control thread.
//
//   v1  log directories that have failed     v2  log directories that take no new partitions

import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { brokerHeartbeatCodec } from '../wire/generated/63-broker-heartbeat.ts'
import { defineControlApi } from './define-api.ts'

export const brokerHeartbeat = defineControlApi(
  brokerHeartbeatCodec,
  async (request, context) => {
    const answer = await context.submit('heartbeat', request)
    if (answer.refusal !== null) return errorResponse(answer.refusal)
    const { isCaughtUp, isFenced, shouldShutDown } = answer
    return { errorCode: ErrorCode.None, isCaughtUp, isFenced, shouldShutDown }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

function errorResponse({ error }: ApiError) {
  return { errorCode: error, isCaughtUp: false, isFenced: true, shouldShutDown: false }
}
