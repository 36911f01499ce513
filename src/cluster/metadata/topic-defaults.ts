// Looks up the dynamic topic defaults in the metadata: first those of one broker, then those of all. They override the
// broker's file, and may change while it runs. Pure.
import { changeableDefaults, problemOfDynamicValue } from '../../base/config/changeable-defaults.ts'
import type { SettingName } from '../../base/config/definitions.ts'
import type { Settings } from '../../base/config/settings.ts'
import type { BrokerSettingLookup } from '../../base/config/topic-configs.ts'
import { canonicalText, parseValue } from '../../base/config/values.ts'
import { type ConfigsImage, RESOURCE_BROKER } from './configs.ts'

export interface StoredDefault {
  /** The value in its canonical form. */
  readonly value: string
  /** The value is set for this broker, not for all. */
  readonly isForThisBroker: boolean
}

/** Returns undefined if the metadata has no value for this broker. */
export function storedTopicDefault(
  configs: Pick<ConfigsImage, 'of'>,
  nodeId: number,
  name: string,
): StoredDefault | undefined {
  const facts = changeableDefaults.get(name)
  if (facts === undefined) return undefined
  // Kafka's controllers store any text, and its brokers skip a value that is not valid.
  const valid = (text: string | undefined) =>
    text !== undefined && problemOfDynamicValue(name, text) === null ? text : undefined
  const ofBroker = valid(configs.of(RESOURCE_BROKER, `${nodeId}`)?.get(name))
  const value = ofBroker ?? valid(configs.of(RESOURCE_BROKER, '')?.get(name))
  return value === undefined
    ? undefined
    : { value: canonicalText(value, facts.type), isForThisBroker: ofBroker !== undefined }
}

/** Returns the effective topic defaults of a broker. `file` has those of its properties file. */
export function serverPropertyOf(
  configs: Pick<ConfigsImage, 'of'>,
  nodeId: number,
  file: BrokerSettingLookup,
): BrokerSettingLookup {
  return (name) => storedTopicDefault(configs, nodeId, name)?.value ?? file(name)
}

/** Returns the effective value of a dynamic setting on the node that has these settings in its file. */
export function dynamicSetting<Name extends SettingName & keyof Settings>(
  configs: Pick<ConfigsImage, 'of'>,
  file: Pick<Settings, 'node.id' | NoInfer<Name>>,
  name: Name,
): Settings[Name] {
  const stored = storedTopicDefault(configs, file['node.id'], name)
  return stored === undefined
    ? file[name]
    : (parseValue(stored.value, changeableDefaults.get(name)!) as { value: Settings[Name] }).value
}
