// BrokerHeartbeat (key 63), versions 0-2: renews a broker's session, and carries its wish to be fenced or to shut down
// (KIP-631). Runs on the control thread.
//
//   v1  offline log directories     v2  cordoned log directories

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { brokerHeartbeatCodec, type LeaseResponse } from '../../base/wire/generated/63-broker-heartbeat.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { majoritySilenceMs } from '../../cluster/raft/machine/quorum-description.ts'
import { type ControlContext, defineControlApi } from './define-api.ts'

export const brokerHeartbeat = defineControlApi(
  brokerHeartbeatCodec,
  async (request, context) => {
    const result = await context.submit('heartbeat', { ...request, controllerWallMs: context.wallMs() })
    if (result.error !== null) return errorResponse(result.error)
    const hasLoad = context.balancer()?.onHeartbeat(request)
    const { isCaughtUp, isFenced, shouldShutDown, leaseResponses, brokenLinks, waitingLeaders, time } = result
    return {
      errorCode: ErrorCode.None,
      isCaughtUp,
      isFenced,
      shouldShutDown,
      ...(leaseResponses && { leaseResponses: leaseResponses.map((each) => shortened(each, context)) }),
      ...(brokenLinks && { brokenLinks }),
      ...(waitingLeaders && { waitingLeaders }),
      ...time,
      ...(hasLoad && { hasLoad }),
    }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

/**
 * This node may have been replaced ever since it last heard of a majority of the voters. The next controller begins the
 * broker's session no earlier than that.
 */
function shortened(lease: LeaseResponse, context: ControlContext): LeaseResponse {
  const silentMs = Math.ceil(majoritySilenceMs(context.quorum(), context.wallMs()))
  return { ...lease, durationMs: Math.max(0, (lease.durationMs ?? 0) - silentMs) }
}

function errorResponse({ code }: ApiError) {
  return { errorCode: code, isCaughtUp: false, isFenced: true, shouldShutDown: false }
}
