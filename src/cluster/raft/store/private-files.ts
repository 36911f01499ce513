// Keeps the files of the metadata from other users of the host. They have the SCRAM keys, and any password that was set
// at run time. New ones are created private, and a start restricts those of Apache Kafka and of earlier releases.
import { type Disk, DiskError } from '../../../base/lib/env.ts'
import { join } from '../../../base/lib/paths.ts'
import { BOOTSTRAP_CHECKPOINT } from './bootstrap-checkpoint.ts'
import { metadataDirectory } from './metadata-log.ts'

/**
 * The format step writes its first records to each of the `directories`. A file stays readable, with a warning,
 * if another user owns it or the file system has no modes.
 */
export async function restrictMetadata(
  disk: Disk,
  metadataLogDirectory: string,
  directories: readonly string[],
  warn: (message: string) => void,
): Promise<void> {
  const folder = metadataDirectory(metadataLogDirectory)
  const paths = [
    folder,
    ...(await disk.list(folder)).map((name) => join(folder, name)),
    ...new Set([metadataLogDirectory, ...directories].map((directory) => join(directory, BOOTSTRAP_CHECKPOINT))),
  ]
  for (const path of paths) {
    await disk.makePrivate(path).catch((error) => {
      if (!(error instanceof DiskError)) throw error
      if (error.code !== 'ENOENT')
        warn(`other users of this host may be able to read the SCRAM keys in the metadata: ${error.message}`)
    })
  }
}
