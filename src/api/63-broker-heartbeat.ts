// BrokerHeartbeat (key 63), versions 0-2: a broker lives, and says what it wants. Runs on the control thread.
//
//   v1  log directories that have failed     v2  log directories that take no new partitions
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { type BrokerHeartbeatResponse, brokerHeartbeatCodec } from '../wire/generated/63-broker-heartbeat.ts'
import { defineControlApi } from './define-api.ts'
import { isClusterAllowed } from './permissions.ts'

export const brokerHeartbeat = defineControlApi(
  brokerHeartbeatCodec,
  async (request, context): Promise<BrokerHeartbeatResponse> => {
    const refused = (errorCode: ErrorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      isCaughtUp: false,
      isFenced: true,
      shouldShutDown: false,
    })
    if (!isClusterAllowed(context, Operation.ClusterAction)) return refused(ErrorCode.ClusterAuthorizationFailed)
    const answer = await context.submit('heartbeat', request)
    if (answer.refusal !== null) return refused(answer.refusal.error)
    const { isCaughtUp, isFenced, shouldShutDown } = answer
    return { throttleTimeMs: 0, errorCode: ErrorCode.None, isCaughtUp, isFenced, shouldShutDown }
  },
)
