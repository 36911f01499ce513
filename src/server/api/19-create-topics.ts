// CreateTopics (key 19), versions 2-7. Runs on the control thread, and responds when the topics are committed.
//
//   v4  -1 takes the broker's default for partitions and replicas       v5  flexible; the effective configs in the
//       response
//   v7  the topic's id in the response

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import {
  type CreatableTopic,
  type CreatableTopicResult,
  type CreateTopicsRequest,
  createTopicsCodec,
} from '../../base/wire/generated/19-create-topics.ts'
import type { CreatedTopic, NewTopic } from '../../cluster/controller/commands.ts'
import { type BrokerConfig, effectiveConfigs } from './broker-config.ts'
import { forGenericTools } from './config-sources.ts'
import { type ControlContext, defineControlApi, type ForwardingContext } from './define-api.ts'
import { errorFields, noTimeLeft } from './errors.ts'
import { withinMutationQuota } from './mutation-quota.ts'
import { divide, hasClusterWide, isTopicAllowed, silently, topicDenied } from './permissions.ts'
import { authorizeReserved, validateForwardedProtection } from './reserved-configs.ts'
import { topicConfigEntries } from './topic-config-entries.ts'

const STRICT_QUOTA_VERSION = 6

export const createTopics = defineControlApi(createTopicsCodec, create, {
  rejectForwarding: (request, context) =>
    rejectAll(request, context, authorizeReserved) ?? rejectAll(request, context, validateForwardedProtection),
})

async function create(request: CreateTopicsRequest, context: ControlContext) {
  const rejection = rejectAll(request, context, authorizeReserved)
  if (rejection !== null) return rejection
  const { validateOnly, timeoutMs } = request
  const mayCreateAll = hasClusterWide(context, Operation.Create)
  const { allowed, denied } = divide(
    request.topics,
    ({ name }) => mayCreateAll || isTopicAllowed(context, Operation.Create, name),
  )
  const topics = allowed.map((topic) => newTopic(topic, context.newUuid()))
  const created =
    timeoutMs > 0
      ? await withinMutationQuota(context, {
          topics,
          validateOnly,
          strictFrom: STRICT_QUOTA_VERSION,
          partitionsOf: (topic) => partitionsOf(topic, context),
          submit: (topics) => context.submit('create-topics', { topics, validateOnly }),
        })
      : topics.map((topic) => ({ ...topic, error: noTimeLeft }))
  const results = [...created, ...denied.map(({ name }) => ({ name, error: topicDenied }))]
  const brokerConfigs = effectiveConfigs(context)
  return { topics: results.map((topic) => result(topic, validateOnly, brokerConfigs, context)) }
}

/** A request is forwarded whole or not at all, so one refused config rejects all its topics. */
function rejectAll({ topics }: CreateTopicsRequest, context: ForwardingContext, validate: typeof authorizeReserved) {
  for (const { configs } of topics) {
    const error = validate(configs, context)
    if (error !== null) return { topics: topics.map(({ name }) => result({ name, error }, false, new Map(), context)) }
  }
  return null
}

function partitionsOf({ partitionCount, assignments }: NewTopic, { brokerConfigs }: ControlContext): number {
  if (partitionCount > 0) return partitionCount
  return assignments.length || Number(brokerConfigs.find(({ name }) => name === 'num.partitions')?.value ?? 1)
}

function newTopic(topic: CreatableTopic, topicId: string): NewTopic {
  return {
    name: topic.name,
    topicId,
    partitionCount: topic.numPartitions,
    replicationFactor: topic.replicationFactor,
    assignments: topic.assignments.map((each) => ({ partition: each.partitionIndex, replicas: each.brokerIds })),
    configs: topic.configs,
  }
}

function result(
  topic: CreatedTopic,
  validateOnly: boolean,
  brokerConfigs: ReadonlyMap<string, BrokerConfig>,
  context: ForwardingContext,
): CreatableTopicResult {
  const { name, error } = topic
  const withoutDetails = { topicConfigErrorCode: ErrorCode.None, numPartitions: -1, replicationFactor: -1, configs: [] }
  if (error !== null) return { name, topicId: ZERO_UUID, ...errorFields(error), ...withoutDetails }
  // With validateOnly no topic is created, so there is no id.
  const topicId = validateOnly ? ZERO_UUID : topic.topicId
  if (!isTopicAllowed(silently(context), Operation.DescribeConfigs, name)) {
    const topicConfigErrorCode = ErrorCode.TopicAuthorizationFailed
    return { name, topicId, ...errorFields(null), ...withoutDetails, topicConfigErrorCode }
  }
  return {
    name,
    topicId,
    ...errorFields(null),
    topicConfigErrorCode: ErrorCode.None,
    numPartitions: topic.partitionCount,
    replicationFactor: topic.replicationFactor,
    configs: topicConfigEntries(topic.configs, brokerConfigs).map(({ definition, value, source }) =>
      forGenericTools({ name: definition.name, value, readOnly: false, configSource: source, isSensitive: false }),
    ),
  }
}
