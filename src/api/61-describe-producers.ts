// DescribeProducers (key 61), version 0: the idempotent producers that partitions remember, how far each is, and its open
// transaction. Runs on the
// control thread, which asks the shards. A partition that is named again is answered once, or a small request could ask for an
// endless answer.
import type { ApiError } from '../controller/commands.ts'
import { topicNameRefusal } from '../controller/topic-names.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { type DescribeProducersRequest, describeProducersCodec } from '../wire/generated/61-describe-producers.ts'
import { type ControlContext, defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'
import { isTopicAllowed, topicDenied } from './permissions.ts'

export const describeProducers = defineControlApi(describeProducersCodec, async (request, context) => {
  const asked = [...partitionsOf(request)]
  const names = asked.flatMap(([topic, partitions]) => Array.from(partitions, (partition) => ({ topic, partition })))
  const producers = await context.activeProducers(names)
  let next = 0
  return {
    topics: asked.map(([name, partitions]) => ({
      name,
      partitions: Array.from(partitions, (partitionIndex) => {
        const refusal = partitionRefusal(name, partitionIndex, context)
        const found = producers[next++]!
        return {
          partitionIndex,
          ...errorFields(refusal),
          activeProducers: refusal === null ? [...found] : [],
        }
      }),
    })),
  }
})

function partitionsOf({ topics }: DescribeProducersRequest): Map<string, Set<number>> {
  const asked = new Map(topics.map(({ name }) => [name, new Set<number>()]))
  for (const { name, partitionIndexes } of topics) for (const index of partitionIndexes) asked.get(name)!.add(index)
  return asked
}

function partitionRefusal(name: string, partition: number, context: ControlContext): ApiError | null {
  const invalid = topicNameRefusal(name)
  if (invalid !== null) return { error: ErrorCode.InvalidTopicException, message: invalid }
  if (!isTopicAllowed(context, Operation.Read, name)) return topicDenied
  if (context.image.topics.byName(name)?.partitions[partition] !== undefined) return null
  const message = 'This server does not host this topic-partition.'
  return { error: ErrorCode.UnknownTopicOrPartition, message }
}
