// The settings that a broker in a test's process has in place of a server's.

import { KAFKA_KEYS } from '../../base/config/kafka-keys.ts'
import { journalBytesFor } from '../../base/config/limits.ts'
import type { Settings } from '../../base/config/settings.ts'
import { CONTROL_FEATURES } from './features.ts'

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

/** @internal */
export function withEmbeddedDefaults(settings: Settings, isInMemory: boolean): Settings {
  return CONTROL_FEATURES.reduce((each, feature) => feature.embed?.(each, isInMemory) ?? each, settings)
}
