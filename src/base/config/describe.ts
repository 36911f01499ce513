// Describes the broker's settings for DescribeConfigs.
//
// Pure. Values are texts, as Kafka's are. Only the settings in changeable-defaults.ts can be altered while the broker
// runs.
import { changeableDefaults } from './changeable-defaults.ts'
import type { SettingName } from './definitions.ts'
import { DEFINITIONS } from './definitions.ts'
import { KAFKA_KEYS } from './kafka-keys.ts'
import { DEFAULT_REPLICAS } from './protection/replication-defaults.ts'
import { replicationRates } from './replication-rates.ts'
import { REPLICA_COUNTS } from './resolve.ts'
import type { Settings } from './settings.ts'
import { topicConfigs } from './topic-configs.ts'
import type { KeyFacts, ValueType } from './values.ts'

export interface DescribedSetting {
  readonly name: string
  /** The value is null if the setting is sensitive, or is unset and has no default. */
  readonly value: string | null
  readonly type: ValueType
  readonly isDefault: boolean
  readonly isReadOnly: boolean
  readonly isSensitive: boolean
  readonly documentation: string
}

/** Unless they are set, these follow from other settings or from the machine. Their effective values are reported. */
const RESOLVED: ReadonlySet<string> = new Set<SettingName>([
  'millrace.shards',
  'millrace.arena.bytes',
  'millrace.journal.bytes',
  'millrace.journal.bytes.max',
  'millrace.producers.max',
  ...REPLICA_COUNTS,
])

/** These settings of Kafka only give topics a default. */
const TOPIC_DEFAULTS = [...topicConfigs.values()].flatMap(({ synonyms, documentation }) =>
  synonyms.flatMap(({ name }) => {
    if (DEFINITIONS.has(name)) return []
    const facts: KeyFacts = KAFKA_KEYS[name as keyof typeof KAFKA_KEYS]
    return { name, ...facts, documentation }
  }),
)

const RATES = Array.from(replicationRates, ([name, facts]) => ({ name, ...facts }))

/** This entry is no setting. It exists only while a listener is open, and `millrace status` warns of it. */
export const OPEN_LISTENERS = 'millrace.open.listeners'

export function describeSettings(settings: Settings): DescribedSetting[] {
  const { openListeners } = settings.security
  const open: DescribedSetting = {
    name: OPEN_LISTENERS,
    value: openListeners.join(),
    type: 'LIST',
    isDefault: true,
    isReadOnly: true,
    isSensitive: false,
    documentation: 'The listeners beyond loopback on which a stranger may do everything.',
  }
  return [...describeDefined(settings), ...(openListeners.length > 0 ? [open] : [])]
}

function describeDefined(settings: Settings): DescribedSetting[] {
  return [...DEFINITIONS.values(), ...TOPIC_DEFAULTS, ...RATES].map(
    ({ name, type, default: byDefault, documentation }) => {
      const given = settings.given[name]
      const current = valueInForce(settings, name) ?? given ?? byDefault
      const isSensitive = type === 'PASSWORD'
      return {
        name,
        value: isSensitive ? null : current,
        type,
        isDefault: given === undefined,
        isReadOnly: !changeableDefaults.has(name),
        isSensitive,
        documentation,
      }
    },
  )
}

function valueInForce(settings: Settings, name: string): string | undefined {
  // These are two names of one setting, so whichever is set counts for both.
  if (name === 'node.id' || name === 'broker.id') return String(settings['node.id'])
  // A tool may create its topics with this value. A sole controller may stay the only broker.
  if (name === 'default.replication.factor' && settings.cluster?.isSoleController === false)
    return settings.given[name] ?? `${DEFAULT_REPLICAS}`
  return RESOLVED.has(name) ? String(settings[name as SettingName]) : undefined
}
