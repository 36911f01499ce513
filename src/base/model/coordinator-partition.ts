// Maps a group id or transactional id to the partition of its coordinator. Pure.
import { textHash } from '../lib/text-hash.ts'

/**
 * The mapping is that of every Kafka broker: the absolute value of Java's string hash, where the least int32 counts as
 * 0.
 */
export function coordinatorPartition(id: string, partitionCount: number): number {
  const hash = textHash(id)
  return (hash === -(2 ** 31) ? 0 : Math.abs(hash)) % partitionCount
}
