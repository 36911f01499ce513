// Lists the dynamic settings: those that Kafka's tools may change while brokers run. Pure.
import { BALANCE_DEFINITIONS, brokerStates } from './balance-definitions.ts'
import { CONNECTION_LIMITS, parseOverrides } from './connection-limits.ts'
import { factsOf } from './given.ts'
import { isHarmlessSetting } from './harmless-settings.ts'
import { KAFKA_KEYS } from './kafka-keys.ts'
import { MILLRACE_DEFINITIONS } from './millrace-definitions.ts'
import { PROTECTED_DEFAULT } from './protection/deletion-protection.ts'
import { replicationRates } from './replication-rates.ts'
import { effectiveTopicConfig, topicConfigs } from './topic-configs.ts'
import { type KeyFacts, parseValue } from './values.ts'

const CLEANER_SETTINGS = [
  'log.cleaner.backoff.ms',
  'log.cleaner.dedupe.buffer.size',
  'log.cleaner.io.buffer.load.factor',
  'log.cleaner.io.buffer.size',
  'log.cleaner.io.max.bytes.per.second',
  'log.cleaner.threads',
] as const

/** Kafka demands this much for each thread. A smaller map takes so few keys that a pass hardly gets on. */
const MAP_BYTES_MIN = 1 << 20

const TOPIC_CONFIG_OF_SETTING = new Map(
  [...topicConfigs.values()].flatMap((config) => config.synonyms.map(({ name }) => [name, config] as const)),
)

/** The dynamic settings by name. Most are topic defaults. */
export const changeableDefaults: ReadonlyMap<string, KeyFacts> = new Map<string, KeyFacts>([
  ...[...topicConfigs.values()].flatMap(({ synonyms }) =>
    synonyms.flatMap(({ name }) => {
      const facts: KeyFacts | undefined = KAFKA_KEYS[name as keyof typeof KAFKA_KEYS]
      return facts?.update === undefined ? [] : [[name, facts] as const]
    }),
  ),
  ...replicationRates,
  ...Object.entries(BALANCE_DEFINITIONS),
  ...brokerStates,
  ...[...CONNECTION_LIMITS, ...CLEANER_SETTINGS].map((name) => [name, KAFKA_KEYS[name]] as const),
  ['cordoned.log.dirs', KAFKA_KEYS['cordoned.log.dirs']],
  ['errors.deadletterqueue.auto.create.topics.enable', KAFKA_KEYS['errors.deadletterqueue.auto.create.topics.enable']],
  ['errors.deadletterqueue.topic.name.prefix', KAFKA_KEYS['errors.deadletterqueue.topic.name.prefix']],
  [PROTECTED_DEFAULT, MILLRACE_DEFINITIONS[PROTECTED_DEFAULT]],
  ['millrace.log.level', MILLRACE_DEFINITIONS['millrace.log.level']],
  ['producer.id.expiration.ms', KAFKA_KEYS['producer.id.expiration.ms']],
])

/**
 * Kafka's tools may change these while brokers run, and millrace never reads them. They are stored, and the log says
 * that they have no effect.
 */
export const settingsWithoutEffect: ReadonlyMap<string, KeyFacts> = new Map(
  Object.entries<KeyFacts>(KAFKA_KEYS).filter(
    ([name, { update }]) => update !== undefined && isHarmlessSetting(name) && !changeableDefaults.has(name),
  ),
)

/** Returns what is wrong with the value of a dynamic setting, as the rest of a sentence, or null. */
export function problemOfDynamicValue(name: string, text: string): string | null {
  const parsed = parseValue(text, changeableDefaults.get(name) ?? settingsWithoutEffect.get(name)!)
  if ('problem' in parsed) return parsed.problem

  // Kafka's definitions of these allow values that no broker can work with.
  const value = Number(parsed.value)
  switch (name) {
    case 'max.connections.per.ip.overrides':
      return parseOverrides(text) === null ? 'is not a list of host:count' : null
    case 'log.cleaner.dedupe.buffer.size':
      return value >= MAP_BYTES_MIN ? null : `is below ${MAP_BYTES_MIN}, the least it may be`
    case 'log.cleaner.io.buffer.load.factor':
      return value > 0 && value < 1 ? null : 'is not between 0 and 1'
    case 'log.cleaner.io.max.bytes.per.second':
      return value > 0 ? null : 'is not above 0. To stop the cleaner, set log.cleaner.threads=0'
    default:
      return problemAsTopicDefault(name, text)
  }
}

/** Some settings allow more than the topic config that they give a default, such as `log.roll.ms=0`. */
function problemAsTopicDefault(name: string, text: string): string | null {
  const config = TOPIC_CONFIG_OF_SETTING.get(name)
  if (config === undefined) return null
  const { value } = effectiveTopicConfig(config, undefined, (each) => (each === name ? text.trim() : undefined))
  const why = config.rule?.(value) ?? null
  return why === null ? null : `is no value for ${config.name}. ${why}`
}

/** As in DescribeConfigs, a broker config of an unknown type counts as a secret. It may be a plugin's password. */
export function isSecretBrokerConfig(name: string): boolean {
  const { type = 'PASSWORD' } = factsOf(name) ?? changeableDefaults.get(name) ?? {}
  return type === 'PASSWORD'
}
