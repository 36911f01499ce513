// BrokerRegistration (key 62), versions 0-4: a broker joins the cluster. Runs on the control thread.
//
//   v2  log directories     v3  the epoch of the last registration, if the last stop lost nothing

import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { brokerRegistrationCodec } from '../wire/generated/62-broker-registration.ts'
import { defineControlApi } from './define-api.ts'

const PREVIOUS_EPOCH_VERSION = 3
const NO_EPOCH = -1

export const brokerRegistration = defineControlApi(
  brokerRegistrationCodec,
  async ({ listeners, ...request }, context) => {
    const previousBrokerEpoch = context.apiVersion < PREVIOUS_EPOCH_VERSION ? null : request.previousBrokerEpoch
    const answer = await context.submit('register-broker', { ...request, endPoints: listeners, previousBrokerEpoch })
    if (answer.refusal !== null) return errorResponse(answer.refusal)
    return { errorCode: ErrorCode.None, brokerEpoch: answer.brokerEpoch }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

function errorResponse({ error }: ApiError) {
  return { errorCode: error, brokerEpoch: NO_EPOCH }
}
