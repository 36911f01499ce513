// ListOffsets (key 2), versions 1-11: the offset at a timestamp, or at one of Kafka's marks below zero. Runs on the shard
// of the connection, which asks the shards of the partitions.
//
//   v2  isolation level   v4  leader epochs   v5  no end yet   v6  flexible   v7  -3 the largest timestamp   v8  -4 earliest local
//   v9  -5 latest tiered (nothing is tiered: -1)            v10  timeout                  v11  -6 earliest not uploaded
import { type FetchIsolation, HIGH_WATERMARK, isAnyReplicas, LOG_END, TXN_COMMITTED } from '../log/read/commit-limit.ts'
import { ErrorCode } from '../model/error-codes.ts'
import {
  DURABLE,
  EARLIEST,
  EARLIEST_LOCAL,
  EARLIEST_PENDING_UPLOAD,
  LATEST,
  LATEST_TIERED,
  LOG_END_TIMESTAMP,
  MAX_TIMESTAMP,
  REPLICA_SYNCED,
  SYNCED,
} from '../model/offset-marks.ts'
import { Operation } from '../security/authorizer.ts'
import {
  type ListOffsetsPartition,
  type ListOffsetsPartitionResponse,
  type ListOffsetsRequest,
  type ListOffsetsTopic,
  listOffsetsCodec,
} from '../wire/generated/02-list-offsets.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { READ_COMMITTED } from './isolation-level.ts'
import { patientLeaderRefusal } from './leader-error.ts'
import { isTopicAllowed } from './permissions.ts'

/** The replica id of a client. */
const CONSUMER = -1
/** The version that brought OFFSET_NOT_AVAILABLE: older clients try again after another error. */
const NOT_AVAILABLE_FROM = 5

/** The version that brought each mark. All other times below zero are refused. */
const MARKED_FROM = new Map([
  [LATEST, 1],
  [EARLIEST, 1],
  [MAX_TIMESTAMP, 7],
  [EARLIEST_LOCAL, 8],
  [LATEST_TIERED, 9],
  [EARLIEST_PENDING_UPLOAD, 11],
  [DURABLE, 1],
  [LOG_END_TIMESTAMP, 1],
  [SYNCED, 1],
  [REPLICA_SYNCED, 1],
])

export const listOffsets = defineShardApi(listOffsetsCodec, async (request, context) => {
  const topics = Array.from(byPartition(request.topics), async ([name, partitions]) => ({
    name,
    partitions: await Promise.all(
      Array.from(partitions.values(), (asked) => answerTo(name, asked, readerKindOf(request), context)),
    ),
  }))
  return { topics: await Promise.all(topics) }
})

/** Brokers that follow, and Apache Kafka's debugging tools, ask for the log's own end. */
function readerKindOf({ replicaId, isolationLevel }: ListOffsetsRequest): FetchIsolation {
  if (replicaId !== CONSUMER) return LOG_END
  return isolationLevel === READ_COMMITTED ? TXN_COMMITTED : HIGH_WATERMARK
}

/** A partition that is named more than once has one answer, a refusal. */
type Asked = ListOffsetsPartition & { readonly isAmbiguous: boolean }

function byPartition(topics: readonly ListOffsetsTopic[]): Map<string, Map<number, Asked>> {
  const byTopic = new Map<string, Map<number, Asked>>()
  for (const { name, partitions } of topics) {
    const known = byTopic.get(name) ?? new Map<number, Asked>()
    byTopic.set(name, known)
    for (const asked of partitions) {
      const isAmbiguous = known.has(asked.partitionIndex)
      known.set(asked.partitionIndex, { ...asked, isAmbiguous })
    }
  }
  return byTopic
}

async function answerTo(
  topic: string,
  asked: Asked,
  readerKind: FetchIsolation,
  context: ShardContext,
): Promise<ListOffsetsPartitionResponse> {
  const { partitionIndex, timestamp, currentLeaderEpoch } = asked
  const none = { partitionIndex, timestamp: -1, offset: -1, leaderEpoch: -1 }
  const refusal = await refusalOf(topic, asked, context)
  const isAnswered = refusal === ErrorCode.NotLeaderOrFollower && isAnyReplicas(timestamp, readerKind)
  if (refusal !== ErrorCode.None && !isAnswered) return { ...none, errorCode: refusal }
  const route = context.routes.topicByName(topic)!.partitions[partitionIndex]!
  const answer = await context.queries.offsetFor(route, timestamp, currentLeaderEpoch, readerKind)
  const isNewError = answer.error === ErrorCode.OffsetNotAvailable && context.apiVersion < NOT_AVAILABLE_FROM
  return {
    ...none,
    errorCode: isNewError ? ErrorCode.LeaderNotAvailable : answer.error,
    timestamp: answer.timestamp,
    offset: answer.offset,
    leaderEpoch: answer.leaderEpoch,
  }
}

async function refusalOf(topic: string, asked: Asked, context: ShardContext): Promise<ErrorCode> {
  const { partitionIndex, timestamp, currentLeaderEpoch, isAmbiguous } = asked
  if (!isTopicAllowed(context, Operation.Describe, topic)) return ErrorCode.TopicAuthorizationFailed
  if (isAmbiguous) return ErrorCode.InvalidRequest
  const isKnown = timestamp >= 0 || context.apiVersion >= (MARKED_FROM.get(timestamp) ?? Number.POSITIVE_INFINITY)
  if (!isKnown) return ErrorCode.UnsupportedVersion
  return patientLeaderRefusal(topic, partitionIndex, context, currentLeaderEpoch)
}
