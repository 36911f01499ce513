// Opens the store of `millrace.tier.url`.
import { dirname } from 'node:path'
import type { StoreSettings } from '../../../base/config/tier/resolve-tier.ts'
import { realDisk } from '../../../base/lib/real-env.ts'
import type { Native } from '../../../base/native/contract.ts'
import { DirectoryStore } from './directory-store.ts'
import { MemoryStore } from './memory-store.ts'
import { S3Store } from './s3-store.ts'
import type { Store } from './store.ts'

export function openStore(
  settings: StoreSettings,
  native: Pick<Native, 'crc32c' | 'lockFile'>,
  logDirs?: readonly string[],
): Store {
  if (settings.kind === 's3') return new S3Store(settings, native.crc32c)
  return settings.kind === 'memory' ? new MemoryStore() : new DirectoryStore(settings.path, native.lockFile, logDirs)
}

/** Only the default directory of an embedded broker is created. */
export async function prepareStore(settings: StoreSettings): Promise<void> {
  if (settings.kind !== 'directory' || !settings.isCreated) return
  await realDisk.makeDirectory(settings.path)
  await realDisk.syncDirectory(dirname(settings.path))
}
