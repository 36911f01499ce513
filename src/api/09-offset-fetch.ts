// OffsetFetch (key 9), versions 1-10: a group's committed positions. Runs on the shard of the connection, which asks the
// coordinator of each group. A group asked for again is answered once, or a small request could ask for an endless answer.
//
//   v2  all topics, and an error of the whole group   v8  several groups   v10  topic ids
import { ErrorCode } from '../model/error-codes.ts'
import type { Uuid } from '../model/uuid.ts'
import { Operation } from '../security/authorizer.ts'
import type { Unthrottled } from '../wire/codec.ts'
import {
  type OffsetFetchRequest,
  type OffsetFetchRequestGroup,
  type OffsetFetchResponse,
  type OffsetFetchResponseGroup,
  offsetFetchCodec,
} from '../wire/generated/09-offset-fetch.ts'
import { askForEach } from './coordinator-calls.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { askGroup } from './group-calls.ts'
import { isTopicAllowed } from './permissions.ts'

/** From here on a group has an error of its own. */
const GROUP_ERROR_VERSION = 2
const SEVERAL_GROUPS_VERSION = 8
const TOPIC_ID_VERSION = 10
const NONE = -1

export const offsetFetch = defineShardApi(offsetFetchCodec, async (request, context) => {
  if (context.apiVersion < SEVERAL_GROUPS_VERSION) return fetchOne(request, context)
  const asked = new Map(request.groups.map((group) => [group.groupId, group]))
  const groups = await askForEach([...asked.values()], (group) => fetchGroup(group, request, context))
  return { topics: [], errorCode: ErrorCode.None, groups }
})

async function fetchOne(request: OffsetFetchRequest, context: ShardContext): Promise<Unthrottled<OffsetFetchResponse>> {
  const refusals = request.topics?.map((topic) => topicRefusal(topic, context)) ?? null
  const asked = { ...request, topics: withoutRefused(request.topics, refusals) }
  const { response, error } = await askGroup(context, Operation.Describe, offsetFetchCodec, request.groupId, asked)
  if (response !== null) {
    if (response.errorCode !== ErrorCode.None) return response
    return { ...response, topics: inOrder(request.topics, refusals, response.topics, context) }
  }
  const topics = context.apiVersion < GROUP_ERROR_VERSION ? (request.topics ?? []) : []
  return {
    topics: topics.map(({ name, partitionIndexes }) => ({ name, partitions: without(partitionIndexes, error) })),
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
  const refusals = topics?.map((topic) => topicRefusal(topic, context)) ?? null
  const asked = { ...request, groups: [{ ...group, topics: withoutRefused(topics, refusals) }] }
  const { response, error } = await askGroup(context, Operation.Describe, offsetFetchCodec, groupId, asked)
  const answered = response?.groups[0] ?? { groupId, topics: [], errorCode: error! }
  if (answered.errorCode !== ErrorCode.None) return answered
  return { ...answered, topics: inOrder(topics, refusals, answered.topics, context) }
}

interface NamedTopic {
  readonly name: string
  readonly topicId?: Uuid
}

interface AskedTopic extends NamedTopic {
  readonly partitionIndexes: readonly number[]
}

/** Why the caller is told nothing of a topic's offsets, or ErrorCode.None. */
function topicRefusal({ name, topicId }: NamedTopic, context: ShardContext): ErrorCode {
  const known = context.apiVersion < TOPIC_ID_VERSION ? name : context.image.topics.byId(topicId!)?.name
  if (known === undefined) return ErrorCode.UnknownTopicId
  return isTopicAllowed(context, Operation.Describe, known) ? ErrorCode.None : ErrorCode.TopicAuthorizationFailed
}

/** Null: the request asks for all topics. */
function withoutRefused<Topic>(topics: readonly Topic[] | null, refusals: readonly ErrorCode[] | null): Topic[] | null {
  return topics?.filter((_, i) => refusals![i] === ErrorCode.None) ?? null
}

/** Puts refusals and the coordinator's answers in the order of the request. If it asks for all topics, refused ones are left out. */
function inOrder<Answer extends NamedTopic>(
  asked: readonly AskedTopic[] | null,
  refusals: readonly ErrorCode[] | null,
  answers: readonly Answer[],
  context: ShardContext,
): Answer[] {
  if (asked === null) {
    return answers.filter((topic) => topicRefusal(topic, context) !== ErrorCode.TopicAuthorizationFailed)
  }
  let next = 0
  return asked.map(({ partitionIndexes, ...topic }, i) => {
    const refusal = refusals![i]!
    if (refusal === ErrorCode.None) return answers[next++]!
    return { ...topic, partitions: without(partitionIndexes, refusal) } as NamedTopic as Answer
  })
}

function without(partitionIndexes: readonly number[], errorCode: ErrorCode) {
  return partitionIndexes.map((partitionIndex) => ({
    partitionIndex,
    committedOffset: NONE,
    committedLeaderEpoch: NONE,
    metadata: '',
    errorCode,
  }))
}
