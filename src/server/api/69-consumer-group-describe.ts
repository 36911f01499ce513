// ConsumerGroupDescribe (key 69), versions 0-1: consumer groups and their members (KIP-848). Runs on the connection's
// shard, which calls each group's coordinator. Duplicate groups are dropped, or a small request could demand a huge
// response.
//
//   v1  the member's protocol

import { Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { SHARE_STATE_TOPIC } from '../../base/model/ids.ts'
import {
  type ConsumerGroupDescribeRequest,
  consumerGroupDescribeCodec,
  type DescribedConsumerGroup,
  type LossForecast,
} from '../../base/wire/generated/69-consumer-group-describe.ts'
import { GROUP_FEATURE } from '../../cluster/controller/feature-levels.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import { undescribed } from '../../groups/coordinator/groups/consumer/descriptions.ts'
import { authorizedOperations } from './authorized-operations.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { callGroupCoordinator, HIDDEN_TOPICS, validateFeature } from './group-calls.ts'
import { isTopicAllowed, silently } from './permissions.ts'

export const consumerGroupDescribe = defineShardApi(consumerGroupDescribeCodec, async (request, context) => ({
  groups: await callForEach([...new Set(request.groupIds)], (groupId) => describe(groupId, request, context)),
}))

async function describe(
  groupId: string,
  request: ConsumerGroupDescribeRequest,
  context: ShardContext,
): Promise<DescribedConsumerGroup> {
  // Classic groups have a history and forecasts too.
  const disabled = request.onlyHistory || request.onlyForecasts ? null : validateFeature(context, GROUP_FEATURE)
  if (disabled !== null) return undescribed(groupId, disabled.code, disabled.message)
  const ofOne = { ...request, groupIds: [groupId] }
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Describe,
    consumerGroupDescribeCodec,
    groupId,
    ofOne,
  )
  const group = response?.groups[0] ?? undescribed(groupId, error!, null)
  if (group.forecasts !== null) return { ...group, forecasts: await forecast(groupId, group.forecasts, context) }
  const assigned = group.members.flatMap(({ assignment, targetAssignment }) => [
    ...assignment.topicPartitions,
    ...targetAssignment.topicPartitions,
  ])
  if (
    [...new Set(assigned.map(({ topicName }) => topicName))].some(
      (name) => !isTopicAllowed(context, Operation.Describe, name),
    )
  ) {
    return undescribed(groupId, ErrorCode.TopicAuthorizationFailed, HIDDEN_TOPICS)
  }
  const isIncluded = request.includeAuthorizedOperations && group.errorCode === ErrorCode.None
  return isIncluded
    ? { ...group, authorizedOperations: authorizedOperations(context, ResourceType.Group, groupId) }
    : group
}

/** The coordinator knows the group's offsets and their pace. The rest comes from the leaders. */
async function forecast(group: string, all: readonly LossForecast[], context: ShardContext): Promise<LossForecast[]> {
  const shown = all.filter(({ topic }) => isTopicAllowed(silently(context), Operation.Describe, topic))
  const placed = await callForEach(shown, (each) => withShareStart(group, each, context))
  const known = placed.filter(({ committedOffset }) => committedOffset >= 0)
  const lags = await context.lagsAt(known.map((each) => ({ ...each, group })))
  return known.map((each, i) => ({ ...each, seconds: lags[i]!.secondsToLoss }))
}

/** The coordinator knows only the partitions of a share group. */
async function withShareStart(groupId: string, given: LossForecast, context: ShardContext): Promise<LossForecast> {
  const { topics } = context.image
  const topicId = topics.byName(given.topic)?.topicId
  if (given.committedOffset >= 0 || topicId === undefined || !topics.byName(SHARE_STATE_TOPIC)) return given
  const { errorCode, startOffset, recordsPerHour } = await context.shareSummary({
    groupId,
    topicId,
    partition: given.partition,
  })
  return errorCode === ErrorCode.None
    ? { ...given, committedOffset: startOffset, recordsPerSecond: recordsPerHour / 3600 }
    : given
}
