// Lets a new share group begin with the jobs that were sent since `work` was called. By itself it would begin wherever the topic
// ends at its first fetch, which comes some hundred milliseconds later.
import { alterShareOffsets, shareOffsetsAt } from '../client/admin/share-groups.ts'
import { type Client, hasCode, throwIfError } from '../client/client.ts'
import { boundsOf } from '../client/consumer/positions.ts'
import { nameOf, type TopicPartition } from '../client/partitions.ts'
import { CoordinatorConnection } from '../client/routing/coordinator-connection.ts'
import type { Router } from '../client/routing/router.ts'
import type { TopicLeaders, Topics } from '../client/routing/topic-leaders.ts'
import { groupBy } from '../lib/group-by.ts'
import { ErrorCode } from '../model/error-codes.ts'

type StartOffset = TopicPartition & { readonly newOffset: number }

/** Makes one attempt. A topic in which the group has a start offset is left alone, and so is a group that has members. */
export async function beginQueueAt(router: Router, group: string, topics: Topics, timestampMs: number): Promise<void> {
  const connection = new CoordinatorConnection(group, router)
  const storedOffsets = () => connection.request((coordinator) => startOffsetsAt(coordinator, group))
  try {
    const begun = new Set((await storedOffsets()).map(({ topic }) => topic))
    const fresh = [...topics.values()].filter(({ topic }) => !begun.has(topic))
    let wanted = (await Promise.all(fresh.map((leaders) => offsetsSince(leaders, timestampMs)))).flat()
    // Workers that start together may all find the group new. The earliest of their offsets must win.
    for (let round = 0; round < 2 && wanted.length > 0; round++) {
      const stored = new Map((await storedOffsets()).map((each) => [nameOf(each), each.offset]))
      wanted = wanted.filter((each) => each.newOffset < (stored.get(nameOf(each)) ?? Number.POSITIVE_INFINITY))
      if (wanted.length > 0) await connection.request((coordinator) => store(coordinator, group, wanted))
    }
  } catch (error) {
    if (!hasCode(error, ErrorCode.NonEmptyGroup)) throw error
  } finally {
    connection.abandon()
  }
}

async function startOffsetsAt(coordinator: Client, group: string) {
  const { errorCode, offsets } = (await shareOffsetsAt(coordinator, [group]))[0]!
  if (errorCode !== ErrorCode.GroupIdNotFound) throwIfError(errorCode)
  // A start offset that is unknown must not pass for none.
  for (const each of offsets) if (each.offset < 0) throwIfError(each.errorCode)
  return offsets.filter(({ offset }) => offset >= 0)
}

async function offsetsSince(leaders: TopicLeaders, timestampMs: number): Promise<StartOffset[]> {
  const range = { start: { timestampMs }, isolation: 'read_uncommitted' } as const
  const byLeader = groupBy(
    Array(leaders.partitionCount).keys(),
    (partition) => leaders.leadershipOf(partition).leaderId,
  )
  const asking = Array.from(byLeader, ([leaderId, partitions]) =>
    leaders.atLeader(leaderId, async (leader) => {
      const found = await boundsOf(leader, leaders, partitions, range)
      return found.map(({ errorCode, start }, i) => {
        throwIfError(errorCode)
        return { topic: leaders.topic, partition: partitions[i]!, newOffset: start }
      })
    }),
  )
  return (await Promise.all(asking)).flat()
}

async function store(coordinator: Client, group: string, offsets: readonly StartOffset[]): Promise<void> {
  const topics = await alterShareOffsets(coordinator, group, offsets)
  for (const { errorCode, errorMessage } of topics.flatMap(({ partitions }) => partitions))
    throwIfError(errorCode, errorMessage)
}
