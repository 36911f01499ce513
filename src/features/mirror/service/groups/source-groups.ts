// Reads the groups of a mirror's source: the committed offsets of consumer groups, the start offsets of share groups,
// and whether they have members. ../commits.ts copies the offsets, and ../promotion.ts refuses to promote a topic while
// a group still consumes it in the source.
//
// A reading is final if a promotion rests on it. Only then is it worth the requests that find out what the members
// consume, and only then does it insist on offsets that no open transaction can replace.
//
// Thread: the mirror's. ../source-sync.ts calls it in every pass.
//
// Invariant: each broker, group or partition that cannot be read leaves a remark. So a promotion never goes ahead on an
// incomplete reading, and the other groups are still copied.

import { forEachLimited } from '../../../../base/lib/limited.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../../base/model/ids.ts'
import { offsetFetchApi } from '../../../../base/wire/generated/09-offset-fetch.ts'
import { type ListedGroup, listGroupsApi } from '../../../../base/wire/generated/16-list-groups.ts'
import { shareOffsetsAt } from '../../../../client/admin/share-groups.ts'
import { describeGroups } from '../../../../client/apis.ts'
import { type Client, hasCode, RefusedError, throwIfError } from '../../../../client/client.ts'
import { nameOf, type TopicPartition } from '../../../../client/partitions.ts'
import type { PassContext } from '../pass-context.ts'
import { ALL_TOPICS } from '../remarks.ts'
import { matcherOf } from '../source.ts'
import { readSubscription } from './subscriptions.ts'

/**
 * Each group takes a round trip to a source that may be far away, so this many are read from each broker at a time. It
 * was chosen, not measured. More would shorten a pass, and put more load on the source's coordinators.
 */
const GROUPS_AT_ONCE = 32
/**
 * Version 2 is the first that can ask for all topics of a group, and version 7 is the last that asks about a single
 * group. Every supported source has a version in this range.
 */
const OFFSET_FETCH_OF_ONE_GROUP = { ...offsetFetchApi, minVersion: 2, maxVersion: 7 }
/** Kafka Connect and schema registries have groups of other protocol types, whose members consume nothing. */
const CONSUMING_PROTOCOL_TYPES = ['consumer', 'streams', 'share']

/** A consumer group's committed offset, or a share group's start offset, in one partition of the source. */
export interface SourceOffset extends TopicPartition {
  /** It is -1 if the offset cannot be read, or if a share group has the partition and no start offset in it. */
  readonly offset: number
  /** The source has responded with an error, so it is unknown whether the group has an offset there. */
  readonly isUnread?: true
  /** The leader epoch that was committed with the offset, or -1. */
  readonly epoch: number
  readonly metadata: string
  /** The number of records that a share group has yet to settle. It is null if unknown, and for a consumer group. */
  readonly lag: number | null
}

export interface SourceGroup {
  readonly groupId: string
  readonly isShareGroup: boolean
  /**
   * The group has members that consume. Before Apache Kafka 2.6 that takes a request for each group, so for such a
   * source it is false unless the reading is final.
   */
  readonly hasMembers: boolean
  /** The topics that the members consume. It is null if they are unknown, and unless the reading is final. */
  readonly subscription: readonly string[] | null
  /** The group's offsets in all topics, also in those that are not mirrored. */
  readonly offsets: readonly SourceOffset[]
}

type GroupReadContext = Pick<PassContext, 'source' | 'metadata' | 'remarks' | 'decidesPromotion'>

/** Resolves to the source's groups whose ids match `pattern`, in no particular order. */
export async function readSourceGroups(context: GroupReadContext, pattern: string): Promise<SourceGroup[]> {
  const { source, metadata, remarks } = context
  const matchesPattern = matcherOf(pattern)

  // No broker lists the groups of an offsets partition that has no leader, and none reports an error for them.
  const hasOfflineGroups = metadata.topics.get(OFFSETS_TOPIC)?.partitions.some(({ leaderId }) => leaderId < 0)
  if (hasOfflineGroups) remarks.add('failure', ALL_TOPICS, 'some groups have no coordinator in the source')

  const groups: SourceGroup[] = []
  const readGroupsOfBroker = async (brokerId: number) => {
    const request = { statesFilter: [], typesFilter: [] }
    const listing = await source.callBroker(brokerId, (broker) => broker.request(listGroupsApi, request))
    throwIfError(listing.errorCode)

    const matching = listing.groups.filter(({ groupId }) => matchesPattern(groupId))
    await forEachLimited(matching, GROUPS_AT_ONCE, async (listed) => {
      try {
        const group = await source.callBroker(brokerId, (broker) => readGroup(broker, listed, context))
        groups.push(group)
      } catch (error) {
        // An error without an error code, such as a lost connection, ends the reading of this broker.
        if (!(error instanceof RefusedError)) throw error
        // A group that was deleted since the listing has nothing left to read.
        if (error.code === ErrorCode.GroupIdNotFound) return
        remarks.addError(ALL_TOPICS, `the offsets of the group ${listed.groupId} cannot be read`, error)
      }
    })
  }

  const readings = metadata.brokerIds.map(async (brokerId) => {
    try {
      await readGroupsOfBroker(brokerId)
    } catch (error) {
      remarks.addError(ALL_TOPICS, `the offsets of the groups on broker ${brokerId} cannot be read`, error)
    }
  })
  await Promise.all(readings)
  return groups
}

/**
 * Resolves to true if the group's coordinator in the source says that the group does not exist or has no offsets. Its
 * absence from ListGroups is no proof, because the listings miss a group that moves between two brokers meanwhile.
 */
