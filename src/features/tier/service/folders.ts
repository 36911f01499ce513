// Works with whole topics in the store, without any cluster. Each topic has a folder `<topic>-<topic id>`, with a
// subfolder for each partition. That has the partition's manifest, and the runs (stored ranges of batches) that it
// lists.
//
// The `millrace tier` commands use this class to list the topics, to survey them for damage, to copy or remove one, and
// to hand a folder over to the new topic that restores it. It never runs in a broker.
//
// Invariant: `handOver` is the only code that changes the owner of an existing manifest. It needs the store's
// credentials. If a leader could take a folder over, anybody who may create a topic could read any topic's history.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Random } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { DEFAULT_REPLICATION_FACTOR } from '../../../base/model/protocol-values.ts'
import { randomUuid } from '../../../base/model/uuid.ts'
import { withMergedStates } from '../../../services/transfer/travelling.ts'
import { defaultFolder } from '../config/topic-tiering.ts'
import type { ClusterState, SavedTopic } from './backup/state.ts'
import { Damaged, damageOf } from './format/documents.ts'
import { emptyManifest, type Manifest, type TopicDescription } from './format/manifest.ts'
import { PartitionFolder } from './partition/partition-folder.ts'
import { emptyPartition, REMOVED_EPOCH } from './partition/removal.ts'
import { copyPartition, keepingUnlisted } from './repair/rebuild.ts'
import { type Survey, type SurveyOptions, surveyPartition } from './repair/survey.ts'
import type { Store } from './stores/store.ts'

/** Concurrent partitions hide the store's latency, and cost memory and connections. This was chosen, not measured. */
const PARTITIONS_AT_ONCE = 8

/** The two groups are the name and the id of the topic that created the folder. */
const TOPIC_FOLDER_PATTERN = /^([\w.-]+)-([\w-]{22})$/
const PARTITION_FOLDER_PATTERN = /^\d{1,6}\/$/

/** The store has these facts about the topic in one folder. */
export interface Folder extends Pick<Manifest, 'owner' | 'topic' | 'deletedAtMs'> {
  readonly name: string
  /**
   * The readable manifests, in the order of their partitions. A partition that has never had a record may have none.
   */
  readonly manifests: ReadonlyMap<number, Manifest>
  /** A message for each manifest that is corrupt, or that is missing although its partition has records. */
  readonly damages: readonly string[]
  /** The offsets that each partition had in the tier when the owner's cluster last saved its state. */
  readonly ranges: NonNullable<SavedTopic['tier']>['ranges']
}

/** A tiered topic in a cluster's saved state, with the configs that it inherited from that cluster's brokers. */
type SavedTieredTopic = SavedTopic & Pick<ClusterState, 'inherited'>

export class Folders {
  readonly #store: Store
  readonly #random: Random
  /** The topics of the saved states, by the name of their folder. The one from the newest state comes first. */
  readonly #savedTopics = new Map<string, SavedTieredTopic[]>()

  /** `states` must begin with the newest. They tell what a folder should have, even if all of it is gone. */
  constructor(store: Store, random: Random, states: readonly ClusterState[]) {
    this.#store = store
    this.#random = random

    for (const { topics, inherited } of states) {
      for (const topic of topics) {
        if (!topic.tier) continue
        const newerTopics = this.#savedTopics.get(topic.tier.folder) ?? []
        this.#savedTopics.set(topic.tier.folder, [...newerTopics, { ...topic, inherited }])
      }
    }
  }

