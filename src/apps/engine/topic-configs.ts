// Gives the engine's topics what they need: they keep their records, unless the program has chosen a retention.
//
// Owner: the calling thread. It works on the engine's own image of the metadata, so an opening needs no client.

import type { Settings } from '../../base/config/settings.ts'
import { effectiveTopicConfig, topicConfigs } from '../../base/config/topic-configs.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'
import type { Notify } from '../../client/routing/retries.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import { serverPropertyOf } from '../../cluster/metadata/topic-defaults.ts'
import type { EngineBroker } from '../../server/broker/engine-broker.ts'
import type { ConfigAccess } from '../node-api/needs/config-access.ts'
import { type Applicant, meetNeeds } from '../node-api/needs/meet-needs.ts'
import { ENGINE_TOPIC } from '../node-api/needs/needs.ts'

export class TopicConfigs implements Applicant {
  readonly audience = 'option'
  readonly #image: MetadataImage
  readonly #settings: Settings
  readonly #submit: EngineBroker['submit']
  /** The topics that have come or changed since the last call of `keepRecords`. */
  readonly #unchecked = new Set<string>()
  #keeping: Promise<unknown> = Promise.resolve()

  constructor(image: MetadataImage, settings: Settings, submit: EngineBroker['submit']) {
    this.#image = image
    this.#settings = settings
    this.#submit = submit
  }

  /** It serves only topics. */
  readonly access: ConfigAccess = {
    read: async (subject) => {
      const { topic } = subject as { topic: string }
      const values = new Map(Array.from(topicConfigs.keys(), (name) => [name, this.#effective(topic, name).value]))
      return { values, setNames: new Set(this.#image.configs.ofTopic(topic)?.keys()) }
    },
    edit: async (subject, edits) => {
      const changes = edits.map(({ name, value, ifUnset = false }) => ({
        name,
        value,
        ifUnset,
        operation: 'set' as const,
      }))
      const topics = [{ name: (subject as { topic: string }).topic, changes }]
      const [altered] = await this.#submit('alter-topic-configs', { topics, isWhole: false, validateOnly: false })
      return altered?.error ?? null
    },
  }

  /** A new topic gets these configs, so that it needs no second change of the metadata. */
  get ofNewTopic(): Record<string, string> {
    return this.#inheritsKafkasRetention('') ? { [ENGINE_TOPIC.name]: ENGINE_TOPIC.value } : {}
  }

  /** An opening without the setting may have stored that config, or the program may have asked for it. */
  tellOfKeptTopics(notify: Notify): void {
    if (this.#inheritsKafkasRetention('') || Number(this.#effective('', ENGINE_TOPIC.name).value) < 0) return
    const isKept = ({ name }: { name: string }) =>
      !isInternalTopic(name) && this.#image.configs.ofTopic(name)?.get(ENGINE_TOPIC.name) === ENGINE_TOPIC.value
    const kept = [...this.#image.topics.all()].filter(isKept)
    if (kept.length === 0) return
    const { name } = kept[0]!
    const subject = kept.length === 1 ? `${name} has` : `${name} and ${kept.length - 1} more topics have`
    notify(`${subject} retention.ms=-1, which overrides the engine's retention: admin.deleteConfig removes it`)
  }

  onTopic(name: string): void {
    if (!isInternalTopic(name)) this.#unchecked.add(name)
  }

  /** Resolves when every topic so far keeps its records, whichever call or client has made it. */
  keepRecords(): Promise<unknown> {
    if (this.#unchecked.size === 0) return this.#keeping
    const exists = (topic: string) => this.#image.topics.byName(topic) !== undefined
    const keep = (topic: string) =>
      meetNeeds(this, { topic }, [ENGINE_TOPIC]).catch((error) => !exists(topic) || Promise.reject(error))
    const topics = [...this.#unchecked].filter((topic) => exists(topic) && this.#inheritsKafkasRetention(topic))
    this.#unchecked.clear()
    this.#keeping = Promise.all([this.#keeping.catch(() => undefined), ...topics.map(keep)])
    return this.#keeping
  }

  /** A retention in the engine's settings is the program's choice too. */
  #inheritsKafkasRetention(topic: string): boolean {
    return this.#effective(topic, ENGINE_TOPIC.name).source === 'default'
  }

  #effective(topic: string, name: string) {
    const { configs } = this.#image
    const server = serverPropertyOf(configs, this.#settings['node.id'], (setting) => this.#settings.given[setting])
    return effectiveTopicConfig(topicConfigs.get(name)!, configs.ofTopic(topic), server)
  }
}
