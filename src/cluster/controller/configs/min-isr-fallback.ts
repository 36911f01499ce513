// Decides which topics get a minimum ISR of two where nobody has set one, and when the controller may count on it.
// Pure.

import {
  DEFAULT_MIN_ISR,
  DEFAULT_REPLICAS,
  MIN_ISR_FALLBACK,
  USES_MIN_ISR_FALLBACK,
} from '../../../base/config/protection/replication-defaults.ts'
import { MIN_INSYNC_REPLICAS } from '../../../base/model/protocol-values.ts'
import type { ConfigRecord } from '../../../base/wire/generated/metadata-records.ts'
import { RESOURCE_BROKER, RESOURCE_TOPIC } from '../../metadata/configs.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { ControllerState } from '../state.ts'

/** Returns the fallback that a topic with this replication factor gets, or null if it gets none. */
export function minIsrFallbackFor({ image, settings }: ControllerState, replicationFactor: number): string | null {
  const isSet =
    settings.cluster?.inSyncMinDefault !== null || image.configs.of(RESOURCE_BROKER, '')?.has(MIN_INSYNC_REPLICAS)
  return isSet || replicationFactor < DEFAULT_REPLICAS ? null : `${DEFAULT_MIN_ISR}`
}

/** Returns the records that go with a change of the topic's replication factor. */
export function minIsrFallbackRecords(state: ControllerState, topic: string, from: number, to: number): ConfigRecord[] {
  if (from < DEFAULT_REPLICAS === to < DEFAULT_REPLICAS) return []
  const value = minIsrFallbackFor(state, to)
  if (value === (state.image.configs.ofTopic(topic)?.get(MIN_ISR_FALLBACK) ?? null)) return []
  return [{ type: 'ConfigRecord', resourceType: RESOURCE_TOPIC, resourceName: topic, name: MIN_ISR_FALLBACK, value }]
}

/** Returns the topic's fallback, or 1 if one of these brokers might lead with less. */
export function certainMinIsrFallback({ configs, brokers }: MetadataImage, topic: string, replicas: readonly number[]) {
  const fallback = configs.ofTopic(topic)?.get(MIN_ISR_FALLBACK)
  const usesIt = (id: number) => brokers.get(id)?.features.some(({ name }) => name === USES_MIN_ISR_FALLBACK.name)
  return fallback !== undefined && replicas.every(usesIt) ? Number(fallback) : 1
}
