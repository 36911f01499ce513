// OffsetForLeaderEpoch (key 23), versions 2-4: the end offset of a leader epoch, so that a consumer or follower can
// detect truncation (KIP-101, KIP-320). Runs on the connection's shard, which queries the shards that own the
// partitions.
//
//   v3  replica id      v4  flexible encoding

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import {
  type EpochEndOffset,
  type OffsetForLeaderPartition,
  offsetForLeaderEpochCodec,
} from '../../base/wire/generated/23-offset-for-leader-epoch.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { validateLeader } from './leader-error.ts'
import { hasClusterWide, isTopicAllowed } from './permissions.ts'

export const offsetForLeaderEpoch = defineShardApi(offsetForLeaderEpochCodec, async (request, context) => {
  const topics = request.topics.map(async ({ topic, partitions }) => ({
    topic,
    partitions: await Promise.all(
      partitions.map((requested) => epochEnd(topic, requested, request.replicaId, context)),
    ),
  }))
  return { topics: await Promise.all(topics) }
})

async function epochEnd(
  topic: string,
  requested: OffsetForLeaderPartition,
  replicaId: number,
  context: ShardContext,
): Promise<EpochEndOffset> {
  const { partition, currentLeaderEpoch, leaderEpoch } = requested
  const error = await validate(topic, requested, context)
  if (error !== ErrorCode.None) return { errorCode: error, partition, leaderEpoch: -1, endOffset: -1 }
  const route = context.routes.topicByName(topic)!.partitions[partition]!
  const result = await context.callOwner(route, 'epochEnd', { leaderEpoch, currentLeaderEpoch, replicaId })
  return { errorCode: result.error, partition, leaderEpoch: result.leaderEpoch, endOffset: result.endOffset }
}

/** Followers have ClusterAction, and consumers have Describe on the topic. */
async function validate(
  topic: string,
  { partition, currentLeaderEpoch }: OffsetForLeaderPartition,
  context: ShardContext,
): Promise<ErrorCode> {
  const isAllowed =
    hasClusterWide(context, Operation.ClusterAction) || isTopicAllowed(context, Operation.Describe, topic)
  if (!isAllowed) return ErrorCode.TopicAuthorizationFailed
  return validateLeader(topic, partition, context, currentLeaderEpoch)
}
