// The settings that may change while brokers run: in a file like any other, and then by Kafka's tools. Pure data.
import { KAFKA_KEYS } from './kafka-keys.ts'
import { replicationRates } from './replication-rates.ts'
import { topicConfigs } from './topic-configs.ts'
import type { KeyFacts } from './values.ts'

/** By name. They do no more than give topics a default, but for the rates of replication and the expiration of producers. */
export const changeableDefaults: ReadonlyMap<string, KeyFacts> = new Map<string, KeyFacts>([
  ...[...topicConfigs.values()].flatMap(({ synonyms }) =>
    synonyms.flatMap(({ name }) => {
      const facts: KeyFacts | undefined = KAFKA_KEYS[name as keyof typeof KAFKA_KEYS]
      return facts?.update === undefined ? [] : [[name, facts] as const]
    }),
  ),
  ...replicationRates,
  ['producer.id.expiration.ms', KAFKA_KEYS['producer.id.expiration.ms']],
])
