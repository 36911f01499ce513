// UnregisterBroker (key 64), version 0: the cluster forgets a broker that will not come back. Runs on the control thread.
import { Operation } from '../security/authorizer.ts'
import { type UnregisterBrokerResponse, unregisterBrokerCodec } from '../wire/generated/64-unregister-broker.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

export const unregisterBroker = defineControlApi(
  unregisterBrokerCodec,
  async (request, context): Promise<UnregisterBrokerResponse> => {
    const isAllowed = isClusterAllowed(context, Operation.Alter)
    const { refusal } = isAllowed ? await context.submit('unregister-broker', request) : { refusal: clusterDenied }
    return { throttleTimeMs: 0, ...errorFields(refusal) }
  },
)
