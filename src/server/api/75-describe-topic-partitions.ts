// DescribeTopicPartitions (key 75), version 0: topic metadata with ELR, in pages of a limited number of partitions
// (KIP-966). Runs on the connection's shard, from its image. It never creates a topic.

import { OPERATIONS_OMITTED, Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { isListedAsInternal } from '../../base/model/internal-topics.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import {
  type Cursor,
  type DescribedTopic,
  type DescribeTopicPartitionsRequest,
  describeTopicPartitionsCodec,
} from '../../base/wire/generated/75-describe-topic-partitions.ts'
import { validateTopicName } from '../../cluster/controller/topic-names.ts'
import { partitionOf, type TopicView } from '../../cluster/metadata/topics.ts'
import { authorizedOperations } from './authorized-operations.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { describePartition } from './partition-states.ts'
import { isTopicAllowed, silently } from './permissions.ts'

/** The default of Kafka's max.request.partition.size.limit. */
const PARTITIONS_MAX = 2000

export const describeTopicPartitions = defineShardApi(describeTopicPartitionsCodec, (request, context) => {
  const names = namesFrom(request, context)
  if (!isCursorOf(names, request)) {
    const topics = request.topics.map(({ name }) => withoutPartitions(name, ErrorCode.InvalidRequest))
    return { topics, nextCursor: null }
  }
  return page(names, request, context)
})

/** Returns the sorted names from the cursor on. An empty request selects all topics that the caller may describe. */
function namesFrom({ topics, cursor }: DescribeTopicPartitionsRequest, context: ShardContext): string[] {
  const all = context.image.topics
  const isForAll = topics.length === 0
  const requested = isForAll ? [...all.all()].filter((topic) => all.isShown(topic)) : topics
  const names = new Set<string>()
  for (const { name } of requested) {
    const isAhead = cursor === null || name >= cursor.topicName
    if (isAhead && (!isForAll || isTopicAllowed(silently(context), Operation.Describe, name))) names.add(name)
  }
  return [...names].sort()
}

/** In a request for all topics, the cursor may name a topic that has been deleted since the last page. */
function isCursorOf([first]: readonly string[], { topics, cursor }: DescribeTopicPartitionsRequest): boolean {
  if (cursor === null) return true
  return cursor.partitionIndex >= 0 && (topics.length === 0 || first === cursor.topicName)
}

function page(
  names: readonly string[],
  { responsePartitionLimit, cursor }: DescribeTopicPartitionsRequest,
  context: ShardContext,
): { topics: DescribedTopic[]; nextCursor: Cursor | null } {
  let left = Math.max(1, Math.min(responsePartitionLimit, PARTITIONS_MAX))
  const topics: DescribedTopic[] = []
  for (const name of names) {
    if (left === 0) return { topics, nextCursor: { topicName: name, partitionIndex: 0 } }
    if (!isTopicAllowed(context, Operation.Describe, name)) {
      // The response must not reveal whether the topic exists.
      topics.push({ ...withoutPartitions(name, ErrorCode.TopicAuthorizationFailed), isInternal: false })
      continue
    }
    const topic = context.image.topics.shownByName(name)
    if (topic === undefined) {
      const isInvalid = validateTopicName(name) !== null
      const error = isInvalid ? ErrorCode.InvalidTopicException : ErrorCode.UnknownTopicOrPartition
      const topicAuthorizedOperations = authorizedOperations(context, ResourceType.Topic, name)
      topics.push({ ...withoutPartitions(name, error), topicAuthorizedOperations })
      continue
    }
    const described = describe(topic, name === cursor?.topicName ? cursor.partitionIndex : 0, left, context)
    topics.push(described)
    left -= described.partitions.length
    const count = context.image.topics.partitionCountOf(topic)
    const next = (described.partitions.at(-1)?.partitionIndex ?? count) + 1
    if (next < count) return { topics, nextCursor: { topicName: name, partitionIndex: next } }
  }
  return { topics, nextCursor: null }
}

function describe(topic: TopicView, first: number, countMax: number, context: ShardContext): DescribedTopic {
  const end = Math.min(first + countMax, context.image.topics.partitionCountOf(topic))
  const images = Array.from({ length: Math.max(0, end - first) }, (_, i) => partitionOf(topic, first + i)!)
  return {
    ...withoutPartitions(topic.name, ErrorCode.None),
    topicId: topic.topicId,
    partitions: images.map((state, i) => ({
      ...describePartition(state, context),
      partitionIndex: first + i,
      eligibleLeaderReplicas: [...state.eligibleLeaderReplicas],
      lastKnownElr: [...state.lastKnownElr],
    })),
    topicAuthorizedOperations: authorizedOperations(context, ResourceType.Topic, topic.name),
  }
}

function withoutPartitions(name: string, errorCode: ErrorCode): DescribedTopic {
  return {
    errorCode,
    name,
    topicId: ZERO_UUID,
    isInternal: isListedAsInternal(name),
    partitions: [],
    topicAuthorizedOperations: OPERATIONS_OMITTED,
  }
}
