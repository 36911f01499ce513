// Reads a store's topics from their folders, and hands one over to the topic that restores it.

import { defaultFolder } from '../../base/config/tier/topic-tiering.ts'
import type { Crc32c } from '../../base/lib/crc32c.ts'
import type { Random } from '../../base/lib/env.ts'
import { forEachLimited } from '../../base/lib/limited.ts'
import { randomUuid } from '../../base/model/uuid.ts'
import type { ClusterState, SavedTopic } from '../backup/state.ts'
import { damageOf } from './format/documents.ts'
import { emptyManifest, type Manifest, type TopicDescription } from './format/manifest.ts'
import { ManifestObject } from './partition/manifest-object.ts'
import { emptyPartition, REMOVED_EPOCH } from './partition/removal.ts'
import { copyPartition, keepingAll } from './repair/rebuild.ts'
import { type Survey, type SurveyOptions, surveyPartition } from './repair/survey.ts'
import type { Store } from './stores/store.ts'

const AT_ONCE = 8
const FOLDER = /^([\w.-]+)-([\w-]{22})$/
/** CreateTopics takes the broker's default for this replication factor. */
const UNKNOWN = -1

export interface Folder extends Pick<Manifest, 'owner' | 'topic' | 'deletedAtMs'> {
  readonly name: string
  /** A partition that has never had a record may have none. */
  readonly manifests: ReadonlyMap<number, Manifest>
  /** It has a line for each manifest that is corrupt, or missing beside its objects. */
  readonly damages: readonly string[]
  /** The offsets that each partition had by its owner's saved state. */
  readonly ranges: NonNullable<SavedTopic['tier']>['ranges']
}

export class Folders {
  readonly #store: Store
  readonly #random: Random
  /** The topics of the saved states, by folder. The newest comes first. */
  readonly #saved = new Map<string, (SavedTopic & Pick<ClusterState, 'inherited'>)[]>()

  /** The states tell what a folder had, also if all of it is gone. */
  constructor(store: Store, random: Random, states: readonly ClusterState[]) {
    this.#store = store
    this.#random = random
    for (const { topics, inherited } of states)
      for (const topic of topics)
        if (topic.tier)
          this.#saved.set(topic.tier.folder, [...(this.#saved.get(topic.tier.folder) ?? []), { ...topic, inherited }])
  }

