// Tells whether a config's value gives at least what another would. Pure.
import { listOf } from '../../../base/config/config-value.ts'
import { HELD_TOPICS } from '../../../base/config/groups/group-configs.ts'
import { PROTECTED } from '../../../base/config/protection/deletion-protection.ts'

type Covers = (found: string, wanted: string) => boolean

/** A negative number stands for no limit. */
const amountOf = (text: string) => (Number(text) < 0 ? Number.POSITIVE_INFINITY : Number(text))
const isMore: Covers = (found, wanted) => amountOf(found) >= amountOf(wanted)
const hasAll: Covers = (found, wanted) => new Set(listOf(found)).isSupersetOf(new Set(listOf(wanted)))

function isBest(value: string): Covers {
  return (found) => found === value
}

/** The values of any other config have no order. */
const ORDERS: Readonly<Record<string, Covers>> = {
  'retention.ms': isMore,
  'retention.bytes': isMore,
  'delete.retention.ms': isMore,
  'min.compaction.lag.ms': isMore,
  'max.message.bytes': isMore,
  'min.insync.replicas': isMore,
  'millrace.retention.hold.ms': isMore,
  'millrace.retention.hold.bytes': isMore,
  'millrace.retention.hold.groups': hasAll,
  [HELD_TOPICS]: hasAll,
  'cleanup.policy': (found, wanted) => hasAll(found, wanted) && hasAll(wanted, found),
  'millrace.durability': isBest('durable'),
  'millrace.records.check': isBest('full'),
  'unclean.leader.election.enable': isBest('false'),
  'confluent.key.schema.validation': isBest('true'),
  'confluent.value.schema.validation': isBest('true'),
  [PROTECTED]: isBest('true'),
}

export function givesAtLeast(name: string, found: string, wanted: string): boolean {
  return isSame(found, wanted) || (ORDERS[name]?.(found.trim(), wanted.trim()) ?? false)
}

/** A broker describes a boolean or a number in its own way. */
export function isSame(one: string, other: string): boolean {
  const a = one.trim()
  const b = other.trim()
  if (/^(true|false)$/i.test(a)) return a.toLowerCase() === b.toLowerCase()
  return a === b || (a !== '' && b !== '' && Number(a) === Number(b))
}
