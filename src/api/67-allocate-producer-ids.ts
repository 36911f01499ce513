// AllocateProducerIds (key 67), version 0: a broker gets a block of producer ids to hand out. Runs on the control thread.
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import {
  type AllocateProducerIdsResponse,
  allocateProducerIdsCodec,
} from '../wire/generated/67-allocate-producer-ids.ts'
import { defineControlApi } from './define-api.ts'
import { isClusterAllowed } from './permissions.ts'

export const allocateProducerIds = defineControlApi(
  allocateProducerIdsCodec,
  async (request, context): Promise<AllocateProducerIdsResponse> => {
    const refused = (errorCode: ErrorCode) => ({ throttleTimeMs: 0, errorCode, producerIdStart: 0, producerIdLen: 0 })
    if (!isClusterAllowed(context, Operation.ClusterAction)) return refused(ErrorCode.ClusterAuthorizationFailed)
    const answer = await context.submit('allocate-producer-ids', request)
    if (answer.refusal !== null) return refused(answer.refusal.error)
    const { first, count } = answer
    return { throttleTimeMs: 0, errorCode: ErrorCode.None, producerIdStart: first, producerIdLen: count }
  },
)
