// Reads the groups of a source: the committed offsets of consumer groups, the start offsets of share groups, and what
// their members read.

import { forEachLimited } from '../../../base/lib/limited.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../base/model/ids.ts'
import { offsetFetchApi } from '../../../base/wire/generated/09-offset-fetch.ts'
import { type ListedGroup, listGroupsApi } from '../../../base/wire/generated/16-list-groups.ts'
import { shareOffsetsAt } from '../../../client/admin/share-groups.ts'
import { describeGroups } from '../../../client/apis.ts'
import { type Client, hasCode, RefusedError, throwIfError } from '../../../client/client.ts'
import { nameOf, type TopicPartition } from '../../../client/partitions.ts'
import type { PassContext } from '../local.ts'
import { ALL_TOPICS } from '../remarks.ts'
import { matcherOf } from '../source.ts'
import { subscriptionOf } from './subscriptions.ts'

const AT_ONCE = 32
/** These versions ask for all topics of one group, and every source has one of them. */
const FETCH_OFFSETS = { ...offsetFetchApi, minVersion: 2, maxVersion: 7 }
/** The workers of Connect and schema registries have groups of other protocols, which read nothing. */
const READING_PROTOCOLS = ['consumer', 'streams', 'share']

export interface GroupOffset extends TopicPartition {
  /** It is -1 if the group has the partition, and the source tells no offset for it. */
  readonly offset: number
  /** The leader epoch of a commit, or -1. */
  readonly epoch: number
  readonly metadata: string
  /** The records of a share group that are not settled. It is null if that is unknown, and for other groups. */
  readonly lag: number | null
}

export interface SourceGroup {
  readonly groupId: string
  readonly isShareGroup: boolean
  /** A source before Apache Kafka 2.6 is asked only for a final reading. */
  readonly hasMembers: boolean
  /** The topics that the members read. It is null if they are unknown, and unless the reading is final. */
  readonly subscription: readonly string[] | null
  readonly offsets: readonly GroupOffset[]
}

type Reading = Pick<PassContext, 'source' | 'metadata' | 'remarks' | 'isFinal'>

/** A final reading takes no offset that an open transaction may replace. Whatever is missed becomes a remark. */
export async function sourceGroups(reading: Reading, pattern: string): Promise<SourceGroup[]> {
  const { source, metadata, remarks } = reading
  const matches = matcherOf(pattern)
  const found: SourceGroup[] = []
  if (metadata.topics.get(OFFSETS_TOPIC)?.partitions.some(({ leaderId }) => leaderId < 0))
    remarks.add('failure', ALL_TOPICS, 'some groups have no coordinator in the source')

  const readAt = async (brokerId: number) => {
    const request = { statesFilter: [], typesFilter: [] }
    const { errorCode, groups } = await source.at(brokerId, (broker) => broker.request(listGroupsApi, request))
    throwIfError(errorCode)
    const wanted = groups.filter(({ groupId }) => matches(groupId))
    await forEachLimited(wanted, AT_ONCE, async (listed) => {
      try {
        found.push(await source.at(brokerId, (broker) => readGroup(broker, listed, reading)))
      } catch (error) {
        if (!(error instanceof RefusedError)) throw error
        // A group that was deleted since the listing has nothing left to read.
        if (error.code !== ErrorCode.GroupIdNotFound)
          remarks.addError(ALL_TOPICS, `the offsets of the group ${listed.groupId} cannot be read`, error)
      }
    })
  }
  await Promise.all(
    metadata.brokerIds.map((id) =>
      readAt(id).catch((error) =>
        remarks.addError(ALL_TOPICS, `the offsets of the groups on broker ${id} cannot be read`, error),
      ),
    ),
  )
  return found
}

/**
 * Resolves to true if the group's coordinator says that it has no offsets. A listing is no proof of that, because it
 * misses a group that moves between two brokers meanwhile.
 */
