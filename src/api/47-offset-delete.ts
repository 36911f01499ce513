// OffsetDelete (key 47), version 0: takes committed positions away. Runs on the shard of the connection, which refuses
// partitions that do not exist and asks the group's coordinator for the rest.
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { offsetDeleteCodec } from '../wire/generated/47-offset-delete.ts'
import { defineShardApi } from './define-api.ts'
import { askGroup } from './group-calls.ts'
import { refusalsOf, withoutRefused } from './group-topics.ts'

export const offsetDelete = defineShardApi(offsetDeleteCodec, async (request, context) => {
  const refusals = refusalsOf(request.topics, context, false)
  const topics = withoutRefused(request.topics, refusals)
  // Also without a topic: whether the group is there is for its coordinator to say.
  const asked = { ...request, topics }
  const { response, error } = await askGroup(context, Operation.Delete, offsetDeleteCodec, request.groupId, asked)
  if (response === null) return { errorCode: error, topics: [] }
  if (response.errorCode !== ErrorCode.None) return response
  const errors = response.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  let next = 0
  return {
    errorCode: ErrorCode.None,
    topics: request.topics.map(({ name, partitions }, topic) => ({
      name,
      partitions: partitions.map(({ partitionIndex }, i) => {
        const refusal = refusals[topic]![i]!
        return { partitionIndex, errorCode: refusal === ErrorCode.None ? errors[next++]! : refusal }
      }),
    })),
  }
})
