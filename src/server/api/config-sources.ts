// Where the value of a config comes from, as DescribeConfigs and CreateTopics report it.

import { factsOf } from '../../base/config/given.ts'
import { isProtection, isUnknownToKafka } from '../../base/config/protection/own-configs.ts'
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

/** The source of a value that is not a default. */
export function sourceOf({ storedFor }: BrokerConfig): number {
  return ConfigSource[storedFor ?? 'server']
}

export interface ConfigSynonym {
  readonly name: string
  readonly value: string | null
  readonly source: number
}

/** Lists the value in force, and after one that is set also the default that it overrides. */
export function brokerSynonyms(config: BrokerConfig): ConfigSynonym[] {
  const { name, isDefault, isSensitive } = config
  const value = isSensitive ? null : config.value
  if (isDefault) return [{ name, value, source: ConfigSource.default }]

  const set = { name, value, source: sourceOf(config) }
  const builtIn = factsOf(name)?.default ?? null
  return builtIn === null ? [set] : [set, { name, value: builtIn, source: ConfigSource.default }]
}

interface DescribedConfig {
  readonly name: string
  readonly value: string | null
  readonly readOnly: boolean
  readonly configSource: number
}

/** base/config/protection/own-configs.ts has the reasons. No tool can delete what the broker's file has. */
export function forGenericTools<Config extends DescribedConfig>(config: Config): Config {
  const { name, value, configSource } = config
  if (!isUnknownToKafka(name)) return config
  const isHidden = configSource !== ConfigSource.server && isProtection(name, value)
  return { ...config, readOnly: true, configSource: isHidden ? ConfigSource.default : configSource }
}
