// Defaults of topics that the metadata has: those of one broker, then those of all. They go before a broker's file, and may change while
// it runs. Pure.
import { changeableDefaults } from '../config/changeable-defaults.ts'
import type { ServerProperty } from '../config/topic-configs.ts'
import { canonicalText, parseValue } from '../config/values.ts'
import { type ConfigsImage, RESOURCE_BROKER } from './configs.ts'

export interface StoredDefault {
  /** As it is understood. */
  readonly value: string
  /** It is this broker's alone. */
  readonly isOwn: boolean
}

/** Undefined if the metadata has none for this broker. */
export function storedTopicDefault(configs: ConfigsImage, nodeId: number, name: string): StoredDefault | undefined {
  const facts = changeableDefaults.get(name)
  if (facts === undefined) return undefined
  // Kafka's controllers store any text, and its brokers skip a value that is not valid.
  const valid = (text: string | undefined) =>
    text !== undefined && 'value' in parseValue(text, facts) ? text : undefined
  const own = valid(configs.of(RESOURCE_BROKER, `${nodeId}`)?.get(name))
  const value = own ?? valid(configs.of(RESOURCE_BROKER, '')?.get(name))
  return value === undefined ? undefined : { value: canonicalText(value, facts.type), isOwn: own !== undefined }
}

/** What a broker's topics get by default. `file`: what the broker's file says. */
export function serverPropertyOf(configs: ConfigsImage, nodeId: number, file: ServerProperty): ServerProperty {
  return (name) => storedTopicDefault(configs, nodeId, name)?.value ?? file(name)
}
