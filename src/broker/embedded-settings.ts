// The settings that a broker in a test's process has in place of a server's.
import { KAFKA_KEYS } from '../config/kafka-keys.ts'
import { journalBytesFor } from '../config/limits.ts'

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
