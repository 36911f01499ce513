// Makes the directory of a partition when there is something to store, and renames and removes it when the partition is deleted. A topic
// that is made again under the same name waits until the old directory is out of the way.
//
// Owner: the shard.

import { assert } from '../../lib/assert.ts'
import type { Disk } from '../../lib/env.ts'
import { replaceSmallFile } from '../../lib/files.ts'
import type { LogIdentity } from '../../log/identity.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { METADATA_FILE, removeDirectory, setAside, topicIdIn } from './renamed-directories.ts'

const encoder = new TextEncoder()

/** Sets the directory aside if it is of another topic of that name, which metadata may not know. True if it was. */
export async function clearOtherTopic(
  disk: Disk,
  { directory, topicId }: Pick<LogIdentity, 'directory' | 'topicId'>,
): Promise<boolean> {
  const written = await topicIdIn(disk, directory)
  if (written === null || written === topicId) return false
  await setAside(disk, directory, written)
  return true
}

/** A partition's time at its path, from `ensure` or `leave` on. */
interface Tenant {
  topicId: string
  /** Resolves when the directory is there, durable. */
  made: Promise<void> | null
  /** Once it is deleted: resolves when the name is free. */
  left: Promise<void> | null
  clear: () => void
  /** The partition that had the path before, and may not have left it yet. */
  before: Tenant | null
}

export class LogDirectories {
  readonly #disk: Disk
  readonly #root: string
  /** The latest by path. */
  readonly #tenants = new Map<string, Tenant>()

  constructor(disk: Disk, root: string) {
    this.#disk = disk
    this.#root = root
  }

  pathOf(topic: string, partition: number): string {
    return `${this.#root}/${topic}-${partition}`
  }

  ensure(identity: LogIdentity): Promise<void> {
    const tenant = this.#tenantOf(identity)
    tenant.made ??= this.#make(identity, tenant)
    return tenant.made
  }

  /** Kafka's `leader-epoch-checkpoint`, if there is news and the directory is there, or about to be. */
  async storeLeaderEpochs({ identity, leaderEpochs }: PartitionLog): Promise<void> {
    const tenant = this.#tenants.get(identity.directory)
    if (leaderEpochs.storedCount === leaderEpochs.count || tenant?.topicId !== identity.topicId) return
    if (tenant.made === null || tenant.left !== null) return
    // The next checkpoint does it. This one must not wait for the partition that still has the path, which may wait for it.
    if (tenant.before !== null) return
    const path = `${identity.directory}/leader-epoch-checkpoint`
    // A deletion waits for it.
    tenant.made = tenant.made.then(() => {
      // A truncation during the write resets the count, so that the next checkpoint stores the epochs again.
      leaderEpochs.storedCount = leaderEpochs.count
      return replaceSmallFile(this.#disk, path, leaderEpochs.encode())
    })
    await tenant.made
  }

  /** The partition is another shard's, and its directory too. */
  forget({ directory, topicId }: LogIdentity): void {
    if (this.#tenants.get(directory)?.topicId === topicId) this.#tenants.delete(directory)
  }

  /** The partition is deleted: from now on the next one at this path waits for `remove`. */
  leave(identity: LogIdentity): void {
    const tenant = this.#tenantOf(identity)
    tenant.left = new Promise((resolve) => {
      tenant.clear = resolve
    })
  }

  /** After `leave`, once nothing uses the files any more. */
  async remove(identity: LogIdentity): Promise<void> {
    const { directory, topicId } = identity
    const tenant = this.#find(identity)
    await tenant.made
    await tenant.before?.left
    if (await this.#disk.exists(directory)) await removeDirectory(this.#disk, directory, topicId, tenant.clear)
    tenant.clear()
    if (this.#tenants.get(directory) === tenant) this.#tenants.delete(directory)
  }

  #tenantOf({ directory, topicId }: LogIdentity): Tenant {
    const latest = this.#tenants.get(directory) ?? null
    if (latest?.topicId === topicId) return latest
    const tenant: Tenant = { topicId, made: null, left: null, clear: () => undefined, before: latest }
    this.#tenants.set(directory, tenant)
    return tenant
  }

  #find({ directory, topicId }: LogIdentity): Tenant {
    let tenant = this.#tenants.get(directory) ?? null
    while (tenant !== null && tenant.topicId !== topicId) tenant = tenant.before
    assert(tenant !== null, 'a directory is left before it is removed')
    return tenant
  }

  async #make({ directory, topicId }: LogIdentity, tenant: Tenant): Promise<void> {
    if (tenant.before !== null) {
      await tenant.before.left
    }
    const hasCleared = await clearOtherTopic(this.#disk, { directory, topicId })
    // Else a crash could leave what is written here under the name of the directory that was there.
    if (hasCleared || tenant.before !== null) await this.#disk.syncDirectory(this.#root)
    tenant.before = null
    await this.#disk.makeDirectory(directory)
    const file = await this.#disk.open(`${directory}/${METADATA_FILE}`, 'write')
    try {
      await file.write(encoder.encode(`version: 0\ntopic_id: ${topicId}`), 0)
      await file.sync()
    } finally {
      await file.close()
    }
    await this.#disk.syncDirectory(directory)
    await this.#disk.syncDirectory(this.#root)
  }
}
