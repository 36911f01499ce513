// Lists consumer groups, and describes one: its members, their assignments, its committed offsets and its lag.
import { listOf } from '../../base/config/config-value.ts'
import { HELD_TOPICS } from '../../base/config/groups/group-configs.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../base/model/ids.ts'
import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import { readAssignment } from '../../base/wire/consumer-protocol.ts'
import type { DescribedGroup, DescribedGroupMember } from '../../base/wire/generated/15-describe-groups.ts'
import type { ListedGroup } from '../../base/wire/generated/16-list-groups.ts'
import {
  consumerGroupDescribeApi,
  type DescribedConsumerGroup,
  type Rebalance,
} from '../../base/wire/generated/69-consumer-group-describe.ts'
import {
  type DescribedGroup as DescribedShareGroup,
  shareGroupDescribeApi,
} from '../../base/wire/generated/77-share-group-describe.ts'
import {
  type DescribedStreamsGroup,
  streamsGroupDescribeApi,
} from '../../base/wire/generated/89-streams-group-describe.ts'
import type { NamedPartitions } from '../../base/wire/generated/consumer-protocol.ts'
import { describeGroups, listGroups } from '../apis.ts'
import { type Client, RefusedError, throwIfError } from '../client.ts'
import { fetchOffsets } from '../offset-requests.ts'
import { inOrder, nameOf, type TopicPartition } from '../partitions.ts'
import { type Cluster, causeOf, type FoundOffset } from './cluster.ts'
import { optionalConfigsOf } from './configs.ts'
import { throwIfGroupError } from './errors.ts'
import {
  type ShareOffset,
  type ShareRecordCounts,
  shareCountsOf,
  shareOffsetsOf,
  UNKNOWN_COUNTS,
} from './share-groups.ts'

const CONSUMER = 'consumer'
/** Older versions of DescribeGroups report an unknown group in this state, without an error. */
const DEAD = 'Dead'

export interface GroupMember {
  readonly memberId: string
  readonly instanceId: string | null
  readonly host: string
  readonly clientId: string
  /** It is null if the assignment cannot be decoded. */
  readonly assignment: readonly NamedPartitions[] | null
}

export interface GroupOffset extends TopicPartition {
  /** It is null if the group has no committed offset. In a share group it is the start offset. */
  readonly currentOffset: number | null
  /** It is null if the partition's leader gave no offset. */
  readonly logEndOffset: number | null
  readonly lag: number | null
  /** The reason why the leader gave no offset. */
  readonly problem?: string
  /** The topic's retention keeps the records that the group has not consumed (a retention hold). */
  readonly isWaitedFor: boolean
  readonly member: GroupMember | null
  /**
   * The time until retention may delete unread records, at the group's pace. It is absent for never, and null if it is
   * unknown.
   */
  readonly secondsToDataLoss?: number | null
  /** Only a share group has these. */
  readonly records?: ShareRecordCounts
}

export interface GroupDescription {
  readonly group: string
  readonly state: string
  readonly protocolType: string
  readonly protocol: string
  readonly isShareGroup?: true
  readonly members: readonly GroupMember[]
  readonly offsets: readonly GroupOffset[]
  /** The partitions whose end offset is unknown. */
  readonly unknown: readonly FoundOffset[]
}

/**
 * Returns a number that grows by one for each record that the group is done with. A share group settles records out of
 * order.
 */
export function progressOf({ currentOffset, logEndOffset, lag, records }: GroupOffset): number | null {
  if (records === undefined) return currentOffset
  return logEndOffset === null || lag === null ? null : logEndOffset - lag
}

/**
 * Resolves to the groups of all coordinators, and a line for each reason why some may be missing. Empty filters match
 * all groups.
 */
export async function listAllGroups(cluster: Cluster, statesFilter: string[] = [], typesFilter: string[] = []) {
  const listed: (ListedGroup & { readonly coordinator: number })[] = []
  const gaps = await cluster.eachCoordinator(OFFSETS_TOPIC, async (broker, coordinator) => {
    const { errorCode, groups } = await broker.request(listGroups, { statesFilter, typesFilter })
    throwIfError(errorCode)
    listed.push(...groups.map((group) => ({ ...group, coordinator })))
  })
  return { listed, errors: gaps.map((gap) => `groups may be missing: ${gap}`) }
}

