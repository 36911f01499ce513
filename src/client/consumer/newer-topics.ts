// Finds the topics that were made since a group has last run. Its offsets cannot show that, because a topic's deletion
// takes them along. So this compares the topics' first records with the group's rebalances, which only a coordinator of
// millrace remembers, and only while it has the group.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { consumerGroupDescribeApi } from '../../base/wire/generated/69-consumer-group-describe.ts'
import { describeAt } from '../admin/groups.ts'
import { type Client, throwIfError } from '../client.ts'
import type { TopicPartition } from '../partitions.ts'
import type { TopicLeaders, Topics } from '../routing/topic-leaders.ts'
import { offsetsOfPlace } from './place-offsets.ts'

/** Resolves to the topics without commits whose records all date from after the group's last run. */
export async function newerTopicsOf(
  coordinator: Client,
  groupId: string,
  topics: Topics,
  committed: readonly TopicPartition[],
): Promise<TopicLeaders[]> {
  const committedTopics = new Set(committed.map(({ topic }) => topic))
  const others = [...topics.values()].filter(({ topic }) => !committedTopics.has(topic))
  if (others.length === 0 || !coordinator.isMillrace || !coordinator.serves(consumerGroupDescribeApi)) return []
  // A group that runs on other topics may have had its last rebalance long ago.
  if (committed.length > 0 && (await describeAt(coordinator, [groupId]))[0]!.state !== 'Empty') return []
  const timestampMs = await lastRunMsOf(coordinator, groupId)
  if (timestampMs === undefined) return []

  const firsts = await Promise.all(others.map((leaders) => offsetsOfPlace(leaders, { timestampMs })))
  return others.filter((_, i) => firsts[i]!.every(({ newOffset }) => newOffset === 0))
}

/** The joins after the last leave are of members that have crashed, or that start together with this one. */
async function lastRunMsOf(coordinator: Client, groupId: string): Promise<number | undefined> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false, onlyHistory: true, onlyForecasts: false }
  const { errorCode, history } = (await coordinator.request(consumerGroupDescribeApi, request)).groups[0]!
  if (errorCode !== ErrorCode.GroupIdNotFound) throwIfError(errorCode)
  return (history?.findLast(({ cause }) => cause === 'leave') ?? history?.[0])?.startTimestamp
}
