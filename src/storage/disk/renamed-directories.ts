// A partition's directory that is its own no more gets another name first, in Apache Kafka's form, so that a broker of either
// kind knows on start what to make of it: `topic-0.id-delete` goes, `topic-0.id-stray` is kept for a while
// (stray-directories.ts).
import type { Disk } from '../../lib/env.ts'
import { readSmallFile } from '../../lib/files.ts'
import { dirname } from '../../lib/paths.ts'
import type { Uuid } from '../../model/uuid.ts'

export const METADATA_FILE = 'partition.metadata'
const DOOMED = '-delete'
export const STRAY = '-stray'
const NAME_BYTES_MAX = 255

/** Removes what an earlier run had renamed to be removed. At start, before any log is opened. */
export async function removeDoomed(disk: Disk, root: string): Promise<void> {
  for (const name of await disk.list(root)) {
    if (/-\d+\.[0-9A-Za-z]+-delete$/.test(name)) await disk.remove(`${root}/${name}`)
  }
}

/** The id of the topic whose directory this is; null if the directory is not there, or does not say. */
export async function topicIdIn(disk: Disk, directory: string): Promise<string | null> {
  const written = await readSmallFile(disk, `${directory}/${METADATA_FILE}`)
  return (written !== null && /^topic_id: (\S+)$/m.exec(written)?.[1]) || null
}

/** Renamed first: a crash leaves all of it under its name, or none. */
export async function removeDirectory(
  disk: Disk,
  directory: string,
  topicId: string,
  onRenamed = () => {},
): Promise<void> {
  const doomed = renamedDirectory(directory, topicId.replaceAll(/[-_]/g, ''), DOOMED)
  await disk.rename(directory, doomed)
  onRenamed()
  await disk.remove(doomed)
}

/** Kafka's form of such names, `topic-0.id-suffix`: of a long topic's name as much as fits. */
export function renamedDirectory(directory: string, id: string, suffix: string): string {
  const root = dirname(directory)
  // One that is set aside has such a name already.
  const name = directory.slice(root.length + 1).replace(/\.[0-9A-Za-z]+-stray$/, '')
  const dash = name.lastIndexOf('-')
  const end = `${name.slice(dash)}.${id}${suffix}`
  return `${root}/${name.slice(0, Math.min(dash, NAME_BYTES_MAX - end.length))}${end}`
}

/** Another topic's directory was in the way, or metadata has no such partition. */
export async function setAside(disk: Disk, directory: string, topicId: Uuid): Promise<void> {
  await disk.rename(directory, strayPath(directory, topicId))
}

/** Where what would lie in `directory` is kept until it is whole. */
export function strayPath(directory: string, topicId: Uuid): string {
  return renamedDirectory(directory, topicId.replaceAll(/[-_]/g, ''), STRAY)
}
