// A topic's configs as DescribeConfigs and CreateTopics report them: the effective value and its source.

import type { TopicConfig } from '../../base/config/config-value.ts'
import { effectiveTopicConfig, topicConfigs } from '../../base/config/topic-configs.ts'
import { canonicalText } from '../../base/config/values.ts'
import type { ResourceConfigs } from '../../cluster/metadata/configs.ts'
import type { BrokerConfig } from './broker-config.ts'

/** Kafka's numbers for config sources. */
export const ConfigSource = {
  topic: 1,
  broker: 2,
  brokersDefault: 3,
  server: 4,
  default: 5,
  logger: 6,
  subscription: 7,
  group: 8,
} as const

export interface TopicConfigEntry {
  readonly definition: TopicConfig
  readonly value: string
  readonly source: number
}

/** `brokerConfigs` are the effective ones. */
export function topicConfigEntries(
  overrides: ResourceConfigs | undefined,
  brokerConfigs: ReadonlyMap<string, BrokerConfig>,
): TopicConfigEntry[] {
  const setAs = (name: string) => {
    const config = brokerConfigs.get(name)
    return config === undefined || config.isDefault || config.value === null ? undefined : config
  }
  return Array.from(topicConfigs.values(), (definition) => {
    const { value, source } = effectiveTopicConfig(definition, overrides, (name) => setAs(name)?.value ?? undefined)
    if (definition.isManaged) return { definition, value, source: ConfigSource.default }
    if (source !== 'server') return { definition, value, source: ConfigSource[source] }
    const set = definition.synonyms.map(({ name }) => setAs(name)).find((each) => each !== undefined)!
    return { definition, value, source: sourceOf(set) }
  })
}

/** The source of a value that is not a default. */
export function sourceOf({ storedFor }: BrokerConfig): number {
  return ConfigSource[storedFor ?? 'server']
}

export interface ConfigSynonym {
  readonly name: string
  readonly value: string | null
  readonly source: number
}

/**
 * Lists the synonyms by precedence (KIP-226): the topic override, then broker configs that are set, then broker
 * defaults.
 */
export function topicConfigSynonyms(
  definition: TopicConfig,
  overrides: ResourceConfigs | undefined,
  brokerConfigs: ReadonlyMap<string, BrokerConfig>,
): ConfigSynonym[] {
  const typed = overrides?.get(definition.name)
  const value = typed === undefined ? null : canonicalText(typed, definition.type)
  const fromTopic = value === null ? [] : [{ name: definition.name, value, source: ConfigSource.topic }]
  const known = definition.synonyms.flatMap(({ name }) => brokerConfigs.get(name) ?? [])
  const set = known.filter((each) => !each.isDefault)
  const byDefault = known.filter((each) => each.isDefault && each.value !== null)
  return [
    ...fromTopic,
    ...set.map((each) => ({ name: each.name, value: each.value, source: sourceOf(each) })),
    ...byDefault.map((each) => ({ name: each.name, value: each.value, source: ConfigSource.default })),
  ]
}
