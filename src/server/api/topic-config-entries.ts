// A topic's configs as DescribeConfigs and CreateTopics report them: the effective value and its source.

import type { TopicConfig } from '../../base/config/config-value.ts'
import { effectiveTopicConfig, topicConfigs } from '../../base/config/topic-configs.ts'
import { canonicalText } from '../../base/config/values.ts'
import type { ResourceConfigs } from '../../cluster/metadata/configs.ts'
import type { BrokerConfig } from './broker-config.ts'
import { brokerSynonyms, ConfigSource, type ConfigSynonym, sourceOf } from './config-sources.ts'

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
  const listed = [...topicConfigs.values()].filter(({ name, isInternal }) => !isInternal || overrides?.has(name))
  return listed.map((definition) => {
    const { value, source } = effectiveTopicConfig(definition, overrides, (name) => setAs(name)?.value ?? undefined)
    if (definition.isManaged) return { definition, value, source: ConfigSource.default }
    if (source !== 'server') return { definition, value, source: ConfigSource[source] }
    const set = definition.synonyms.map(({ name }) => setAs(name)).find((each) => each !== undefined)!
    return { definition, value, source: sourceOf(set) }
  })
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
  const inherited = known.flatMap(brokerSynonyms)
  const set = inherited.filter(({ source }) => source !== ConfigSource.default)
  const byDefault = inherited.filter(({ source, value }) => source === ConfigSource.default && value !== null)
  return [...fromTopic, ...set, ...byDefault]
}
