// AlterPartition (key 56), versions 2-3: a partition's leader proposes a new ISR (KIP-497). Runs on the control thread.
//
//   v3  the broker epoch of each replica

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import { type AlterPartitionRequest, alterPartitionCodec } from '../../base/wire/generated/56-alter-partition.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { defineControlApi } from './define-api.ts'

const BROKER_EPOCHS_VERSION = 3

export const alterPartition = defineControlApi(
  alterPartitionCodec,
  async (request, context) => {
    if (context.apiVersion < BROKER_EPOCHS_VERSION) addEpochs(request)
    const result = await context.submit('alter-partition', request)
    if (result.error !== null) return errorResponse(result.error)
    return { errorCode: ErrorCode.None, topics: result.topics }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

function errorResponse({ code }: ApiError) {
  return { errorCode: code, topics: [] }
}

function addEpochs({ topics }: AlterPartitionRequest): void {
  for (const { partitions } of topics) {
    for (const partition of partitions) {
      partition.newIsrWithEpochs = partition.newIsr.map((brokerId) => ({ brokerId, brokerEpoch: NO_EPOCH }))
    }
  }
}
