import { realClock } from '../base/lib/real-env.ts'
import { ErrorCode } from '../base/model/error-codes.ts'
import { CONSUMER_REPLICA_ID } from '../base/model/protocol-values.ts'
import { ZERO_UUID } from '../base/model/uuid.ts'
import type { ListOffsetsPartition } from '../base/wire/generated/02-list-offsets.ts'
import { listOffsets, offsetCommit, offsetFetch } from './apis.ts'
import { type Client, throwIfError } from './client.ts'
import { byTopic, type TopicPartition, topicRows } from './partitions.ts'

const TIMEOUT_MS = 30_000

/** `timestamp` is a time, or a special value such as LATEST. */
export async function offsetsAt(
  broker: Client,
  wanted: readonly (TopicPartition &
    Partial<Pick<ListOffsetsPartition, 'currentLeaderEpoch' | 'fromOffset' | 'toOffset'>>)[],
  timestamp: number,
  { replicaId = CONSUMER_REPLICA_ID, isolationLevel = 0, timeoutMs = TIMEOUT_MS } = {},
) {
  const topics = topicRows(wanted, ({ currentLeaderEpoch = -1, fromOffset = 0, toOffset }) => ({
    currentLeaderEpoch,
    timestamp,
    ...(toOffset !== undefined && { fromOffset, toOffset }),
  }))
  const response = await broker.request(listOffsets, { replicaId, isolationLevel, topics, timeoutMs })
  return response.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, errorCode, offset, timestamp, leaderEpoch, facts }) => {
      return { topic, partition, errorCode, offset, timestamp, leaderEpoch, ...(facts !== undefined && { facts }) }
    }),
  )
}

/** Resolves to the committed offsets of each group, in all topics. */
export async function fetchOffsets(coordinator: Client, groupIds: readonly string[]) {
  const groups = groupIds.map((groupId) => ({ groupId, memberId: null, memberEpoch: -1, topics: null }))
  const response = await coordinator.request(offsetFetch, { groupId: '', topics: null, groups, requireStable: false })
  return response.groups.map(({ groupId, errorCode, topics }) => ({
    groupId,
    errorCode,
    offsets: topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(
        ({ partitionIndex: partition, committedOffset: offset, committedLeaderEpoch: epoch, metadata, errorCode }) => {
          return { topic, partition, offset, epoch, metadata, errorCode }
        },
      ),
    ),
  }))
}

/**
 * Resolves to committed offsets by partition name, with -1 for none. One that an open transaction may replace is left
 * out (KIP-447).
 */
export async function stableOffsetsOf(coordinator: Client, groupId: string, wanted: readonly TopicPartition[]) {
  const topics = byTopic(wanted).map(({ topic, partitions }) => ({
    name: topic,
    topicId: ZERO_UUID,
    partitionIndexes: partitions,
  }))
  const groups = [{ groupId, memberId: null, memberEpoch: -1, topics }]
  const [group] = (await coordinator.request(offsetFetch, { groupId: '', topics: null, groups, requireStable: true }))
    .groups
  throwIfError(group!.errorCode)
  const found = new Map<string, { offset: number; epoch: number; metadata: string | null }>()
  for (const { name, partitions } of group!.topics) {
    for (const { errorCode, partitionIndex, committedOffset, committedLeaderEpoch, metadata } of partitions) {
      if (errorCode === ErrorCode.UnstableOffsetCommit) continue
      throwIfError(errorCode)
      found.set(`${name}-${partitionIndex}`, { offset: committedOffset, epoch: committedLeaderEpoch, metadata })
    }
  }
  return found
}

/** The coordinator takes these offsets only while the group is empty. */
export async function commitOffsets(
  coordinator: Client,
  groupId: string,
  offsets: readonly (TopicPartition & {
    readonly newOffset: number
    readonly epoch?: number
    readonly metadata?: string
  })[],
) {
  const topics = topicRows(offsets, ({ newOffset, epoch = -1, metadata = '' }) => {
    return { committedOffset: newOffset, committedLeaderEpoch: epoch, committedMetadata: metadata }
  }).map((topic) => ({ ...topic, topicId: ZERO_UUID }))
  const request = {
    groupId,
    memberId: '',
    generationIdOrMemberEpoch: -1,
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics,
  }
  return (await coordinator.request(offsetCommit, request)).topics
}

/** A time this far ahead may be the present on another clock. */
const CLOCK_SKEW_MS = 60_000

/** No offset can be committed for such a time, because records before it are yet to be written. */
export function isInFuture(timestampMs: number): boolean {
  return timestampMs > realClock.wallMs() + CLOCK_SKEW_MS
}
