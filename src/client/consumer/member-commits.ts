// Commits a member's offsets so that they cannot count for a topic that was created again under the same name.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import { offsetCommitApi } from '../../base/wire/generated/08-offset-commit.ts'
import type { Client } from '../client.ts'
import { topicRows } from '../partitions.ts'
import { metadataOf } from '../routing/metadata.ts'
import type { MemberPartition } from './member.ts'
import type { Mark } from './partition-work.ts'

const TOPIC_IDS_FROM = 10

export interface CommittingMember {
  readonly groupId: string
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly generationIdOrMemberEpoch: number
}

export type OffsetToCommit = Required<MemberPartition> & Mark

/** Resolves to the error code of each offset, in their order. */
export async function commitAsMember(
  coordinator: Client,
  member: CommittingMember,
  offsets: readonly OffsetToCommit[],
): Promise<number[]> {
  const hasIds = offsets.every(({ topicId }) => topicId !== ZERO_UUID)
  const isById = hasIds && coordinator.versionOf(offsetCommitApi) >= TOPIC_IDS_FROM
  const sent = isById || !hasIds ? offsets : await ofPresentTopics(coordinator, offsets)
  const topicIds = new Map(sent.map(({ topic, topicId }) => [topic, topicId]))
  const topics = topicRows(sent, ({ offset, epoch }) => ({
    committedOffset: offset,
    committedLeaderEpoch: epoch,
    committedMetadata: '',
  })).map((row) => ({ ...row, topicId: topicIds.get(row.name)! }))

  const api = isById ? offsetCommitApi : { ...offsetCommitApi, maxVersion: TOPIC_IDS_FROM - 1 }
  const response = await coordinator.request(api, { ...member, retentionTimeMs: -1, topics })
  const codes = new Map<string, number>()
  for (const { name, topicId, partitions } of response.topics) {
    for (const { partitionIndex, errorCode } of partitions)
      codes.set(`${isById ? topicId : name} ${partitionIndex}`, errorCode)
  }
  return offsets.map(
    ({ topic, topicId, partition }) =>
      codes.get(`${isById ? topicId : topic} ${partition}`) ?? ErrorCode.UnknownTopicId,
  )
}

/**
 * An older coordinator goes by names. Asking it for the ids first leaves only one round trip in which a topic can be
 * replaced.
 */
async function ofPresentTopics(coordinator: Client, offsets: readonly OffsetToCommit[]): Promise<OffsetToCommit[]> {
  const { topics } = await metadataOf(coordinator, new Set(offsets.map(({ topic }) => topic)))
  const presentIds = new Set(topics.map(({ topicId }) => topicId))
  return offsets.filter(({ topicId }) => presentIds.has(topicId))
}
