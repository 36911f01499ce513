// AllocateProducerIds (key 67), version 0: a broker gets a block of producer ids (KIP-730). Runs on the control thread.

import type { ApiError } from '../controller/commands.ts'
import { Operation } from '../model/acl.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { allocateProducerIdsCodec } from '../wire/generated/67-allocate-producer-ids.ts'
import { defineControlApi } from './define-api.ts'

export const allocateProducerIds = defineControlApi(
  allocateProducerIdsCodec,
  async (request, context) => {
    const result = await context.submit('allocate-producer-ids', request)
    if (result.error !== null) return errorResponse(result.error)
    const { first, count } = result
    return { errorCode: ErrorCode.None, producerIdStart: first, producerIdLen: count }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

function errorResponse({ code }: ApiError) {
  return { errorCode: code, producerIdStart: 0, producerIdLen: 0 }
}
