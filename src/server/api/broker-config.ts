// This broker's configs, as DescribeConfigs and topic defaults see them.
import { isGroupSetting } from '../../base/config/groups/group-configs.ts'
import type { ValueType } from '../../base/config/values.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import { storedTopicDefault } from '../../cluster/metadata/topic-defaults.ts'

export interface BrokerConfig {
  readonly name: string
  /** Null if the config is not set and has no default. */
  readonly value: string | null
  readonly type: ValueType
  readonly isDefault: boolean
  /** Set for a dynamic config, of this broker or of all. Absent for a value from the settings file or a default. */
  readonly storedFor?: 'broker' | 'brokersDefault'
  readonly isReadOnly: boolean
  readonly isSensitive: boolean
  readonly documentation: string
}

interface ConfigSources {
  readonly brokerConfigs: readonly BrokerConfig[]
  readonly image: MetadataImage
  readonly nodeId: number
}

/**
 * Returns the effective configs by name. Dynamic topic defaults in the metadata override the broker's settings file.
 */
export function effectiveConfigs({ brokerConfigs, image, nodeId }: ConfigSources): ReadonlyMap<string, BrokerConfig> {
  return new Map(
    brokerConfigs.map((config) => {
      const stored = storedTopicDefault(image.configs, nodeId, config.name)
      if (stored === undefined) return [config.name, config]
      const { value, isForThisBroker } = stored
      return [
        config.name,
        { ...config, value, isDefault: false, storedFor: isForThisBroker ? 'broker' : 'brokersDefault' },
      ]
    }),
  )
}

/** Returns the settings that group configs depend on, by name. */
export function groupSettingsOf(sources: ConfigSources): Record<string, string> {
  const settings = [...effectiveConfigs(sources).values()].filter(({ name }) => isGroupSetting(name))
  return Object.fromEntries(settings.map(({ name, value }) => [name, value ?? '']))
}

/** The node's keystores and truststores, as AlterConfigs sees them. */
export interface StoreCheck {
  /**
   * Reads the stores of the listeners that `changedKeys` name, as they would be with these stored configs of this node.
   * Returns why they must not be used, or null. It opens the files that a request names, so the caller must be
   * authorized first.
   */
  validate(stored: ReadonlyMap<string, string>, changedKeys: readonly string[]): Promise<string | null>
  /** Reads the files of all stores again. */
  reload(): Promise<void>
}
