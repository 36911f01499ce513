// `millrace group describe`: for each partition how far the group has read and how far it could, and whose it is; for
// each member what it was given.
import { describeConfigs, describeGroups, offsetFetch } from '../client/apis.ts'
import type { Client } from '../client/client.ts'
import { type AssignedTopic, assignedTopicsOf } from '../client/consumer-assignment.ts'
import { listOf } from '../config/config-value.ts'
import { RESOURCE_TOPIC } from '../metadata/configs.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { LATEST } from '../model/offset-marks.ts'
import type { DescribedGroup, DescribedGroupMember } from '../wire/generated/15-describe-groups.ts'
import { type Cluster, causeOf, type FoundOffset, inOrder, nameOf, type TopicPartition } from './cluster.ts'
import { throwIfGroupRefused } from './group-errors.ts'
import { forEachNamed, type Result } from './remote.ts'
import { table } from './table.ts'
import { silencesOf, UNKNOWN, unknownLines } from './unknown-offsets.ts'

const CONSUMER = 'consumer'
/** Older versions of DescribeGroups report an unknown group in this state, without an error. */
const DEAD = 'Dead'
const NONE = '-'

export interface GroupMember {
  readonly memberId: string
  readonly instanceId: string | null
  readonly host: string
  readonly clientId: string
  /** It is null if the assignment cannot be decoded. */
  readonly assignment: readonly AssignedTopic[] | null
}

export interface Position extends TopicPartition {
  /** It is null if the group has no committed offset. */
  readonly currentOffset: number | null
  /** It is null if the partition's leader gave no offset. */
  readonly logEndOffset: number | null
  readonly lag: number | null
  /** The reason why the leader gave no offset. */
  readonly problem?: string
  /** The topic's retention keeps the records that the group has not consumed (millrace.retention.hold.groups). */
  readonly isWaitedFor: boolean
  readonly member: GroupMember | null
}

export interface DescribedGroupOffsets {
  readonly group: string
  readonly state: string
  readonly protocolType: string
  readonly protocol: string
  readonly members: readonly GroupMember[]
  readonly offsets: readonly Position[]
  /** The partitions whose end offset is unknown. */
  readonly unknown: readonly FoundOffset[]
}

export async function describeGroupsOf(
  cluster: Cluster,
  groups: readonly string[],
  { members = false, offsets = !members }: { readonly members?: boolean; readonly offsets?: boolean },
): Promise<Result> {
  const { answers, refusals } = await forEachNamed(groups, (group) => describeGroup(cluster, group))
  const unknown = answers.flatMap((answer) => answer.unknown)
  const tables = [
    ...(offsets ? [[offsetsTable(answers), ...unknownLines(unknown)].join('\n')] : []),
    ...(members ? [membersTable(answers)] : []),
  ]
  return {
    json: answers.map(({ offsets, unknown: _, ...group }) => ({
      ...group,
      offsets: offsets.map(({ member, ...position }) => ({ ...position, memberId: member?.memberId ?? null })),
    })),
    text: tables.join('\n\n'),
    refusals: [...refusals, ...silencesOf(unknown)],
  }
}

/** Throws a `RefusedError`, also if the group does not exist. */
export async function describeGroup(cluster: Cluster, groupId: string): Promise<DescribedGroupOffsets> {
  const { group, committed } = await cluster.askGroupCoordinator(groupId, async (coordinator) => {
    const group = await describedBy(coordinator, groupId)
    throwIfGroupRefused(group.groupState === DEAD ? ErrorCode.GroupIdNotFound : group.errorCode)
    return { group, committed: await committedBy(coordinator, groupId) }
  })
  const members = group.members.map((member) => memberOf(group, member))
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
  const waiting = await cluster.askGroupCoordinator(groupId, (broker) => topicsThatWait(broker, groupId, topics))
  return {
    group: groupId,
    state: group.groupState,
    protocolType: group.protocolType,
    protocol: group.protocolData,
    members,
    unknown: ends.filter(({ errorCode }) => errorCode !== ErrorCode.None),
    offsets: ends.map((end) => {
      const { topic, partition, offset } = end
      const problem = causeOf(end)
      const name = nameOf({ topic, partition })
      const currentOffset = current.get(name) ?? null
      const logEndOffset = problem === null ? offset : null
      const lag = currentOffset === null || logEndOffset === null ? null : logEndOffset - currentOffset
      const isWaitedFor = waiting.has(topic)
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
      }
    }),
  }
}

