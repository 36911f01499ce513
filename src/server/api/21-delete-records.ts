// DeleteRecords (key 21), versions 0-2: deletes the records before an offset (KIP-107). Runs on the connection's shard,
// which calls the shards that own the partitions, and responds when each new log start offset is durable.

import { forEachLimited } from '../../base/lib/limited.ts'
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'
import {
  type DeleteRecordsPartition,
  type DeleteRecordsPartitionResult,
  type DeleteRecordsTopic,
  type DeleteRecordsTopicResult,
  deleteRecordsCodec,
} from '../../base/wire/generated/21-delete-records.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { leaderError } from './leader-error.ts'
import { isTopicAllowed } from './permissions.ts'

const DELETIONS_IN_FLIGHT_MAX = 64

export const deleteRecords = defineShardApi(deleteRecordsCodec, async (request, context) => {
  const topics: DeleteRecordsTopicResult[] = []
  const deletions: (() => Promise<void>)[] = []
  for (const [name, offsets] of lastOf(request.topics)) {
    const partitions: DeleteRecordsPartitionResult[] = []
    topics.push({ name, partitions })
    for (const [at, [partitionIndex, offset]] of [...offsets].entries()) {
      deletions.push(async () => {
        partitions[at] = await deleteFrom(name, { partitionIndex, offset }, request.timeoutMs, context)
      })
    }
  }
  await forEachLimited(deletions, DELETIONS_IN_FLIGHT_MAX, (run) => run())
  return { topics }
})

/** If the request names a partition twice, the last offset counts, and the response has the partition once. */
function lastOf(topics: readonly DeleteRecordsTopic[]): Map<string, Map<number, number>> {
  const byTopic = new Map<string, Map<number, number>>()
  for (const { name, partitions } of topics) {
    const offsets = byTopic.get(name) ?? new Map<number, number>()
    for (const { partitionIndex, offset } of partitions) offsets.set(partitionIndex, offset)
    byTopic.set(name, offsets)
  }
  return byTopic
}

async function deleteFrom(
  topic: string,
  { partitionIndex, offset }: DeleteRecordsPartition,
  timeoutMs: number,
  context: ShardContext,
): Promise<DeleteRecordsPartitionResult> {
  const errorCode = validate(topic, partitionIndex, context)
  if (errorCode !== ErrorCode.None) return { partitionIndex, lowWatermark: -1, errorCode }
  const route = context.routes.topicByName(topic)!.partitions[partitionIndex]!
  const { error, logStartOffset } = await context.callOwner(route, 'deleteBefore', { offset, timeoutMs })
  return { partitionIndex, lowWatermark: logStartOffset, errorCode: error }
}

function validate(topic: string, partition: number, context: ShardContext): ErrorCode {
  if (!isTopicAllowed(context, Operation.Delete, topic)) return ErrorCode.TopicAuthorizationFailed
  const error = leaderError(topic, partition, context)
  if (error !== ErrorCode.None) return error
  return isInternalTopic(topic) ? ErrorCode.InvalidTopicException : ErrorCode.None
}
