// What the cluster's metadata is, as of one offset of the metadata log. Built by applying its records in order; pure.
//
// Owned by the thread that holds it: control and every shard have one each and apply the same batches, which come by
// message. It is changed in place, because a copy of the path to a changed partition on each of N threads buys nothing
// when all readers of one image are on its own thread: a batch is applied between two ticks as a whole, so whoever reads
// without awaiting sees one version. After an await, look up again: objects held over it may be outdated or deleted.
//
// Invariants: `offset` never goes back. Records between BeginTransactionRecord and EndTransactionRecord become visible
//             with the latter, all at once, or never. Listeners are told after the last record of a batch is applied.

import { assert } from '../lib/assert.ts'
import { type AboutPartition, alikeRecord } from '../wire/alike-records.ts'
import type { RegisterControllerRecord } from '../wire/generated/metadata-records.ts'
import type { AnyMetadataRecord, KeptRecord } from '../wire/metadata-record.ts'
import { type BrokerImage, BrokersImage } from './brokers.ts'
import { ConfigsImage, type ConfiguredResource, RESOURCE_TOPIC } from './configs.ts'
import { type ImageListener, Notices } from './listener.ts'
import { MetadataError } from './metadata-error.ts'
import { type TopicImage, TopicsImage } from './topics.ts'

/** Committed records as they are handed from thread to thread: plain data, fit for postMessage. */
export interface MetadataBatch {
  /** Of the last record. */
  readonly offset: number
  readonly epoch: number
  readonly records: readonly AnyMetadataRecord[]
  /**
   * A record that is here stands for so many more, which say the same of the next partitions. Only the start of a lone node reads its log
   * in this way, and nothing but its image needs those records.
   */
  readonly repeats?: ReadonlyMap<AnyMetadataRecord, number>
  /** The same records as one batch of the log, if its bytes are at hand. Nobody changes them. */
  readonly bytes?: Uint8Array
  /** More follows before the image has everything up to `offset`. */
  readonly isPart?: boolean
}

/**
 * An image as plain data, fit for postMessage: what another thread starts from, and a controller its term. Partitions in one
 * state are one object, also after that, so it is small. Records that are of no use here are left out.
 */
export interface ImageCopy {
  readonly version: number
  readonly offset: number
  readonly epoch: number
  readonly nextProducerId: number
  readonly features: ReadonlyMap<string, number>
  readonly brokers: readonly BrokerImage[]
  readonly controllers: ReadonlyMap<number, RegisterControllerRecord>
  readonly configs: readonly ConfiguredResource[]
  readonly topics: readonly TopicImage[]
  /** The records so far of a transaction that has not ended; null outside of one. */
  readonly transaction: readonly AnyMetadataRecord[] | null
}

export class MetadataImage {
  readonly topics = new TopicsImage()
  readonly brokers = new BrokersImage()
  readonly configs = new ConfigsImage()
  /** Finalized feature levels by name; a level of 0 is not kept. */
  readonly features: ReadonlyMap<string, number>
  /** The latest registration of each controller, by id. */
  readonly controllers: ReadonlyMap<number, RegisterControllerRecord>
  private readonly registeredControllers = new Map<number, RegisterControllerRecord>()
  private readonly featureLevels = new Map<string, number>()
  private readonly notices = new Notices()
  /** Held back until their transaction ends; null outside of one. */
  private transaction: AnyMetadataRecord[] | null = null
  private keptRecords: KeptRecord[] = []
  private batchCount = 0
  private appliedOffset = -1
  private appliedEpoch = 0
  private producerIdsFrom = 0

  constructor() {
    this.features = this.featureLevels
    this.controllers = this.registeredControllers
  }

  /** Counts the batches. Threads that began with the same copy have the same metadata when they have the same version. */
  get version(): number {
    return this.batchCount
  }

  /** Of the last record applied; -1 before the first. */
  get offset(): number {
    return this.appliedOffset
  }

  /** The leader epoch of the last record applied. */
  get epoch(): number {
    return this.appliedEpoch
  }

  /** The first producer id that no block handed out holds. */
  get nextProducerId(): number {
    return this.producerIdsFrom
  }

  /** What is of no use here, in its order. */
  get kept(): readonly KeptRecord[] {
    return this.keptRecords
  }

  /** In place of those before: a snapshot has all of them. */
  replaceKept(records: Iterable<KeptRecord>): void {
    this.keptRecords = [...records]
  }

  get inTransaction(): boolean {
    return this.transaction !== null
  }

  listen(listener: ImageListener): void {
    this.notices.add(listener)
  }

  /** To be posted at once: it refers to what may change. */
  copy(): ImageCopy {
    const { version, offset, epoch, nextProducerId, features, brokers, controllers, configs, topics, transaction } =
      this
    return {
      version,
      offset,
      epoch,
      nextProducerId,
      features,
      brokers: [...brokers.all()],
      controllers,
      configs: [...configs.all()],
      topics: [...topics.all()],
      transaction,
    }
  }

