// Receives the leader's snapshot, and replaces this node's log with it (KIP-630). Control thread.
//
//   <name>.fetched   the pieces that have been fetched
//   <name>.taking    it is complete, and the log is being deleted: this cannot be undone
//   <name>           it is an ordinary snapshot, and the log continues at its end
//
// A start finishes what a crash has interrupted.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { join } from '../../../base/lib/paths.ts'
import type { MetadataSnapshot } from '../../metadata/snapshot-difference.ts'
import type { SnapshotId } from '../machine/snapshot-id.ts'
import type { MetadataLog } from './metadata-log.ts'
import type { MetadataDecoder } from './record-codec.ts'
import { loadSnapshot, removeSnapshotsBefore, snapshotName } from './snapshot.ts'

const FETCHED = '.fetched'
export const TAKING = '.taking'

export class FetchedSnapshot {
  readonly #disk: Disk
  readonly #directory: string
  #file: DiskFile | null = null

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
  }

  async begin(id: SnapshotId): Promise<void> {
    await this.close()
    this.#file = await this.#disk.open(join(this.#directory, snapshotName(id) + FETCHED), 'write')
    await this.#file.truncate(0)
  }

  async write(position: number, bytes: Uint8Array): Promise<void> {
    await this.#file?.write(bytes, position)
  }

  /** Throws before anything is changed if the snapshot is incomplete. */
  async load(id: SnapshotId, crc32c: Crc32c, decoder: MetadataDecoder): Promise<MetadataSnapshot> {
    await this.#file?.sync()
    await this.close()
    return loadSnapshot(this.#disk, join(this.#directory, snapshotName(id) + FETCHED), id, crc32c, decoder)
  }

  /** Replaces the log with the snapshot. */
  async take(id: SnapshotId, log: MetadataLog): Promise<void> {
    const path = join(this.#directory, snapshotName(id))
    await this.#disk.rename(path + FETCHED, path + TAKING)
    await this.#disk.syncDirectory(this.#directory)
    await log.truncateFullyAt(id.endOffset, id.epoch)
    await this.#disk.rename(path + TAKING, path)
    await this.#disk.syncDirectory(this.#directory)
    await removeSnapshotsBefore(this.#disk, this.#directory, id.endOffset)
  }

  async close(): Promise<void> {
    await this.#file?.close()
    this.#file = null
  }
}

/** A start calls this before it reads anything. */
export async function finishTaking(disk: Disk, directory: string): Promise<void> {
  if (!(await disk.exists(directory))) return
  const names = await disk.list(directory)
  const taking = names.find((name) => name.endsWith(TAKING))
  if (taking !== undefined) {
    for (const name of names) if (name.endsWith('.log')) await disk.remove(join(directory, name))
    await disk.syncDirectory(directory)
    await disk.rename(join(directory, taking), join(directory, taking.slice(0, -TAKING.length)))
    await disk.syncDirectory(directory)
  }
  for (const name of names) if (name.endsWith(FETCHED)) await disk.remove(join(directory, name))
}
