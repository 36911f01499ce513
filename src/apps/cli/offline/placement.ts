// Tells `millrace log check` where a start would look for each partition, by the search that a start runs. It knows
// only the log directories that the command was given.
import { DryRunDisk } from '../../../base/lib/dry-run-disk.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { readLogDirectory } from '../../../cluster/raft/store/log-directory.ts'
import { homesIn } from '../../../server/broker/relocation/homes.ts'
import { type NamedPartition, partitionPath, RelocationNotes } from '../../../storage/shard-storage/relocation/notes.ts'
import {
  findPartitions,
  type Homes,
  type Root,
  settleRelocations,
  type Whereabouts,
  type WhereaboutsOptions,
} from '../../../storage/shard-storage/relocation/whereabouts.ts'
import type { Finding } from './finding.ts'

export interface PlacementOptions {
  readonly disk: Disk
  readonly native: Native
  readonly image: MetadataImage
  readonly nodeId: number
  /** The first of log.dirs comes first. */
  readonly paths: readonly string[]
}

export class Placement {
  /** The node has a log directory that the command was not given. */
  readonly isPartial: boolean
  readonly #roots: readonly Root[]
  readonly #homes: Homes
  readonly #found: Whereabouts

  static async find({ disk: realDisk, native, image, nodeId, paths }: PlacementOptions): Promise<Placement> {
    const disk = new DryRunDisk(realDisk)
    const roots: Root[] = []
    for (const path of paths) roots.push({ path, id: await idOf(disk, path, nodeId) })
    const ids = roots.map(({ id }) => id)
    const stored = homesIn(image, { metadata: { nodeId }, ids, isAlone: true })
    const placed = new PartitionMap<Uuid>()
    const homes: Homes = {
      topicIdOf: stored.topicIdOf,
      homeOf: (topicId, partition) => placed.get(topicId, partition) ?? stored.homeOf(topicId, partition),
      async place(replicas) {
        for (const { topicId, partition, directoryId } of replicas) placed.set(topicId, partition, directoryId)
      },
    }
    const each: WhereaboutsOptions['each'] = async (action) => {
      for (const [number, root] of roots.entries()) await action(root, number)
    }
    const search = { disk, crc32c: native.crc32c, roots, each, homes }
    await settleRelocations(search, await RelocationNotes.read(disk, paths[0]!))
    const isPartial = image.brokers.get(nodeId)?.logDirs.some((id) => !ids.includes(id)) ?? false
    return new Placement(roots, homes, await findPartitions(search), isPartial)
  }

  private constructor(roots: readonly Root[], homes: Homes, found: Whereabouts, isPartial: boolean) {
    this.#roots = roots
    this.#homes = homes
    this.#found = found
    this.isPartial = isPartial
  }

  /** Returns the directory of the partition's files, or null unless `root` has its journals and checkpoints. */
  directoryOf(partition: NamedPartition, root: string): string | null {
    if (this.#homeOf(partition)?.path !== root) return null
    return this.#displaced(partition)?.path ?? partitionPath(root, partition)
  }

  /** Says what a start does with a directory of the partition in `root`, which is not its home. */
  outsideHome(partition: NamedPartition, root: string): Omit<Finding, 'log'> {
    if (this.#homes.homeOf(partition.topicId, partition.partition) === null)
      return { verdict: 'stray', detail: 'the partition is assigned elsewhere: nothing reads it' }
    const home = this.#homeOf(partition)
    if (home === undefined) {
      const detail = 'it belongs to another log directory, and a start may serve it from here: name that with --other'
      return { verdict: 'moved', detail }
    }
    if (this.#displaced(partition)?.path === partitionPath(root, partition))
      return { verdict: 'moved', detail: `the next start serves it from here: a check of ${home.path} verifies it` }
    const name = `${partition.topic}-${partition.partition} `
    const warning = this.#found.warnings.find((each) => each.startsWith(name))
    return { verdict: 'stray', detail: warning ?? 'an interrupted move has left this copy: the next start removes it' }
  }

  #homeOf({ topicId, partition }: NamedPartition): Root | undefined {
    const home = this.#homes.homeOf(topicId, partition)
    return this.#roots.find(({ id }) => id === home)
  }

  #displaced({ topicId, partition }: NamedPartition) {
    return this.#found.displaced.find((each) => each.topicId === topicId && each.partition === partition)
  }
}

async function idOf(disk: Disk, path: string, nodeId: number): Promise<Uuid> {
  const directory = await readLogDirectory(disk, path)
  if (directory?.nodeId !== nodeId) throw new Error(`${path} is not a log directory of node ${nodeId}`)
  return directory.directoryId
}
