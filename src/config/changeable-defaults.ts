// Lists the dynamic settings: those that Kafka's tools may change while brokers run. Pure data.
import { KAFKA_KEYS } from './kafka-keys.ts'
import { replicationRates } from './replication-rates.ts'
import { topicConfigs } from './topic-configs.ts'
import type { KeyFacts } from './values.ts'

/**
 * The dynamic settings by name. All are topic defaults, except for the replication throttles and the expiration of
 * producer ids.
 */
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
