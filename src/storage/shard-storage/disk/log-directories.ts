// Creates a partition's directory when there is something to store, and renames and removes it when the partition is
// deleted. A topic that is recreated under the same name waits until the old directory is gone. So does one whose name
// differs only in letter case, since the file system may ignore that.
//
// Owner: the shard.

import { assert } from '../../../base/lib/assert.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { replaceSmallFile } from '../../../base/lib/files.ts'
import { withoutCase } from '../../../base/lib/letter-case.ts'
import { dirname } from '../../../base/lib/paths.ts'
import type { LogIdentity } from '../../log/identity.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { changeSpareFile } from '../../log/segment/spare-file.ts'
import {
  isOtherTopicId,
  METADATA_FILE,
  metadataFileOf,
  removeDirectory,
  setAside,
  topicIdIn,
} from './renamed-directories.ts'
import type { Displaced } from './shard-directory.ts'

/**
 * Sets the directory aside if it belongs to another topic of the same name, which metadata may not know. Returns
 * whether it did. If the partition is known to have records there, the other id can only be damage, and the directory
 * stays.
 */
export async function clearOtherTopic(
  disk: Disk,
  { directory, topicId }: Pick<LogIdentity, 'directory' | 'topicId'>,
  hasRecords = () => false,
): Promise<boolean> {
  const written = await topicIdIn(disk, directory)
  if (written === null || !isOtherTopicId(written, topicId) || hasRecords()) return false
  await setAside(disk, directory, written)
  return true
}

function hasOtherRecordsThanInherited({
  isClosed,
  localStartOffset,
  drainedOffset,
  leaderEpochs,
}: PartitionLog): boolean {
  return !isClosed && drainedOffset > localStartOffset && drainedOffset !== leaderEpochs.inheritedEndOffset
}

/** A partition's use of its path, from `ensure` or `leave` on. */
interface Tenant {
  topicId: string
  /** Resolves when the directory exists durably. */
  made: Promise<void> | null
  /** Set when the partition is deleted. Resolves when the name is free. */
  left: Promise<void> | null
  clear: () => void
  /** The partition that had the path before, and may not have left it yet. */
  before: Tenant | null
  /** Another partition that was leaving the path, in any letter case, when this one came. */
  twin: Tenant | null
}

export class LogDirectories {
  readonly #disk: Disk
  readonly #root: string
  readonly #hasSegmentBytes: (identity: LogIdentity) => boolean
  /** The latest tenant of each path. */
  readonly #tenants = new Map<string, Tenant>()
  /** The latest tenant that is leaving each path, by the path without case. */
  readonly #leaving = new Map<string, Tenant>()
  readonly #displaced = new Map<string, Displaced>()

  /** `hasSegmentBytes` tells whether the partition has written to its directory already. It may be slow. */
  constructor(disk: Disk, root: string, hasSegmentBytes: (identity: LogIdentity) => boolean = () => false) {
    this.#disk = disk
    this.#root = root
    this.#hasSegmentBytes = hasSegmentBytes
  }

  pathOf(topic: string, partition: number, topicId: string): string {
    const found = this.#displaced.size === 0 ? undefined : this.#displaced.get(`${topicId} ${partition}`)
    return found?.path ?? `${this.#root}/${topic}-${partition}`
  }

  /** The partitions whose files are in another log directory. There are none once a start hands them over. */
  get displaced(): Iterable<Displaced> {
    return this.#displaced.values()
  }

  /** Call it before recovery. */
  addDisplaced(found: Displaced): void {
    this.#displaced.set(`${found.topicId} ${found.partition}`, found)
  }

  forgetDisplaced(): void {
    this.#displaced.clear()
  }

  ensure(identity: LogIdentity): Promise<void> {
    const tenant = this.#tenantOf(identity)
    tenant.made ??= this.#make(identity, tenant)
    return tenant.made
  }

