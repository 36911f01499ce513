// A directory that no longer belongs to its partition is renamed first, as Apache Kafka does it, so that either broker
// knows at startup what to do: `topic-0.id-delete` is removed, and `topic-0.id-stray` is kept for a while
// (stray-directories.ts).
import { crc32 } from 'node:zlib'
import { type Disk, DiskError } from '../../../base/lib/env.ts'
import { readSmallFile } from '../../../base/lib/files.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { ifUnreadable, isUnreadable } from '../../../base/lib/unreadable.ts'
import type { Uuid } from '../../../base/model/uuid.ts'

export const METADATA_FILE = 'partition.metadata'
export const DELETE_SUFFIX = '-delete'
export const STRAY = '-stray'
const NAME_BYTES_MAX = 255

/**
 * Removes the directories that an earlier run renamed for deletion. Runs at startup, before any log is opened. One that
 * cannot be removed is in nobody's way.
 */
export async function removeDeletedDirectories(disk: Disk, root: string): Promise<void> {
  for (const name of await disk.list(root)) {
    if (isDeletedName(name)) await disk.remove(`${root}/${name}`).catch(() => undefined)
  }
}

export function isDeletedName(name: string): boolean {
  return /-\d+\.[0-9A-Za-z]+-delete$/.test(name)
}

/** Apache Kafka reads only the first two lines, and writes no checksum. */
export function metadataFileOf(topicId: string): Uint8Array {
  return Buffer.from(`version: 0\ntopic_id: ${topicId}\ncrc32: ${crc32(topicId).toString(16).padStart(8, '0')}\n`)
}

/** Reads `partition.metadata`. `topicId` is null if the directory or the file is missing, or if the file is damaged. */
export async function readTopicId(
  disk: Disk,
  directory: string,
): Promise<{ topicId: string | null; isDamaged: boolean }> {
  const text = await readSmallFile(disk, `${directory}/${METADATA_FILE}`).catch(ifUnreadable(''))
  if (text === null) return { topicId: null, isDamaged: false }
  const topicId = /^topic_id: (\S+)$/m.exec(text)?.[1] ?? null
  const sum = /^crc32: (\S+)$/m.exec(text)?.[1]
  const isDamaged = topicId === null || (sum !== undefined && Number.parseInt(sum, 16) !== crc32(topicId))
  return { topicId: isDamaged ? null : topicId, isDamaged }
}

export async function topicIdIn(disk: Disk, directory: string): Promise<string | null> {
  return (await readTopicId(disk, directory)).topicId
}

/**
 * Whether the id that a directory names is that of another topic. Apache Kafka and releases before 0.5.0 write no
 * checksum, but random ids are equally long, and never differ in a single bit.
 */
export function isOtherTopicId(written: string, topicId: Uuid): boolean {
  if (written.length !== topicId.length) return false
  const differences = Array.from(written, (_, i) => written.charCodeAt(i) ^ topicId.charCodeAt(i)).filter(Boolean)
  if (differences.length !== 1) return differences.length > 1
  // A character whose highest bit has flipped is no UTF-8, and is read as the replacement character.
  const isOneBit = Number.isInteger(Math.log2(differences[0]!)) || written.includes('\uFFFD')
  return !isOneBit
}

/**
 * Renames the directory first, so that a crash leaves either all of it under its name or nothing. If its files belong
 * to another user or are damaged, it stays under the new name, and each start warns of it.
 */
export async function removeDirectory(
  disk: Disk,
  directory: string,
  topicId: string,
  onRenamed = () => {},
): Promise<void> {
  const renamed = renamedDirectory(directory, topicId.replaceAll(/[-_]/g, ''), DELETE_SUFFIX)
  await disk.rename(directory, renamed)
  onRenamed()
  await disk.remove(renamed).catch((error) => {
    if (!isUnreadable(error instanceof DiskError ? new DiskError('open', renamed, error.code) : error)) throw error
  })
}

/** Builds Kafka's name `topic-0.id-suffix`. A long topic name is shortened to fit. */
export function renamedDirectory(directory: string, id: string, suffix: string): string {
  const root = dirname(directory)
  // A stray directory has such a suffix already.
  const name = directory.slice(root.length + 1).replace(/\.[0-9A-Za-z]+-stray$/, '')
  const dash = name.lastIndexOf('-')
  const end = `${name.slice(dash)}.${id}${suffix}`
  return `${root}/${name.slice(0, Math.min(dash, NAME_BYTES_MAX - end.length))}${end}`
}

/** Renames a directory as a stray, because it belongs to another topic, or metadata has no such partition. */
export async function setAside(disk: Disk, directory: string, topicId: Uuid): Promise<void> {
  await disk.rename(directory, strayPath(directory, topicId))
}

/** The name of a stray directory until recovery has completed it. */
export function strayPath(directory: string, topicId: Uuid): string {
  return renamedDirectory(directory, topicId.replaceAll(/[-_]/g, ''), STRAY)
}
