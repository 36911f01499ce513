// BrokerRegistration (key 62), versions 0-4: a broker joins the cluster. Runs on the control thread.
//
//   v2  log directories     v3  the epoch of the last registration, if the last stop lost nothing
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { type BrokerRegistrationResponse, brokerRegistrationCodec } from '../wire/generated/62-broker-registration.ts'
import { defineControlApi } from './define-api.ts'
import { isClusterAllowed } from './permissions.ts'

const PREVIOUS_EPOCH_VERSION = 3
const NO_EPOCH = -1

export const brokerRegistration = defineControlApi(
  brokerRegistrationCodec,
  async ({ listeners, ...request }, context): Promise<BrokerRegistrationResponse> => {
    const refused = (errorCode: ErrorCode) => ({ throttleTimeMs: 0, errorCode, brokerEpoch: NO_EPOCH })
    if (!isClusterAllowed(context, Operation.ClusterAction)) return refused(ErrorCode.ClusterAuthorizationFailed)
    const previousBrokerEpoch = context.apiVersion < PREVIOUS_EPOCH_VERSION ? null : request.previousBrokerEpoch
    const answer = await context.submit('register-broker', { ...request, endPoints: listeners, previousBrokerEpoch })
    if (answer.refusal !== null) return refused(answer.refusal.error)
    return { throttleTimeMs: 0, errorCode: ErrorCode.None, brokerEpoch: answer.brokerEpoch }
  },
)
