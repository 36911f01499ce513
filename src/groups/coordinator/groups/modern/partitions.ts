// Sets of partitions, which never change once they are made.
import type { Uuid } from '../../../../base/model/uuid.ts'

/**
 * Partitions by topic id, or the tasks of a streams group by role and subtopology. For a member's own partitions the
 * value is the epoch since which it has held each (KIP-1251). Elsewhere it is 0, unless its user gives it a meaning.
 */
export type Partitions = ReadonlyMap<Uuid, ReadonlyMap<number, number>>
export type Partition = readonly [topicId: Uuid, partition: number, sinceEpoch: number]

export interface TopicPartitions {
  topicId: Uuid
  partitions: number[]
}

export const NO_PARTITIONS: Partitions = new Map()

export function partitionsOf(all: Iterable<Partition>): Partitions {
  const topics = new Map<Uuid, Map<number, number>>()
  for (const [topicId, partition, sinceEpoch] of all) {
    const known = topics.get(topicId)
    if (known === undefined) topics.set(topicId, new Map([[partition, sinceEpoch]]))
    else known.set(partition, sinceEpoch)
  }
  return topics.size === 0 ? NO_PARTITIONS : topics
}

export function* each(topics: Partitions): Generator<Partition> {
  for (const [topicId, partitions] of topics)
    for (const [partition, sinceEpoch] of partitions) yield [topicId, partition, sinceEpoch]
}

export function has(topics: Partitions, topicId: Uuid, partition: number): boolean {
  return topics.get(topicId)?.has(partition) === true
}

export function some(topics: Partitions, test: (topicId: Uuid, partition: number) => boolean): boolean {
  for (const [topicId, partitions] of topics)
    for (const partition of partitions.keys()) if (test(topicId, partition)) return true
  return false
}

export function filter(topics: Partitions, test: (topicId: Uuid, partition: number) => boolean): Partitions {
  return partitionsOf([...each(topics)].filter(([topicId, partition]) => test(topicId, partition)))
}

export function union(one: Partitions, other: Partitions): Partitions {
  return other.size === 0 ? one : partitionsOf([...each(one), ...each(other)])
}

export function since(topics: Partitions, epoch: number): Partitions {
  return partitionsOf(Array.from(each(topics), ([topicId, partition]) => [topicId, partition, epoch]))
}

export function count(topics: Partitions): number {
  let sum = 0
  for (const { size } of topics.values()) sum += size
  return sum
}

/** The epochs are not compared. */
export function areSame(one: Partitions, other: Partitions): boolean {
  return (
    one === other ||
    (count(one) === count(other) && !some(one, (topicId, partition) => !has(other, topicId, partition)))
  )
}

export function fromList(list: readonly TopicPartitions[]): Partitions {
  return partitionsOf(
    list.flatMap(({ topicId, partitions }) => partitions.map((partition) => [topicId, partition, 0] as const)),
  )
}

export function toList(topics: Partitions): TopicPartitions[] {
  return Array.from(topics, ([topicId, partitions]) => ({
    topicId,
    partitions: [...partitions.keys()].sort((a, b) => a - b),
  }))
}

/** Deleted topics are left out. */
export function toNamedList(
  all: Partitions,
  topics: { nameOf(id: Uuid): string | undefined },
): (TopicPartitions & { topicName: string })[] {
  return toList(all).flatMap(({ topicId, partitions }) => {
    const topicName = topics.nameOf(topicId)
    return topicName === undefined ? [] : [{ topicId, topicName, partitions }]
  })
}
