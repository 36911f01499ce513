// OffsetDelete (key 47), version 0: deletes committed offsets. Runs on the connection's shard, which rejects unknown
// partitions and sends the rest to the group coordinator.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { offsetDeleteCodec } from '../../base/wire/generated/47-offset-delete.ts'
import { defineShardApi } from './define-api.ts'
import { callGroupCoordinator } from './group-calls.ts'
import { validatePartitions, withoutInvalid } from './group-topics.ts'

export const offsetDelete = defineShardApi(offsetDeleteCodec, async (request, context) => {
  const localErrors = validatePartitions(request.topics, context, false)
  const topics = withoutInvalid(request.topics, localErrors)
  // The request is sent even if no topic is left, because only the coordinator knows whether the group exists.
  const validRequest = { ...request, topics }
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Delete,
    offsetDeleteCodec,
    request.groupId,
    validRequest,
  )
  if (response === null) return { errorCode: error, topics: [] }
  if (response.errorCode !== ErrorCode.None) return response
  const errors = response.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  let next = 0
  return {
    errorCode: ErrorCode.None,
    topics: request.topics.map(({ name, partitions }, topic) => ({
      name,
      partitions: partitions.map(({ partitionIndex }, i) => {
        const localError = localErrors[topic]![i]!
        return { partitionIndex, errorCode: localError === ErrorCode.None ? errors[next++]! : localError }
      }),
    })),
  }
})
