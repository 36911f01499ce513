// AlterPartition (key 56), versions 2-3: a partition's leader tells the controller who is in sync. Runs on the control thread.
//
//   v3  the broker epoch of each replica
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import {
  type AlterPartitionRequest,
  type AlterPartitionResponse,
  alterPartitionCodec,
} from '../wire/generated/56-alter-partition.ts'
import { defineControlApi } from './define-api.ts'
import { isClusterAllowed } from './permissions.ts'

const BROKER_EPOCHS_VERSION = 3
const ANY_EPOCH = -1

export const alterPartition = defineControlApi(
  alterPartitionCodec,
  async (request, context): Promise<AlterPartitionResponse> => {
    const refused = (errorCode: ErrorCode) => ({ throttleTimeMs: 0, errorCode, topics: [] })
    if (!isClusterAllowed(context, Operation.ClusterAction)) return refused(ErrorCode.ClusterAuthorizationFailed)
    if (context.apiVersion < BROKER_EPOCHS_VERSION) addEpochs(request)
    const answer = await context.submit('alter-partition', request)
    if (answer.refusal !== null) return refused(answer.refusal.error)
    return { throttleTimeMs: 0, errorCode: ErrorCode.None, topics: answer.topics }
  },
)

function addEpochs({ topics }: AlterPartitionRequest): void {
  for (const { partitions } of topics) {
    for (const partition of partitions) {
      partition.newIsrWithEpochs = partition.newIsr.map((brokerId) => ({ brokerId, brokerEpoch: ANY_EPOCH }))
    }
  }
}
