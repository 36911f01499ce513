// The settings that a broker in a test's process has in place of a server's.

import { KAFKA_KEYS } from '../../base/config/kafka-keys.ts'
import { journalBytesFor } from '../../base/config/limits.ts'
import type { Settings } from '../../base/config/settings.ts'

/** Settings by Kafka's names, as in server.properties. */
export type GivenSettings = Readonly<Record<string, string | number | boolean>>

/** @internal */
export function memorySettings(directory: string, given: GivenSettings): GivenSettings {
  return {
    'log.dirs': directory,
    'group.initial.rebalance.delay.ms': 0,
    'group.streams.initial.rebalance.delay.ms': 0,
    // The smallest journal that takes a batch of message.max.bytes. The sooner it is reused, the less memory it takes.
    'millrace.journal.bytes': journalBytesFor(
      Number(given['message.max.bytes'] ?? KAFKA_KEYS['message.max.bytes'].default),
    ),
  }
}

/**
 * Without `millrace.tier.url`, tiered topics go to a directory beside the first log directory, or to memory.
 * @internal
 */
export function withDefaultTier(settings: Settings, isInMemory: boolean): Settings {
  if (settings.tier !== null || settings.given['remote.log.storage.system.enable'] === 'false') return settings
  return {
    ...settings,
    tier: isInMemory
      ? { kind: 'memory' }
      : { kind: 'directory', path: `${settings['log.dirs'][0]}-tier`, isCreated: true },
  }
}
