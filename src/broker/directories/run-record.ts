// Keeps up to date what the next start must know if this run is killed or loses its power: see storage/recovery/last-run.ts.
//
// Owner: the control thread. In order: `begin` before any log is opened; `recovered` when all that was found is synced. Between them the
// topics of the last run count as not synced, too.
import type { Settings } from '../../config/settings.ts'
import { effectiveTopicConfig, topicConfigs } from '../../config/topic-configs.ts'
import { isInternalTopic } from '../../controller/topic-names.ts'
import { RESOURCE_TOPIC } from '../../metadata/configs.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { serverPropertyOf } from '../../metadata/topic-defaults.ts'
import type { TopicImage } from '../../metadata/topics.ts'
import { NO_EPOCH } from '../../model/ids.ts'
import type { Uuid } from '../../model/uuid.ts'
import type { RunRecord } from '../../storage/recovery/last-run.ts'
import type { AnyMetadataRecord } from '../../wire/metadata-record.ts'

const DURABILITY = 'millrace.durability'

export interface RunRecordOptions {
  readonly settings: Pick<Settings, 'node.id' | 'given'>
  readonly incarnationId: Uuid
  readonly bootId: string
  /** Topics of the last run that may not be synced yet. */
  readonly unsyncedTopics: readonly Uuid[]
  /** See `LastRun`. */
  readonly lossMs: number
  /** Nobody else has replicas, or asks what a run lost: without such topics no record is needed. */
  readonly isAlone: boolean
  readonly store: (record: RunRecord) => Promise<void>
  readonly onFailure: (error: Error) => void
}

export class RunRecordKeeper {
  readonly #options: RunRecordOptions
  #topics: Set<Uuid>
  /** Of this run's registration, once the metadata has it. */
  #brokerEpoch = NO_EPOCH
  #isStored = true
  #storing: Promise<void> | null = null

  constructor(options: RunRecordOptions) {
    this.#options = options
    this.#topics = new Set(options.unsyncedTopics)
  }

  /** `image` has the records. What they change is stored behind. */
  look(image: MetadataImage, records: readonly AnyMetadataRecord[]): void {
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

  /** From now on this run acknowledges records: nothing may say that it does not. */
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

  /** Resolves when nothing is written any more. */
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

  /** One write at a time; the next has all that changed meanwhile. */
  #store(): Promise<void> {
    const isNeeded = !this.#options.isAlone || this.#topics.size > 0
    if (this.#storing === null && !this.#isStored && isNeeded) this.#storing = this.#storeAll()
    return this.#storing ?? Promise.resolve()
  }

  /** Lets go of `#storing` in the moment in which it finds nothing more to store: a change after that begins anew. */
  async #storeAll(): Promise<void> {
    const { bootId, lossMs, store } = this.#options
    try {
      while (!this.#isStored) {
        this.#isStored = true
        await store({ brokerEpoch: this.#brokerEpoch, bootId, unsyncedTopics: [...this.#topics], lossMs })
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
