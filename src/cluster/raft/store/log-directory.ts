// Reads and writes a log directory's `meta.properties`. A new directory gets one, so that `millrace start` needs no
// format step. A directory that holds data without the file, or with another node's, is rejected.
//
// The control thread runs this at the start.

import type { Disk, Env } from '../../../base/lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { dirname, join } from '../../../base/lib/paths.ts'
import { isUuid, randomUuid, type Uuid } from '../../../base/model/uuid.ts'

export const META_PROPERTIES = 'meta.properties'
const VERSION = '1'
/** A new file system, the Finder and the Explorer leave these in a folder. */
const OF_THE_SYSTEM = ['lost+found', '.DS_Store', 'desktop.ini']
const OF_AN_INTERRUPTED_START = ['.lock', '.writers.lock', '.writers.sock', `${META_PROPERTIES}.tmp`]
const HARMLESS = new Set([...OF_THE_SYSTEM, ...OF_AN_INTERRUPTED_START])

export interface LogDirectory {
  readonly path: string
  readonly clusterId: string
  readonly nodeId: number
  readonly directoryId: Uuid
}

/** The directory can't be this node's. The message says what is wrong and where. */
export class LogDirectoryError extends Error {
  override name = 'LogDirectoryError'
}

/** Creates the directory, before it is locked and opened. */
export async function makeLogDirectory(disk: Disk, path: string): Promise<void> {
  if (await disk.exists(path)) return
  await disk.makeDirectory(path)
  await disk.syncDirectory(dirname(path))
}

/** `clusterId` is that of the node's other directories, or null for the first. */
export async function openLogDirectory(
  env: Env,
  path: string,
  nodeId: number,
  clusterId: string | null = null,
): Promise<LogDirectory> {
  const { disk, random } = env
  const file = join(path, META_PROPERTIES)
  const directory = await readLogDirectory(disk, path)
  if (directory !== null) {
    if (directory.nodeId !== nodeId) {
      throw new LogDirectoryError(`${file} belongs to node ${directory.nodeId}, but this is node ${nodeId}`)
    }
    if (clusterId === null || directory.clusterId === clusterId) return directory
    throw new LogDirectoryError(`${file} belongs to cluster ${directory.clusterId}, not to ${clusterId}`)
  }

  await requireEmpty(disk, path)
  const drawn = (count: number): Uint8Array => random.bytes(count)
  const created = { path, clusterId: clusterId ?? randomUuid(drawn), nodeId, directoryId: randomUuid(drawn) }
  await writeLogDirectory(disk, created)
  return created
}

/** A directory without meta.properties may hold only `harmless` files, since the owner of any other data is unknown. */
export async function requireEmpty(disk: Disk, path: string, harmless: readonly string[] = []): Promise<void> {
  const found = (await disk.list(path)).find((name) => !HARMLESS.has(name) && !harmless.includes(name))
  if (found === undefined) return
  throw new LogDirectoryError(`${path} has no ${META_PROPERTIES}, but is not empty: it holds ${found}`)
}

/** The file is durable when the promise resolves. */
export async function writeLogDirectory(disk: Disk, directory: LogDirectory): Promise<void> {
  const { path, clusterId, nodeId, directoryId } = directory
  const lines = [`version=${VERSION}`, `cluster.id=${clusterId}`, `node.id=${nodeId}`, `directory.id=${directoryId}`]
  await replaceSmallFile(disk, join(path, META_PROPERTIES), `${lines.join('\n')}\n`)
}

/** Returns the ids in the directory, whichever node it belongs to; null if it has no meta.properties. */
export async function readLogDirectory(disk: Disk, path: string): Promise<LogDirectory | null> {
  const file = join(path, META_PROPERTIES)
  const text = await readSmallFile(disk, file)
  if (text === null) return null
  const properties = new Map(
    text
      .split('\n')
      .filter((line) => line.includes('=') && !line.startsWith('#'))
      .map((line) => [line.slice(0, line.indexOf('=')).trim(), line.slice(line.indexOf('=') + 1).trim()]),
  )
  const required = (name: string): string => {
    const value = properties.get(name)
    if (value === undefined || value === '') throw new LogDirectoryError(`${file} lacks ${name}`)
    return value
  }
  if (required('version') !== VERSION) {
    throw new LogDirectoryError(`${file} has version ${required('version')}, but only ${VERSION} is known`)
  }
  const nodeId = Number(required('node.id'))
  if (!Number.isSafeInteger(nodeId))
    throw new LogDirectoryError(`${file}: node.id ${required('node.id')} is not a number`)
  const directoryId = required('directory.id')
  if (!isUuid(directoryId)) throw new LogDirectoryError(`${file}: directory.id ${directoryId} is not a valid id`)
  return { path, clusterId: required('cluster.id'), nodeId, directoryId }
}
