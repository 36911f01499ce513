// DeleteTopics (key 20), versions 1-6. Runs on the control thread, and responds when the deletion is committed.
//
//   v5  messages       v6  topics by name or by id

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import { type DeleteTopicsRequest, deleteTopicsCodec } from '../../base/wire/generated/20-delete-topics.ts'
import type { DeletedTopic, TopicReference } from '../../cluster/controller/commands.ts'
import { prepareDeletion } from './api-feature.ts'
import { type ControlContext, defineControlApi, type ForwardingContext } from './define-api.ts'
import { errorFields, noTimeLeft } from './errors.ts'
import { withinMutationQuota } from './mutation-quota.ts'
import { hasClusterWide, isTopicAllowed, topicDenied } from './permissions.ts'

const STRICT_QUOTA_VERSION = 5
const MESSAGE_VERSION = 5
const TOPIC_ID_VERSION = 6
/** Before this version clients don't know TOPIC_DELETION_DISABLED. */
const DELETION_DISABLED_VERSION = 3

export const deleteTopics = defineControlApi(
  deleteTopicsCodec,
  async (request, context) => (await rejectUnprepared(request, context)) ?? deleteAllowed(request, context),
  { rejectForwarding: rejectUnprepared },
)

/** Lets the features prepare the deletion. Resolves to the response if one of them refuses, and otherwise to null. */
async function rejectUnprepared(request: DeleteTopicsRequest, context: ForwardingContext) {
  const { timeoutMs } = request
  if (timeoutMs <= 0) return null
  const requested = references(request, context.apiVersion)
  const topics = requested.flatMap(
    ({ name, topicId }) => name ?? context.image.topics.byId(topicId ?? ZERO_UUID)?.name ?? [],
  )
  const isAllowed = (name: string) => authorize({ name, topicId: null }, context) === null
  const error = await prepareDeletion({ topics, timeoutMs, isAllowed }, context.features)
  if (error === null) return null
  if (context.apiVersion < MESSAGE_VERSION) context.warn(error.message)
  return {
    responses: requested.map(({ name, topicId }) => ({ name, topicId: topicId ?? ZERO_UUID, ...errorFields(error) })),
  }
}

async function deleteAllowed(request: DeleteTopicsRequest, context: ControlContext) {
  const requested = references(request, context.apiVersion)
  const denials = requested.map((topic) => authorize(topic, context))
  const topics = requested.filter((_, i) => denials[i] === null)
  const deleted =
    request.timeoutMs > 0
      ? await withinMutationQuota(context, {
          topics,
          strictFrom: STRICT_QUOTA_VERSION,
          partitionsOf: ({ name, topicId }) =>
            (name === null ? context.image.topics.byId(topicId ?? ZERO_UUID) : context.image.topics.byName(name))
              ?.partitions.length ?? 0,
          submit: (topics) => context.submit('delete-topics', { topics }),
        })
      : topics.map((topic) => ({ ...topic, error: noTimeLeft }))
  // The response has no room for the reason, so the log is the only place where the client's owner can find it.
  for (const { error } of context.apiVersion < MESSAGE_VERSION ? deleted : [])
    if (error?.code === ErrorCode.PolicyViolation) context.warn(error.message)
  const results = [...deleted, ...denials.filter((denial) => denial !== null)]
  const responses = results.map(({ name, topicId, error }) => ({
    name,
    topicId: topicId ?? ZERO_UUID,
    ...errorFields(error),
  }))
  if (context.apiVersion < DELETION_DISABLED_VERSION) {
    for (const each of responses) {
      if (each.errorCode === ErrorCode.TopicDeletionDisabled) each.errorCode = ErrorCode.InvalidRequest
    }
  }
  return { responses }
}

/** Returns the result for a topic that the caller may not delete, or null to leave the topic to the controller. */
function authorize(topic: TopicReference, context: ForwardingContext): DeletedTopic | null {
  const { topics } = context.image
  const { topicId } = topic
  // The controller rejects an entry that has neither a name nor an id, or both.
  if ((topic.name === null) === (topicId === null) || hasClusterWide(context, Operation.Delete)) return null
  const name = topic.name ?? topics.byId(topicId!)?.name
  if (name === undefined) return null
  const isDescribed = isTopicAllowed(context, Operation.Describe, name)
  if (isDescribed && (topics.byName(name) === undefined || isTopicAllowed(context, Operation.Delete, name))) return null
  // Only a caller that may describe the topic is told which name an id has.
  const isNamed = isDescribed || topic.name !== null
  return { name: isNamed ? name : null, topicId, error: topicDenied }
}

function references(request: DeleteTopicsRequest, apiVersion: number): TopicReference[] {
  if (apiVersion < TOPIC_ID_VERSION) return request.topicNames.map((name) => ({ name, topicId: null }))
  return request.topics.map(({ name, topicId }) => ({ name, topicId: topicId === ZERO_UUID ? null : topicId }))
}
