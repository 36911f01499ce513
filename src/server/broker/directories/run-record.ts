// Maintains the record that the next start needs after a kill or a power cut: see
// storage/shard-storage/recovery/last-run.ts.
//
// Owner: the control thread.
// Order: `begin` before any log is opened, `recovered` when all recovered logs are fsynced. In between, the unsynced
//        topics of the last run still count as unsynced.
import type { Settings } from '../../../base/config/settings.ts'
import { effectiveTopicConfig, topicConfigs } from '../../../base/config/topic-configs.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import { RESOURCE_TOPIC } from '../../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { serverPropertyOf } from '../../../cluster/metadata/topic-defaults.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import type { RunRecord } from '../../../storage/shard-storage/recovery/last-run.ts'

const DURABILITY = 'millrace.durability'

export interface RunRecordOptions {
  readonly settings: Pick<Settings, 'node.id' | 'given'>
  readonly incarnationId: Uuid
  readonly bootId: string
  /** The topics of the last run that may not be fsynced yet. */
  readonly unsyncedTopics: readonly Uuid[]
  /** See `LastRun`. */
  readonly lossMs: number
  /**
   * On a single node no controller asks what a run has lost, so a record is needed only if there are unsynced topics.
   */
  readonly isAlone: boolean
  readonly store: (record: RunRecord) => Promise<void>
  readonly onFailure: (error: Error) => void
}

export class RunRecordKeeper {
  readonly #options: RunRecordOptions
  #topics: Set<Uuid>
  /** The broker epoch of this run's registration, once the metadata has it. */
  #brokerEpoch = NO_EPOCH
  #lossMs: number
  #isStored = true
  #storing: Promise<void> | null = null

  constructor(options: RunRecordOptions) {
    this.#options = options
    this.#topics = new Set(options.unsyncedTopics)
    this.#lossMs = options.lossMs
  }

  /** `image` has already applied the records. Changes are stored in the background. */
  onMetadata(image: MetadataImage, records: readonly AnyMetadataRecord[]): void {
    const { settings, incarnationId, onFailure } = this.#options
    const registered = image.brokers.get(settings['node.id'])
    if (registered?.incarnationId === incarnationId && registered.epoch !== this.#brokerEpoch) {
      this.#brokerEpoch = registered.epoch
      this.#isStored = false
    }
    for (const topic of changedBy(records, image)) this.#add(topic, image)
    // Without an epoch the record of the last run stays, until `begin`.
    if (this.#brokerEpoch !== NO_EPOCH) this.#store().catch(onFailure)
  }

  /** This run acknowledges records from now on, so the stored record must describe this run. */
  begin(image: MetadataImage): Promise<void> {
    for (const topic of image.topics.all()) this.#add(topic, image)
    if (this.#brokerEpoch === NO_EPOCH) this.#isStored = false
    return this.#store()
  }

  recovered(image: MetadataImage): Promise<void> {
    const before = this.#topics.size
    this.#topics = new Set()
    for (const topic of image.topics.all()) this.#add(topic, image)
    if (this.#topics.size !== before) this.#isStored = false
    return this.#store()
  }

  /** Resolves when later runs will know that records from before `wallMs` may be lost. */
  noteLoss(wallMs: number): Promise<void> {
    this.#lossMs = Math.max(this.#lossMs, wallMs)
    this.#isStored = false
    this.#storing ??= this.#storeAll()
    return this.#storing
  }

  /** Resolves when no write is in flight. */
  async settled(): Promise<void> {
    await this.#storing
  }

  #add({ name, topicId }: TopicImage, image: MetadataImage): void {
    if (this.#topics.has(topicId) || this.#isDurable(name, image)) return
    this.#topics.add(topicId)
    this.#isStored = false
  }

  #isDurable(topic: string, { configs }: MetadataImage): boolean {
    if (isInternalTopic(topic)) return true
    const { settings } = this.#options
    const server = serverPropertyOf(configs, settings['node.id'], (name) => settings.given[name])
    return effectiveTopicConfig(topicConfigs.get(DURABILITY)!, configs.ofTopic(topic), server).value === 'durable'
  }

  /** One write is in flight at a time. The next one includes everything that changed meanwhile. */
  #store(): Promise<void> {
    const isNeeded = !this.#options.isAlone || this.#topics.size > 0
    if (this.#storing === null && !this.#isStored && isNeeded) this.#storing = this.#storeAll()
    return this.#storing ?? Promise.resolve()
  }

  /**
   * Clears `#storing` in the same turn in which it finds nothing more to store, so that a later change starts a new
   * write.
   */
  async #storeAll(): Promise<void> {
    const { bootId, store } = this.#options
    try {
      while (!this.#isStored) {
        this.#isStored = true
        await store({ brokerEpoch: this.#brokerEpoch, bootId, unsyncedTopics: [...this.#topics], lossMs: this.#lossMs })
      }
    } finally {
      this.#storing = null
    }
  }
}

/** The topics whose durability the records may have changed. */
function* changedBy(records: readonly AnyMetadataRecord[], { topics }: MetadataImage): Generator<TopicImage> {
  for (const record of records) {
    const isDurability = record.type === 'ConfigRecord' && record.name === DURABILITY
    if (isDurability && record.resourceType !== RESOURCE_TOPIC) yield* topics.all()
    const name = record.type === 'TopicRecord' ? record.name : isDurability ? record.resourceName : null
    const topic = name === null ? undefined : topics.byName(name)
    if (topic !== undefined) yield topic
  }
}
