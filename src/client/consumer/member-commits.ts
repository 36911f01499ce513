// Sends a group member's OffsetCommit request. `GroupReading` calls it on the consumer's thread, and decides what to
// commit and what the errors mean. This file keeps no state.
//
// If a topic is deleted and created again under the same name, an offset of the old topic must not be committed for the
// new one, or the group would skip its records. How well that is prevented depends on the broker:
// - From version 10 on, the request names topics by id, and the coordinator refuses an old id.
// - An older coordinator goes by names. So the ids are first checked with a Metadata request, which leaves only one
//   round trip in which the topic can be replaced unnoticed.
// - If the cluster has no topic ids, nothing can be checked.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { OFFSET_COMMIT_TOPIC_IDS_FROM } from '../../base/model/protocol-values.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import { offsetCommitApi } from '../../base/wire/generated/08-offset-commit.ts'
import type { Client } from '../client.ts'
import { topicRows } from '../partitions.ts'
import { metadataOf } from '../routing/metadata.ts'
import type { MemberPartition } from './member.ts'
import type { OffsetAndEpoch } from './positions.ts'

const OFFSET_COMMIT_BY_NAME = { ...offsetCommitApi, maxVersion: OFFSET_COMMIT_TOPIC_IDS_FROM - 1 }

/** These fields of the request let the coordinator refuse the commit of a member that is fenced. */
export interface CommittingMember {
  readonly groupId: string
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly generationIdOrMemberEpoch: number
}

export type OffsetToCommit = Required<MemberPartition> & OffsetAndEpoch & { readonly metadata: string }

/**
 * Resolves to an error code for each of `offsets`, in their order. An offset that was not sent because its topic is
 * gone gets UNKNOWN_TOPIC_ID, as it would from a coordinator that knows ids.
 */
export async function commitAsMember(
  coordinator: Client,
  member: CommittingMember,
  offsets: readonly OffsetToCommit[],
): Promise<number[]> {
  const hasTopicIds = offsets.every(({ topicId }) => topicId !== ZERO_UUID)
  const isById = hasTopicIds && coordinator.versionOf(offsetCommitApi) >= OFFSET_COMMIT_TOPIC_IDS_FROM
  const mustCheckIds = hasTopicIds && !isById
  const offsetsToSend = mustCheckIds ? await withoutDeletedTopics(coordinator, offsets) : offsets

  const api = isById ? offsetCommitApi : OFFSET_COMMIT_BY_NAME
  const topics = requestTopicsOf(offsetsToSend)
  const response = await coordinator.request(api, { ...member, retentionTimeMs: -1, topics })

  // The response names its topics in the same way as the request.
  const keyOf = (topic: string, topicId: string, partition: number) => `${isById ? topicId : topic} ${partition}`
  const errorCodes = new Map<string, number>()
  for (const { name, topicId, partitions } of response.topics) {
    for (const { partitionIndex, errorCode } of partitions) {
      errorCodes.set(keyOf(name, topicId, partitionIndex), errorCode)
    }
  }
  return offsets.map(
    ({ topic, topicId, partition }) => errorCodes.get(keyOf(topic, topicId, partition)) ?? ErrorCode.UnknownTopicId,
  )
}

/** Each topic gets both its name and its id. The codec writes the one that the request's version has. */
function requestTopicsOf(offsets: readonly OffsetToCommit[]) {
  const topicIdsByName = new Map(offsets.map(({ topic, topicId }) => [topic, topicId]))
  const topics = topicRows(offsets, ({ offset, epoch, metadata }) => ({
    committedOffset: offset,
    committedLeaderEpoch: epoch,
    committedMetadata: metadata,
  }))
  return topics.map((topic) => ({ ...topic, topicId: topicIdsByName.get(topic.name)! }))
}

/** Resolves to the offsets whose topic still has the id under which its records were read. */
async function withoutDeletedTopics(
  coordinator: Client,
  offsets: readonly OffsetToCommit[],
): Promise<OffsetToCommit[]> {
  const topicNames = new Set(offsets.map(({ topic }) => topic))
  const { topics } = await metadataOf(coordinator, topicNames)
  const currentTopicIds = new Set(topics.map(({ topicId }) => topicId))
  return offsets.filter(({ topicId }) => currentTopicIds.has(topicId))
}
