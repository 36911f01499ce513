// BrokerHeartbeat (key 63), versions 0-2: renews a broker's session, and carries its wish to be fenced or to shut down
// (KIP-631). Runs on the control thread.
//
//   v1  offline log directories     v2  cordoned log directories

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { brokerHeartbeatCodec } from '../../base/wire/generated/63-broker-heartbeat.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { defineControlApi } from './define-api.ts'

export const brokerHeartbeat = defineControlApi(
  brokerHeartbeatCodec,
  async (request, context) => {
    const result = await context.submit('heartbeat', request)
    if (result.error !== null) return errorResponse(result.error)
    const hasLoad = context.balancer()?.onHeartbeat(request)
    const { isCaughtUp, isFenced, shouldShutDown, leaseResponses } = result
    return {
      errorCode: ErrorCode.None,
      isCaughtUp,
      isFenced,
      shouldShutDown,
      ...(leaseResponses && { leaseResponses }),
      ...(hasLoad && { hasLoad }),
    }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

function errorResponse({ code }: ApiError) {
  return { errorCode: code, isCaughtUp: false, isFenced: true, shouldShutDown: false }
}
