// Stray directories: those of partitions that metadata does not have, although it has no deletion of their topic
// either. The metadata log may be an older copy. Their records were acknowledged, so they are set aside under Apache
// Kafka's name for strays. They move back as soon as metadata has the partition again. One whose replica is known to
// have left the node is kept for a day, and any other until an operator removes it.
//
//   t-0                                       the partition's own name
//   t-0.<topic id, letters and digits>-stray  set aside; the journals of the last run may have more of it
//   t-0.<32 hexadecimal digits>-stray         complete; the digits are a version 7 UUID with the time when its day
//                                             began, or with the last time that it can hold if it has no day
//
// Strays that Apache Kafka has named have a UUID of another version, and are left alone.
//
// Thread: control, at startup, before any log is opened and again when all are. Also a shard that finds another topic's
// directory in its way.
import type { Disk } from '../../../base/lib/env.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { DAY_MS } from '../../../base/lib/units.ts'
import { METADATA_TOPIC } from '../../../base/model/ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { SHARD_FILE } from '../../journal/checkpoint.ts'
import { removeDirectory, renamedDirectory, STRAY, setAside, topicIdIn } from './renamed-directories.ts'

const NAME = /^.+-(\d+)\.([0-9A-Za-z]+)-stray$/
const COMPLETE = /^[0-9a-f]{12}7[0-9a-f]{19}$/
const ANY_UUID = /^[0-9a-f]{32}$/
const TIME_DIGITS = 12
export const STRAYS_KEPT_MS = DAY_MS
/** The day of a stray that stays begins at this time, which no clock reaches. So earlier releases keep it too. */
export const NEVER_MS = 16 ** TIME_DIGITS - 1

/** The partitions that metadata knows, as far as a log directory needs them. */
export interface KnownPartitions {
  /** Whether the partition exists, in any log directory. */
  has(topic: string, partition: number): boolean
  /**
   * Where the partition of the topic with this id belongs; null if there is none, or if it belongs to another log
   * directory.
   */
  pathOf(topicId: Uuid, partition: number): string | null
  /** Whether metadata has the topic's deletion. */
  isDeleted(topicId: Uuid): boolean
  /** Called before a directory is set aside. It may throw. */
  onUnknown(directory: string): void
}

export interface StrayDirectory {
  readonly path: string
  readonly topicId: Uuid
  readonly partition: number
  /** When its day of retention began, or `NEVER_MS`; null while it may be incomplete. */
  readonly sinceMs: number | null
}

/**
 * Moves strays back, sets unknown partitions aside and removes deleted ones, before any log is opened. Resolves to the
 * number removed.
 */
export async function settleStrays(disk: Disk, root: string, known: KnownPartitions): Promise<number> {
  let removed = 0
  let isChanged = false
  for (const { path, topicId, partition } of await listStrays(disk, root)) {
    if (known.isDeleted(topicId)) {
      await removeDirectory(disk, path, topicId)
      removed++
      continue
    }
    const home = known.pathOf(topicId, partition)
    if (home === null) continue
    if (await disk.exists(home)) {
      // Another topic has taken its name meanwhile.
      const inIt = await topicIdIn(disk, home)
      if (inIt === null || inIt === topicId) continue
      await setAside(disk, home, inIt)
    }
    await disk.rename(path, home)
    isChanged = true
  }
  for (const name of await disk.list(root)) {
    const strayId = NAME.exec(name)?.[2]
    if (strayId !== undefined) {
      if (!ANY_UUID.test(strayId) && (await removeNameless(disk, `${root}/${name}`))) isChanged = true
      continue
    }
    const [, topic, partition] = /^(.+)-(\d+)$/.exec(name) ?? []
    if (topic === undefined || topic === METADATA_TOPIC || known.has(topic, Number(partition))) continue
    if (SHARD_FILE.test(name)) continue
    const directory = `${root}/${name}`
    const topicId = await topicIdIn(disk, directory)
    // A directory without a topic id belongs to no partition.
    if (topicId === null) continue
    isChanged = true
    if (known.isDeleted(topicId)) {
      await removeDirectory(disk, directory, topicId)
      removed++
    } else {
      known.onUnknown(directory)
      await setAside(disk, directory, topicId)
    }
  }
  if (isChanged) await disk.syncDirectory(root)
  return removed
}

/**
 * Removes a directory that was set aside and does not name its topic; returns whether it did. The process that made the
 * directory was killed before partition.metadata was fsynced, and then the power was cut. No record was written there
 * yet.
 */
async function removeNameless(disk: Disk, path: string): Promise<boolean> {
  if ((await topicIdIn(disk, path)) !== null) return false
  if ((await disk.list(path)).some((file) => file.endsWith('.log'))) return false
  await disk.remove(path)
  return true
}

/** Lists the strays that millrace has named. */
export async function listStrays(disk: Disk, root: string): Promise<StrayDirectory[]> {
  const strays: StrayDirectory[] = []
  for (const name of await disk.list(root)) {
    const [, partition, id = ''] = NAME.exec(name) ?? []
    const isComplete = COMPLETE.test(id)
    if (partition === undefined || (ANY_UUID.test(id) && !isComplete)) continue
    const path = `${root}/${name}`
    const topicId = await topicIdIn(disk, path)
    if (topicId === null) continue
    const sinceMs = isComplete ? Number.parseInt(id.slice(0, TIME_DIGITS), 16) : null
    strays.push({ path, topicId, partition: Number(partition), sinceMs })
  }
  return strays
}

/** Marks a stray as complete. Its day of retention begins at `wallMs`. */
export async function markComplete(
  disk: Disk,
  stray: StrayDirectory,
  wallMs: number,
  randomBytes: (count: number) => Uint8Array,
): Promise<StrayDirectory> {
  const { path } = stray
  const complete = completeStrayPath(path, wallMs, randomBytes)
  await disk.rename(path, complete)
  await disk.syncDirectory(dirname(path))
  return { ...stray, path: complete, sinceMs: wallMs }
}

/** Returns a new name for a partition's directory, as a stray whose day begins at `wallMs`. */
export function completeStrayPath(
  directory: string,
  wallMs: number,
  randomBytes: (count: number) => Uint8Array,
): string {
  const time = Math.max(0, Math.floor(wallMs)).toString(16).padStart(TIME_DIGITS, '0')
  const bytes = randomBytes(10)
  bytes[0] = (bytes[0]! & 0x0f) | 0x70
  bytes[2] = (bytes[2]! & 0x3f) | 0x80
  return renamedDirectory(directory, `${time}${Buffer.from(bytes).toString('hex')}`, STRAY)
}

/** The base offset of its first segment, or Infinity if it has none. */
export async function firstOffsetIn(disk: Disk, { path }: StrayDirectory): Promise<number> {
  const segments = (await disk.list(path)).filter((name) => /^\d+\.log$/.test(name))
  return segments.reduce((first, name) => Math.min(first, Number.parseInt(name, 10)), Number.POSITIVE_INFINITY)
}

/** The bytes of the record batches that it holds. */
export async function bytesIn(disk: Disk, { path }: StrayDirectory): Promise<number> {
  let bytes = 0
  for (const name of await disk.list(path)) {
    if (name.endsWith('.log')) bytes += Math.max(0, await disk.sizeOf(`${path}/${name}`))
  }
  return bytes
}