/** Throws a `RefusedError`, also if the group does not exist. */
export async function describeGroup(cluster: Cluster, groupId: string): Promise<GroupDescription> {
  const group = await cluster.callGroupCoordinator(groupId, async (broker) => (await describeAt(broker, [groupId]))[0]!)
  throwIfGroupError(group.state === DEAD ? ErrorCode.GroupIdNotFound : group.errorCode)
  if (group.isShareGroup) return describeShareGroup(cluster, group)
  const committed = await cluster.callGroupCoordinator(groupId, (broker) => committedOffsetsAt(broker, groupId))
  const { state, protocolType, protocol, members } = group
  const owners = new Map(
    members.flatMap((member) =>
      (member.assignment ?? []).flatMap(({ topic, partitions }) =>
        partitions.map((partition) => [nameOf({ topic, partition }), { topic, partition, member }] as const),
      ),
    ),
  )
  const partitions = new Map<string, TopicPartition>(owners)
  for (const each of committed) partitions.set(nameOf(each), each)
  const current = new Map(committed.map((each) => [nameOf(each), each.offset]))
  const ends = await cluster.offsets([...partitions.values()].sort(inOrder), LATEST)
  const topics = new Set(ends.map(({ topic }) => topic))
  const held = await cluster.callGroupCoordinator(groupId, (broker) => topicsWithHold(broker, groupId, topics))
  const forecasts = await cluster.callGroupCoordinator(groupId, (broker) => forecastsAt(broker, groupId))
  return {
    group: groupId,
    state,
    protocolType,
    protocol,
    members,
    unknown: ends.filter(({ errorCode }) => errorCode !== ErrorCode.None),
    offsets: ends.map((end) => {
      const { topic, partition, offset } = end
      const problem = causeOf(end)
      const name = nameOf({ topic, partition })
      const currentOffset = current.get(name) ?? null
      const logEndOffset = problem === null ? offset : null
      const lag = currentOffset === null || logEndOffset === null ? null : logEndOffset - currentOffset
      const isWaitedFor = held.has(topic)
      const member = owners.get(name)?.member ?? null
      return {
        topic,
        partition,
        currentOffset,
        logEndOffset,
        lag,
        isWaitedFor,
        member,
        ...(problem !== null && { problem }),
        ...forecastOf(lag, forecasts.get(name)),
      }
    }),
  }
}

/** A partition has any number of members, so its row names none. */
async function describeShareGroup(cluster: Cluster, described: DescribedMembers): Promise<GroupDescription> {
  const { errorCode: _, ...group } = described
  const starts = await cluster.callGroupCoordinator(group.group, (broker) => shareOffsetsOf(broker, group.group))
  starts.sort(inOrder)
  const [found, counts, logStarts, held, forecasts] = await Promise.all([
    cluster.offsets(starts, LATEST),
    shareCountsOf(cluster, group.group, starts),
    cluster.offsets(starts, EARLIEST),
    cluster.callGroupCoordinator(group.group, (broker) =>
      topicsWithHold(broker, group.group, new Set(starts.map(({ topic }) => topic))),
    ),
    cluster.callGroupCoordinator(group.group, (broker) => forecastsAt(broker, group.group)),
  ])
  const ends = found.map((end, i) => ({ ...end, errorCode: end.errorCode || starts[i]!.errorCode }))
  const offsetOf = ({ topic, partition, offset, lag }: ShareOffset, i: number): GroupOffset => {
    const end = ends[i]!
    const overtaken = Math.min(lag ?? 0, logStarts[i]!.offset - offset)
    const records = { ...(counts.get(nameOf(end)) ?? UNKNOWN_COUNTS), ...(overtaken > 0 && { overtaken }) }
    const problem = causeOf(end)
    return {
      topic,
      partition,
      currentOffset: offset < 0 ? null : offset,
      ...(problem === null ? { logEndOffset: end.offset, lag } : { logEndOffset: null, lag: null, problem }),
      isWaitedFor: held.has(topic),
      member: null,
      records,
      ...forecastOf(lag, forecasts.get(nameOf(end))),
    }
  }
  return {
    ...group,
    unknown: ends.filter(({ errorCode }) => errorCode !== ErrorCode.None),
    offsets: starts.map(offsetOf),
  }
}

