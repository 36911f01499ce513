// Defines the settings of the balancer. All are dynamic. Pure data.
import type { KeyFacts } from './values.ts'

type Documented = KeyFacts & { readonly documentation: string }

export const BALANCE_DEFINITIONS = {
  'millrace.balance.mode': {
    type: 'STRING',
    default: null,
    values: ['auto', 'plan', 'off'],
    documentation:
      'With `auto` the active controller moves leaders and replicas, and with `plan` it only reports what it would move. Defaults to `auto` in a cluster that began with release 0.3 or later, and otherwise to `plan`.',
  },
  'millrace.balance.paused': {
    type: 'STRING',
    default: null,
    values: ['all', 'evening-out'],
    documentation:
      'With `all` the balancer begins no move unasked, and with `evening-out` none for traffic, counts or racks. `millrace cluster balance pause` sets it, and so does the cancellation of a move.',
  },
  'millrace.balance.lost.ms': {
    type: 'LONG',
    default: '900000',
    min: 1000,
    documentation:
      'How long a broker is fenced, or a log directory offline, before its replicas are rebuilt elsewhere.',
  },
  'millrace.balance.imbalance.ms': {
    type: 'LONG',
    default: '300000',
    min: 1000,
    documentation:
      'How long traffic, counts or racks are uneven before anything moves. A partition that has moved for its traffic then stays for six times as long.',
  },
  'millrace.balance.disk.percent': {
    type: 'INT',
    default: '80',
    min: 20,
    max: 100,
    documentation: 'Replicas leave a disk that is fuller than this, until it is 10 points below.',
  },
  'millrace.balance.bytes.per.second': {
    type: 'LONG',
    default: '50000000',
    min: 1024,
    documentation:
      'The rate at which a broker copies the replicas that reassignments add to it, beyond what is produced to them.',
  },
  'millrace.balance.slow.ms': {
    type: 'INT',
    default: '100',
    min: 20,
    documentation:
      'A broker is slow if it keeps taking longer than this to store what its peers store in a quarter of the time. A distant broker gets more time, by its round trip.',
  },
} as const satisfies Record<string, Documented>

export const BALANCE_EXCLUDE = 'millrace.balance.exclude'
export const BALANCE_PAUSED = 'millrace.balance.paused'
export const BROKER_STATE = 'millrace.balance.state'
export const LEAVING_FACTOR = 'millrace.balance.leaving.replication.factor'
export const LEAVING_AT_ONCE = 'millrace.balance.leaving.partitions'

const COUNT = { type: 'INT', default: null, min: 1, max: 32_767 } as const

/** These exist only in the metadata, and only for one broker. `millrace cluster drain` and `remove` set them. */
export const brokerStates: ReadonlyMap<string, Documented> = new Map<string, Documented>([
  [
    BROKER_STATE,
    {
      type: 'STRING',
      default: null,
      values: ['drained', 'leaving'],
      documentation: 'A drained broker leads nothing. A leaving one also loses its replicas.',
    },
  ],
  [LEAVING_FACTOR, { ...COUNT, documentation: 'The new replication factor of the partitions of a leaving broker.' }],
  [LEAVING_AT_ONCE, { ...COUNT, documentation: 'How many partitions of a leaving broker are reassigned at a time.' }],
])

/** Returns why the setting cannot be stored for this broker, or with the empty name for all; null if it can. */
export function validateBalanceScope(name: string, broker: string): string | null {
  if (broker === '') return brokerStates.has(name) ? `${name} can only be set for one broker` : null
  return name in BALANCE_DEFINITIONS && name !== 'millrace.balance.bytes.per.second'
    ? `${name} can only be set for all brokers`
    : null
}
