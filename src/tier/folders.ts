// Reads a store's topics from their manifests alone, and hands one over to the topic that restores it.
import type { Random } from '../lib/env.ts'
import { forEachLimited } from '../lib/limited.ts'
import { emptyManifest, type Manifest, type TopicDescription } from './format/manifest.ts'
import { ManifestObject } from './partition/manifest-object.ts'
import { REMOVED_EPOCH, removePartition } from './partition/removal.ts'
import type { Store } from './stores/store.ts'

const AT_ONCE = 8

export interface Folder {
  readonly name: string
  readonly topic: TopicDescription
  readonly deletedAtMs: number | null
  /** A partition that has never had a record may have none. */
  readonly manifests: ReadonlyMap<number, Manifest>
}

export class Folders {
  readonly #store: Store
  readonly #random: Random

  constructor(store: Store, random: Random) {
    this.#store = store
    this.#random = random
  }

  async names(): Promise<string[]> {
    return (await this.#store.list('')).flatMap((name) => /^([\w.-]+-[\w-]{22})\/$/.exec(name)?.[1] ?? []).sort()
  }

  /** Resolves to null if it is empty, or has been removed. */
  async read(name: string): Promise<Folder | null> {
    const partitions = (await this.#store.list(`${name}/`))
      .filter((each) => /^\d+\/$/.test(each))
      .map((each) => Number(each.slice(0, -1)))
    const found: [number, Manifest][] = []
    await forEachLimited(partitions, AT_ONCE, async (partition) => {
      const revision = await this.#object(name, partition).read()
      if (revision !== null) found.push([partition, revision.manifest])
    })
    const manifests = new Map(found.sort(([a], [b]) => a - b))
    const all = [...manifests.values()]
    if (all.every(({ leaderEpoch }) => leaderEpoch === REMOVED_EPOCH)) return null
    const { topic } = all.reduce((widest, each) => (each.topic.partitions > widest.topic.partitions ? each : widest))
    return { name, topic, manifests, deletedAtMs: all.find((each) => each.deletedAtMs !== null)?.deletedAtMs ?? null }
  }

  /** It may be repeated. Partition 0 comes last, because its owner lets the new leaders begin. */
  async handOver({ name, topic }: Folder, owner: string, leaderEpoch: number): Promise<void> {
    const take = async (partition: number) => {
      const object = this.#object(name, partition)
      const before = await object.read()
      if (before?.manifest.owner === owner) return
      const old = before?.manifest ?? emptyManifest(owner, topic)
      if (old.leaderEpoch >= leaderEpoch)
        throw new Error(
          `${object.folder} has had a later leader since the topic was created: delete the topic, and restore again`,
        )
      await object.write(before, { ...old, owner, leaderEpoch, deletedAtMs: null, producersAfter: old.endOffset })
    }
    await forEachLimited([...Array(topic.partitions).keys()].slice(1), AT_ONCE, take)
    await take(0)
  }

  remove({ name, manifests }: Folder, deletedAtMs: number): Promise<void> {
    return forEachLimited(manifests, AT_ONCE, ([partition, manifest]) =>
      removePartition(this.#object(name, partition), { ...manifest, deletedAtMs }, true),
    )
  }

  #object(name: string, partition: number): ManifestObject {
    return new ManifestObject(this.#store, name, partition, this.#random)
  }
}
