// Reads from the bytes of classic consumers: the topics of a subscription, and who owns a partition.
import { readAssignment, readVersioned } from '../../../wire/consumer-protocol.ts'

export const CONSUMER_PROTOCOL_TYPE = 'consumer'

/** A group with more topics has unknown subscriptions, so none of its offsets expires while it has members. */
export const SUBSCRIBED_TOPICS_MAX = 100_000

/** Returns null if the bytes are not a subscription, or name too many topics. Whatever follows the topics is not read. */
export function subscribedTopicsOf(metadata: Uint8Array): readonly string[] | null {
  return readVersioned(metadata, (reader) => {
    const count = reader.readArrayCount(false, 2, 16)
    return count > SUBSCRIBED_TOPICS_MAX ? null : reader.readStrings(count, false)
  })
}

/** Counts the partitions of `after` that `before` lacks. Returns null if either cannot be decoded. */
export function countGained(before: Uint8Array, after: Uint8Array): number | null {
  const [old, now] = [before, after].map((bytes) =>
    bytes.length === 0 ? [] : readAssignment(bytes)?.assignedPartitions,
  )
  if (old === undefined || now === undefined) return null
  const had = new Map(old.map(({ topic, partitions }) => [topic, new Set(partitions)]))
  return now.reduce(
    (sum, { topic, partitions }) => sum + partitions.filter((each) => !had.get(topic)?.has(each)).length,
    0,
  )
}
