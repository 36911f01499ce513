// Reads and changes the offsets of this cluster's groups, with the same calls for consumer groups and share groups.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { listAllGroups } from '../../../client/admin/groups.ts'
import { alterShareOffsets, deleteShareOffsets, shareOffsetsAt } from '../../../client/admin/share-groups.ts'
import { offsetDelete } from '../../../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../../../client/client.ts'
import { commitOffsets, fetchOffsets } from '../../../client/offset-requests.ts'
import { type TopicPartition, topicRows } from '../../../client/partitions.ts'
import { hasMembersIn, type SourceGroup } from './source-groups.ts'

export interface LocalGroup {
  readonly isShareGroup: boolean
  readonly hasMembers: boolean
  /** A consumer has joined it at some time. This is unknown for a share group, and so false. */
  readonly wasJoined: boolean
}

export interface LocalOffset extends TopicPartition {
  readonly offset: number
  readonly epoch: number
}

type Group = Pick<SourceGroup, 'groupId' | 'isShareGroup'>

/** Resolves to the groups by their ids. Rejects if some may be missing. */
export async function localGroups(cluster: Cluster): Promise<Map<string, LocalGroup>> {
  const { listed, errors } = await listAllGroups(cluster)
  if (errors.length > 0) throw new RefusedError(ErrorCode.CoordinatorNotAvailable, errors[0])

  return new Map(
    listed.map(({ groupId, groupState, protocolType }) => {
      const isShareGroup = protocolType === 'share'
      const wasJoined = !isShareGroup && protocolType !== ''
      return [groupId, { isShareGroup, hasMembers: hasMembersIn(groupState), wasJoined }]
    }),
  )
}

export async function localOffsetsOf(coordinator: Client, { groupId, isShareGroup }: Group): Promise<LocalOffset[]> {
  const { errorCode, offsets } = (await (isShareGroup ? shareOffsetsAt : fetchOffsets)(coordinator, [groupId]))[0]!
  if (errorCode !== ErrorCode.GroupIdNotFound) throwIfError(errorCode)

  return offsets.flatMap((row) => {
    const { topic, partition, offset } = row
    if (offset >= 0) return { topic, partition, offset, epoch: 'epoch' in row ? row.epoch : -1 }
    throwIfError(row.errorCode)
    return []
  })
}

export async function writeOffsets(
  coordinator: Client,
  { groupId, isShareGroup }: Group,
  offsets: readonly (TopicPartition & { readonly newOffset: number; readonly metadata: string })[],
): Promise<void> {
  if (offsets.length === 0) return
  const topics = await (isShareGroup ? alterShareOffsets : commitOffsets)(coordinator, groupId, offsets)
  for (const { partitions } of topics) for (const { errorCode } of partitions) throwIfError(errorCode)
}

/** A share group loses its state in the whole topics of these partitions. */
export async function deleteOffsets(
  coordinator: Client,
  { groupId, isShareGroup }: Group,
  partitions: readonly TopicPartition[],
): Promise<void> {
  if (partitions.length === 0) return
  if (isShareGroup) {
    const choices = Array.from(new Set(partitions.map(({ topic }) => topic)), (topic) => ({ topic, partitions: null }))
    const { errors } = await deleteShareOffsets(coordinator, groupId, choices, false)
    if (errors.length > 0) throw new Error(errors[0])
    return
  }

  const response = await coordinator.request(offsetDelete, { groupId, topics: topicRows(partitions, () => ({})) })
  throwIfError(response.errorCode)
  for (const topic of response.topics) for (const { errorCode } of topic.partitions) throwIfError(errorCode)
}
