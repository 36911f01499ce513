// Manages eligible leader replicas (ELR, KIP-966) as a feature of the cluster: whether they are tracked, and when they
// are cleared. Pure.
//
// Invariant: the controller never uses a higher `min.insync.replicas` than a leader does. Otherwise it would count a
// replica as eligible while the leader commits without it.

import { MIN_ISR_FALLBACK } from '../../base/config/protection/replication-defaults.ts'
import { ELR_FEATURE } from '../../base/model/ids.ts'
import { MIN_INSYNC_REPLICAS } from '../../base/model/protocol-values.ts'
import type { ConfigRecord, MetadataRecord, PartitionChangeRecord } from '../../base/wire/generated/metadata-records.ts'
import { RESOURCE_BROKER, RESOURCE_TOPIC } from '../metadata/configs.ts'
import type { TopicImage } from '../metadata/topics.ts'
import { noChange } from './partition-change.ts'
import type { ControllerState } from './state.ts'

export function isElrEnabled({ image }: Pick<ControllerState, 'image'>): boolean {
  return (image.features.get(ELR_FEATURE) ?? 0) > 0
}

/** Eligibility depends on `min.insync.replicas`, so a change of it clears the ELR of one topic or of all. */
export function* clearedBy(state: ControllerState, records: Iterable<MetadataRecord>): Generator<MetadataRecord> {
  if (!isElrEnabled(state)) return
  const { topics } = state.image
  for (const record of records) {
    if (record.type !== 'ConfigRecord' || ![MIN_INSYNC_REPLICAS, MIN_ISR_FALLBACK].includes(record.name)) continue
    const topicName = record.resourceType === RESOURCE_TOPIC ? record.resourceName : ''
    yield { type: 'ClearElrRecord', topicName }
    for (const topic of topicName === '' ? topics.all() : [topics.byName(topicName)]) {
      if (topic !== undefined) yield* keptWhileOffline(topic)
    }
  }
}

/**
 * A partition with an empty ISR commits nothing, so its eligible replicas still have everything. Without them it would
 * stay offline.
 */
function* keptWhileOffline({ topicId, partitions }: TopicImage): Generator<PartitionChangeRecord> {
  for (const [partitionId, { isr, eligibleLeaderReplicas, lastKnownElr }] of partitions.entries()) {
    if (isr.length > 0 || eligibleLeaderReplicas.length + lastKnownElr.length === 0) continue
    const kept = { eligibleLeaderReplicas: [...eligibleLeaderReplicas], lastKnownElr: [...lastKnownElr] }
    yield { ...noChange(topicId, partitionId), ...kept }
  }
}

/**
 * With ELR, a cluster has one `min.insync.replicas` for all brokers, and none for a single broker.
 *
 * The default of 1 gets no record: no leader uses less, and the record would override the files of brokers that set
 * more. Such a broker stores its value itself: see server/broker/lifecycle/cluster-min-isr.ts.
 */
export function* commonInSyncMin({ image: { configs }, settings }: ControllerState): Generator<ConfigRecord> {
  const cluster = settings.cluster ?? null
  if (cluster === null) return
  const setting = { type: 'ConfigRecord', resourceType: RESOURCE_BROKER, name: MIN_INSYNC_REPLICAS } as const
  const value =
    configs.of(RESOURCE_BROKER, `${cluster.nodeId}`)?.get(MIN_INSYNC_REPLICAS) ?? `${cluster.inSyncMinDefault ?? 1}`
  if (Number(value) > 1 && !configs.of(RESOURCE_BROKER, '')?.has(MIN_INSYNC_REPLICAS)) {
    yield { ...setting, resourceName: '', value }
  }
  for (const { type, name: resourceName, configs: stored } of configs.all()) {
    if (type !== RESOURCE_BROKER || resourceName === '' || !stored.has(MIN_INSYNC_REPLICAS)) continue
    yield { ...setting, resourceName, value: null }
  }
}
