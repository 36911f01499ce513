// Finds out, at a start, in which log directory each partition's files are. A partition's *home* is the directory whose
// journals and checkpoints have it, and which the metadata names. Its files are elsewhere only if a relocation was
// interrupted, or an operator has moved them.
//
//   files in its home   in other directories   the start
//   yes or no           none                   opens the partition in its home
//   no                  one                    opens those files by the evidence of the home: they are *displaced*
//   yes                 one or more            opens the home's files, and warns of the others
//   no                  two or more            opens none of them, and warns of all
//
// Thread: control, before any log is opened. On a disk that changes nothing it predicts what a start will do.
// Invariant: a copy is removed only if a note calls it the spare one, and the other copy is there.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { readCheckpoints } from '../../journal/checkpoint.ts'
import { isOtherTopicId, readTopicId, removeDirectory, setAside, topicIdIn } from '../disk/renamed-directories.ts'
import { futurePath, type NamedPartition, partitionPath, type RelocationNote, type RelocationNotes } from './notes.ts'

/** A log directory. Its id is '' if it could not be opened. */
export interface Root {
  readonly path: string
  readonly id: Uuid
}

export interface Placed extends NamedPartition {
  readonly directoryId: Uuid
}

export interface DisplacedPartition extends NamedPartition {
  /** These are indexes of log directories. */
  readonly home: number
  readonly foundIn: number
  readonly path: string
}

/** What the metadata says about this broker's replicas. */
export interface Homes {
  topicIdOf(topic: string): Uuid | undefined
  /** Returns the id of the replica's log directory. It is null without a replica, and before the replica is placed. */
  homeOf(topicId: Uuid, partition: number): Uuid | null
  /** Resolves when the metadata has the replicas in those directories, or has them no more. */
  place(replicas: readonly Placed[]): Promise<void>
}

export interface WhereaboutsOptions {
  readonly disk: Disk
  readonly crc32c: Crc32c
  /** The log directories in the order of log.dirs. */
  readonly roots: readonly Root[]
  /** Runs `action` on each directory that is online. It may take one offline if that rejects. */
  readonly each: (action: (root: Root, number: number) => Promise<void>) => Promise<void>
  readonly homes: Homes
}

export interface Whereabouts {
  readonly displaced: readonly DisplacedPartition[]
  /** Each names directories that are not served, and says what to do. */
  readonly warnings: readonly string[]
}

/** A partition with files outside its home. */
interface Found extends NamedPartition {
  readonly foundIn: number[]
}

/** Completes the relocations that were switched, and undoes the others. Resolves to those that it has undone. */
export async function settleRelocations(
  options: WhereaboutsOptions,
  notes: RelocationNotes,
): Promise<RelocationNote[]> {
  const { homes } = options
  const undone: RelocationNote[] = []
  for (const note of notes.all) {
    const { topicId, partition, from, to, isSwitched } = note
    if (isSwitched && homes.homeOf(topicId, partition) === from) await homes.place([{ ...note, directoryId: to }])
    if (!(await removeSpare(options, note))) continue
    await notes.replace(note, null)
    if (!isSwitched) undone.push(note)
  }
  return undone
}

/** Resolves to false if that must wait for a directory which is offline. */
async function removeSpare({ disk, roots, each, homes }: WhereaboutsOptions, note: RelocationNote): Promise<boolean> {
  const { topicId, partition, from, to, isSwitched } = note
  const spareId = isSwitched ? from : to
  const home = homes.homeOf(topicId, partition)
  const hasFiles = (root: Root) => isOfTopic(disk, partitionPath(root.path, note), topicId)
  let isAtHome = false
  let onlineCount = 0
  await each(async (root) => {
    if (root.id === home && home !== spareId) isAtHome = await hasFiles(root)
    onlineCount++
  })
  let isRemoved = false
  await each(async (root) => {
    if (root.id !== spareId) return
    await disk.remove(futurePath(root.path, note))
    if (isAtHome && (await hasFiles(root))) await removeDirectory(disk, partitionPath(root.path, note), topicId)
    await disk.syncDirectory(root.path)
    isRemoved = isAtHome || home === null
  })
  return isRemoved || onlineCount === roots.length
}

export async function isOfTopic(disk: Disk, directory: string, topicId: Uuid): Promise<boolean> {
  const written = await topicIdIn(disk, directory)
  return written !== null && !isOtherTopicId(written, topicId)
}

/** A directory whose id cannot be read may be the partition's. */
async function isOfOtherTopic(disk: Disk, directory: string, topicId: Uuid): Promise<boolean> {
  const written = await topicIdIn(disk, directory)
  return written !== null && isOtherTopicId(written, topicId)
}

