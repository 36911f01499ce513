// Removes the objects of deleted topics. Every broker has this duty, and keeps it in a file until the store has nothing
// left.
//
// Thread: control. Only a RemoveTopicRecord counts as a deletion: a topic that the metadata merely lacks keeps its
// objects.

import { isTrue } from '../../../base/config/config-value.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Env } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import type { NodeTime } from '../../../base/lib/node-time.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import { RESOURCE_TOPIC } from '../../../cluster/metadata/configs.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { DescribeTravelling } from '../../../cluster/metadata/travelling.ts'
import { defaultFolder, TIER_FOLDER, TIERED } from '../config/topic-tiering.ts'
import { tieredTopics } from '../metadata/tiered-topics.ts'
import { describeTopic, type RelayToTier } from '../service/contract.ts'
import { emptyManifest, type TopicDescription } from '../service/format/manifest.ts'

const FILE_BYTES_MAX = 256 << 20
const PASS_MS_MIN = 1000
const PASS_MS_MAX = 30_000

interface Known {
  readonly topic: TopicDescription
  readonly deletedAtMs: number | null
}

export interface TierDeletionsOptions {
  readonly env: Env
  readonly time: NodeTime
  readonly settings: Settings
  readonly directory: string
  readonly image: MetadataImage
  readonly relay: RelayToTier
  readonly log: Log
  readonly describeTravelling: DescribeTravelling
}

export class TierDeletions {
  problem: string | null = null
  readonly #options: TierDeletionsOptions
  readonly #path: string
  /** Every topic that has been tiered, by id. */
  #known = new Map<string, Known>()
  readonly #marked = new Set<string>()
  #stored = Promise.resolve()
  #timer: NodeJS.Timeout | undefined
  /** A topic has been deleted since the last pass began. */
  #hasNewDeletion = false
  #isPassing = false
  #isOpen = false

  constructor(options: TierDeletionsOptions) {
    this.#options = options
    this.#path = `${options.directory}/millrace.tiered-topics`
  }

  /** `deleted` has the deletions that this start has replayed. */
  async open(deleted: ReadonlySet<string>): Promise<void> {
    const { env, image } = this.#options
    const text = await readSpareFile(env.disk, this.#path, FILE_BYTES_MAX)
    try {
      this.#known = new Map(JSON.parse(text ?? '[]'))
    } catch {
      this.#options.log.warn(
        `${this.#path} is corrupt, and is made anew: look for deleted topics with \`millrace tier list\``,
      )
    }
    this.#isOpen = true
    this.#update(tieredTopics(image), deleted)
  }

  onMetadata(records: readonly AnyMetadataRecord[]): void {
    if (!this.#isOpen) return
    const changed = new Set<string>()
    const deleted = new Set<string>()
    for (const record of records) {
      if (record.type === 'ConfigRecord' && record.resourceType === RESOURCE_TOPIC) changed.add(record.resourceName)
      else if (record.type === 'EndTransactionRecord')
        for (const name of tieredTopics(this.#options.image)) changed.add(name)
      else if (record.type === 'RemoveTopicRecord') deleted.add(record.topicId)
      else if (record.type === 'PartitionRecord' && this.#known.has(record.topicId))
        changed.add(this.#known.get(record.topicId)!.topic.name)
    }
    if (changed.size + deleted.size > 0) this.#update([...changed], deleted)
  }

  close(): Promise<void> {
    this.#isOpen = false
    clearTimeout(this.#timer)
    return this.#stored
  }

  #update(changed: readonly string[], deleted: ReadonlySet<string>): void {
    const { image, time, describeTravelling } = this.#options
    const tiered = changed.flatMap(
      (name) => (isTrue(image.configs.ofTopic(name), TIERED) && image.topics.byName(name)?.topicId) || [],
    )
    const gone = [...deleted].filter(
      (id) => this.#known.get(id)?.deletedAtMs === null && image.topics.byId(id) === undefined,
    )
    for (const id of tiered)
      this.#known.set(id, { topic: describeTopic(image, id, describeTravelling), deletedAtMs: null })
    for (const id of gone) this.#known.set(id, { ...this.#known.get(id)!, deletedAtMs: Math.floor(time.stampMs()) })
    if (tiered.length + gone.length > 0) this.#store()
    // A restore may follow the deletion at once, and needs the mark in the store.
    if (gone.length > 0) {
      this.#hasNewDeletion = true
      clearTimeout(this.#timer)
      this.#timer = undefined
    }
    this.#schedule(0)
  }

  #store(): void {
    const { env, log } = this.#options
    this.#stored = this.#stored
      .then(() => replaceSmallFile(env.disk, this.#path, JSON.stringify([...this.#known])))
      .catch((error) =>
        log.error(
          { err: error },
          `${this.#path} cannot be written: after a restart, the objects of deleted topics may stay`,
        ),
      )
  }

  #schedule(delayMs: number): void {
    if (this.#isOpen && !this.#isPassing && [...this.#known.values()].some(({ deletedAtMs }) => deletedAtMs !== null))
      this.#timer ??= setTimeout(() => this.#pass(), delayMs).unref()
  }

  /** The duty ends with a pass that finds nothing, since an upload may have been in flight during the one before. */
  async #pass(): Promise<void> {
    const { time, settings, relay } = this.#options
    let problem: string | null = null
    let hasLostRace = false
    this.#isPassing = true
    this.#hasNewDeletion = false
    for (const [id, { topic, deletedAtMs }] of this.#known) {
      if (deletedAtMs === null) continue
      const isDue = time.expiryMs() - deletedAtMs >= settings['millrace.tier.delete.delay.ms']
      if (!isDue && this.#marked.has(id)) continue
      const folder = topic.configs[TIER_FOLDER]?.trim() || defaultFolder(topic.name, id)
      try {
        const isDone = await relay('removeTopic', [folder, { ...emptyManifest(id, topic), deletedAtMs }, isDue])
        this.#marked.add(id)
        if (!isDone || !this.#isOpen) continue
        this.#known.delete(id)
        this.#marked.delete(id)
        this.#store()
      } catch (error) {
        // All brokers race for these writes. The winner may also be a last upload, so a loser soon looks again.
        if (/another writer/.test((error as Error).message)) hasLostRace = true
        else problem = `deleting ${folder}: ${(error as Error).message}`
      }
    }
    this.problem = problem
    this.#timer = undefined
    this.#isPassing = false
    const intervalMs = Math.min(PASS_MS_MAX, Math.max(PASS_MS_MIN, settings['remote.log.manager.task.interval.ms']))
    this.#schedule(this.#hasNewDeletion ? 0 : hasLostRace ? PASS_MS_MIN : intervalMs)
  }
}
