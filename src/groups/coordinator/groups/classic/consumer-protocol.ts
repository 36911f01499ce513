// Reads from the bytes of classic consumers who owns a partition.
import { readAssignment } from '../../../../base/wire/consumer-protocol.ts'

export const CONSUMER_PROTOCOL_TYPE = 'consumer'

/** Counts the partitions of `after` that `before` lacks. Returns null if either cannot be decoded. */
export function countGained(before: Uint8Array, after: Uint8Array): number | null {
  const partitionsIn = (bytes: Uint8Array) => (bytes.length === 0 ? [] : readAssignment(bytes)?.assignedPartitions)
  const old = partitionsIn(before)
  const now = partitionsIn(after)
  if (old === undefined || now === undefined) return null
  const had = new Map(old.map(({ topic, partitions }) => [topic, new Set(partitions)]))
  return now.reduce(
    (sum, { topic, partitions }) => sum + partitions.filter((each) => !had.get(topic)?.has(each)).length,
    0,
  )
}
