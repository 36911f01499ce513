// Looks up a place, such as a time, in all partitions of a topic.
import { type Client, throwIfError } from '../client.ts'
import type { TopicPartition } from '../partitions.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import { boundsOf, type OffsetSpec } from './positions.ts'

export type PlaceOffset = TopicPartition & { readonly newOffset: number }

/** It makes one attempt. A time after a partition's last record gives its end. */
export async function offsetsOfPlace(leaders: TopicLeaders, place: OffsetSpec): Promise<PlaceOffset[]> {
  const range = { start: place, isolation: 'read_uncommitted' } as const
  const byLeader = Map.groupBy(
    Array(leaders.partitionCount).keys(),
    (partition) => leaders.leadershipOf(partition).leaderId,
  )
  const askAt = async (leader: Client, partitions: readonly number[]) => {
    const found = await boundsOf(leader, leaders, partitions, range)
    return found.map(({ errorCode, start }, i) => {
      throwIfError(errorCode)
      return { topic: leaders.topic, partition: partitions[i]!, newOffset: start }
    })
  }
  const asking = Array.from(byLeader, ([leaderId, partitions]) =>
    leaders.atLeader(leaderId, (leader) => askAt(leader, partitions), 'any'),
  )
  return (await Promise.all(asking)).flat()
}
