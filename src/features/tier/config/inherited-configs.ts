// Carries the configs that a topic takes from its broker over to a cluster with other defaults. Pure.
import { type BrokerSettingLookup, effectiveTopicConfig, topicConfigs } from '../../../base/config/topic-configs.ts'
import { MIN_INSYNC_REPLICAS } from '../../../base/model/protocol-values.ts'
import { AS_TOTAL, validateTiering } from './topic-tiering.ts'

type Configs = Readonly<Record<string, string>>

/** Returns the values that come from the broker's settings. */
export function inheritedConfigs(own: ReadonlyMap<string, string> | undefined, server: BrokerSettingLookup): Configs {
  const inherited: Record<string, string> = {}
  for (const definition of topicConfigs.values()) {
    const { value, source } = effectiveTopicConfig(definition, own, server)
    if (source === 'server') inherited[definition.name] = value
  }
  return inherited
}

/**
 * Returns what the topic needs beside its own configs, so that every value stays in effect on each of these brokers.
 */
export function pinnedConfigs(own: Configs, inherited: Configs, servers: readonly BrokerSettingLookup[]): Configs {
  const pinned: Record<string, string> = {}
  for (const [name, definition] of topicConfigs) {
    // A minimum ISR that nobody has set is no choice to keep, and its value of 1 would weaken the new cluster's.
    if (name === MIN_INSYNC_REPLICAS && !(name in inherited)) continue
    const value = inherited[name] ?? definition.default
    if (!(name in own) && servers.some((server) => effectiveTopicConfig(definition, undefined, server).value !== value))
      pinned[name] = value
  }
  // A local retention above the total has no effect, but is refused once both are the topic's own.
  for (const [name, other] of [
    ['local.retention.ms', 'local.retention.bytes'],
    ['local.retention.bytes', 'local.retention.ms'],
  ] as const)
    if (validateTiering(new Map(Object.entries({ ...own, ...pinned, [other]: `${AS_TOTAL}` }))) !== null)
      pinned[name] = `${AS_TOTAL}`
  return pinned
}
