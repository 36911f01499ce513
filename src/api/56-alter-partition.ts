// AlterPartition (key 56), versions 2-3: a partition's leader tells the controller who is in sync. Runs on the control thread.
//
//   v3  the broker epoch of each replica

import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { type AlterPartitionRequest, alterPartitionCodec } from '../wire/generated/56-alter-partition.ts'
import { defineControlApi } from './define-api.ts'

const BROKER_EPOCHS_VERSION = 3
const ANY_EPOCH = -1

export const alterPartition = defineControlApi(
  alterPartitionCodec,
  async (request, context) => {
    if (context.apiVersion < BROKER_EPOCHS_VERSION) addEpochs(request)
    const answer = await context.submit('alter-partition', request)
    if (answer.refusal !== null) return errorResponse(answer.refusal)
    return { errorCode: ErrorCode.None, topics: answer.topics }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

function errorResponse({ error }: ApiError) {
  return { errorCode: error, topics: [] }
}

function addEpochs({ topics }: AlterPartitionRequest): void {
  for (const { partitions } of topics) {
    for (const partition of partitions) {
      partition.newIsrWithEpochs = partition.newIsr.map((brokerId) => ({ brokerId, brokerEpoch: ANY_EPOCH }))
    }
  }
}