  /** An image of which nothing was applied yet goes on from `copy`. Listeners are told of topics and partitions. */
  begin(copy: ImageCopy): void {
    assert(this.appliedOffset < 0, 'an image begins once')
    for (const [name, level] of copy.features) this.featureLevels.set(name, level)
    for (const broker of copy.brokers) this.brokers.add(broker)
    for (const [id, controller] of copy.controllers) this.registeredControllers.set(id, controller)
    for (const resource of copy.configs) this.configs.add(resource)
    for (const each of copy.topics) this.topics.addCopy(each)
    this.transaction = copy.transaction === null ? null : [...copy.transaction]
    this.producerIdsFrom = copy.nextProducerId
    this.batchCount = copy.version
    this.appliedOffset = copy.offset
    this.appliedEpoch = copy.epoch
    this.notices.deliverAll(this.topics.all(), copy.offset)
  }

  apply({ offset, epoch, records, repeats, isPart = false }: MetadataBatch): void {
    if (offset <= this.appliedOffset) {
      throw new MetadataError(`metadata up to offset ${offset} comes after ${this.appliedOffset}`)
    }
    for (const record of records) {
      this.applyRecord(record)
      if (repeats?.has(record)) this.repeat(record as AboutPartition, repeats.get(record)!)
    }
    this.batchCount++
    if (!isPart) {
      this.appliedOffset = offset
      this.appliedEpoch = epoch
    }
    this.notices.deliver(this.appliedOffset)
  }

  /** `record` was just applied. */
  private repeat(record: AboutPartition, count: number): void {
    const end = record.partitionId + 1 + count
    const isSeen = this.transaction !== null || this.notices.areHeard
    let partitionId = isSeen ? record.partitionId + 1 : this.topics.repeat(record, end)
    for (; partitionId < end; partitionId++) this.applyRecord(alikeRecord(record, partitionId))
  }

  private applyRecord(record: AnyMetadataRecord): void {
    switch (record.type) {
      case 'BeginTransactionRecord':
        if (this.transaction !== null) throw new MetadataError('a metadata transaction begins within another')
        this.transaction = []
        return
      case 'EndTransactionRecord':
      case 'AbortTransactionRecord': {
        const held = this.transaction
        if (held === null) throw new MetadataError('a metadata transaction ends that never began')
        this.transaction = null
        if (record.type === 'EndTransactionRecord') for (const each of held) this.change(each)
        return
      }
      default:
        if (this.transaction === null) this.change(record)
        else this.transaction.push(record)
    }
  }

  private change(record: AnyMetadataRecord): void {
    switch (record.type) {
      case 'TopicRecord':
        this.notices.topicCreated(this.topics.add(record))
        break
      case 'PartitionRecord': {
        const before = this.topics.byId(record.topicId)?.partitions.length
        const topic = this.topics.putPartition(record)
        if (record.partitionId === before) this.notices.partitionAdded(topic, record.partitionId)
        else this.notices.partitionChanged(topic, record.partitionId)
        break
      }
      case 'PartitionChangeRecord':
        this.notices.partitionChanged(this.topics.changePartition(record), record.partitionId)
        break
      case 'RemoveTopicRecord': {
        const topic = this.topics.remove(record.topicId)
        this.configs.removeAll(RESOURCE_TOPIC, topic.name)
        this.notices.topicDeleted(topic)
        break
      }
      case 'ConfigRecord':
        this.configs.set(record)
        this.notices.configsChanged(record.resourceType, record.resourceName)
        break
      case 'RegisterBrokerRecord':
        this.brokers.register(record)
        break
      case 'UnregisterBrokerRecord':
        this.brokers.unregister(record.brokerId, record.brokerEpoch)
        break
      case 'FenceBrokerRecord':
        this.brokers.setFenced(record.id, record.epoch, true)
        break
      case 'UnfenceBrokerRecord':
        this.brokers.setFenced(record.id, record.epoch, false)
        break
      case 'BrokerRegistrationChangeRecord':
        this.brokers.change(record)
        break
      case 'FeatureLevelRecord':
        if (record.featureLevel === 0) this.featureLevels.delete(record.name)
        else this.featureLevels.set(record.name, record.featureLevel)
        break
      case 'ProducerIdsRecord':
        this.producerIdsFrom = record.nextProducerId
        break
      case 'ClearElrRecord':
        for (const [topic, partition] of this.topics.clearEligibleReplicas(record.topicName)) {
          this.notices.partitionChanged(topic, partition)
        }
        break
      case 'KeptRecord':
        this.keptRecords.push(record)
        break
      case 'RegisterControllerRecord':
        this.registeredControllers.set(record.controllerId, record)
        break
      case 'NoOpRecord':
        break
      default:
        throw new MetadataError(`a ${record.type} has no meaning here`)
    }
  }
}
