// Lists the dynamic settings: those that Kafka's tools may change while brokers run. Pure data.
import { BALANCE_DEFINITIONS, brokerStates } from './balance-definitions.ts'
import { KAFKA_KEYS } from './kafka-keys.ts'
import { MILLRACE_DEFINITIONS } from './millrace-definitions.ts'
import { replicationRates } from './replication-rates.ts'
import { topicConfigs } from './topic-configs.ts'
import type { KeyFacts } from './values.ts'

/** The dynamic settings by name. Most are topic defaults. */
export const changeableDefaults: ReadonlyMap<string, KeyFacts> = new Map<string, KeyFacts>([
  ...[...topicConfigs.values()].flatMap(({ synonyms }) =>
    synonyms.flatMap(({ name }) => {
      const facts: KeyFacts | undefined = KAFKA_KEYS[name as keyof typeof KAFKA_KEYS]
      return facts?.update === undefined ? [] : [[name, facts] as const]
    }),
  ),
  ...replicationRates,
  ...Object.entries(BALANCE_DEFINITIONS),
  ...brokerStates,
  ['cordoned.log.dirs', KAFKA_KEYS['cordoned.log.dirs']],
  ['errors.deadletterqueue.auto.create.topics.enable', KAFKA_KEYS['errors.deadletterqueue.auto.create.topics.enable']],
  ['errors.deadletterqueue.topic.name.prefix', KAFKA_KEYS['errors.deadletterqueue.topic.name.prefix']],
  ['millrace.log.level', MILLRACE_DEFINITIONS['millrace.log.level']],
  ['producer.id.expiration.ms', KAFKA_KEYS['producer.id.expiration.ms']],
])
