// Says how the configs that only millrace knows are kept from generic tools. Such a tool describes a resource, and then
// copies, writes back or deletes what it sees. Pure.
//
// - DescribeConfigs calls each of them read-only, so no tool passes it on to Apache Kafka, which would refuse it.
// - It calls a protection a default, so no tool takes it for drift. Its first synonym has the true source.
// - A request that replaces all configs of a resource keeps those of them that it does not name.

import { ATTEMPTS_LIMIT } from '../../model/acknowledge-type.ts'
import { BALANCE_EXCLUDE, BALANCE_PAUSED, brokerStates } from '../balance-definitions.ts'
import { PROTECTED, PROTECTED_DEFAULT } from './deletion-protection.ts'

type Protects = (text: string) => boolean

const always: Protects = () => true

function is(wanted: string): Protects {
  return (text) => text === wanted
}

/** Each says whether the deletion of this value could lose records, or end what an operator has begun. */
const PROTECTIONS: ReadonlyMap<string, Protects> = new Map([
  [PROTECTED, is('true')],
  [PROTECTED_DEFAULT, is('true')],
  ['millrace.retention.hold.groups', (text) => text !== ''],
  ['millrace.retention.hold.topics', (text) => text !== ''],
  ['millrace.retention.hold.bytes', always],
  ['millrace.retention.hold.ms', always],
  ['millrace.durability', is('durable')],
  ['millrace.records.check', is('full')],
  ['confluent.key.schema.validation', is('true')],
  ['confluent.value.schema.validation', is('true')],
  ['millrace.share.ordering', is('key')],
  [ATTEMPTS_LIMIT, (text) => Number(text) > 0],
  ['millrace.share.retry.backoff.ms', (text) => Number(text) > 0],
  ['millrace.share.retry.backoff.max.ms', always],
  ['millrace.balance.mode', (text) => text !== 'auto'],
  [BALANCE_EXCLUDE, is('true')],
  [BALANCE_PAUSED, always],
  ...Array.from(brokerStates.keys(), (name) => [name, always] as const),
])

export function isUnknownToKafka(name: string): boolean {
  return name.startsWith('millrace.') || name.startsWith('confluent.')
}

export function isProtection(name: string, value: string | null): boolean {
  return value !== null && PROTECTIONS.get(name)?.(value.trim().toLowerCase()) === true
}
