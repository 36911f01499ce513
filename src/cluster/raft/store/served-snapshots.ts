// Serves snapshots to followers, piece by piece. A snapshot that is being read stays readable after its deletion, since
// its file is open. Control thread.
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { join } from '../../../base/lib/paths.ts'
import { readAround } from '../../../base/lib/read-around.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { SnapshotId } from '../machine/snapshot-id.ts'
import { snapshotName } from './snapshot.ts'

/** This many files stay open: the current snapshot, and one that a slow follower has not finished. */
const FILES_MAX = 2
/** The control thread copies a piece in one turn of its loop. */
const PIECE_BYTES_MAX = 1 << 20

interface ServedSnapshot {
  readonly name: string
  readonly file: DiskFile
  readonly size: number
}

export interface SnapshotPiece {
  readonly size: number
  readonly bytes: Uint8Array
}

export class ServedSnapshots {
  readonly #disk: Disk
  readonly #directory: string
  /** The open files, the most recently read one last. */
  readonly #open: ServedSnapshot[] = []

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
  }

  /** Returns an error code if there is no such snapshot, or no such position in it. */
  async read(id: SnapshotId, position: number, bytesMax: number): Promise<SnapshotPiece | ErrorCode> {
    const snapshot = await this.#find(snapshotName(id))
    if (snapshot === null) return ErrorCode.SnapshotNotFound
    const { file, size } = snapshot
    if (position < 0 || position >= size) return ErrorCode.PositionOutOfRange
    const bytes = new Uint8Array(Math.min(size - position, Math.max(1, bytesMax), PIECE_BYTES_MAX))
    await readAround(file, bytes, position)
    return { size, bytes }
  }

  async close(): Promise<void> {
    for (const { file } of this.#open.splice(0)) await file.close()
  }

  async #find(name: string): Promise<ServedSnapshot | null> {
    const index = this.#open.findIndex((each) => each.name === name)
    if (index >= 0) {
      const [snapshot] = this.#open.splice(index, 1)
      this.#open.push(snapshot!)
      return snapshot!
    }
    const path = join(this.#directory, name)
    if (!(await this.#disk.exists(path))) return null
    if (this.#open.length === FILES_MAX) await this.#open.shift()!.file.close()
    const file = await this.#disk.open(path, 'read')
    const snapshot = { name, file, size: await file.size() }
    this.#open.push(snapshot)
    return snapshot
  }
}
