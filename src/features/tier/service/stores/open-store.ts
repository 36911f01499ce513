// Creates the `Store` that `millrace.tier.url` names: a bucket, a directory, or memory. The tier thread calls this when
// it starts, and so does each `millrace tier` command. The calling thread owns the store.
import { dirname } from 'node:path'
import { realDisk } from '../../../../base/lib/real-env.ts'
import type { Native } from '../../../../base/native/contract.ts'
import type { StoreSettings } from '../../config/resolve-tier.ts'
import { DirectoryStore } from './directory-store.ts'
import { folderLockOf } from './folder-lock.ts'
import { MemoryStore } from './memory-store.ts'
import { S3Store } from './s3-store.ts'
import type { Store } from './store.ts'

/**
 * Does not contact the store, so a store that is unreachable shows only at its first use. A broker passes its
 * `logDirs`, so that a directory store can tell whether it shares a disk with them.
 */
export function openStore(
  settings: StoreSettings,
  native: Pick<Native, 'kind' | 'crc32c' | 'lockFile'>,
  logDirs?: readonly string[],
): Store {
  if (settings.kind === 's3') return new S3Store(settings, native.crc32c)
  if (settings.kind === 'memory') return new MemoryStore()
  return new DirectoryStore(settings.path, folderLockOf(native, settings.isCreated), logDirs)
}

/**
 * Creates the store's directory if it is the default one of an embedded broker. A directory that a user has named is
 * never created: it may be a mount that is missing, and an empty directory in its place would pass for the store.
 */
export async function prepareStore(settings: StoreSettings): Promise<void> {
  if (settings.kind !== 'directory' || !settings.isCreated) return

  await realDisk.makeDirectory(settings.path)
  await realDisk.syncDirectory(dirname(settings.path))
}
