// The image is the cluster's metadata as of one offset of the metadata log. It is built by applying records in order.
// Pure.
//
// The control thread and every shard each own an image, and apply the same batches. An image is changed in place, since
// all its readers are on its own thread: a batch is applied whole between two ticks, so code that reads without
// awaiting sees one version. After an await it must look objects up again, as they may be outdated or deleted.
//
// Invariants: `offset` never goes back. The records between BeginTransactionRecord and EndTransactionRecord become
// visible with the latter, all at once, or never. Listeners are notified after the last record of a batch is applied.
//
// A shard gets a long batch, or a transaction that has ended, in slices (slices.ts), each of which is a batch to its
// image. Its partitions then change slice by slice, but a new topic and a new number of partitions are shown only with
// the last one: see `TopicsImage.partitionCountOf`.

import { assert } from '../../base/lib/assert.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import { type AboutPartition, alikeRecord } from '../../base/wire/alike-records.ts'
import type { RegisterControllerRecord } from '../../base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord, KeptRecord } from '../../base/wire/metadata-record.ts'
import { type BrokerImage, BrokersImage } from './brokers.ts'
import { ConfigsImage, type ConfiguredResource, RESOURCE_TOPIC } from './configs.ts'
import { ForeignStates, type ForeignTopics } from './foreign/foreign-states.ts'
import { HIDING } from './hidden-partitions.ts'
import { type ImageListener, Notices } from './listener.ts'
import { MetadataError } from './metadata-error.ts'
import { isSecurityRecord, SecurityImage, type SecurityRecord } from './security.ts'
import { type TopicImage, TopicsImage, type TopicsView } from './topics.ts'
import { isHiddenResource } from './typed-state.ts'

/** Committed records as they pass between threads. This is plain data, fit for postMessage. */
export interface MetadataBatch {
  /** The offset of the last record. */
  readonly offset: number
  readonly epoch: number
  readonly records: readonly AnyMetadataRecord[]
  /**
   * A record in this map stands for that many more, which say the same of the following partitions. Only the start of a
   * lone node reads its log in this way, and only its image needs those records.
   */
  readonly repeats?: ReadonlyMap<AnyMetadataRecord, number>
  /** This describes each unreadable record, by offset. `records` has a NoOpRecord in its place. */
  readonly setAside?: ReadonlyMap<number, string>
  /** The same records as one batch of the log, if its bytes are at hand. They must not be changed. */
  readonly bytes?: Uint8Array
  /** More batches follow before the image has everything up to `offset`. */
  readonly isPart?: boolean
  /** This part was cut from a longer batch, whose remaining slices follow at once. */
  readonly isSlice?: boolean
  /** On a shard: the topics to which this batch adds foreign partitions. */
  readonly foreign?: ForeignTopics
  /** On a shard: the brokers that receive a copy from now on, if this batch has changed a reassignment. */
  readonly copyTargets?: readonly number[]
}

/**
 * An image as plain data, fit for postMessage. Another thread starts from it, and so does a new active controller.
 * Partitions in the same state share one object, so the copy is small. Kept records are left out.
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
  readonly security: readonly SecurityRecord[]
  /** The records of an open transaction so far; null outside of one. */
  readonly transaction: readonly AnyMetadataRecord[] | null
  /** Only the copy for the shards of a cluster has this. It is null if no partition is foreign yet. */
  readonly foreign?: ForeignTopics | null
  /** Only the copy for the shards has this. */
  readonly copyTargets?: readonly number[]
}

/** An image as code that may run on a shard reads it. */
export interface ImageView extends Omit<MetadataImage, 'topics' | 'copy' | 'begin' | 'apply' | 'replaceKept'> {
  readonly topics: TopicsView
}

export class MetadataImage {
  readonly topics = new TopicsImage()
  readonly brokers = new BrokersImage()
  readonly configs = new ConfigsImage()
  readonly security = new SecurityImage()
  /** The finalized feature levels by name. A level of 0 is not stored. */
  readonly features: ReadonlyMap<string, number>
  /** The latest registration of each controller, by id. */
  readonly controllers: ReadonlyMap<number, RegisterControllerRecord>
  private readonly registeredControllers = new Map<number, RegisterControllerRecord>()
  private readonly featureLevels = new Map<string, number>()
  private readonly notices = new Notices()
  /** These records are held back until their transaction ends. It is null outside of one. */
  private transaction: AnyMetadataRecord[] | null = null
  /** Null until a shard's image has foreign partitions. */
  private foreignStates: ForeignStates | null = null
  private copyTargets: readonly number[] = []
  private keptRecords: KeptRecord[] = []
  private batchCount = 0
  private appliedOffset = -1
  private appliedEpoch = 0
  private producerIdsFrom = 0

