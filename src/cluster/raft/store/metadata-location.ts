// Finds the directory of a node that has its metadata log. A node that looked in the wrong one would begin an empty
// cluster beside the data of the old one.
//
// It only reads. The control thread runs it at a start, and so do commands that work on a stopped node.
import { type Disk, DiskError } from '../../../base/lib/env.ts'
import { METADATA_TOPIC } from '../../../base/model/ids.ts'
import { LogDirectoryError } from './log-directory.ts'
import { metadataDirectory } from './metadata-log.ts'

/**
 * `paths` are `log.dirs`, and `configured` is `metadata.log.dir`. Returns where the log is, or where a new one belongs.
 */
export async function locateMetadata(disk: Disk, paths: readonly string[], configured: string | null): Promise<string> {
  const wanted = configured ?? paths[0]!
  const isThere = await hasMetadataLog(disk, wanted)
  if (isThere && configured === null) return wanted
  for (const path of paths) {
    if (path === wanted || !(await hasMetadataLog(disk, path))) continue
    if (isThere) {
      throw new LogDirectoryError(
        `there are two metadata logs, ${metadataDirectory(wanted)} and ${metadataDirectory(path)}: ` +
          '`millrace log dump` shows which has your topics. Move the other one away',
      )
    }
    // Earlier versions ignored metadata.log.dir, and their logs stay in use.
    if (path === paths[0]) return path
    throw new LogDirectoryError(
      `the metadata log is in ${path}: log.dirs must name it first, or metadata.log.dir must name it`,
    )
  }
  return wanted
}

export function hasMetadataLog(disk: Disk, path: string): Promise<boolean> {
  return unlessFailed(disk.exists(metadataDirectory(path)), false)
}

/**
 * Throws if a log directory holds a partition. It is called when the metadata is empty, which would have them all
 * deleted.
 */
export async function requireNoPartitions(disk: Disk, paths: readonly string[], metadataPath: string): Promise<void> {
  for (const path of paths) {
    const names = await unlessFailed(namesIn(disk, path), [])
    const partition = names.find((name) => /^.+-\d+$/.test(name) && !name.startsWith(METADATA_TOPIC))
    if (partition === undefined || !(await disk.exists(`${path}/${partition}/partition.metadata`))) continue
    throw new LogDirectoryError(
      `${path} holds partitions, such as ${partition}, but ${metadataPath} has no metadata of any topic. ` +
        'Is metadata.log.dir not set, or is its disk missing? To begin a new cluster, move all log directories away',
    )
  }
}

async function namesIn(disk: Disk, path: string): Promise<readonly string[]> {
  return (await disk.exists(path)) ? disk.list(path) : []
}

/** A directory that has failed is reported when it is opened. */
async function unlessFailed<Result>(reading: Promise<Result>, otherwise: Result): Promise<Result> {
  try {
    return await reading
  } catch (error) {
    if (error instanceof DiskError) return otherwise
    throw error
  }
}
