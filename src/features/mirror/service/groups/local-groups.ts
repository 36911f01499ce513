// Lists the groups of the local cluster, and reads, sets and deletes their offsets for a mirror. Consumer groups and
// share groups need different requests. These functions hide that, so that ../commits.ts and offset-deletions.ts can
// treat a share group's start offset like a committed offset.
//
// Thread: the mirror's. The caller finds the group's coordinator, and retries. An error code in a response is thrown.

import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { Cluster } from '../../../../client/admin/cluster.ts'
import { listAllGroups } from '../../../../client/admin/groups.ts'
import { alterShareOffsets, deleteShareOffsets, shareOffsetsAt } from '../../../../client/admin/share-groups.ts'
import { offsetDelete } from '../../../../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../../../../client/client.ts'
import { commitOffsets, fetchOffsets } from '../../../../client/offset-requests.ts'
import { type TopicPartition, topicRows } from '../../../../client/partitions.ts'
import { isStateWithMembers, type SourceGroup } from './source-groups.ts'

export interface LocalGroup {
  readonly isShareGroup: boolean
  readonly hasMembers: boolean
  /** A consumer has joined the group at some time. A listing does not tell that of a share group, so it is false. */
  readonly wasJoined: boolean
}

export interface LocalOffset extends TopicPartition {
  readonly offset: number
  /** The leader epoch that was committed with the offset, or -1. A share group's start offset has none. */
  readonly epoch: number
}

interface OffsetToWrite extends TopicPartition {
  readonly newOffset: number
  readonly metadata: string
}

type GroupIdentity = Pick<SourceGroup, 'groupId' | 'isShareGroup'>

/**
 * Resolves to all local groups by id. Rejects if a broker cannot list its groups, because the callers would take a
 * missing group for one that nobody uses.
 */
export async function listLocalGroups(cluster: Cluster): Promise<Map<string, LocalGroup>> {
  const { listed, errors } = await listAllGroups(cluster)
  if (errors.length > 0) throw new RefusedError(ErrorCode.CoordinatorNotAvailable, errors[0])

  const groups = new Map<string, LocalGroup>()
  for (const { groupId, groupState, protocolType } of listed) {
    const isShareGroup = protocolType === 'share'
    // A group that was created by an offset commit alone has no protocol type until its first member joins.
    const wasJoined = !isShareGroup && protocolType !== ''
    groups.set(groupId, { isShareGroup, hasMembers: isStateWithMembers(groupState), wasJoined })
  }
  return groups
}

/** Resolves to the group's offsets in all topics. A group that does not exist has none. */
export async function readLocalOffsets(coordinator: Client, group: GroupIdentity): Promise<LocalOffset[]> {
  const requestOffsets = group.isShareGroup ? shareOffsetsAt : fetchOffsets
  const results = await requestOffsets(coordinator, [group.groupId])
  const { errorCode, offsets: rows } = results[0]!
  if (errorCode !== ErrorCode.GroupIdNotFound) throwIfError(errorCode)

  const offsets: LocalOffset[] = []
  for (const row of rows) {
    const { topic, partition, offset } = row
    // An error beside a valid start offset only means that the share group's lag is unknown.
    if (offset >= 0) offsets.push({ topic, partition, offset, epoch: 'epoch' in row ? row.epoch : -1 })
    else throwIfError(row.errorCode)
  }
  return offsets
}

/** Sets the offsets, and creates the group if necessary. The coordinator refuses that for a group with members. */
export async function writeLocalOffsets(
  coordinator: Client,
  { groupId, isShareGroup }: GroupIdentity,
  offsets: readonly OffsetToWrite[],
): Promise<void> {
  if (offsets.length === 0) return

  const setOffsets = isShareGroup ? alterShareOffsets : commitOffsets
  const topics = await setOffsets(coordinator, groupId, offsets)
  throwIfPartitionError(topics)
}

/** Deletes the group's offsets in these partitions. A share group loses them in all partitions of the same topics. */
export async function deleteLocalOffsets(
  coordinator: Client,
  { groupId, isShareGroup }: GroupIdentity,
  partitions: readonly TopicPartition[],
): Promise<void> {
  if (partitions.length === 0) return

  if (isShareGroup) {
    const topicNames = new Set(partitions.map(({ topic }) => topic))
    const wholeTopics = Array.from(topicNames, (topic) => ({ topic, partitions: null }))
    const { errors } = await deleteShareOffsets(coordinator, groupId, wholeTopics, false)
    if (errors.length > 0) throw new Error(errors[0])
    return
  }

  const response = await coordinator.request(offsetDelete, { groupId, topics: topicRows(partitions, () => ({})) })
  throwIfError(response.errorCode)
  throwIfPartitionError(response.topics)
}

function throwIfPartitionError(topics: readonly { readonly partitions: readonly { errorCode: number }[] }[]): void {
  for (const { partitions } of topics) {
    for (const { errorCode } of partitions) throwIfError(errorCode)
  }
}
