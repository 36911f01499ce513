// Takes the files of Apache Kafka and of earlier releases from the other users of the host. The node creates its own
// private, but it also appends to the files that it finds.
//
// The log directory itself lists the names of topics. It stays as it is only if it is another user's, as a mount point
// may be, or has the operator's own files.
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { isWindows } from '../../../base/lib/platform.ts'
import { isPrivate, makePrivate } from '../../../base/lib/private-files.ts'
import type { Log } from '../../../base/observe/log.ts'
import { BOOTSTRAP_CHECKPOINT } from '../../../cluster/raft/store/bootstrap-checkpoint.ts'
import { META_PROPERTIES } from '../../../cluster/raft/store/log-directory.ts'
import { metadataDirectory } from '../../../cluster/raft/store/metadata-log.ts'

/** These are journals, checkpoints, and the folders of partitions, also of deleted and of stray ones. */
const OWN_ENTRY = /^millrace[-.]|-checkpoint$|-\d+(\.\w+-\w+)?$/
const OTHER_KNOWN_ENTRY = /^\.|^lost\+found$|^meta\.properties$|^bootstrap\.checkpoint$/
const AT_ONCE = 8

/** A file stays readable, with a warning, if another user owns it or the file system has no modes. */
export async function restrictDirectories(paths: readonly string[], log: Pick<Log, 'warn'>): Promise<void> {
  if (isWindows) return
  for (const path of new Set(paths)) {
    await restrictDirectory(path).catch(({ code, message }: NodeJS.ErrnoException) => {
      if (code !== 'ENOENT') log.warn(`other users of this host may be able to read the files in ${path}: ${message}`)
    })
  }
}

/**
 * A directory may have a million partitions, so they are visited once, and a private meta.properties marks that. The
 * metadata has the SCRAM keys, and is visited at each start.
 */
async function restrictDirectory(directory: string): Promise<void> {
  const marker = join(directory, META_PROPERTIES)
  const names = isPrivate(await stat(marker)) ? [] : (await readdir(directory)).filter((name) => OWN_ENTRY.test(name))
  const metadata = metadataDirectory(directory)
  const paths = [
    ...[BOOTSTRAP_CHECKPOINT, ...names].map((name) => join(directory, name)),
    ...['', ...(await readdir(metadata).catch(() => []))].map((name) => join(metadata, name)),
  ]
  const failures: Error[] = []
  await forEachLimited(paths, AT_ONCE, (path) =>
    makePrivate(path).catch((error) => void (error.code === 'ENOENT' || failures.push(error))),
  )
  if (failures.length > 0) throw failures[0]
  await makePrivate(marker)
  if (await isOwnAndOpen(directory)) await makePrivate(directory)
}

async function isOwnAndOpen(directory: string): Promise<boolean> {
  const status = await stat(directory)
  if (isPrivate(status) || status.uid !== process.getuid!()) return false
  return (await readdir(directory)).every((name) => OWN_ENTRY.test(name) || OTHER_KNOWN_ENTRY.test(name))
}
