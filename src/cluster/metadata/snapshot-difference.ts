// Loads a snapshot into an image that is in use. A node gets one when it was down for longer than the quorum retains
// its log. Pure.
//
// The snapshot becomes ordinary batches that have only the differences. So every thread applies them like any other
// batch, and listeners hear nothing of what is unchanged. Between two batches some topics have the old state, and
// others the new.
import type { Uuid } from '../../base/model/uuid.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import { RESOURCE_TOPIC } from './configs.ts'
import type { MetadataBatch, MetadataImage } from './image.ts'
import { brokerRecord } from './image-records.ts'
import { isSecurityRecord } from './security.ts'
import { isSamePartition, partitionState } from './topics.ts'

/** The whole state as of an offset. */
export interface MetadataSnapshot extends Pick<MetadataBatch, 'offset' | 'epoch'> {
  /** Each iteration may decode the records again, since as objects they take many times the memory of their bytes. */
  readonly records: Iterable<AnyMetadataRecord>
  /** The same records without those of partitions. */
  readonly outline: readonly AnyMetadataRecord[]
}

/** A batch has at most this many records, because the threads that apply it have other work too. */
const PART_RECORDS = 500
/** Comparing this many records takes about as long as applying a batch. */
const COMPARED_RECORDS = 5000

/**
 * Replaces the contents of the image with `snapshot`. Yields the batches that do the same to the images of the other
 * threads. Each is applied to `image` before it is yielded, and nothing else may change the image before the last.
 */
export function* loadSnapshot(image: MetadataImage, snapshot: MetadataSnapshot): Generator<MetadataBatch, void> {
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
  // These changes are one batch, so that no request sees an allow without the deny that came with it.
  const last = {
    offset,
    epoch,
    records: records.concat(image.security.changesTo(snapshot.outline.filter(isSecurityRecord))),
  }
  image.apply(last)
  yield last
}

/** Yields null when the thread should turn to its other work. */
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
  yield* removals(image, outline, isDeletedTopic)
  let compared = 0
  for (const record of records) {
    if (++compared % COMPARED_RECORDS === 0) yield null
    // A new topic may have the name of a deleted one, whose configs were deleted with it.
    const isNew = record.type === 'ConfigRecord' && isDeletedTopic(record.resourceType, record.resourceName)
    if (isNew || !(isSecurityRecord(record) || isInImage(image, record))) yield record
  }
}

/** Yields the removal of everything that the image has and the snapshot lacks, apart from topics. */
function* removals(
  image: MetadataImage,
  outline: readonly AnyMetadataRecord[],
  isDeletedTopic: (type: number, name: string) => boolean,
): Generator<AnyMetadataRecord> {
  const present = new Set<string>()
  for (const record of outline) {
    if (record.type === 'ConfigRecord') present.add(configKey(record.resourceType, record.resourceName, record.name))
    else if (record.type === 'RegisterBrokerRecord') present.add(`broker ${record.brokerId}`)
    else if (record.type === 'RegisterControllerRecord') present.add(`controller ${record.controllerId}`)
    else if (record.type === 'FeatureLevelRecord') present.add(`feature ${record.name}`)
  }
  for (const name of image.features.keys()) {
    if (!present.has(`feature ${name}`)) yield { type: 'FeatureLevelRecord', name, featureLevel: 0 }
  }
  for (const { id, epoch } of image.brokers.all()) {
    if (!present.has(`broker ${id}`)) yield { type: 'UnregisterBrokerRecord', brokerId: id, brokerEpoch: epoch }
  }
  for (const controllerId of image.controllers.keys()) {
    if (!present.has(`controller ${controllerId}`)) yield { type: 'UnregisterControllerRecord', controllerId }
  }
  for (const { type, name: resourceName, configs } of image.configs.all()) {
    if (isDeletedTopic(type, resourceName)) continue
    for (const name of configs.keys()) {
      if (present.has(configKey(type, resourceName, name))) continue
      yield { type: 'ConfigRecord', resourceType: type, resourceName, name, value: null }
    }
  }
}

/** Says whether the record would change nothing. */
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
      // Kept records are replaced as a whole.
      return true
    default:
      return false
  }
}

function configKey(type: number, resourceName: string, name: string): string {
  return `config ${type} ${name} ${resourceName}`
}
