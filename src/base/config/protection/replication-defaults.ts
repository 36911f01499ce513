// The copies that a cluster keeps of a topic where nobody has set otherwise. Apache Kafka keeps one. Pure.

import { atLeast, type TopicConfig, topicConfig } from '../config-value.ts'

export const DEFAULT_REPLICAS = 3
/** Only a topic with `DEFAULT_REPLICAS` or more gets it. With fewer, each restart of a broker would stop producers. */
export const DEFAULT_MIN_ISR = 2

/**
 * The controller stores this with a topic, and so topics from before keep Kafka's default. It is no
 * `min.insync.replicas` of the topic, which would beat the brokers' settings, and which generic tools would remove.
 */
export const MIN_ISR_FALLBACK = 'millrace.min.insync.replicas.default'

export const MIN_ISR_FALLBACK_CONFIG: TopicConfig = {
  ...topicConfig(
    MIN_ISR_FALLBACK,
    'INT',
    '1',
    atLeast(1),
  )('The `min.insync.replicas` of the topic while neither it nor its broker sets one. The controller sets it.'),
  isManaged: true,
  isInternal: true,
}

/**
 * A broker names this among its features if its file has no `min.insync.replicas`, so that it goes by a topic's
 * fallback. The controller does not see the file.
 */
export const USES_MIN_ISR_FALLBACK = { name: MIN_ISR_FALLBACK, minSupportedVersion: 0, maxSupportedVersion: 1 } as const
