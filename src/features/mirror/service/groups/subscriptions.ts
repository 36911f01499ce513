// Asks a group's coordinator in a mirror's source which topics the group's members consume. Each type of group has its
// own request for that.
//
// A promotion is refused while a group consumes one of its topics in the source. Committed offsets alone would be a
// poor sign of that: a group keeps offsets in topics that it has left, and has none in a topic that it has just joined.
//
// Thread: the mirror's. source-groups.ts calls it for each group with members, in a pass that a promotion rests on.

import { linearPattern } from '../../../../base/lib/linear-pattern.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { subscribedTopicsOf } from '../../../../base/wire/consumer-protocol.ts'
import type { ListedGroup } from '../../../../base/wire/generated/16-list-groups.ts'
import { consumerGroupDescribeApi } from '../../../../base/wire/generated/69-consumer-group-describe.ts'
import { shareGroupDescribeApi } from '../../../../base/wire/generated/77-share-group-describe.ts'
import { streamsGroupDescribeApi } from '../../../../base/wire/generated/89-streams-group-describe.ts'
import { describeGroups } from '../../../../client/apis.ts'
import type { Client } from '../../../../client/client.ts'

/** The names of topics, or null if the coordinator does not tell them, as during a rebalance of a classic group. */
type SubscribedTopics = readonly string[] | null

/** `sourceTopics` are the names of all topics of the source, against which a subscription by pattern is matched. */
export function readSubscription(
  coordinator: Client,
  { groupId, groupType }: ListedGroup,
  sourceTopics: readonly string[],
): Promise<SubscribedTopics> {
  switch (groupType.toLowerCase()) {
    case 'consumer':
      return readConsumerGroupTopics(coordinator, groupId, sourceTopics)
    case 'share':
      return readShareGroupTopics(coordinator, groupId)
    case 'streams':
      return readStreamsGroupTopics(coordinator, groupId)
    default:
      // An older source reports no type, and has only classic groups.
      return readClassicGroupTopics(coordinator, groupId)
  }
}

async function readClassicGroupTopics(coordinator: Client, groupId: string): Promise<SubscribedTopics> {
  const request = { groups: [groupId], includeAuthorizedOperations: false }
  const { groups } = await coordinator.request(describeGroups, request)
  return unionOverMembers(groups[0], ({ memberMetadata }) => subscribedTopicsOf(memberMetadata))
}

/** Reads a group of the consumer protocol (KIP-848), whose members may subscribe by a regular expression. */
async function readConsumerGroupTopics(
  coordinator: Client,
  groupId: string,
  sourceTopics: readonly string[],
): Promise<SubscribedTopics> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false, onlyHistory: false, onlyForecasts: false }
  const { groups } = await coordinator.request(consumerGroupDescribeApi, request)

  return unionOverMembers(groups[0], ({ subscribedTopicNames, subscribedTopicRegex, assignment }) => {
    // A member goes on consuming a topic that it has unsubscribed from, until it has given up the partitions.
    const assignedTopics = assignment.topicPartitions.map(({ topicName }) => topicName)
    const namedTopics = [...subscribedTopicNames, ...assignedTopics]
    if (!subscribedTopicRegex) return namedTopics

    const pattern = linearPattern(subscribedTopicRegex)
    if (pattern === null) return null
    return [...namedTopics, ...sourceTopics.filter((name) => pattern.matches(name))]
  })
}

async function readShareGroupTopics(coordinator: Client, groupId: string): Promise<SubscribedTopics> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const { groups } = await coordinator.request(shareGroupDescribeApi, request)
  return unionOverMembers(groups[0], ({ subscribedTopicNames }) => subscribedTopicNames)
}

/** The members of a streams group share one topology. They also read its repartition and changelog topics. */
async function readStreamsGroupTopics(coordinator: Client, groupId: string): Promise<SubscribedTopics> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false, includeTopologyDescription: false }
  const { groups } = await coordinator.request(streamsGroupDescribeApi, request)

  const subtopologies = groups[0]?.topology?.subtopologies
  if (!subtopologies) return null

  return subtopologies.flatMap(({ sourceTopics, repartitionSourceTopics, stateChangelogTopics }) => {
    const internalTopics = [...repartitionSourceTopics, ...stateChangelogTopics]
    return [...sourceTopics, ...internalTopics.map(({ name }) => name)]
  })
}

/**
 * Returns the topics of all members together. They are unknown if those of any member are, and also if the description
 * has an error or no members, although the group was just listed with some.
 */
function unionOverMembers<Member>(
  group: { readonly errorCode: number; readonly members: readonly Member[] } | undefined,
  topicsOfMember: (member: Member) => SubscribedTopics,
): SubscribedTopics {
  if (group?.errorCode !== ErrorCode.None || group.members.length === 0) return null

  const topicsByMember = group.members.map(topicsOfMember)
  if (topicsByMember.includes(null)) return null
  return [...new Set(topicsByMember.flatMap((topics) => topics ?? []))]
}
