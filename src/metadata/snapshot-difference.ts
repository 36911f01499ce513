// Takes in a snapshot while the image is in use. A node gets one when it was away for longer than the quorum keeps its log. Pure.
//
// The snapshot becomes ordinary batches that have only the differences. So every thread applies them like any other batch, and a
// listener hears nothing of what stayed as it was. Between two of them some topics are as before, others as they are now.
import type { Uuid } from '../model/uuid.ts'
import type { AnyMetadataRecord } from '../wire/metadata-record.ts'
import { RESOURCE_TOPIC } from './configs.ts'
import type { MetadataBatch, MetadataImage } from './image.ts'
import { brokerRecord } from './image-records.ts'
import { isSamePartition, partitionState } from './topics.ts'

/** The whole state as of an offset. */
export interface MetadataSnapshot extends Pick<MetadataBatch, 'offset' | 'epoch'> {
  /** Each walk may decode the records anew: as objects they take many times the memory of their bytes. */
  readonly records: Iterable<AnyMetadataRecord>
  /** The same records without those of partitions. */
  readonly outline: readonly AnyMetadataRecord[]
}

/** Whoever applies the difference has other work, too: so many records at a time. */
const PART_RECORDS = 500
/** To compare so many takes as long. */
const COMPARED_RECORDS = 5000

/**
 * `snapshot` takes the place of everything in the image. Yields the batches that do the same to the images of the other threads. The
 * image has each of them already, and nothing else changes it before the last.
 */
export function* takeSnapshot(image: MetadataImage, snapshot: MetadataSnapshot): Generator<MetadataBatch, void> {
  const { offset, epoch } = snapshot
  let records: AnyMetadataRecord[] = []
  for (const record of differences(image, snapshot)) {
    if (record !== null) records.push(record)
    if (record !== null && records.length < PART_RECORDS) continue
    const part = { offset, epoch, records, isPart: true }
    image.apply(part)
    yield part
    records = []
  }
  image.replaceKept(snapshot.outline.filter((record) => record.type === 'KeptRecord'))
  const last = { offset, epoch, records }
  image.apply(last)
  yield last
}

/** Null: it is time for a pause. */
function* differences(
  image: MetadataImage,
  { records, outline }: MetadataSnapshot,
): Generator<AnyMetadataRecord | null> {
  if (image.inTransaction) yield { type: 'AbortTransactionRecord', reason: 'a snapshot came' }
  const topicIds = new Set<Uuid>()
  for (const record of outline) if (record.type === 'TopicRecord') topicIds.add(record.topicId)
  const deleted = new Set<string>()
  for (const { name, topicId } of image.topics.all()) {
    if (topicIds.has(topicId)) continue
    deleted.add(name)
    yield { type: 'RemoveTopicRecord', topicId }
  }
  const isDeletedTopic = (type: number, name: string) => type === RESOURCE_TOPIC && deleted.has(name)
  yield* whatIsGone(image, outline, isDeletedTopic)
  let compared = 0
  for (const record of records) {
    if (++compared % COMPARED_RECORDS === 0) yield null
    // A new topic may have the name of a deleted one, which took its configs along.
    const isNew = record.type === 'ConfigRecord' && isDeletedTopic(record.resourceType, record.resourceName)
    if (isNew || !isInImage(image, record)) yield record
  }
}

/** Everything that the image has and the snapshot lacks, apart from topics. */
function* whatIsGone(
  image: MetadataImage,
  outline: readonly AnyMetadataRecord[],
  isDeletedTopic: (type: number, name: string) => boolean,
): Generator<AnyMetadataRecord> {
  const there = new Set<string>()
  for (const record of outline) {
    if (record.type === 'ConfigRecord') there.add(configKey(record.resourceType, record.resourceName, record.name))
    else if (record.type === 'RegisterBrokerRecord') there.add(`broker ${record.brokerId}`)
    else if (record.type === 'FeatureLevelRecord') there.add(`feature ${record.name}`)
  }
  for (const name of image.features.keys()) {
    if (!there.has(`feature ${name}`)) yield { type: 'FeatureLevelRecord', name, featureLevel: 0 }
  }
  for (const { id, epoch } of image.brokers.all()) {
    if (!there.has(`broker ${id}`)) yield { type: 'UnregisterBrokerRecord', brokerId: id, brokerEpoch: epoch }
  }
  for (const { type, name: resourceName, configs } of image.configs.all()) {
    if (isDeletedTopic(type, resourceName)) continue
    for (const name of configs.keys()) {
      if (there.has(configKey(type, resourceName, name))) continue
      yield { type: 'ConfigRecord', resourceType: type, resourceName, name, value: null }
    }
  }
}

/** Whether the record would change nothing. */
function isInImage(image: MetadataImage, record: AnyMetadataRecord): boolean {
  switch (record.type) {
    case 'TopicRecord':
      return image.topics.byId(record.topicId) !== undefined
    case 'PartitionRecord': {
      const partition = image.topics.byId(record.topicId)?.partitions[record.partitionId]
      return partition !== undefined && isSamePartition(partition, partitionState(record))
    }
    case 'ConfigRecord':
      return image.configs.of(record.resourceType, record.resourceName)?.get(record.name) === record.value
    case 'RegisterBrokerRecord': {
      const broker = image.brokers.get(record.brokerId)
      return broker !== undefined && JSON.stringify(brokerRecord(broker)) === JSON.stringify(record)
    }
    case 'RegisterControllerRecord':
      return JSON.stringify(image.controllers.get(record.controllerId)) === JSON.stringify(record)
    case 'FeatureLevelRecord':
      return image.features.get(record.name) === record.featureLevel
    case 'ProducerIdsRecord':
      return image.nextProducerId === record.nextProducerId
    case 'KeptRecord':
      // They are replaced as a whole.
      return true
    default:
      return false
  }
}

function configKey(type: number, resourceName: string, name: string): string {
  return `config ${type} ${name} ${resourceName}`
}
