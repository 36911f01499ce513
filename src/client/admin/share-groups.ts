// Reads and changes the start offsets of share groups (KIP-932), and gets the counts of their records from the
// partitions' leaders.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { OPENING_EPOCH } from '../../base/model/protocol-values.ts'
import { type Uuid, ZERO_UUID } from '../../base/model/uuid.ts'
import { shareGroupDescribeApi } from '../../base/wire/generated/77-share-group-describe.ts'
import { describeShareGroupOffsetsApi } from '../../base/wire/generated/90-describe-share-group-offsets.ts'
import { alterShareGroupOffsetsApi } from '../../base/wire/generated/91-alter-share-group-offsets.ts'
import { deleteShareGroupOffsetsApi } from '../../base/wire/generated/92-delete-share-group-offsets.ts'
import { type Client, throwIfError } from '../client.ts'
import { inOrder, nameOf, type TopicChoice, type TopicPartition, topicRows } from '../partitions.ts'
import type { PartitionResult } from '../routing/brokers.ts'
import { mayPass } from '../routing/retries.ts'
import { shareAcknowledge } from '../share-requests.ts'
import type { Cluster } from './cluster.ts'
import { errorLines, throwIfGroupError } from './errors.ts'

export interface ShareOffset extends TopicPartition {
  readonly topicId: Uuid
  /** The start offset. It is -1 before the group's first fetch, and with an error. */
  readonly offset: number
  /** The records that are not settled. It is null without a start offset. */
  readonly lag: number | null
  /** The reason why the start offset or the lag is unknown. */
  readonly errorCode: number
}

/** Null is unknown. Redeliveries and dead letters are those that the partition's leader has seen. */
export interface ShareRecordCounts {
  readonly inFlight: number | null
  /** These records wait for their backoff, their delay or an earlier record of their key. */
  readonly waiting: number | null
  readonly redeliveries: number | null
  readonly deadLetters: number | null
  /** The records that were removed before they were settled. It is absent if the leader has seen none. */
  readonly lost?: number
  /** Up to this many more have been deleted since the group's last fetch. It is absent if none have. */
  readonly overtaken?: number
  /** This says what holds up the partition. It is absent if nothing does. */
  readonly notices?: readonly string[]
}

export const UNKNOWN_COUNTS: ShareRecordCounts = {
  inFlight: null,
  waiting: null,
  redeliveries: null,
  deadLetters: null,
}

/** Resolves to the offsets in all topics, for groups of one coordinator. */
export async function shareOffsetsAt(coordinator: Client, groupIds: readonly string[]) {
  const request = { groups: groupIds.map((groupId) => ({ groupId, topics: null })) }
  const { groups } = await coordinator.request(describeShareGroupOffsetsApi, request)
  return groups.map(({ groupId, errorCode, topics }) => {
    const offsets = topics.flatMap(({ topicName: topic, topicId, partitions }) =>
      partitions.map(({ partitionIndex: partition, startOffset, lag, errorCode }): ShareOffset => {
        const offset = errorCode === ErrorCode.None ? startOffset : -1
        const lagError = offset >= 0 && lag < 0 ? ErrorCode.OffsetNotAvailable : ErrorCode.None
        return {
          topic,
          topicId,
          partition,
          offset,
          lag: offset < 0 || lag < 0 ? null : lag,
          errorCode: errorCode || lagError,
        }
      }),
    )
    return { groupId, errorCode, offsets }
  })
}

/** Throws a `RefusedError`. */
export async function shareOffsetsOf(coordinator: Client, groupId: string): Promise<ShareOffset[]> {
  const { errorCode, offsets } = (await shareOffsetsAt(coordinator, [groupId]))[0]!
  throwIfGroupError(errorCode)
  return offsets
}

