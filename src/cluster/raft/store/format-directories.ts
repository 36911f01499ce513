// Formats the log directories of a cluster's node before its first start, with the files that kafka-storage.sh makes:
//
//   meta.properties                             the ids of the cluster, the node and the directory
//   bootstrap.checkpoint                        the first records of the cluster: features and users
//   __cluster_metadata-0/0…0-0…0.checkpoint     the first voters, if records name them; in the directory of the
//                                               metadata only
//
// Nothing is written before everything is validated. meta.properties comes last: without it a directory counts as
// unformatted, and can be formatted again.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, Env } from '../../../base/lib/env.ts'
import { METADATA_PARTITION, METADATA_TOPIC } from '../../../base/model/ids.ts'
import { randomUuid, type Uuid } from '../../../base/model/uuid.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import type { Voter } from '../machine/replicas.ts'
import type { SnapshotId } from '../machine/snapshot-id.ts'
import { BOOTSTRAP_CHECKPOINT, writeBootstrapCheckpoint } from './bootstrap-checkpoint.ts'
import {
  LogDirectoryError,
  makeLogDirectory,
  readLogDirectory,
  requireEmpty,
  writeLogDirectory,
} from './log-directory.ts'
import { locateMetadata } from './metadata-location.ts'
import { metadataDirectory } from './metadata-log.ts'
import { snapshotName, writeSnapshot } from './snapshot.ts'

/** The id of an empty snapshot, after which the log begins. */
const BEFORE_ALL: SnapshotId = { endOffset: 0, epoch: 0 }

export interface Formatting {
  readonly clusterId: string
  readonly nodeId: number
  /** The paths of `log.dirs` and `metadata.log.dir`. */
  readonly paths: readonly string[]
  readonly metadataLogDir?: string | null
  readonly records: readonly AnyMetadataRecord[]
  /** This is null for a static quorum. */
  readonly voters: readonly Voter[] | null
  /** Directories that are already formatted stay as they are, and are not an error. */
  readonly keepsFormatted: boolean
}

export interface FormattedDirectory {
  readonly path: string
  readonly directoryId: Uuid
  /** The directory was formatted before. */
  readonly isKept: boolean
}

export async function formatDirectories(
  env: Env,
  crc32c: Crc32c,
  formatting: Formatting,
): Promise<readonly FormattedDirectory[]> {
  const { clusterId, nodeId, records, voters } = formatting
  const metadataPath = await locateMetadata(env.disk, formatting.paths, formatting.metadataLogDir ?? null)
  const directories: FormattedDirectory[] = []
  for (const path of new Set([metadataPath, ...formatting.paths])) {
    const self = path === metadataPath ? voters?.find(({ id }) => id === nodeId) : undefined
    const known = await formattedBefore(env.disk, path, formatting)
    if (known !== null) directories.push({ path, directoryId: known, isKept: true })
    else {
      const directoryId = self?.directoryId ?? randomUuid((count) => env.random.bytes(count))
      directories.push({ path, directoryId, isKept: false })
    }
  }
  const wallMs = env.clock.wallMs()
  for (const { path, directoryId, isKept } of directories) {
    if (isKept) continue
    await makeLogDirectory(env.disk, path)
    await writeBootstrapCheckpoint(env.disk, path, records, crc32c, wallMs)
    if (voters !== null && path === metadataPath) await writeFirstVoters(env.disk, path, voters, crc32c, wallMs)
    await writeLogDirectory(env.disk, { path, clusterId, nodeId, directoryId })
  }
  return directories
}

/** Returns the id of a formatted directory, or null. */
async function formattedBefore(
  disk: Disk,
  path: string,
  { clusterId, nodeId, keepsFormatted }: Formatting,
): Promise<Uuid | null> {
  if (!(await disk.exists(path))) return null
  const known = await readLogDirectory(disk, path)
  if (known === null) {
    await requireEmpty(disk, path, await unfinishedFiles(disk, path))
    return null
  }
  if (known.clusterId !== clusterId || known.nodeId !== nodeId) {
    throw new LogDirectoryError(`${path} belongs to node ${known.nodeId} of cluster ${known.clusterId}`)
  }
  if (!keepsFormatted) {
    throw new LogDirectoryError(`${path} is formatted already: --ignore-formatted keeps it, and formats the others`)
  }
  return known.directoryId
}

/** Returns the files that an interrupted format leaves. */
async function unfinishedFiles(disk: Disk, path: string): Promise<string[]> {
  const metadata = metadataDirectory(path)
  const files = (await disk.exists(metadata)) ? await disk.list(metadata) : []
  const hasOnlyVoters = files.every((name) => name.startsWith(snapshotName(BEFORE_ALL)))
  const names = [BOOTSTRAP_CHECKPOINT, `${BOOTSTRAP_CHECKPOINT}.part`]
  return hasOnlyVoters ? [...names, `${METADATA_TOPIC}-${METADATA_PARTITION}`] : names
}

async function writeFirstVoters(
  disk: Disk,
  path: string,
  voters: readonly Voter[],
  crc32c: Crc32c,
  wallMs: number,
): Promise<void> {
  const directory = metadataDirectory(path)
  await disk.makeDirectory(directory)
  await disk.syncDirectory(path)
  await writeSnapshot(disk, directory, BEFORE_ALL, { records: [], voters }, crc32c, wallMs)
}