function forecastOf(lag: number | null, seconds = Number.NaN): Pick<GroupOffset, 'secondsToDataLoss'> {
  if (lag === null || lag <= 0 || seconds === Number.POSITIVE_INFINITY) return {}
  return { secondsToDataLoss: Number.isNaN(seconds) ? null : Math.round(seconds) }
}

/** Resolves to seconds by partition. Apache Kafka has no forecasts. */
async function forecastsAt(coordinator: Client, groupId: string): Promise<Map<string, number>> {
  if (!coordinator.serves(consumerGroupDescribeApi)) return new Map()
  const request = { groupIds: [groupId], includeAuthorizedOperations: false, onlyHistory: false, onlyForecasts: true }
  const { forecasts } = (await coordinator.request(consumerGroupDescribeApi, request)).groups[0]!
  return new Map(forecasts?.map((each) => [nameOf(each), each.seconds]))
}

/** Resolves to those of `topics` that have a retention hold for the group. Apache Kafka has none. */
async function topicsWithHold(client: Client, groupId: string, topics: ReadonlySet<string>): Promise<Set<string>> {
  const results = await optionalConfigsOf(
    client,
    Array.from(topics, (topic) => ({ topic })),
    ['millrace.retention.hold.groups'],
  )
  const held = results.filter(({ configs }) => configs.some(({ value }) => listOf(value ?? '').includes(groupId)))
  const [ofGroup] = topics.size === 0 ? [] : await optionalConfigsOf(client, [{ group: groupId }], [HELD_TOPICS])
  return new Set([...held.map(({ resourceName }) => resourceName), ...listOf(ofGroup?.configs[0]?.value ?? '')])
}

/** A group of any kind. Where the coordinator assigns, `protocol` is the assignor. */
export type DescribedMembers = Omit<GroupDescription, 'offsets' | 'unknown'> & {
  readonly errorCode: number
}

/**
 * Describes groups of one coordinator. DescribeGroups calls a group of another kind dead, so such groups are asked for
 * again.
 */
export async function describeAt(coordinator: Client, groupIds: string[]): Promise<DescribedMembers[]> {
  const { groups } = await coordinator.request(describeGroups, { groups: groupIds, includeAuthorizedOperations: false })
  const found = new Map<string, DescribedMembers>()
  const others = () => ({
    groupIds: groups
      .filter(({ groupId, groupState }) => groupState === DEAD && !found.has(groupId))
      .map(({ groupId }) => groupId),
    includeAuthorizedOperations: false,
    onlyHistory: false,
    onlyForecasts: false,
    includeTopologyDescription: false,
  })
  const add = (described: DescribedMembers) => {
    if (described.errorCode !== ErrorCode.GroupIdNotFound && described.errorCode !== ErrorCode.UnsupportedVersion)
      found.set(described.group, described)
  }
  if (others().groupIds.length > 0 && coordinator.serves(consumerGroupDescribeApi))
    for (const group of (await coordinator.request(consumerGroupDescribeApi, others())).groups)
      add(ofConsumerGroup(group))
  if (others().groupIds.length > 0 && coordinator.serves(streamsGroupDescribeApi))
    for (const group of (await coordinator.request(streamsGroupDescribeApi, others())).groups)
      add(ofStreamsGroup(group))
  if (others().groupIds.length > 0 && coordinator.serves(shareGroupDescribeApi))
    for (const group of (await coordinator.request(shareGroupDescribeApi, others())).groups) add(ofShareGroup(group))
  return groups.map((group) => found.get(group.groupId) ?? ofClassicGroup(group))
}

/**
 * Resolves to the group's last rebalances, oldest first. Throws a `RefusedError`, also if the coordinator keeps no
 * history.
 */
