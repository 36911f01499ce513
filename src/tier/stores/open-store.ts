// Opens the store of `millrace.tier.url`, and checks that its conditional writes can fence.
import { randomUUID } from 'node:crypto'
import { dirname } from 'node:path'
import type { StoreSettings } from '../../config/tier/resolve-tier.ts'
import { realDisk } from '../../lib/real-env.ts'
import type { Native } from '../../native/contract.ts'
import { DirectoryStore } from './directory-store.ts'
import { MemoryStore } from './memory-store.ts'
import { S3Store } from './s3-store.ts'
import type { Store } from './store.ts'

const RIVALS = 8

export function openStore(settings: StoreSettings, native: Pick<Native, 'crc32c' | 'lockFile'>): Store {
  if (settings.kind === 's3') return new S3Store(settings, native.crc32c)
  return settings.kind === 'memory' ? new MemoryStore() : new DirectoryStore(settings.path, native.lockFile)
}

/** Only the default directory of an embedded broker is created. */
export async function prepareStore(settings: StoreSettings): Promise<void> {
  if (settings.kind !== 'directory' || !settings.isCreated) return
  await realDisk.makeDirectory(settings.path)
  await realDisk.syncDirectory(dirname(settings.path))
}

/** Rejects if the store ignores a condition, or lets several writers win. */
export async function probeConditions(store: Store, name: string): Promise<void> {
  const key = `probe-${randomUUID()}`
  const put = (expected: string | null) => store.put(key, Buffer.from(randomUUID()), expected)
  const first = await put(null)
  try {
    const winners = (await Promise.all(Array.from({ length: RIVALS }, () => put(first)))).filter(
      (etag) => etag !== null,
    )
    if (first === null || winners.length === 0)
      throw new Error(`${name} has refused a conditional write that should succeed`)
    if (winners.length > 1 || (await put(first)) !== null || (await put(null)) !== null)
      throw new Error(
        `${name} does not honour If-Match and If-None-Match, so two leaders could overwrite each other: use another store`,
      )
  } finally {
    await store.remove(key)
  }
}
