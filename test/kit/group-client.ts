// Group requests over a test client's connection.
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../src/base/model/uuid.ts'
import { offsetCommitApi } from '../../src/base/wire/generated/08-offset-commit.ts'
import { offsetFetchApi } from '../../src/base/wire/generated/09-offset-fetch.ts'
import { findCoordinatorApi } from '../../src/base/wire/generated/10-find-coordinator.ts'
import { joinGroupApi } from '../../src/base/wire/generated/11-join-group.ts'
import { heartbeatApi } from '../../src/base/wire/generated/12-heartbeat.ts'
import { leaveGroupApi } from '../../src/base/wire/generated/13-leave-group.ts'
import { syncGroupApi } from '../../src/base/wire/generated/14-sync-group.ts'
import { describeGroupsApi } from '../../src/base/wire/generated/15-describe-groups.ts'
import { listGroupsApi } from '../../src/base/wire/generated/16-list-groups.ts'
import { deleteGroupsApi } from '../../src/base/wire/generated/42-delete-groups.ts'
import type { Client } from './client.ts'

/** The last versions that address topics by name. */
const COMMIT_BY_NAME = 9
const FETCH_BY_NAME = 9
const FETCH_ONE_GROUP = 7
const text = new TextEncoder()

export async function findCoordinators(
  client: Client,
  keys: string[],
  keyType = 0,
  version: number = findCoordinatorApi.maxVersion,
) {
  return client.call(findCoordinatorApi, { key: keys[0]!, keyType, coordinatorKeys: keys }, version)
}

/** Without a member id it joins twice: the first response assigns one (KIP-394). */
export async function join(
  client: Client,
  groupId: string,
  memberId = '',
  sessionTimeoutMs = 30_000,
  protocolType = 'test',
) {
  const request = {
    groupId,
    sessionTimeoutMs,
    rebalanceTimeoutMs: 30_000,
    memberId,
    groupInstanceId: null,
    protocolType,
    protocols: [{ name: 'any', metadata: text.encode(`of ${groupId}`) }],
    reason: null,
  }
  const response = await client.call(joinGroupApi, request)
  if (response.errorCode !== ErrorCode.MemberIdRequired) return response
  return client.call(joinGroupApi, { ...request, memberId: response.memberId })
}

export type Joined = Awaited<ReturnType<typeof join>>

/** The leader passes `assignments`, by member id. */
export async function sync(
  client: Client,
  groupId: string,
  { generationId, memberId, protocolType }: Joined,
  assignments: Record<string, string | Uint8Array> = {},
) {
  const { errorCode, assignment } = await client.call(syncGroupApi, {
    groupId,
    generationId,
    memberId,
    groupInstanceId: null,
    protocolType,
    protocolName: 'any',
    assignments: Object.entries(assignments).map(([id, value]) => ({ memberId: id, assignment: Buffer.from(value) })),
  })
  return { errorCode, assignment: Buffer.from(assignment).toString() }
}

export async function heartbeat(client: Client, groupId: string, { generationId, memberId }: Joined): Promise<number> {
  const request = { groupId, generationId, memberId, groupInstanceId: null }
  return (await client.call(heartbeatApi, request)).errorCode
}

export async function leave(client: Client, groupId: string, memberId: string): Promise<number> {
  const members = [{ memberId, groupInstanceId: null, reason: null }]
  const response = await client.call(leaveGroupApi, { groupId, memberId, members })
  return response.errorCode || response.members[0]!.errorCode
}

/** Commits offsets by partition, as a member or from outside the group. Resolves to the error code of each. */
export async function commit(
  client: Client,
  groupId: string,
  topic: string,
  offsets: Record<number, number>,
  member: Pick<Joined, 'generationId' | 'memberId'> = { generationId: -1, memberId: '' },
): Promise<number[]> {
  const partitions = Object.entries(offsets).map(([partition, offset]) => ({
    partitionIndex: Number(partition),
    committedOffset: offset,
    committedLeaderEpoch: -1,
    committedMetadata: `at ${offset}`,
  }))
  const { topics } = await client.call(
    offsetCommitApi,
    {
      groupId,
      generationIdOrMemberEpoch: member.generationId,
      memberId: member.memberId,
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [{ name: topic, topicId: ZERO_UUID, partitions }],
    },
    COMMIT_BY_NAME,
  )
  return topics[0]!.partitions.map(({ errorCode }) => errorCode)
}

/** Fetches committed offsets by partition, in a version that takes one group. Null requests all topics. */
export async function committed(client: Client, groupId: string, topic: string, partitions: number[] | null) {
  const topics = partitions === null ? null : [{ name: topic, partitionIndexes: partitions }]
  const request = { groupId, topics, groups: [], requireStable: true }
  const response = await client.call(offsetFetchApi, request, FETCH_ONE_GROUP)
  const found = response.topics.find(({ name }) => name === topic)?.partitions ?? []
  const offsets = Object.fromEntries(
    found.map(({ partitionIndex, committedOffset }) => [partitionIndex, committedOffset]),
  )
  return { errorCode: response.errorCode, offsets, metadata: found.map(({ metadata }) => metadata) }
}

/** Fetches all committed offsets of several groups in one request (KIP-709). */
export async function committedOf(client: Client, groupIds: string[]) {
  const groups = groupIds.map((groupId) => ({ groupId, memberId: null, memberEpoch: -1, topics: null }))
  const request = { groupId: '', topics: null, groups, requireStable: true }
  const response = await client.call(offsetFetchApi, request, FETCH_BY_NAME)
  return response.groups.map(({ groupId, errorCode, topics }) => ({
    groupId,
    errorCode,
    offsets: topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, committedOffset }) => [name, partitionIndex, committedOffset] as const),
    ),
  }))
}

export async function listGroups(client: Client) {
  return client.call(listGroupsApi, { statesFilter: [], typesFilter: [] })
}

export async function describeGroups(client: Client, groups: string[], includeAuthorizedOperations = false) {
  return (await client.call(describeGroupsApi, { groups, includeAuthorizedOperations })).groups
}

export async function deleteGroups(client: Client, groupsNames: string[]) {
  return (await client.call(deleteGroupsApi, { groupsNames })).results
}