  constructor() {
    this.features = this.featureLevels
    this.controllers = this.registeredControllers
  }

  /**
   * Counts the batches. Threads that began with the same copy have the same metadata when they have the same version.
   */
  get version(): number {
    return this.batchCount
  }

  /** The offset of the last applied record; -1 before the first. */
  get offset(): number {
    return this.appliedOffset
  }

  /** The leader epoch of the last record applied. */
  get epoch(): number {
    return this.appliedEpoch
  }

  /** The first producer id that no allocated block contains. */
  get nextProducerId(): number {
    return this.producerIdsFrom
  }

  /** The records that millrace stores for Apache Kafka without interpreting them, in the log's order. */
  get kept(): readonly KeptRecord[] {
    return this.keptRecords
  }

  /** Replaces all kept records, since a snapshot has all of them. */
  replaceKept(records: Iterable<KeptRecord>): void {
    this.keptRecords = [...records]
  }

  /** Whether the broker is an adding replica of any partition of the cluster. Only a shard's image knows that. */
  receivesCopy(brokerId: number): boolean {
    return this.copyTargets.includes(brokerId)
  }

  get inTransaction(): boolean {
    return this.transaction !== null
  }

  listen(listener: ImageListener): void {
    this.notices.add(listener)
  }

  /** The copy must be posted at once, because it shares objects that may change. */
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
      security: [...this.security.records()],
      transaction,
    }
  }

  /** Starts an empty image from `copy`. Listeners are notified of its topics and partitions. */
  begin(copy: ImageCopy): void {
    assert(this.appliedOffset < 0, 'an image begins once')
    for (const [name, level] of copy.features) this.featureLevels.set(name, level)
    for (const broker of copy.brokers) this.brokers.add(broker)
    for (const [id, controller] of copy.controllers) this.registeredControllers.set(id, controller)
    for (const resource of copy.configs) this.configs.add(resource)
    this.topics.isFiltered = copy.foreign !== undefined
    for (const each of copy.topics) this.topics.addCopy(each)
    if (copy.foreign) this.addForeign(copy.foreign)
    for (const key of HIDING.keys(this)) this.followHiding(key)
    this.copyTargets = copy.copyTargets ?? []
    for (const record of copy.security) this.security.apply(record)
    this.transaction = copy.transaction === null ? null : [...copy.transaction]
    this.producerIdsFrom = copy.nextProducerId
    this.batchCount = copy.version
    this.appliedOffset = copy.offset
    this.appliedEpoch = copy.epoch
    this.notices.deliverAll(this.topics.all(), copy.offset)
  }

  apply(batch: MetadataBatch): void {
    const { offset, epoch, records, repeats, foreign, copyTargets, isPart = false, isSlice = false } = batch
    if (offset <= this.appliedOffset) {
      throw new MetadataError(`metadata up to offset ${offset} comes after ${this.appliedOffset}`)
    }
    const aclsVersion = this.security.acls.version
    for (const record of records) {
      this.applyRecord(record)
      if (repeats?.has(record)) this.repeat(record as AboutPartition, repeats.get(record)!)
    }
    if (foreign !== undefined) this.addForeign(foreign)
    if (copyTargets !== undefined) this.copyTargets = copyTargets
    if (this.security.acls.version !== aclsVersion) this.notices.aclsChanged()
    if (!isSlice) for (const topic of this.topics.showGrown()) this.notices.topicGrown(topic)
    this.batchCount++
    if (!isPart) {
      this.appliedOffset = offset
      this.appliedEpoch = epoch
    }
    this.notices.deliver(this.appliedOffset)
  }

  private followHiding(key: { readonly topicId: Uuid }): void {
    this.topics.setShownCount(key.topicId, HIDING.get(this, key)?.shownCount ?? null)
  }

  private addForeign({ memory, topics }: ForeignTopics): void {
    this.foreignStates ??= new ForeignStates(memory)
    this.topics.addForeign(topics, this.foreignStates)
  }

  /** Applies `record`, which was just applied, to the next `count` partitions too. */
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
        const before = this.topics.byId(record.topicId)?.partitions.length ?? 0
        const topic = this.topics.putPartition(record)
        if (record.partitionId >= before) this.notices.partitionAdded(topic, record.partitionId)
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
        if (isHiddenResource(record.resourceType, record.resourceName)) {
          const hidden = HIDING.keyOf(record.name)
          if (hidden !== undefined) this.followHiding(hidden)
          this.notices.hiddenConfigChanged(record.name)
        }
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
      case 'UnregisterControllerRecord':
        this.registeredControllers.delete(record.controllerId)
        break
      case 'NoOpRecord':
        break
      default:
        if (!isSecurityRecord(record)) throw new MetadataError(`a ${record.type} has no meaning here`)
        this.security.apply(record)
    }
  }
}