export function historyOf(cluster: Cluster, groupId: string): Promise<Rebalance[]> {
  return cluster.callGroupCoordinator(groupId, async (coordinator) => {
    const request = { groupIds: [groupId], includeAuthorizedOperations: false, onlyHistory: true, onlyForecasts: false }
    const { errorCode, history } = (await coordinator.request(consumerGroupDescribeApi, request)).groups[0]!
    throwIfGroupError(errorCode)
    if (history === null)
      throw new RefusedError(ErrorCode.UnsupportedVersion, "the group's coordinator keeps no history")
    return history
  })
}

/** Resolves to the group's committed offsets in all topics. Throws a `RefusedError`. */
export async function committedOffsetsAt(
  coordinator: Client,
  groupId: string,
): Promise<(TopicPartition & { readonly offset: number })[]> {
  const group = (await fetchOffsets(coordinator, [groupId]))[0]!
  for (const { errorCode } of [group, ...group.offsets]) throwIfGroupError(errorCode)
  return group.offsets.map(({ topic, partition, offset }) => ({ topic, partition, offset }))
}

function memberOf({ protocolType }: DescribedGroup, member: DescribedGroupMember): GroupMember {
  const { memberId, groupInstanceId, clientHost, clientId, memberAssignment } = member
  const assignment = protocolType === CONSUMER ? (readAssignment(memberAssignment)?.assignedPartitions ?? null) : null
  return { memberId, instanceId: groupInstanceId, host: clientHost, clientId, assignment }
}

function ofClassicGroup(described: DescribedGroup): DescribedMembers {
  const { errorCode, groupId: group, groupState: state, protocolType, protocolData: protocol } = described
  return {
    errorCode,
    group,
    state,
    protocolType,
    protocol,
    members: described.members.map((member) => memberOf(described, member)),
  }
}

function ofConsumerGroup({
  errorCode,
  groupId,
  groupState,
  assignorName,
  members,
}: DescribedConsumerGroup): DescribedMembers {
  return {
    errorCode,
    group: groupId,
    state: groupState,
    protocolType: CONSUMER,
    protocol: assignorName,
    members: members.map(({ memberId, instanceId, clientHost, clientId, assignment }) => ({
      memberId,
      instanceId,
      host: clientHost,
      clientId,
      assignment: assignment.topicPartitions.map(assignedTopic),
    })),
  }
}

function ofShareGroup({
  errorCode,
  groupId,
  groupState,
  assignorName,
  members,
}: DescribedShareGroup): DescribedMembers {
  return {
    errorCode,
    group: groupId,
    state: groupState,
    protocolType: 'share',
    protocol: assignorName,
    isShareGroup: true,
    members: members.map(({ memberId, clientHost, clientId, assignment }) => ({
      memberId,
      instanceId: null,
      host: clientHost,
      clientId,
      assignment: assignment.topicPartitions.map(assignedTopic),
    })),
  }
}

function assignedTopic({ topicName, partitions }: { topicName: string; partitions: number[] }): NamedPartitions {
  return { topic: topicName, partitions }
}

/** A member's partitions are those of the source topics of its active tasks. */
function ofStreamsGroup({
  errorCode,
  groupId,
  groupState,
  topology,
  members,
}: DescribedStreamsGroup): DescribedMembers {
  const sources = new Map(
    topology?.subtopologies?.map((each) => [
      each.subtopologyId,
      each.sourceTopics.concat(each.repartitionSourceTopics.map(({ name }) => name)),
    ]),
  )
  return {
    errorCode,
    group: groupId,
    state: groupState,
    protocolType: 'streams',
    protocol: 'sticky',
    members: members.map(({ memberId, instanceId, clientHost, clientId, assignment }) => ({
      memberId,
      instanceId,
      host: clientHost,
      clientId,
      assignment: assignment.activeTasks.flatMap(({ subtopologyId, partitions }) =>
        (sources.get(subtopologyId) ?? []).map((topic) => ({ topic, partitions })),
      ),
    })),
  }
}
