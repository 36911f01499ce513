// Eligible leader replicas (KIP-966) as a feature of the cluster: whether they are kept, and when they are forgotten. Pure.
//
// Invariant: the controller never goes by a higher `min.insync.replicas` than a leader. It would take a replica for eligible while the
//            leader commits without it.
import { RESOURCE_BROKER, RESOURCE_TOPIC } from '../metadata/configs.ts'
import type { TopicImage } from '../metadata/topics.ts'
import type { ConfigRecord, MetadataRecord, PartitionChangeRecord } from '../wire/generated/metadata-records.ts'
import { noChange } from './partition-change.ts'
import type { ControllerState } from './state.ts'

export const ELR_FEATURE = 'eligible.leader.replicas.version'
export const IN_SYNC_MIN = 'min.insync.replicas'

export function isElrEnabled({ image }: Pick<ControllerState, 'image'>): boolean {
  return (image.features.get(ELR_FEATURE) ?? 0) > 0
}

/** Who is eligible rests on the `min.insync.replicas` of that time: another one makes a topic, or all of them, begin anew. */
export function* clearedBy(state: ControllerState, records: Iterable<MetadataRecord>): Generator<MetadataRecord> {
  if (!isElrEnabled(state)) return
  const { topics } = state.image
  for (const record of records) {
    if (record.type !== 'ConfigRecord' || record.name !== IN_SYNC_MIN) continue
    const topicName = record.resourceType === RESOURCE_TOPIC ? record.resourceName : ''
    yield { type: 'ClearElrRecord', topicName }
    for (const topic of topicName === '' ? topics.all() : [topics.byName(topicName)]) {
      if (topic !== undefined) yield* keptWhileOffline(topic)
    }
  }
}

/** A partition with an empty ISR commits nothing, so its eligible replicas still have everything. Without them it would stay offline. */
function* keptWhileOffline({ topicId, partitions }: TopicImage): Generator<PartitionChangeRecord> {
  for (const [partitionId, { isr, eligibleLeaderReplicas, lastKnownElr }] of partitions.entries()) {
    if (isr.length > 0 || eligibleLeaderReplicas.length + lastKnownElr.length === 0) continue
    const kept = { eligibleLeaderReplicas: [...eligibleLeaderReplicas], lastKnownElr: [...lastKnownElr] }
    yield { ...noChange(topicId, partitionId), ...kept }
  }
}

/**
 * With eligible leader replicas a cluster has one `min.insync.replicas` for all brokers, and none of a broker's own.
 *
 * The default of 1 gets no record: no leader goes by less, and the record would override the files of brokers that ask for more. Such a
 * broker sets the value itself: see broker/in-sync-min.ts.
 */
export function* commonInSyncMin({ image: { configs }, settings }: ControllerState): Generator<ConfigRecord> {
  const cluster = settings.cluster ?? null
  if (cluster === null) return
  const setting = { type: 'ConfigRecord', resourceType: RESOURCE_BROKER, name: IN_SYNC_MIN } as const
  const value = configs.of(RESOURCE_BROKER, `${cluster.nodeId}`)?.get(IN_SYNC_MIN) ?? `${cluster.inSyncMinDefault}`
  if (Number(value) > 1 && !configs.of(RESOURCE_BROKER, '')?.has(IN_SYNC_MIN)) {
    yield { ...setting, resourceName: '', value }
  }
  for (const { type, name: resourceName, configs: own } of configs.all()) {
    if (type !== RESOURCE_BROKER || resourceName === '' || !own.has(IN_SYNC_MIN)) continue
    yield { ...setting, resourceName, value: null }
  }
}
