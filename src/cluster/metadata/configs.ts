// Holds the dynamic configs of the metadata image, which AlterConfigs and CreateTopics set. image.ts says who may
// change it and when.
import type { ConfigRecord } from '../../base/wire/generated/metadata-records.ts'

/** These are Kafka's numbers for the types of config resource. */
export const RESOURCE_TOPIC = 2
export const RESOURCE_BROKER = 4
/** No record has this type, because a node keeps the level of its logger only in memory. */
export const RESOURCE_BROKER_LOGGER = 8
export const RESOURCE_CLIENT_METRICS = 16
export const RESOURCE_GROUP = 32

/** Messages call the types of stored resource by these names. */
export const RESOURCE_KINDS: Readonly<Record<number, string>> = {
  [RESOURCE_TOPIC]: 'topic',
  [RESOURCE_BROKER]: 'broker',
  [RESOURCE_CLIENT_METRICS]: 'subscription',
  [RESOURCE_GROUP]: 'group',
}

export type ResourceConfigs = ReadonlyMap<string, string>

export interface ConfiguredResource {
  readonly type: number
  /** A topic's name or a broker's id. The empty name stands for the defaults of all brokers. */
  readonly name: string
  readonly configs: ResourceConfigs
}

export class ConfigsImage {
  private readonly resources = new Map<string, ConfiguredResource & { configs: Map<string, string> }>()

  /** Returns undefined if nothing is set. */
  of(type: number, name: string): ResourceConfigs | undefined {
    return this.resources.get(keyOf(type, name))?.configs
  }

  ofTopic(name: string): ResourceConfigs | undefined {
    return this.of(RESOURCE_TOPIC, name)
  }

  all(): IterableIterator<ConfiguredResource> {
    return this.resources.values()
  }

  set(record: ConfigRecord): void {
    const key = keyOf(record.resourceType, record.resourceName)
    let resource = this.resources.get(key)
    if (record.value === null) {
      resource?.configs.delete(record.name)
      if (resource?.configs.size === 0) this.resources.delete(key)
      return
    }
    if (resource === undefined) {
      resource = { type: record.resourceType, name: record.resourceName, configs: new Map() }
      this.resources.set(key, resource)
    }
    resource.configs.set(record.name, record.value)
  }

  /** Copies a resource from another image. */
  add({ type, name, configs }: ConfiguredResource): void {
    this.resources.set(keyOf(type, name), { type, name, configs: new Map(configs) })
  }

  removeAll(type: number, name: string): void {
    this.resources.delete(keyOf(type, name))
  }
}

function keyOf(type: number, name: string): string {
  return `${type}:${name}`
}
