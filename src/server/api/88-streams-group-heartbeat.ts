// StreamsGroupHeartbeat (key 88), versions 0-1: joins, keeps and leaves a streams group (KIP-1071). Runs on the
// connection's shard, which calls the group coordinator, and creates the missing internal topics in the caller's name.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode, errorName } from '../../base/model/error-codes.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'
import { createTopicsCodec } from '../../base/wire/generated/19-create-topics.ts'
import { streamsGroupHeartbeatCodec, type TopicInfo } from '../../base/wire/generated/88-streams-group-heartbeat.ts'
import { STREAMS_FEATURE } from '../../cluster/controller/feature-levels.ts'
import { validateTopicName } from '../../cluster/controller/topic-names.ts'
import { streamsFailure } from '../../groups/coordinator/groups/streams/heartbeats.ts'
import { StatusCode, topicsOf } from '../../groups/coordinator/groups/streams/topology.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { shortened } from './errors.ts'
import { validateFeature } from './group-calls.ts'
import { groupDenied, isGroupAllowed, isTopicAllowed, topicDenied } from './permissions.ts'

const CREATION_MS_MAX = 10_000

export const streamsGroupHeartbeat = defineShardApi(streamsGroupHeartbeatCodec, async (request, context) => {
  const disabled = validateFeature(context, STREAMS_FEATURE)
  if (disabled !== null) return streamsFailure(disabled)
  if (!isGroupAllowed(context, Operation.Read, request.groupId)) return streamsFailure(groupDenied)
  const names = topicsOf(request.topology?.subtopologies ?? [])
  const invalid = names.find((name) => isInternalTopic(name) || validateTopicName(name) !== null)
  if (invalid !== undefined)
    return streamsFailure({
      code: ErrorCode.StreamsInvalidTopology,
      message: `A topology cannot have the topic ${shortened(invalid)}.`,
    })
  if (names.some((name) => !isTopicAllowed(context, Operation.Describe, name))) return streamsFailure(topicDenied)
  const { response, error } = await context.groups.send(streamsGroupHeartbeatCodec, request.groupId, request)
  if (response === null) return streamsFailure({ code: error, message: null })
  if (response.missingTopics.length === 0) return response
  const failure = await create(response.missingTopics, context)
  const status = response.status!.map((each) =>
    each.statusCode === StatusCode.MissingInternalTopics
      ? { ...each, statusDetail: each.statusDetail + failure }
      : each,
  )
  return { ...response, status, missingTopics: [] }
})

/**
 * Resolves to a sentence about the first topic that could not be created, or to nothing. The next heartbeat tries
 * again.
 */
async function create(missing: readonly TopicInfo[], context: ShardContext): Promise<string> {
  const topics = missing.map(({ name, partitions, replicationFactor, topicConfigs }) => ({
    name,
    numPartitions: partitions,
    replicationFactor: replicationFactor || -1,
    assignments: [],
    configs: topicConfigs.map(({ key, value }) => ({ name: key, value })),
  }))
  const response = await context.sendAsCaller(createTopicsCodec, {
    topics,
    timeoutMs: CREATION_MS_MAX,
    validateOnly: false,
  })
  if (response === null) return '; no controller is available to create them.'
  const failed = response.topics.find(
    ({ errorCode }) => errorCode !== ErrorCode.None && errorCode !== ErrorCode.TopicAlreadyExists,
  )
  return failed === undefined
    ? ''
    : `; ${failed.name} could not be created: ${failed.errorMessage ?? errorName(failed.errorCode)}`
}
