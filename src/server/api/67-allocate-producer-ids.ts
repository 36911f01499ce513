// AllocateProducerIds (key 67), version 0: a broker gets a block of producer ids (KIP-730). Runs on the control thread.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { allocateProducerIdsCodec } from '../../base/wire/generated/67-allocate-producer-ids.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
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
