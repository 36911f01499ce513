// OffsetForLeaderEpoch (key 23), versions 2-4: where a leader epoch ended, so that a client or follower can tell whether
// its log is still a prefix of the leader's (KIP-101, KIP-320). Runs on the shard of the connection, which asks the
// shards of the partitions.
//
//   v3  the replica that asks      v4  flexible encoding
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import {
  type EpochEndOffset,
  type OffsetForLeaderPartition,
  offsetForLeaderEpochCodec,
} from '../wire/generated/23-offset-for-leader-epoch.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { patientLeaderRefusal } from './leader-error.ts'
import { isClusterAllowed, isTopicAllowed } from './permissions.ts'

export const offsetForLeaderEpoch = defineShardApi(offsetForLeaderEpochCodec, async (request, context) => {
  const topics = request.topics.map(async ({ topic, partitions }) => ({
    topic,
    partitions: await Promise.all(partitions.map((asked) => answerTo(topic, asked, context))),
  }))
  return { topics: await Promise.all(topics) }
})

async function answerTo(
  topic: string,
  asked: OffsetForLeaderPartition,
  context: ShardContext,
): Promise<EpochEndOffset> {
  const { partition, currentLeaderEpoch, leaderEpoch } = asked
  const refusal = await refusalOf(topic, asked, context)
  if (refusal !== ErrorCode.None) return { errorCode: refusal, partition, leaderEpoch: -1, endOffset: -1 }
  const route = context.routes.topicByName(topic)!.partitions[partition]!
  const answer = await context.queries.epochEnd(route, leaderEpoch, currentLeaderEpoch)
  return { errorCode: answer.error, partition, leaderEpoch: answer.leaderEpoch, endOffset: answer.endOffset }
}

/** Both followers and consumers ask. */
async function refusalOf(
  topic: string,
  { partition, currentLeaderEpoch }: OffsetForLeaderPartition,
  context: ShardContext,
): Promise<ErrorCode> {
  const isAllowed =
    isClusterAllowed(context, Operation.ClusterAction) || isTopicAllowed(context, Operation.Describe, topic)
  if (!isAllowed) return ErrorCode.TopicAuthorizationFailed
  return patientLeaderRefusal(topic, partition, context, currentLeaderEpoch)
}
