// Asks a source's coordinator which topics the members of a group read. Each kind of group has its own request.

import { linearPattern } from '../../../base/lib/linear-pattern.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { subscribedTopicsOf } from '../../../base/wire/consumer-protocol.ts'
import type { ListedGroup } from '../../../base/wire/generated/16-list-groups.ts'
import { consumerGroupDescribeApi } from '../../../base/wire/generated/69-consumer-group-describe.ts'
import { shareGroupDescribeApi } from '../../../base/wire/generated/77-share-group-describe.ts'
import { streamsGroupDescribeApi } from '../../../base/wire/generated/89-streams-group-describe.ts'
import { describeGroups } from '../../../client/apis.ts'
import type { Client } from '../../../client/client.ts'

/** It is null if the coordinator does not tell, as during a rebalance of a classic group. */
type Subscription = readonly string[] | null

/** `allTopics` has the names against which a subscription by pattern is matched. */
export function subscriptionOf(
  coordinator: Client,
  { groupId, groupType }: ListedGroup,
  allTopics: readonly string[],
): Promise<Subscription> {
  switch (groupType.toLowerCase()) {
    case 'consumer':
      return ofConsumerGroup(coordinator, groupId, allTopics)
    case 'share':
      return ofShareGroup(coordinator, groupId)
    case 'streams':
      return ofStreamsGroup(coordinator, groupId)
    default:
      return ofClassicGroup(coordinator, groupId)
  }
}

async function ofClassicGroup(coordinator: Client, groupId: string): Promise<Subscription> {
  const { groups } = await coordinator.request(describeGroups, {
    groups: [groupId],
    includeAuthorizedOperations: false,
  })
  return joined(groups[0], ({ memberMetadata }) => subscribedTopicsOf(memberMetadata))
}

async function ofConsumerGroup(coordinator: Client, groupId: string, allTopics: readonly string[]) {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false, onlyHistory: false, onlyForecasts: false }
  const { groups } = await coordinator.request(consumerGroupDescribeApi, request)
  return joined(groups[0], ({ subscribedTopicNames, subscribedTopicRegex, assignment }) => {
    // A member goes on reading what it has unsubscribed from until it has given those partitions up.
    const named = [...subscribedTopicNames, ...assignment.topicPartitions.map(({ topicName }) => topicName)]
    if (!subscribedTopicRegex) return named
    const pattern = linearPattern(subscribedTopicRegex)
    return pattern && [...named, ...allTopics.filter((name) => pattern.matches(name))]
  })
}

async function ofShareGroup(coordinator: Client, groupId: string): Promise<Subscription> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const { groups } = await coordinator.request(shareGroupDescribeApi, request)
  return joined(groups[0], ({ subscribedTopicNames }) => subscribedTopicNames)
}

async function ofStreamsGroup(coordinator: Client, groupId: string): Promise<Subscription> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false, includeTopologyDescription: false }
  const [group] = (await coordinator.request(streamsGroupDescribeApi, request)).groups
  const topics = group?.topology?.subtopologies?.flatMap((each) => [
    ...each.sourceTopics,
    ...[...each.repartitionSourceTopics, ...each.stateChangelogTopics].map(({ name }) => name),
  ])
  return topics ?? null
}

/** One member whose topics are unknown makes those of the group unknown. */
function joined<Member>(
  group: { readonly errorCode: number; readonly members: readonly Member[] } | undefined,
  topicsOf: (member: Member) => Subscription,
): Subscription {
  if (group?.errorCode !== ErrorCode.None || group.members.length === 0) return null
  const ofMembers = group.members.map(topicsOf)
  return ofMembers.includes(null) ? null : [...new Set(ofMembers.flatMap((topics) => topics ?? []))]
}
