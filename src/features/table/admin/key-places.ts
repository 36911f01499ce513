// Finds the partitions in which the usual producers would have put a key. Pure.
import { hashOfKey, KEY_HASHES, UNPLACED } from '../../../base/model/key-hashes.ts'
import type { KeyRule } from '../../../client/admin/admin-feature.ts'

/** A topic with a rule has one hash. The partitions that may still have the key's older records then come first. */
export function placesOf(key: Uint8Array, partitionCount: number, rule: KeyRule | null): number[] {
  const counts = rule === null ? [partitionCount] : [...rule.formerCounts, rule.partitionCount]
  const hashes = (rule === null ? KEY_HASHES : [rule.hash]).map((hash) => hashOfKey(hash, key, 0, key.length))
  if (hashes.includes(UNPLACED)) return Array.from({ length: partitionCount }, (_, partition) => partition)
  return [...new Set(hashes.flatMap((hashed) => counts.map((count) => hashed % count)))]
}
