// Turns an image into the records that rebuild it, for a snapshot. Pure.
import { assert } from '../../base/lib/assert.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import type { PartitionRecord, RegisterBrokerRecord } from '../../base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import type { BrokerImage } from './brokers.ts'
import type { MetadataImage } from './image.ts'
import type { TopicImage } from './topics.ts'

/** The caller must iterate without awaiting, since the generator reads the live image. */
export function* imageRecords(image: MetadataImage): Generator<AnyMetadataRecord> {
  assert(!image.inTransaction, 'half a metadata transaction is never copied')
  for (const [name, featureLevel] of image.features) yield { type: 'FeatureLevelRecord', name, featureLevel }
  for (const broker of image.brokers.all()) yield brokerRecord(broker)
  yield* image.controllers.values()
  // Configs come before topics, which tells this snapshot from one of Apache Kafka's: see config-copies.ts.
  for (const { type, name, configs } of image.configs.all()) {
    for (const [key, value] of configs) {
      yield { type: 'ConfigRecord', resourceType: type, resourceName: name, name: key, value }
    }
  }
  for (const topic of image.topics.all()) {
    yield { type: 'TopicRecord', name: topic.name, topicId: topic.topicId }
    for (const partitionId of topic.partitions.keys()) yield partitionRecordOf(topic, partitionId)
  }
  yield* image.security.records()
  yield* image.kept
  if (image.nextProducerId > 0) {
    yield { type: 'ProducerIdsRecord', brokerId: -1, brokerEpoch: -1, nextProducerId: image.nextProducerId }
  }
}

/** Returns the partition's whole state. */
export function partitionRecordOf(topic: TopicImage, partitionId: number): PartitionRecord {
  const { replicas, isr, addingReplicas, removingReplicas, directories, ...rest } = topic.partitions[partitionId]!
  return {
    type: 'PartitionRecord',
    partitionId,
    topicId: topic.topicId,
    ...rest,
    replicas: [...replicas],
    isr: [...isr],
    addingReplicas: [...addingReplicas],
    removingReplicas: [...removingReplicas],
    directories: directories.length > 0 ? [...directories] : replicas.map(() => ZERO_UUID),
    eligibleLeaderReplicas: rest.eligibleLeaderReplicas.length > 0 ? [...rest.eligibleLeaderReplicas] : null,
    lastKnownElr: rest.lastKnownElr.length > 0 ? [...rest.lastKnownElr] : null,
  }
}

/** Returns the registration with all later changes merged in. */
export function brokerRecord(broker: BrokerImage): RegisterBrokerRecord {
  const { id, epoch, endPoints, features, logDirs, cordonedLogDirs } = broker
  return {
    type: 'RegisterBrokerRecord',
    brokerId: id,
    isMigratingZkBroker: false,
    incarnationId: broker.incarnationId,
    brokerEpoch: epoch,
    endPoints: [...endPoints],
    features: [...features],
    rack: broker.rack,
    fenced: broker.fenced,
    inControlledShutdown: broker.inControlledShutdown,
    logDirs: [...logDirs],
    cordonedLogDirs: cordonedLogDirs === null ? null : [...cordonedLogDirs],
  }
}