/** Resolves to those of `topics` that have a retention hold for the group. Apache Kafka has none. */
async function topicsThatWait(client: Client, groupId: string, topics: ReadonlySet<string>): Promise<Set<string>> {
  if (topics.size === 0) return new Set()
  const configurationKeys = ['millrace.retention.hold.groups']
  const { results } = await client.request(describeConfigs, {
    resources: Array.from(topics, (resourceName) => ({
      resourceType: RESOURCE_TOPIC,
      resourceName,
      configurationKeys,
    })),
    includeSynonyms: false,
    includeDocumentation: false,
  })
  const waiting = results.filter(({ configs }) => configs.some(({ value }) => listOf(value ?? '').includes(groupId)))
  return new Set(waiting.map(({ resourceName }) => resourceName))
}

export async function describedBy(coordinator: Client, groupId: string): Promise<DescribedGroup> {
  const { groups } = await coordinator.request(describeGroups, {
    groups: [groupId],
    includeAuthorizedOperations: false,
  })
  return groups[0]!
}

/** Resolves to the group's committed offsets in all topics. Throws a `RefusedError`. */
export async function committedBy(
  coordinator: Client,
  groupId: string,
): Promise<(TopicPartition & { readonly offset: number })[]> {
  const { groups } = await coordinator.request(offsetFetch, {
    groupId: '',
    topics: null,
    groups: [{ groupId, memberId: null, memberEpoch: -1, topics: null }],
    requireStable: false,
  })
  const { errorCode, topics } = groups[0]!
  throwIfGroupRefused(errorCode)
  return topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex, committedOffset, errorCode }) => {
      throwIfGroupRefused(errorCode)
      return { topic: name, partition: partitionIndex, offset: committedOffset }
    }),
  )
}

function memberOf({ protocolType }: DescribedGroup, member: DescribedGroupMember): GroupMember {
  const { memberId, groupInstanceId, clientHost, clientId, memberAssignment } = member
  const assignment = protocolType === CONSUMER ? assignedTopicsOf(memberAssignment) : null
  return { memberId, instanceId: groupInstanceId, host: clientHost, clientId, assignment }
}

function offsetsTable(groups: readonly DescribedGroupOffsets[]): string {
  return table(
    [
      'GROUP',
      'TOPIC',
      'PARTITION',
      'CURRENT OFFSET',
      'LOG END OFFSET',
      'LAG',
      'RETENTION HOLD',
      'MEMBER',
      'HOST',
      'CLIENT',
    ],
    groups.flatMap(({ group, offsets }) =>
      offsets.map(({ topic, partition, currentOffset, logEndOffset, lag, isWaitedFor, member }) => [
        group,
        topic,
        partition,
        currentOffset ?? NONE,
        logEndOffset ?? UNKNOWN,
        lag ?? (logEndOffset === null ? UNKNOWN : NONE),
        isWaitedFor ? 'yes' : NONE,
        member?.memberId ?? NONE,
        member?.host ?? NONE,
        member?.clientId ?? NONE,
      ]),
    ),
  )
}

function membersTable(groups: readonly DescribedGroupOffsets[]): string {
  return table(
    ['GROUP', 'STATE', 'MEMBER', 'INSTANCE', 'HOST', 'CLIENT', 'ASSIGNMENT'],
    groups.flatMap(({ group, state, members }) =>
      members.map(({ memberId, instanceId, host, clientId, assignment }) => [
        group,
        state,
        memberId,
        instanceId ?? NONE,
        host,
        clientId,
        assignment?.map(({ topic, partitions }) => `${topic}:${partitions.join(',')}`).join(' ') || NONE,
      ]),
    ),
  )
}