  /**
   * Writes Kafka's `leader-epoch-checkpoint`, if the epochs have changed and this run uses the directory. A partition
   * that was only elected since the start keeps its file, so that a restart costs no write for each idle partition.
   */
  async storeLeaderEpochs(log: PartitionLog): Promise<void> {
    const { identity, leaderEpochs } = log
    if (leaderEpochs.storedCount === leaderEpochs.count) return
    // A log that goes on in the segment of an earlier run has had no other reason to ask for its directory.
    if (!this.#tenants.has(identity.directory) && hasOtherRecordsThanInherited(log)) await this.ensure(identity)
    const tenant = this.#tenants.get(identity.directory)
    if (tenant?.topicId !== identity.topicId || tenant.made === null || tenant.left !== null) return
    // Left to the next checkpoint. The previous tenant may be waiting for this checkpoint, so waiting for it would
    // deadlock.
    if (tenant.before !== null || tenant.twin !== null) return
    const path = `${identity.directory}/leader-epoch-checkpoint`
    // Chained here, so that a deletion waits for the write.
    tenant.made = tenant.made.then(() => {
      // A truncation during the write resets the count, so that the next checkpoint stores the epochs again.
      leaderEpochs.storedCount = leaderEpochs.count
      return replaceSmallFile(this.#disk, path, leaderEpochs.encode())
    })
    await tenant.made
  }

  /** Forgets a partition that has moved to another shard. */
  forget({ directory, topicId }: LogIdentity): void {
    if (this.#tenants.get(directory)?.topicId === topicId) this.#tenants.delete(directory)
  }

  /** Marks the partition as deleted. From now on the next partition at this path waits for `remove`. */
  leave(identity: LogIdentity): void {
    const tenant = this.#tenantOf(identity)
    tenant.left = new Promise((resolve) => {
      tenant.clear = resolve
    })
    this.#leaving.set(withoutCase(identity.directory), tenant)
  }

  /** Call it after `leave`, once nothing uses the files any more. With `keptPath` the directory is only renamed. */
  async remove(identity: LogIdentity, keptPath: string | null = null): Promise<void> {
    const { directory, topicId } = identity
    const tenant = this.#find(identity)
    await tenant.made
    await tenant.before?.left
    if (tenant.twin !== null) await tenant.twin.left
    if (await this.#disk.exists(directory)) {
      if (keptPath === null) await removeDirectory(this.#disk, directory, topicId, tenant.clear)
      else await this.#disk.rename(directory, keptPath)
    }
    tenant.clear()
    if (this.#tenants.get(directory) === tenant) this.#tenants.delete(directory)
    if (this.#leaving.get(withoutCase(directory)) === tenant) this.#leaving.delete(withoutCase(directory))
  }

  #tenantOf({ directory, topicId }: LogIdentity): Tenant {
    const latest = this.#tenants.get(directory) ?? null
    if (latest?.topicId === topicId) return latest
    const leaving = this.#leaving.get(withoutCase(directory)) ?? null
    const twin = leaving === latest ? null : leaving
    const tenant: Tenant = { topicId, made: null, left: null, clear: () => undefined, before: latest, twin }
    this.#tenants.set(directory, tenant)
    return tenant
  }

  #find({ directory, topicId }: LogIdentity): Tenant {
    let tenant = this.#tenants.get(directory) ?? null
    while (tenant !== null && tenant.topicId !== topicId) tenant = tenant.before
    assert(tenant !== null, 'a directory is left before it is removed')
    return tenant
  }

  async #make(identity: LogIdentity, tenant: Tenant): Promise<void> {
    const { directory, topicId } = identity
    const earlier = [tenant.before, tenant.twin].filter((each) => each !== null)
    for (const { left } of earlier) await left
    const hasCleared = await clearOtherTopic(this.#disk, identity, () => this.#hasSegmentBytes(identity))
    // Otherwise a crash could leave the new files under the name of the old directory.
    if (hasCleared || earlier.length > 0) await this.#disk.syncDirectory(dirname(directory))
    tenant.before = null
    tenant.twin = null
    await this.#disk.makeDirectory(directory)
    const content = metadataFileOf(topicId)
    const write = (file: DiskFile) => file.write(content, 0).then(() => file.sync())
    await changeSpareFile(this.#disk, `${directory}/${METADATA_FILE}`, write, () => content)
    await this.#disk.syncDirectory(directory)
    await this.#disk.syncDirectory(dirname(directory))
  }
}
