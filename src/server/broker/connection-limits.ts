// Follows the connection limits in the metadata, which override those of the node's file.
//
// Thread: control. A new limit applies to new connections, and closes none that is open.
import { CONNECTION_LIMITS, parseOverrides } from '../../base/config/connection-limits.ts'
import type { Settings } from '../../base/config/settings.ts'
import type { Log } from '../../base/observe/log.ts'
import { RESOURCE_BROKER } from '../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import { dynamicSetting, storedTopicDefault } from '../../cluster/metadata/topic-defaults.ts'

export interface LimitsFollowerOptions<Limits> {
  readonly image: MetadataImage
  readonly settings: Settings
  readonly log: Log
  /** Resolves a host name to an IP address. */
  readonly lookUp: (host: string) => Promise<string>
  /** Makes the limits from the effective settings. */
  readonly limitsOf: (settings: Settings, lookUp: (host: string) => Promise<string>) => Promise<Limits>
  readonly apply: (limits: Limits) => void
}

/** Resolves when the limits that the metadata has now are applied. The caller has applied those of the file. */
export function followConnectionLimits<Limits>(options: LimitsFollowerOptions<Limits>): Promise<void> {
  const { image, settings, log, limitsOf, apply } = options
  const textOf = (of: Settings) => JSON.stringify(CONNECTION_LIMITS.map((name) => of[name]))
  let latest = textOf(settings)

  // One name that does not resolve must not hold back the other limits. It then matches no address.
  const lookUp = (host: string) =>
    options.lookUp(host).catch((error: Error) => {
      log.warn(`max.connections.per.ip.overrides has no effect for ${host}: ${error.message}`)
      return host
    })

  const update = async () => {
    const effective = effectiveSettings(image, settings)
    const text = textOf(effective)
    if (text === latest) return
    latest = text
    const limits = await limitsOf(effective, lookUp)
    // A later change may have overtaken this one while names were resolved.
    if (text === latest) apply(limits)
  }

  image.listen({
    configsChanged: (resourceType) => {
      if (resourceType === RESOURCE_BROKER) update()
    },
  })
  return update()
}

function effectiveSettings({ configs }: MetadataImage, file: Settings): Settings {
  const overrides = storedTopicDefault(configs, file['node.id'], 'max.connections.per.ip.overrides')
  return {
    ...file,
    'max.connections': dynamicSetting(configs, file, 'max.connections'),
    'max.connections.per.ip': dynamicSetting(configs, file, 'max.connections.per.ip'),
    'max.connection.creation.rate': dynamicSetting(configs, file, 'max.connection.creation.rate'),
    ...(overrides !== undefined && { 'max.connections.per.ip.overrides': parseOverrides(overrides.value)! }),
  }
}
