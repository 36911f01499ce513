// Validates the partitions in requests about a group's offsets. Those that do not exist, or that the caller may not
// read, are rejected before the coordinator is called. Pure.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import { partitionOf } from '../../cluster/metadata/topics.ts'
import type { RequestContext } from './define-api.ts'
import { isTopicAllowed } from './permissions.ts'

interface RequestedTopic {
  readonly name: string
  readonly topicId?: Uuid
  readonly partitions: readonly { readonly partitionIndex: number }[]
}

/** Returns the error of each partition of each topic, or ErrorCode.None. */
export function validatePartitions(
  topics: readonly RequestedTopic[],
  context: RequestContext,
  byId: boolean,
): ErrorCode[][] {
  return topics.map(({ name, topicId, partitions }) => {
    const { topics } = context.image
    const topic = byId ? topics.byId(topicId!) : topics.byName(name)
    const isUnknownId = byId && topic === undefined
    if (!isUnknownId && !isTopicAllowed(context, Operation.Read, topic?.name ?? name)) {
      return partitions.map(() => ErrorCode.TopicAuthorizationFailed)
    }
    const unknown = isUnknownId ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition
    return partitions.map(({ partitionIndex }) =>
      partitionOf(topic, partitionIndex) === undefined ? unknown : ErrorCode.None,
    )
  })
}

/** Leaves out the partitions that have an error, and topics without any other. */
export function withoutInvalid<Partition, Topic extends { readonly partitions: Partition[] }>(
  topics: readonly Topic[],
  errors: readonly (readonly ErrorCode[])[],
): Topic[] {
  return topics
    .map((topic, index) => ({
      ...topic,
      partitions: topic.partitions.filter((_, i) => errors[index]![i] === ErrorCode.None),
    }))
    .filter(({ partitions }) => partitions.length > 0)
}