export async function isDeletedGroup(reading: Reading, groupId: string, isShareGroup: boolean): Promise<boolean> {
  const askAt = async (broker: Client) => {
    const offsets = await (isShareGroup ? startOffsetsOf : commitsOf)(broker, groupId, reading, false)
    return offsets.length === 0
  }
  // Every broker but the coordinator responds with an error.
  const verdicts = reading.metadata.brokerIds.map((id) =>
    reading.source.at(id, askAt).catch((error) => hasCode(error, ErrorCode.GroupIdNotFound)),
  )
  return (await Promise.all(verdicts)).includes(true)
}

/** Returns the groups whose members read one of the topics. If the source does not tell, their offsets decide. */
export function activeGroupsOf(groups: readonly SourceGroup[], topics: readonly string[]): string[] {
  const names = new Set(topics)
  const reads = ({ subscription, offsets }: SourceGroup) => {
    if (subscription !== null) return subscription.some((topic) => names.has(topic))
    return offsets.length === 0 || offsets.some(({ topic }) => names.has(topic))
  }
  return groups.flatMap((group) => (group.hasMembers && reads(group) ? group.groupId : [])).sort()
}

export function hasMembersIn(groupState: string): boolean {
  return !/^(empty|dead)$/i.test(groupState)
}

/** The state is read first, so that a group without members has made its last commit. */
async function readGroup(broker: Client, listed: ListedGroup, reading: Reading): Promise<SourceGroup> {
  const { groupId, groupState, protocolType } = listed
  const { isFinal, metadata } = reading
  const state = groupState || (isFinal ? await stateOf(broker, groupId) : 'Empty')
  const hasMembers = READING_PROTOCOLS.includes(protocolType) && hasMembersIn(state)
  const subscription = isFinal && hasMembers ? await subscriptionOf(broker, listed, [...metadata.topics.keys()]) : null

  const isShareGroup = protocolType === 'share'
  const offsets = await (isShareGroup ? startOffsetsOf : commitsOf)(broker, groupId, reading, isFinal && !hasMembers)
  return { groupId, isShareGroup, hasMembers, subscription, offsets }
}

async function commitsOf(broker: Client, groupId: string, reading: Reading, requireStable: boolean) {
  const { errorCode, topics } = await broker.request(FETCH_OFFSETS, {
    groupId,
    topics: null,
    groups: [],
    requireStable,
  })
  throwIfError(errorCode)

  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap((row): GroupOffset | [] => {
      const where = { topic, partition: row.partitionIndex }
      if (row.errorCode !== ErrorCode.None) return unreadOffset(reading, groupId, where, row.errorCode)
      if (row.committedOffset < 0) return []
      return {
        ...where,
        offset: row.committedOffset,
        epoch: row.committedLeaderEpoch,
        metadata: row.metadata ?? '',
        lag: null,
      }
    }),
  )
}

async function startOffsetsOf(broker: Client, groupId: string, reading: Reading): Promise<GroupOffset[]> {
  const [group] = await shareOffsetsAt(broker, [groupId])
  throwIfError(group?.errorCode ?? ErrorCode.UnknownServerError)

  // An error beside a start offset is about the lag.
  return group!.offsets.map(({ topic, partition, offset, lag, errorCode }) =>
    offset < 0 && errorCode !== ErrorCode.None
      ? unreadOffset(reading, groupId, { topic, partition }, errorCode)
      : { topic, partition, offset, epoch: -1, metadata: '', lag },
  )
}

/** The error of one partition holds up no other topic. */
function unreadOffset({ remarks }: Reading, groupId: string, where: TopicPartition, errorCode: number): GroupOffset {
  const what = `the offset of the group ${groupId} in ${nameOf(where)} cannot be read`
  remarks.addError([where.topic], what, new RefusedError(errorCode, null))
  return { ...where, offset: -1, epoch: -1, metadata: '', lag: null }
}

async function stateOf(broker: Client, groupId: string): Promise<string> {
  const { groups } = await broker.request(describeGroups, { groups: [groupId], includeAuthorizedOperations: false })
  throwIfError(groups[0]?.errorCode ?? ErrorCode.UnknownServerError)
  return groups[0]!.groupState
}
