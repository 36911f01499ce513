// DescribeProducers (key 61), version 0: the producer state of partitions, including open transactions (KIP-664). Runs
// on the control thread, which queries the shards. Duplicate partitions are dropped, or a small request could demand a
// huge response.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import {
  type DescribeProducersRequest,
  describeProducersCodec,
} from '../../base/wire/generated/61-describe-producers.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { validateTopicName } from '../../cluster/controller/topic-names.ts'
import { partitionOf } from '../../cluster/metadata/topics.ts'
import { type ControlContext, defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'
import { isTopicAllowed, topicDenied } from './permissions.ts'
import { servePrivateCall } from './private-calls.ts'

export const describeProducers = defineControlApi(describeProducersCodec, async (request, context) => {
  if (request.call !== undefined) return { topics: [], callResult: await servePrivateCall(request.call, context) }
  const requested = Array.from(partitionsOf(request), ([topic, indexes]) => ({
    topic,
    partitions: Array.from(indexes, (partition) => ({ partition, error: validate(topic, partition, context) })),
  }))
  const valid = requested.flatMap(({ topic, partitions }) =>
    partitions.flatMap(({ partition, error }) => (error === null ? { topic, partition } : [])),
  )
  const producers = await context.activeProducers(valid)
  let next = 0
  return {
    topics: requested.map(({ topic, partitions }) => ({
      name: topic,
      partitions: partitions.map(({ partition, error }) => ({
        partitionIndex: partition,
        ...errorFields(error),
        activeProducers: error === null ? [...producers[next++]!] : [],
      })),
    })),
  }
})

function partitionsOf({ topics }: DescribeProducersRequest): Map<string, Set<number>> {
  const requested = new Map(topics.map(({ name }) => [name, new Set<number>()]))
  for (const { name, partitionIndexes } of topics) for (const index of partitionIndexes) requested.get(name)!.add(index)
  return requested
}

function validate(name: string, partition: number, context: ControlContext): ApiError | null {
  const invalid = validateTopicName(name)
  if (invalid !== null) return { code: ErrorCode.InvalidTopicException, message: invalid }
  if (!isTopicAllowed(context, Operation.Read, name)) return topicDenied
  const found = partitionOf(context.image.topics.byName(name), partition)
  if (found?.replicas.includes(context.nodeId)) return null
  const message = 'This server does not host this topic-partition.'
  return { code: found === undefined ? ErrorCode.UnknownTopicOrPartition : ErrorCode.NotLeaderOrFollower, message }
}