/** Call it after `settleRelocations`, and after the strays are settled. */
export async function findPartitions(options: WhereaboutsOptions): Promise<Whereabouts> {
  const { disk, roots, homes } = options
  const displaced: DisplacedPartition[] = []
  const warnings: string[] = []
  if (roots.length < 2) return { displaced, warnings }
  const { namesIn, outside } = await listPartitions(options)
  for (const { foundIn, ...found } of outside) {
    const home = roots.findIndex(({ id }) => id === homes.homeOf(found.topicId, found.partition))
    const paths = foundIn.map((number) => partitionPath(roots[number]!.path, found))
    const name = `${found.topic}-${found.partition}`
    const atHome = namesIn.get(home)
    const homePath = partitionPath(roots[home]?.path ?? '', found)
    if (atHome === undefined) warnings.push(withoutHome(name, paths))
    else if (atHome.has(name) && !(await isOfOtherTopic(disk, homePath, found.topicId)))
      warnings.push(besideHome(name, homePath, paths))
    else if (paths.length > 1) warnings.push(ambiguous(name, paths))
    else displaced.push({ ...found, home, foundIn: foundIn[0]!, path: paths[0]! })
  }
  const atHome = await alreadyAtHome(options, displaced)
  await homes.place(Array.from(atHome, (each) => ({ ...each, directoryId: roots[each.foundIn]!.id })))
  return { displaced: displaced.filter((each) => !atHome.has(each)), warnings }
}

/** Lists the online directories. What is left of an earlier topic with the same name becomes a stray. */
async function listPartitions({ disk, each, homes }: WhereaboutsOptions) {
  const namesIn = new Map<number, ReadonlySet<string>>()
  const outside = new Map<string, Found>()
  await each(async (root, number) => {
    const names = await disk.list(root.path)
    for (const name of names) {
      const [, topic = '', digits] = /^(.+)-(0|[1-9]\d*)$/.exec(name) ?? []
      const topicId = homes.topicIdOf(topic)
      const partition = Number(digits)
      if (topicId === undefined || (homes.homeOf(topicId, partition) ?? root.id) === root.id) continue
      // A directory whose id cannot be read may be the partition's, and recovery compares its files with the row.
      const { topicId: written, isDamaged } = await readTopicId(disk, `${root.path}/${name}`)
      if (written === null && !isDamaged) continue
      if (written !== null && isOtherTopicId(written, topicId)) await setAside(disk, `${root.path}/${name}`, written)
      else outside.set(name, { topic, topicId, partition, foundIn: [...(outside.get(name)?.foundIn ?? []), number] })
    }
    namesIn.set(number, new Set(names))
  })
  return { namesIn, outside: outside.values() }
}

/**
 * Returns those whose checkpoint row is with their files, and not where the metadata says. The metadata may be an older
 * copy, from before a relocation, and only the journals beside the row have the newest records.
 */
async function alreadyAtHome(
  { disk, crc32c, each }: WhereaboutsOptions,
  displaced: readonly DisplacedPartition[],
): Promise<Set<DisplacedPartition>> {
  const wanted = new Set(displaced.map(({ topicId, partition }) => `${topicId} ${partition}`))
  const rows = new Set<string>()
  await each(async ({ path }, number) => {
    if (!displaced.some(({ home, foundIn }) => home === number || foundIn === number)) return
    const checkpoints = await readCheckpoints(disk, path, crc32c, (id, partition) => wanted.has(`${id} ${partition}`))
    for (const row of checkpoints.flatMap(({ partitions }) => partitions))
      rows.add(`${number} ${row.topicId} ${row.partition}`)
  })
  const hasRow = (number: number, each: NamedPartition) => rows.has(`${number} ${each.topicId} ${each.partition}`)
  return new Set(displaced.filter((each) => hasRow(each.foundIn, each) && !hasRow(each.home, each)))
}

function withoutHome(name: string, paths: readonly string[]): string {
  return (
    `${name} has files in ${paths.join(' and ')}, but belongs to a log directory that is offline or not in log.dirs. ` +
    'Its newest records may be in the journals there. Start the node once with that directory, even if it is empty'
  )
}

function besideHome(name: string, served: string, paths: readonly string[]): string {
  return (
    `${name} is served from ${served}, and has other files in ${paths.join(' and ')}, which are left alone. If those ` +
    `have segments that are missing, stop the node and move them into ${served}. Otherwise remove them`
  )
}

function ambiguous(name: string, paths: readonly string[]): string {
  return (
    `${name} is in ${paths.join(' and in ')}, and nothing says which is right, so all are left alone. Stop the node, ` +
    'and leave only one of them in the log directories'
  )
}
