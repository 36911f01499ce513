import { ZERO_UUID } from '../model/uuid.ts'
import { listOffsets, offsetCommit, offsetFetch } from './apis.ts'
import type { Client } from './client.ts'
import { type TopicPartition, topicRows } from './partitions.ts'

/** The replica ids in ListOffsets: a consumer gets the leader's offsets, and a debugging tool those of any replica. */
const CONSUMER = -1
export const ANY_REPLICA = -2
const TIMEOUT_MS = 30_000

/** `timestamp` is a time, or a special value such as LATEST. */
export async function offsetsAt(
  broker: Client,
  wanted: readonly (TopicPartition & { readonly currentLeaderEpoch?: number })[],
  timestamp: number,
  { replicaId = CONSUMER, isolationLevel = 0, timeoutMs = TIMEOUT_MS } = {},
) {
  const topics = topicRows(wanted, ({ currentLeaderEpoch = -1 }) => ({ currentLeaderEpoch, timestamp }))
  const response = await broker.request(listOffsets, { replicaId, isolationLevel, topics, timeoutMs })
  return response.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, errorCode, offset, timestamp }) => {
      return { topic, partition, errorCode, offset, timestamp }
    }),
  )
}

/** Resolves to the committed offsets of each group, in all topics. */
export async function fetchOffsets(coordinator: Client, groupIds: readonly string[]) {
  const groups = groupIds.map((groupId) => ({ groupId, memberId: null, memberEpoch: -1, topics: null }))
  const response = await coordinator.request(offsetFetch, { groupId: '', topics: null, groups, requireStable: false })
  return response.groups.map(({ groupId, errorCode, topics }) => ({
    ...{ groupId, errorCode },
    offsets: topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, committedOffset: offset, metadata, errorCode }) => {
        return { topic, partition, offset, metadata, errorCode }
      }),
    ),
  }))
}

/** Without a member, the coordinator takes the offsets only while the group is empty. */
export async function commitOffsets(
  coordinator: Client,
  groupId: string,
  offsets: readonly (TopicPartition & { readonly newOffset: number; readonly metadata?: string })[],
  member = { memberId: '', generationIdOrMemberEpoch: -1 },
) {
  const topics = topicRows(offsets, ({ newOffset, metadata = '' }) => {
    return { committedOffset: newOffset, committedLeaderEpoch: -1, committedMetadata: metadata }
  }).map((topic) => ({ ...topic, topicId: ZERO_UUID }))
  const request = { groupId, ...member, groupInstanceId: null, retentionTimeMs: -1, topics }
  return (await coordinator.request(offsetCommit, request)).topics
}
