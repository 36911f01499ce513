// Reads from the bytes of classic consumers who owns a partition.
import { readAssignment } from '../../../../base/wire/consumer-protocol.ts'

export const CONSUMER_PROTOCOL_TYPE = 'consumer'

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
