// BrokerRegistration (key 62), versions 0-4: a broker joins the cluster (KIP-631). Runs on the control thread.
//
//   v2  log directories     v3  the previous broker epoch, if the last shutdown lost no data

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import { brokerRegistrationCodec } from '../../base/wire/generated/62-broker-registration.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { defineControlApi } from './define-api.ts'

const PREVIOUS_EPOCH_VERSION = 3

export const brokerRegistration = defineControlApi(
  brokerRegistrationCodec,
  async ({ listeners, ...request }, context) => {
    const previousBrokerEpoch = context.apiVersion < PREVIOUS_EPOCH_VERSION ? null : request.previousBrokerEpoch
    const result = await context.submit('register-broker', { ...request, endPoints: listeners, previousBrokerEpoch })
    // The response has no message, and a retry does not help a broker whose software is refused.
    if (result.error?.code === ErrorCode.UnsupportedVersion)
      context.warnOnce(`broker ${request.brokerId} cannot register: ${result.error.message}`)
    if (result.error !== null) return errorResponse(result.error)
    return { errorCode: ErrorCode.None, brokerEpoch: result.brokerEpoch }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

function errorResponse({ code }: ApiError) {
  return { errorCode: code, brokerEpoch: NO_EPOCH }
}
