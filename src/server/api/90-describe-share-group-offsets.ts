// DescribeShareGroupOffsets (key 90), versions 0-1: the start offsets of share groups (KIP-932). Runs on the
// connection's shard, which asks the group coordinator for the partitions, the share coordinators for their starts, and
// their leaders for their ends. Duplicate groups are dropped, or a small request could demand a huge response.
//
//   v1  lag

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import {
  describeShareGroupOffsetsCodec,
  type DescribeShareGroupOffsetsRequestGroup as RequestGroup,
  type DescribeShareGroupOffsetsRequestTopic as RequestTopic,
  type DescribeShareGroupOffsetsResponseGroup as ResponseGroup,
  type DescribeShareGroupOffsetsResponseTopic as ResponseTopic,
} from '../../base/wire/generated/90-describe-share-group-offsets.ts'
import { SHARE_FEATURE } from '../../cluster/controller/feature-levels.ts'
import { partitionOf } from '../../cluster/metadata/topics.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import { withoutOffset } from '../../groups/coordinator/groups/share/descriptions.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { errorFields } from './errors.ts'
import { validateGroupCall } from './group-calls.ts'
import { isTopicAllowed, silently, topicDenied } from './permissions.ts'

export const describeShareGroupOffsets = defineShardApi(describeShareGroupOffsetsCodec, async (request, context) => {
  const groups = new Map(request.groups.map((group) => [group.groupId, group]))
  return { groups: await callForEach([...groups.values()], (group) => describe(group, context)) }
})

async function describe(group: RequestGroup, context: ShardContext): Promise<ResponseGroup> {
  const { groupId } = group
  const rejected = validateGroupCall(context, SHARE_FEATURE, Operation.Describe, groupId)
  if (rejected !== null) return { groupId, topics: [], ...errorFields(rejected) }
  const topics = group.topics?.map((topic) => requested(topic, context)) ?? (await initialized(group, context))
  if (typeof topics === 'number') return { groupId, topics: [], errorCode: topics, errorMessage: null }
  await fillOffsets(groupId, topics, context)
  return { groupId, topics, ...errorFields(null) }
}

/** A topic that does not exist, or that the caller may not describe, has no id. */
function requested({ topicName, partitions }: RequestTopic, context: ShardContext): ResponseTopic {
  const denial = isTopicAllowed(context, Operation.Describe, topicName) ? null : topicDenied
  return {
    topicName,
    topicId: (denial === null && context.image.topics.byName(topicName)?.topicId) || ZERO_UUID,
    partitions: [...new Set(partitions)].map((index) => ({ ...withoutOffset(index), ...errorFields(denial) })),
  }
}

async function initialized(group: RequestGroup, context: ShardContext): Promise<ResponseTopic[] | ErrorCode> {
  const { response, error } = await context.groups.send(describeShareGroupOffsetsCodec, group.groupId, {
    groups: [group],
  })
  const isShown = ({ topicName }: ResponseTopic) => isTopicAllowed(silently(context), Operation.Describe, topicName)
  return response === null ? error : response.groups[0]!.topics.filter(isShown)
}

/** As in Kafka, a start that cannot be read is -1, and so is a lag that depends on it. */
async function fillOffsets(groupId: string, topics: readonly ResponseTopic[], context: ShardContext): Promise<void> {
  const existing = topics.flatMap(({ topicName, topicId, partitions }) =>
    partitions
      .filter(({ partitionIndex }) => partitionOf(context.image.topics.byId(topicId), partitionIndex) !== undefined)
      .map((result) => ({ topic: topicName, topicId, partition: result.partitionIndex, result })),
  )
  const summaries = await callForEach(existing, ({ topicId, partition }) =>
    context.shareSummary({ groupId, topicId, partition }),
  )
  const ends = await context.endOffsets(existing)
  for (const [i, { result }] of existing.entries()) {
    const { errorCode, startOffset, leaderEpoch, deliveryCompleteCount } = summaries[i]!
    const end = ends[i]!
    if (errorCode !== ErrorCode.None) continue
    Object.assign(result, { startOffset, leaderEpoch })
    if (startOffset < 0 || deliveryCompleteCount < 0) continue
    if ('offset' in end) result.lag = end.offset - startOffset - deliveryCompleteCount
  }
}
