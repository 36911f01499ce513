// Metadata (key 3), versions 0-13: brokers, and topics with their partitions' leaders.
//
// Runs on the connection's shard, from its image. Missing topics are created first if both broker and client allow it.
// The response then includes them, so the client needs no second request. A long response is encoded in steps,
// between which the shard serves others: see metadata-body.ts.
//
//   v0   empty topics mean all       v1   null means all, empty none       v4  the client may forbid auto-creation
//   v10  topic ids in the response   v12  topics by id                     v13 error of the whole request

import { OPERATIONS_OMITTED, Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { isListedAsInternal } from '../../base/model/internal-topics.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import type { Codec } from '../../base/wire/codec.ts'
import {
  type MetadataRequest,
  type MetadataRequestTopic,
  type MetadataResponse,
  type MetadataResponseTopic,
  metadataCodec,
} from '../../base/wire/generated/03-metadata.ts'
import { validateTopicName } from '../../cluster/controller/topic-names.ts'
import type { TopicView } from '../../cluster/metadata/topics.ts'
import { authorizedOperations, clusterOperations } from './authorized-operations.ts'
import { controllerForClients } from './controller-for-clients.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { MetadataBody, STEP_WORK, TOPIC_WORK, type TopicEntry } from './metadata-body.ts'
import { hasClusterWide, isTopicAllowed, silently } from './permissions.ts'

/** From this version on, a topic can be requested by id. */
const TOPIC_ID_VERSION = 12
/** From this version on, a leader that lacks the client's listener has its own error code. */
const LISTENER_NOT_FOUND_VERSION = 6

/** The handler leaves `brokers` and `topics` empty, because `body` has them, encoded. */
interface EncodedResponse extends MetadataResponse {
  readonly body?: MetadataBody
}

const codec: Codec<MetadataRequest, EncodedResponse> = {
  ...metadataCodec,
  writeResponse(writer, version, response) {
    if (response.body === undefined) metadataCodec.writeResponse(writer, version, response)
    else response.body.write(writer, response)
  },
}

export const metadata = defineShardApi(codec, async (request, context) => {
  const requested = requestedTopics(request, context.apiVersion)
  const createErrors = requested === null ? noErrors : await createMissing(requested, request, context)

  const hasName = context.apiVersion >= LISTENER_NOT_FOUND_VERSION
  const body = new MetadataBody(context, hasName ? ErrorCode.ListenerNotFound : ErrorCode.LeaderNotAvailable)
  const steps =
    requested === null
      ? encodeAll(body, request, context)
      : body.encode(requested, (topic) => describeTopic(topic, createErrors, request, context))
  const work = workOf(requested, context)
  if (work > STEP_WORK) await context.runSteps(steps, work / STEP_WORK)
  else while (!steps.next().done);

  return {
    body,
    brokers: [],
    clusterId: context.clusterId,
    controllerId: controllerForClients(context),
    topics: [],
    clusterAuthorizedOperations: clusterOperations(request, context),
    errorCode: ErrorCode.None,
  }
})

const noErrors: ReadonlyMap<string, ErrorCode> = new Map()

/** Estimates the size of the response, in partitions. */
function workOf(requested: readonly MetadataRequestTopic[] | null, { image: { topics } }: ShardContext): number {
  if (requested === null) return topics.count * TOPIC_WORK + topics.partitionCount
  let work = 0
  for (const { name, topicId } of requested) {
    const topic = topicId === ZERO_UUID ? topics.byName(name ?? '') : topics.byId(topicId)
    work += TOPIC_WORK + topics.partitionCountOf(topic)
  }
  return work
}

/**
 * A request for all topics leaves out those that the caller may not describe. The topics are listed at the first step,
 * so that one which is deleted and created again meanwhile does not appear twice.
 */
function* encodeAll(body: MetadataBody, request: MetadataRequest, context: ShardContext): Generator<void, void> {
  const { topics } = context.image
  const rights = silently(context)
  yield* body.encode([...topics.all()], (topic) => {
    const isListed = topics.isShown(topic) && isTopicAllowed(rights, Operation.Describe, topic.name)
    return isListed ? found(topic, request, context) : null
  })
}

/** Returns null for all topics. Duplicates are dropped, or a small request could demand a huge response. */
function requestedTopics({ topics }: MetadataRequest, apiVersion: number): readonly MetadataRequestTopic[] | null {
  if (topics === null || (apiVersion === 0 && topics.length === 0)) return null
  const requested = new Map<string, MetadataRequestTopic>()
  for (const topic of topics) {
    const key = `${topic.topicId} ${topic.name}`
    if (!requested.has(key)) requested.set(key, topic)
  }
  return [...requested.values()]
}

/** Returns the errors of the topics that could not be created. */
async function createMissing(
  requested: readonly MetadataRequestTopic[],
  request: MetadataRequest,
  context: ShardContext,
): Promise<ReadonlyMap<string, ErrorCode>> {
  if (context.createTopics === null || !request.allowAutoTopicCreation) return noErrors
  const missing = new Set<string>()
  const denied = new Map<string, ErrorCode>()
  for (const { name, topicId } of requested) {
    if (name === null || topicId !== ZERO_UUID || context.image.topics.shownByName(name) !== undefined) continue
    if (validateTopicName(name) !== null || !isTopicAllowed(context, Operation.Describe, name)) continue
    if (hasClusterWide(context, Operation.Create) || isTopicAllowed(context, Operation.Create, name)) missing.add(name)
    else denied.set(name, ErrorCode.TopicAuthorizationFailed)
  }
  return missing.size === 0 ? denied : new Map([...denied, ...(await context.createTopics([...missing]))])
}

function describeTopic(
  requested: MetadataRequestTopic,
  createErrors: ReadonlyMap<string, ErrorCode>,
  request: MetadataRequest,
  context: ShardContext,
): TopicEntry {
  const { name, topicId } = requested
  const byId = topicId !== ZERO_UUID
  if (context.apiVersion < TOPIC_ID_VERSION && (byId || name === null)) {
    return withoutPartitions(ErrorCode.InvalidRequest, name ?? '', topicId)
  }
  if (byId) {
    const topic = context.image.topics.byId(topicId)
    if (topic === undefined || !context.image.topics.isShown(topic))
      return withoutPartitions(ErrorCode.UnknownTopicId, null, topicId)
    return isTopicAllowed(context, Operation.Describe, topic.name)
      ? found(topic, request, context)
      : withoutPartitions(ErrorCode.TopicAuthorizationFailed, null, topicId)
  }
  if (name === null) return withoutPartitions(ErrorCode.InvalidRequest, null, ZERO_UUID)
  if (!isTopicAllowed(context, Operation.Describe, name)) {
    // The response must not reveal whether the topic exists.
    return { ...withoutPartitions(ErrorCode.TopicAuthorizationFailed, name, ZERO_UUID), isInternal: false }
  }
  const topic = context.image.topics.shownByName(name)
  if (topic !== undefined) return found(topic, request, context)
  const invalid = validateTopicName(name) !== null
  const error = invalid
    ? ErrorCode.InvalidTopicException
    : (createErrors.get(name) ?? ErrorCode.UnknownTopicOrPartition)
  return {
    ...withoutPartitions(error, name, ZERO_UUID),
    topicAuthorizedOperations: topicOperations(name, request, context),
  }
}

export function withoutPartitions(errorCode: ErrorCode, name: string | null, topicId: string): MetadataResponseTopic {
  const isInternal = name !== null && isListedAsInternal(name)
  return { errorCode, name, topicId, isInternal, partitions: [], topicAuthorizedOperations: OPERATIONS_OMITTED }
}

function found(topic: TopicView, request: MetadataRequest, context: ShardContext): TopicEntry {
  if (request.topics?.length) context.onTopicNamed(topic.topicId, request.wantsHangUp === true)
  return {
    errorCode: ErrorCode.None,
    name: topic.name,
    topicId: topic.topicId,
    isInternal: isListedAsInternal(topic.name),
    image: topic,
    topicAuthorizedOperations: topicOperations(topic.name, request, context),
  }
}

/** The operations allowed on a topic name, whether or not there is such a topic. */
function topicOperations(name: string, request: MetadataRequest, context: ShardContext): number {
  if (!request.includeTopicAuthorizedOperations) return OPERATIONS_OMITTED
  return authorizedOperations(context, ResourceType.Topic, name)
}
