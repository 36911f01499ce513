// Tells which changes of a topic config delete records that the old value kept. Pure.
import { listOf } from '../../../base/config/config-value.ts'

const LIMITS: ReadonlyMap<string, string> = new Map([
  ['retention.ms', 'records expire sooner'],
  ['retention.bytes', 'the oldest records go sooner'],
  ['delete.retention.ms', 'tombstones expire sooner'],
  ['min.compaction.lag.ms', 'records are compacted sooner'],
  ['max.compaction.lag.ms', 'records are compacted sooner'],
  ['millrace.retention.hold.ms', 'unread records are held for less time'],
  ['millrace.retention.hold.bytes', 'fewer unread records are held'],
])

/** Returns what is deleted, or undefined if nothing is. */
export function deletedBy(config: string, from: string, to: string): string | undefined {
  if (LIMITS.has(config)) return limitOf(to) < limitOf(from) ? LIMITS.get(config) : undefined
  const gained = listOf(to).filter((item) => !listOf(from).includes(item))
  const lost = listOf(from).filter((item) => !listOf(to).includes(item))
  if (config === 'cleanup.policy' && gained.includes('delete')) return 'retention removes old records of every key'
  if (config === 'cleanup.policy' && gained.includes('compact')) return 'only the latest record of each key stays'
  if (config === 'millrace.retention.hold.groups' && lost.length > 0)
    return `retention no longer waits for ${lost.join(', ')}`
  if (config === 'remote.storage.enable' && lost.includes('true')) return 'remote segments may be removed'
  return undefined
}

/** A negative limit is none. */
function limitOf(text: string): number {
  return Number(text) < 0 ? Number.POSITIVE_INFINITY : Number(text)
}