  /** Resolves to the sorted names of the topic folders that the store has, or that a saved state mentions. */
  async names(): Promise<string[]> {
    const rootNames = await this.#store.list('')
    const storedFolders = rootNames.filter((name) => name.endsWith('/')).map((name) => name.slice(0, -1))

    const allFolders = new Set([...storedFolders, ...this.#savedTopics.keys()])
    return [...allFolders].filter((name) => TOPIC_FOLDER_PATTERN.test(name)).sort()
  }

  /**
   * Reads the folder with one of the `names`. Resolves to null if nothing is known of it, or if it has been removed.
   */
  async read(name: string): Promise<Folder | null> {
    const partitions = await this.#listPartitions(name)
    const { manifests, damages } = await this.#readManifests(name, partitions)
    const readable = [...manifests.values()]

    // After restores, several topics have used the folder. The manifests say which one owns it, or else the newest
    // counts.
    const manifestOwner = readable[0]?.owner
    const savedTopics = this.#savedTopics.get(name) ?? []
    const saved = savedTopics.find((topic) => manifestOwner === undefined || topic.topicId === manifestOwner)

    const isUnknown = readable.length === 0 && saved === undefined
    const isRemoved = readable.length > 0 && readable.every((manifest) => manifest.leaderEpoch === REMOVED_EPOCH)
    if ((isUnknown || isRemoved) && damages.length === 0) return null

    // Without manifests and without a saved state, the folder's name is all that describes the topic.
    const [, originalName, originalTopicId] = TOPIC_FOLDER_PATTERN.exec(name)!
    const fallbackDescription = saved === undefined ? unknownTopic(originalName!) : descriptionOf(saved)
    const descriptions = [...readable.map((manifest) => manifest.topic), fallbackDescription]

    const deletedManifest = readable.find((manifest) => manifest.deletedAtMs !== null)
    return {
      name,
      manifests,
      damages,
      owner: manifestOwner ?? saved?.topicId ?? originalTopicId!,
      ranges: saved?.tier?.ranges ?? [],
      topic: widestDescription(descriptions, partitions),
      deletedAtMs: deletedManifest?.deletedAtMs ?? null,
    }
  }

  /** Resolves to a survey of each partition, in their order. It changes nothing: see repair/survey.ts. */
  async survey(
    { name, owner, topic, ranges, deletedAtMs }: Folder,
    options: Pick<SurveyOptions, 'depth' | 'isInUse'> & { crc32c: Crc32c },
  ): Promise<Survey[]> {
    const configs = { ...topic.inherited, ...topic.configs }
    const isCompacted = (configs['cleanup.policy'] ?? '').includes('compact')
    const fallbackManifest = { ...emptyManifest(owner, topic), deletedAtMs }

    const surveys: Survey[] = []
    await forEachLimited(partitionsOf(topic), PARTITIONS_AT_ONCE, async (partition) => {
      surveys[partition] = await surveyPartition({
        ...options,
        folder: this.#partitionFolder(name, partition),
        fallbackManifest,
        hasGaps: isCompacted,
        savedRange: ranges[partition] ?? null,
      })
    })
    return surveys
  }

  /**
   * Copies the surveyed partitions to a new folder for `topic`, repairs them on the way, and resolves to the folder's
   * name. The copy belongs to a made-up topic id, and counts as deleted at `deletedAtMs` until it is handed over. So
   * `restore --all` skips a copy that was never finished.
   */
  async copy(surveys: readonly Survey[], topic: TopicDescription, deletedAtMs: number): Promise<string> {
    const owner = randomUuid((count) => this.#random.bytes(count))
    const name = defaultFolder(topic.name, owner)

    // This manifest comes before any record, so that the folder counts as deleted from the beginning.
    await this.#partitionFolder(name, 0).writeManifest(null, { ...emptyManifest(owner, topic), deletedAtMs })

    for (const [partition, survey] of surveys.entries()) {
      try {
        await copyPartition(survey, this.#partitionFolder(name, partition), { owner, topic, deletedAtMs })
      } catch (error) {
        const { message } = error as Error
        throw new Error(`${message}. Remove the unfinished copy with \`millrace tier remove --folder ${name}\``)
      }
    }
    return name
  }

  /**
   * Makes the topic with the id `newOwner` the owner of the folder, which fences the old topic's leaders. `leaderEpoch`
   * is the new topic's first one, and must lie above all in the manifests. The call may be repeated after a failure.
   */
  async handOver(folder: Folder, newOwner: string, leaderEpoch: number): Promise<void> {
    const handOverPartition = (partition: number) => this.#handOverPartition(folder, partition, newOwner, leaderEpoch)

    // The new leaders begin to write as soon as partition 0 names their topic (see tier.ts), so that one comes last.
    const otherPartitions = [...partitionsOf(folder.topic)].slice(1)
    await forEachLimited(otherPartitions, PARTITIONS_AT_ONCE, handOverPartition)
    await handOverPartition(0)
  }

  /**
   * Removes all records of the folder at once. An emptied manifest stays for each partition: see partition/removal.ts.
   */
  remove({ name, owner, topic, manifests }: Folder, deletedAtMs: number): Promise<void> {
    return forEachLimited(partitionsOf(topic), PARTITIONS_AT_ONCE, async (partition) => {
      const folder = this.#partitionFolder(name, partition)
      const expected = manifests.get(partition) ?? emptyManifest(owner, topic)

      // A damaged manifest must not make a folder impossible to remove.
      const current = await folder.readManifest().catch(damageOf)
      const previous = current instanceof Damaged ? await folder.revisionOfUnreadable(expected) : current

      const manifest = previous?.manifest ?? expected
      if (manifest.owner !== expected.owner) throw new Error(`${folder.path} has just been restored`)
      await emptyPartition(folder, previous, { ...manifest, deletedAtMs })
    })
  }

  async #handOverPartition(
    { name, topic }: Folder,
    partition: number,
    newOwner: string,
    leaderEpoch: number,
  ): Promise<void> {
    const folder = this.#partitionFolder(name, partition)
    const previous = await folder.readManifestForWrite()
    if (previous?.manifest.owner === newOwner) return

    // The new topic will put other records at the offsets of unlisted runs, so those are protected from its sweeps.
    const oldManifest = previous?.manifest ?? emptyManifest(newOwner, topic)
    const manifest = keepingUnlisted(oldManifest, await folder.listGroups())
    if (manifest.leaderEpoch >= leaderEpoch) {
      throw new Error(
        `${folder.path} has had a later leader since the topic was created: delete the topic, and restore again`,
      )
    }

    await folder.writeManifest(previous, {
      ...manifest,
      owner: newOwner,
      formerOwner: manifest.owner,
      leaderEpoch,
      deletedAtMs: null,
      // The new cluster may give out the same producer ids again, so the stored producer state becomes void.
      producersAfter: manifest.endOffset,
    })
  }

  /** Resolves to the numbers of the partitions that have a subfolder. */
  async #listPartitions(name: string): Promise<number[]> {
    const childNames = await this.#store.list(`${name}/`)
    return childNames
      .filter((childName) => PARTITION_FOLDER_PATTERN.test(childName))
      .map((childName) => Number(childName.slice(0, -1)))
  }

  async #readManifests(name: string, partitions: readonly number[]): Promise<Pick<Folder, 'manifests' | 'damages'>> {
    const entries: [partition: number, manifest: Manifest][] = []
    const damages: string[] = []
    await forEachLimited(partitions, PARTITIONS_AT_ONCE, async (partition) => {
      const revision = await this.#partitionFolder(name, partition).readManifestForWrite().catch(damageOf)
      if (revision instanceof Damaged) damages.push(revision.message)
      else if (revision !== null) entries.push([partition, revision.manifest])
    })

    entries.sort(([left], [right]) => left - right)
    return { manifests: new Map(entries), damages }
  }

  #partitionFolder(name: string, partition: number): PartitionFolder {
    return new PartitionFolder(this.#store, name, partition, this.#random)
  }
}

function partitionsOf(topic: TopicDescription): Iterable<number> {
  return Array(topic.partitions).keys()
}

function descriptionOf(saved: SavedTieredTopic): TopicDescription {
  const { topicId: _topicId, tier: _tier, ...description } = saved
  return description
}

function unknownTopic(name: string): TopicDescription {
  return { name, partitions: 0, replicationFactor: DEFAULT_REPLICATION_FACTOR, configs: {} }
}

/**
 * Each manifest describes the topic as it was at that manifest's last write. A topic can only gain partitions, so this
 * takes the first description with the most of them. It raises that count if the store has a subfolder beyond it.
 */
function widestDescription(
  descriptions: readonly TopicDescription[],
  storedPartitions: readonly number[],
): TopicDescription {
  const widest = descriptions.reduce((best, candidate) => (candidate.partitions > best.partitions ? candidate : best))
  const partitions = storedPartitions.reduce((count, partition) => Math.max(count, partition + 1), widest.partitions)
  return withMergedStates({ ...widest, partitions }, descriptions)
}
