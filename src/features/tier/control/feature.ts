// Joins tiered storage and its backups to the control thread.

import { isTrue } from '../../../base/config/config-value.ts'
import type { Settings } from '../../../base/config/settings.ts'
import { threadsShareDescriptors } from '../../../base/lib/platform.ts'
import type { ControlFeature } from '../../../server/broker/control-feature.ts'
import { RESTORE_CONFIGS, TIERED } from '../config/topic-tiering.ts'
import { TIER_RULES } from '../controller/rules.ts'
import { Sealer } from '../service/backup/sealed-keys.ts'
import { NodeTier } from './node-tier.ts'

export const tierOnControl: ControlFeature = {
  name: 'tier',
  rules: TIER_RULES,
  apiOf: (settings) => ({
    whyReserved: (configs) => whyReserved(configs, settings),
    sealer: Sealer.of(settings['millrace.state.secret']),
  }),
  serviceOf: (host) => new NodeTier(host),
  embed: withDefaultTier,
}

/**
 * The configs of a restore name objects of any topic in the store. Tiering without a store makes the cluster unhealthy.
 */
function whyReserved(configs: ReadonlyMap<string, string | null>, settings: Settings): string | null {
  const ofRestore = [...configs.keys()].find((name) => RESTORE_CONFIGS.includes(name))
  if (ofRestore !== undefined) return `${ofRestore} belongs to a restore`
  const lacksStore = settings['process.roles'].includes('broker') && !settings['millrace.tier.url']
  return isTrue(configs, TIERED) && lacksStore ? `${TIERED}=true cannot work without millrace.tier.url` : null
}

/** Without `millrace.tier.url`, tiered topics go to a directory beside the first log directory, or to memory. */
function withDefaultTier(settings: Settings, isInMemory: boolean): Settings {
  const isOff = settings.given['remote.log.storage.system.enable'] === 'false'
  if (settings.tier !== null || isOff || !threadsShareDescriptors) return settings
  return {
    ...settings,
    tier: isInMemory
      ? { kind: 'memory' }
      : { kind: 'directory', path: `${settings['log.dirs'][0]}-tier`, isCreated: true },
  }
}
