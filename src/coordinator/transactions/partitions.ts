// The partitions of a transaction, as its records list them: by topic.
import type { PartitionsSchema } from '../../wire/generated/transaction-records.ts'
import { textBytes } from '../memory.ts'
import type { TopicPartition } from './contract.ts'

/** A topic's list, and a partition in it with all that waits for its marker. */
const TOPIC_BYTES = 256
const PARTITION_BYTES = 64

/** The same list if nothing is new. */
export function joined(
  partitions: readonly PartitionsSchema[],
  added: readonly PartitionsSchema[],
): readonly PartitionsSchema[] {
  const byTopic = new Map<string, Set<number>>()
  const countBefore = addTo(byTopic, partitions)
  return addTo(byTopic, added) === 0 && countBefore > 0
    ? partitions
    : Array.from(byTopic, ([topic, ids]) => ({ topic, partitionIds: [...ids] }))
}

/** Returns how many were not there. */
function addTo(byTopic: Map<string, Set<number>>, partitions: readonly PartitionsSchema[]): number {
  let count = 0
  for (const { topic, partitionIds } of partitions) {
    let ids = byTopic.get(topic)
    if (ids === undefined) {
      ids = new Set()
      byTopic.set(topic, ids)
    }
    const countBefore = ids.size
    for (const id of partitionIds) ids.add(id)
    count += ids.size - countBefore
  }
  return count
}

export function flattened(partitions: readonly PartitionsSchema[]): TopicPartition[] {
  return partitions.flatMap(({ topic, partitionIds }) => partitionIds.map((partition) => ({ topic, partition })))
}

export function partitionsBytes(partitions: readonly PartitionsSchema[]): number {
  let bytes = 0
  for (const { topic, partitionIds } of partitions)
    bytes += TOPIC_BYTES + textBytes(topic) + PARTITION_BYTES * partitionIds.length
  return bytes
}
