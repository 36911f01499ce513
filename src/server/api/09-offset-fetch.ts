// OffsetFetch (key 9), versions 1-10: a group's committed offsets. Runs on the connection's shard, which calls each
// group's coordinator. Duplicate groups are dropped, or a small request could demand a huge response.
//
//   v2  all topics, and an error of the whole group   v8  several groups   v10  topic ids

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { OFFSET_FETCH_TOPIC_IDS_FROM } from '../../base/model/protocol-values.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { Unthrottled } from '../../base/wire/codec.ts'
import {
  type OffsetFetchRequest,
  type OffsetFetchRequestGroup,
  type OffsetFetchResponse,
  type OffsetFetchResponseGroup,
  offsetFetchCodec,
} from '../../base/wire/generated/09-offset-fetch.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { callGroupCoordinator } from './group-calls.ts'
import { isTopicAllowed, silently, withNodeRights } from './permissions.ts'

/** From this version on, the response has an error code for the whole group. */
const GROUP_ERROR_VERSION = 2
const SEVERAL_GROUPS_VERSION = 8
const NONE = -1

export const offsetFetch = defineShardApi(offsetFetchCodec, async (request, given) => {
  const context = withNodeRights(given)
  if (context.apiVersion < SEVERAL_GROUPS_VERSION) return fetchOne(request, context)
  const byId = new Map(request.groups.map((group) => [group.groupId, group]))
  const groups = await callForEach([...byId.values()], (group) => fetchGroup(group, request, context))
  return { topics: [], errorCode: ErrorCode.None, groups }
})

async function fetchOne(request: OffsetFetchRequest, context: ShardContext): Promise<Unthrottled<OffsetFetchResponse>> {
  const localErrors = request.topics?.map((topic) => validateTopic(topic, context)) ?? null
  const validRequest = { ...request, topics: validTopics(request.topics, localErrors) }
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Describe,
    offsetFetchCodec,
    request.groupId,
    validRequest,
  )
  if (response !== null) {
    if (response.errorCode !== ErrorCode.None) return response
    return { ...response, topics: inOrder(request.topics, localErrors, response.topics, context) }
  }
  const topics = context.apiVersion < GROUP_ERROR_VERSION ? (request.topics ?? []) : []
  return {
    topics: topics.map(({ name, partitionIndexes }) => ({ name, partitions: noOffsets(partitionIndexes, error) })),
    errorCode: error,
    groups: [],
  }
}

async function fetchGroup(
  group: OffsetFetchRequestGroup,
  request: OffsetFetchRequest,
  context: ShardContext,
): Promise<OffsetFetchResponseGroup> {
  const { groupId, topics } = group
  const localErrors = topics?.map((topic) => validateTopic(topic, context)) ?? null
  const validRequest = { ...request, groups: [{ ...group, topics: validTopics(topics, localErrors) }] }
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Describe,
    offsetFetchCodec,
    groupId,
    validRequest,
  )
  const result = response?.groups[0] ?? { groupId, topics: [], errorCode: error! }
  if (result.errorCode !== ErrorCode.None) return result
  return { ...result, topics: inOrder(topics, localErrors, result.topics, context) }
}

interface NamedTopic {
  readonly name: string
  readonly topicId?: Uuid
}

interface RequestedTopic extends NamedTopic {
  readonly partitionIndexes: readonly number[]
}

/** Returns the error that keeps a topic's offsets from the caller, or ErrorCode.None. */
function validateTopic({ name, topicId }: NamedTopic, context: ShardContext): ErrorCode {
  const known = context.apiVersion < OFFSET_FETCH_TOPIC_IDS_FROM ? name : context.image.topics.byId(topicId!)?.name
  if (known === undefined) return ErrorCode.UnknownTopicId
  return isTopicAllowed(context, Operation.Describe, known) ? ErrorCode.None : ErrorCode.TopicAuthorizationFailed
}

/** Null stands for all topics. */
function validTopics<Topic>(topics: readonly Topic[] | null, localErrors: readonly ErrorCode[] | null): Topic[] | null {
  return topics?.filter((_, i) => localErrors![i] === ErrorCode.None) ?? null
}

/**
 * Merges the local errors and the coordinator's results in request order. A request for all topics leaves out
 * unauthorized ones.
 */
function inOrder<Result extends NamedTopic>(
  requested: readonly RequestedTopic[] | null,
  localErrors: readonly ErrorCode[] | null,
  results: readonly Result[],
  context: ShardContext,
): Result[] {
  if (requested === null) {
    return results.filter(
      (topic) => validateTopic(topic, { ...context, ...silently(context) }) !== ErrorCode.TopicAuthorizationFailed,
    )
  }
  let next = 0
  return requested.map(({ partitionIndexes, ...topic }, i) => {
    const localError = localErrors![i]!
    if (localError === ErrorCode.None) return results[next++]!
    return { ...topic, partitions: noOffsets(partitionIndexes, localError) } as NamedTopic as Result
  })
}

function noOffsets(partitionIndexes: readonly number[], errorCode: ErrorCode) {
  return partitionIndexes.map((partitionIndex) => ({
    partitionIndex,
    committedOffset: NONE,
    committedLeaderEpoch: NONE,
    metadata: '',
    errorCode,
  }))
}