  async names(): Promise<string[]> {
    const listed = (await this.#store.list('')).flatMap((name) => (name.endsWith('/') ? name.slice(0, -1) : []))
    return [...new Set([...listed, ...this.#saved.keys()])].filter((name) => FOLDER.test(name)).sort()
  }

  /** Resolves to null if it is empty, or has been removed. */
  async read(name: string): Promise<Folder | null> {
    const partitions = (await this.#store.list(`${name}/`))
      .filter((each) => /^\d{1,6}\/$/.test(each))
      .map((each) => Number(each.slice(0, -1)))
    const found = [] as [number, Manifest][]
    const damages = [] as string[]
    await forEachLimited(partitions, AT_ONCE, (partition) =>
      this.#object(name, partition)
        .readOrRequireEmpty()
        .then(
          (revision) => revision && found.push([partition, revision.manifest]),
          (error) => damages.push(damageOf(error).message),
        ),
    )
    const manifests = new Map(found.sort(([a], [b]) => a - b))
    const all = [...manifests.values()]
    const saved = this.#saved.get(name)?.find(({ topicId }) => topicId === (all[0]?.owner ?? topicId))
    const isGone =
      all.length === 0 ? saved === undefined : all.every(({ leaderEpoch }) => leaderEpoch === REMOVED_EPOCH)
    if (isGone && damages.length === 0) return null
    const [, topicName, firstOwner] = FOLDER.exec(name)!
    const {
      topicId = firstOwner!,
      tier,
      ...described
    } = saved ?? {
      name: topicName!,
      partitions: 0,
      replicationFactor: UNKNOWN,
      configs: {},
      topicId: undefined,
      tier: undefined,
    }
    const topic = [...all.map((each) => each.topic), described].reduce((widest: TopicDescription, each) =>
      each.partitions > widest.partitions ? each : widest,
    )
    return {
      name,
      manifests,
      damages,
      owner: all[0]?.owner ?? topicId,
      ranges: tier?.ranges ?? [],
      topic: {
        ...topic,
        partitions: partitions.reduce((count, index) => Math.max(count, index + 1), topic.partitions),
      },
      deletedAtMs: all.find((each) => each.deletedAtMs !== null)?.deletedAtMs ?? null,
    }
  }

  /** Resolves to a survey of each partition. */
  async survey(
    { name, owner, topic, ranges, deletedAtMs }: Folder,
    options: Pick<SurveyOptions, 'depth' | 'isInUse'> & { crc32c: Crc32c },
  ): Promise<Survey[]> {
    const hasGaps = ({ ...topic.inherited, ...topic.configs }['cleanup.policy'] ?? '').includes('compact')
    const empty = { ...emptyManifest(owner, topic), deletedAtMs }
    const surveys = [] as Survey[]
    await forEachLimited(Array(topic.partitions).keys(), AT_ONCE, async (partition) => {
      surveys[partition] = await surveyPartition({
        ...options,
        object: this.#object(name, partition),
        empty,
        hasGaps,
        expected: ranges[partition] ?? null,
      })
    })
    return surveys
  }

  /**
   * Resolves to a new folder with the same records. It counts as deleted until it is handed over, so that
   * `restore --all` skips half a copy.
   */
  async copy(surveys: readonly Survey[], topic: TopicDescription, deletedAtMs: number): Promise<string> {
    const owner = randomUuid((count) => this.#random.bytes(count))
    const name = defaultFolder(topic.name, owner)
    await this.#object(name, 0).write(null, { ...emptyManifest(owner, topic), deletedAtMs })
    for (const [partition, survey] of surveys.entries())
      await copyPartition(survey, this.#object(name, partition), { owner, topic, deletedAtMs }).catch(({ message }) =>
        Promise.reject(
          new Error(`${message}. Remove the unfinished copy with \`millrace tier remove --folder ${name}\``),
        ),
      )
    return name
  }

  /** It may be repeated. Partition 0 comes last, because its owner lets the new leaders begin. */
  async handOver({ name, topic }: Folder, owner: string, leaderEpoch: number): Promise<void> {
    const take = async (partition: number) => {
      const object = this.#object(name, partition)
      const before = await object.readOrRequireEmpty()
      if (before?.manifest.owner === owner) return
      const old = keepingAll(before?.manifest ?? emptyManifest(owner, topic), await object.list())
      if (old.leaderEpoch >= leaderEpoch)
        throw new Error(
          `${object.folder} has had a later leader since the topic was created: delete the topic, and restore again`,
        )
      await object.write(before, {
        ...old,
        owner,
        formerOwner: old.owner,
        leaderEpoch,
        deletedAtMs: null,
        producersAfter: old.endOffset,
      })
    }
    await forEachLimited([...Array(topic.partitions).keys()].slice(1), AT_ONCE, take)
    await take(0)
  }

  remove({ name, owner, topic, manifests }: Folder, deletedAtMs: number): Promise<void> {
    return forEachLimited(Array(topic.partitions).keys(), AT_ONCE, async (partition) => {
      const object = this.#object(name, partition)
      const seen = manifests.get(partition) ?? emptyManifest(owner, topic)
      const before = await object.read().catch((error) => damageOf(error) && object.standIn(seen))
      if ((before?.manifest ?? seen).owner !== seen.owner) throw new Error(`${object.folder} has just been restored`)
      await emptyPartition(object, before, { ...(before?.manifest ?? seen), deletedAtMs })
    })
  }

  #object(name: string, partition: number): ManifestObject {
    return new ManifestObject(this.#store, name, partition, this.#random)
  }
}