/** Resolves to the counts by partition name. They are unknown if the leader is Apache Kafka, or does not respond. */
export async function shareCountsOf(
  cluster: Cluster,
  groupId: string,
  offsets: readonly ShareOffset[],
): Promise<Map<string, ShareRecordCounts>> {
  const topicIds = new Map(offsets.map(({ topic, topicId }) => [topic, topicId]))
  const topics = new Map(offsets.map(({ topic, topicId }) => [topicId, topic]))
  const known = (count: number) => (count < 0 ? null : count)
  const nothing = { counts: UNKNOWN_COUNTS }
  const found = await cluster.callLeaders<PartitionResult & typeof nothing>(
    offsets,
    nothing,
    async (leader, wanted) => {
      if (!leader.serves(shareAcknowledge)) return []
      const partitions = wanted.map(({ topic, partition }) => ({ topicId: topicIds.get(topic)!, partition }))
      // Apache Kafka ignores `onlyCounts`, and rejects this epoch in ShareAcknowledge without touching a session.
      const request = { groupId, memberId: ZERO_UUID, epoch: OPENING_EPOCH, partitions, onlyCounts: true }
      return (await leader.request(shareAcknowledge, request)).partitions.map((row) => ({
        topic: topics.get(row.topicId) ?? '',
        partition: row.partition,
        errorCode: row.errorCode,
        counts: {
          inFlight: known(row.inFlightCount),
          waiting: known(row.waitingCount),
          redeliveries: known(row.redeliveryCount),
          deadLetters: known(row.deadLetterCount),
          ...(row.lostCount > 0 && { lost: row.lostCount }),
          ...(row.notices !== null && { notices: row.notices.split('\n') }),
        },
      }))
    },
  )
  // A leader loads a share partition only for a member, but without lag nothing can wait.
  const countsOf = ({ counts }: typeof nothing, { lag }: ShareOffset) =>
    lag === 0 ? { ...counts, waiting: 0 } : counts
  return new Map(found.map((each, i) => [nameOf(each), countsOf(each, offsets[i]!)]))
}

/**
 * Creates the group if it does not exist. Resolves to the result of each partition, and throws a `RefusedError` for the
 * group.
 */
export async function alterShareOffsets(
  coordinator: Client,
  groupId: string,
  resets: readonly (TopicPartition & { readonly newOffset: number })[],
) {
  const rows = topicRows(resets, ({ newOffset }) => ({ startOffset: newOffset }))
  const topics = rows.map(({ name, partitions }) => ({ topicName: name, partitions }))
  const { errorCode, errorMessage, responses } = await coordinator.request(alterShareGroupOffsetsApi, {
    groupId,
    topics,
  })
  throwIfError(errorCode, errorMessage)
  return responses.map(({ topicName: name, partitions }) => ({ name, partitions }))
}

/** A share group's state is deleted for whole topics. Resolves to the partitions that had one. */
export async function deleteShareOffsets(
  coordinator: Client,
  groupId: string,
  choices: readonly TopicChoice[],
  isDryRun: boolean,
) {
  const before = await shareOffsetsOf(coordinator, groupId)
  const errors: string[] = []
  const deleted = new Set<string>()
  for (const { topic, partitions } of choices) {
    if (partitions !== null) errors.push(`${topic}: the offsets of a share group are deleted for a whole topic`)
    else if (before.some((each) => each.topic === topic)) deleted.add(topic)
    else errors.push(`${topic}: the group has no offsets in this topic`)
  }
  if (!isDryRun && deleted.size > 0) {
    const topics = Array.from(deleted, (topicName) => ({ topicName }))
    const { errorCode, responses } = await coordinator.request(deleteShareGroupOffsetsApi, { groupId, topics })
    throwIfGroupError(errorCode)
    for (const { topicName, errorCode, errorMessage } of responses) {
      if (errorCode !== ErrorCode.None) deleted.delete(topicName)
      errors.push(...errorLines(topicName, errorCode, errorMessage))
    }
  }
  const partitions = before.flatMap(({ topic, partition }) => (deleted.has(topic) ? { topic, partition } : []))
  return { value: { group: groupId, deleted: partitions.sort(inOrder) }, errors }
}

/** Resolves to the topics of each member. A group that is missing, or may not be described, has no member. */
export async function subscriptionsAt(coordinator: Client, groupId: string): Promise<(readonly string[])[]> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const { errorCode, members } = (await coordinator.request(shareGroupDescribeApi, request)).groups[0]!
  if (mayPass(errorCode)) throwIfError(errorCode)
  return members.map(({ subscribedTopicNames }) => subscribedTopicNames)
}