export async function isDeletedGroup(
  context: GroupReadContext,
  groupId: string,
  isShareGroup: boolean,
): Promise<boolean> {
  const hasNoOffsetsAt = async (broker: Client) => {
    const offsets = isShareGroup
      ? await readStartOffsets(broker, groupId, context)
      : await readCommittedOffsets(broker, groupId, context, false)
    return offsets.length === 0
  }

  // All brokers are asked. Each but the coordinator responds with NOT_COORDINATOR, which counts as false.
  const requests = context.metadata.brokerIds.map((brokerId) =>
    context.source.callBroker(brokerId, hasNoOffsetsAt).catch((error) => hasCode(error, ErrorCode.GroupIdNotFound)),
  )
  const answers = await Promise.all(requests)
  return answers.includes(true)
}

/** Returns the sorted ids of the groups that have members, and that may be consuming one of the topics. */
export function activeGroupsOf(groups: readonly SourceGroup[], topicNames: readonly string[]): string[] {
  const topics = new Set(topicNames)
  const mayConsumeTopics = ({ subscription, offsets }: SourceGroup) => {
    if (subscription !== null) return subscription.some((topic) => topics.has(topic))

    // Without a subscription, the offsets show what the group consumes. One that has none yet may consume anything.
    return offsets.length === 0 || offsets.some(({ topic }) => topics.has(topic))
  }

  const activeGroups = groups.filter((group) => group.hasMembers && mayConsumeTopics(group))
  return activeGroups.map(({ groupId }) => groupId).sort()
}

/** Every state of every type of group means that there are members, except for Empty and Dead. */
export function isStateWithMembers(groupState: string): boolean {
  return !/^(empty|dead)$/i.test(groupState)
}

/** The state is read before the offsets. So if the group has no members, the offsets include their last commit. */
async function readGroup(coordinator: Client, listed: ListedGroup, context: GroupReadContext): Promise<SourceGroup> {
  const { groupId, protocolType } = listed
  const { decidesPromotion, metadata } = context

  // ListGroups has no state before Apache Kafka 2.6.
  let { groupState } = listed
  if (!groupState) groupState = decidesPromotion ? await readGroupState(coordinator, groupId) : 'Empty'
  const hasMembers = CONSUMING_PROTOCOL_TYPES.includes(protocolType) && isStateWithMembers(groupState)

  let subscription: readonly string[] | null = null
  if (decidesPromotion && hasMembers)
    subscription = await readSubscription(coordinator, listed, [...metadata.topics.keys()])

  // A group with members may have a transaction open at any time. If it consumes the promoted topics, its members
  // refuse the promotion anyway, and otherwise its unstable offsets must not hold that up.
  const requireStable = decidesPromotion && !hasMembers
  const isShareGroup = protocolType === 'share'
  const offsets = isShareGroup
    ? await readStartOffsets(coordinator, groupId, context)
    : await readCommittedOffsets(coordinator, groupId, context, requireStable)

  return { groupId, isShareGroup, hasMembers, subscription, offsets }
}

/** With `requireStable`, a partition whose offset an open transaction may replace has an error (KIP-447). */
async function readCommittedOffsets(
  coordinator: Client,
  groupId: string,
  context: GroupReadContext,
  requireStable: boolean,
): Promise<SourceOffset[]> {
  const request = { groupId, topics: null, groups: [], requireStable }
  const response = await coordinator.request(OFFSET_FETCH_OF_ONE_GROUP, request)
  throwIfError(response.errorCode)

  const offsets: SourceOffset[] = []
  for (const { name: topic, partitions } of response.topics) {
    for (const row of partitions) {
      const partition = row.partitionIndex
      if (row.errorCode !== ErrorCode.None) {
        offsets.push(reportUnreadOffset(context, groupId, { topic, partition }, row.errorCode))
      } else if (row.committedOffset >= 0) {
        offsets.push({
          topic,
          partition,
          offset: row.committedOffset,
          epoch: row.committedLeaderEpoch,
          metadata: row.metadata ?? '',
          lag: null,
        })
      }
    }
  }
  return offsets
}

async function readStartOffsets(
  coordinator: Client,
  groupId: string,
  context: GroupReadContext,
): Promise<SourceOffset[]> {
  const [group] = await shareOffsetsAt(coordinator, [groupId])
  // This also throws if the response lacks the group.
  throwIfError(group?.errorCode ?? ErrorCode.UnknownServerError)

  return group!.offsets.map(({ topic, partition, offset, lag, errorCode }) => {
    // An error beside a valid start offset only means that the lag is unknown.
    const isUnread = offset < 0 && errorCode !== ErrorCode.None
    if (isUnread) return reportUnreadOffset(context, groupId, { topic, partition }, errorCode)
    return { topic, partition, offset, epoch: -1, metadata: '', lag }
  })
}

/**
 * Adds a remark that concerns only the partition's topic, so that it holds up no other. Returns a placeholder without
 * an offset, because a partition that is left out would look as if the source had deleted its offset.
 */
function reportUnreadOffset(
  { remarks }: GroupReadContext,
  groupId: string,
  partition: TopicPartition,
  errorCode: number,
): SourceOffset {
  const prefix = `the offset of the group ${groupId} in ${nameOf(partition)} cannot be read`
  remarks.addError([partition.topic], prefix, new RefusedError(errorCode, null))
  return { ...partition, offset: -1, isUnread: true, epoch: -1, metadata: '', lag: null }
}

async function readGroupState(coordinator: Client, groupId: string): Promise<string> {
  const request = { groups: [groupId], includeAuthorizedOperations: false }
  const response = await coordinator.request(describeGroups, request)

  // This also throws if the response lacks the group.
  const [group] = response.groups
  throwIfError(group?.errorCode ?? ErrorCode.UnknownServerError)
  return group!.groupState
}
