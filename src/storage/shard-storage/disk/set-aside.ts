// Keeps the bytes that a repair or a recovery cuts out of a file, for someone who wants to rescue records by hand.
//
// They are plain files in the log directory, which Apache Kafka ignores. storage/upkeep/repair/set-aside-expiry.ts
// removes them.
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { isWithoutRoom } from '../../../base/lib/patient-disk.ts'
import { type Readable, readAround } from '../../../base/lib/read-around.ts'
import type { CorruptRange } from '../../log/segment/segment.ts'

export const SET_ASIDE_PREFIX = 'millrace.damaged-'
/** This is a whole segment of the default size. */
export const SET_ASIDE_BYTES_MAX = 2 ** 30
const PIECE_BYTES = 1 << 20
/** A file's name has at most 255 bytes. */
const ORIGIN_CHARACTERS_MAX = 200

/** The bad ranges of one file, one after the other. */
export class SetAside {
  readonly #disk: Disk
  readonly #name: string
  #file: DiskFile | null = null
  #bytes = 0
  #hasWholeFile = false

  /** `origin` says in the file's name where the bytes are from. */
  constructor(disk: Disk, logDirectory: string, origin: string, wallMs: number) {
    this.#disk = disk
    // A topic's name may be as long as a file's, so the origin loses its beginning if it must.
    this.#name = `${logDirectory}/${SET_ASIDE_PREFIX}${Math.floor(wallMs)}-${origin.slice(-ORIGIN_CHARACTERS_MAX)}`
  }

  /** It is null while nothing is set aside. */
  get path(): string | null {
    return this.#bytes > 0 || this.#hasWholeFile ? this.#name : null
  }

  async add(source: Readable, { from, to }: CorruptRange): Promise<void> {
    const end = Math.min(to, from + SET_ASIDE_BYTES_MAX - this.#bytes)
    const piece = new Uint8Array(Math.max(0, Math.min(PIECE_BYTES, end - from)))
    for (let position = from; position < end; position += piece.length) {
      const read = await readAround(source, piece.subarray(0, end - position), position)
      if (read === 0) return
      this.#file ??= await this.#disk.open(this.#name, 'write')
      await this.#file.write(piece.subarray(0, read), this.#bytes)
      this.#bytes += read
    }
  }

  /** Takes a whole file that cannot be read, or is not the segment's. No bytes may have been added. */
  async takeFile(path: string): Promise<void> {
    await this.#disk.rename(path, this.#name)
    this.#hasWholeFile = true
  }

  /** Resolves when the bytes are durable. */
  async finish(): Promise<void> {
    if (this.#file === null) return
    await this.#file.sync()
    await this.#close()
    await this.#disk.syncDirectory(dirname(this.#name))
  }

  /** The repair was given up, so the segment still has the bytes. */
  async discard(): Promise<void> {
    await this.#close()
    if (!this.#hasWholeFile) await this.#disk.remove(this.#name)
  }

  async #close(): Promise<void> {
    const file = this.#file
    this.#file = null
    await file?.close()
  }
}

/**
 * Sets a range of a file in the log directory aside, and resolves to the path of the copy. Resolves to null if the disk
 * has no room for it, because a start must not fail for that.
 */
export async function setRangeAside(
  disk: Disk,
  logDirectory: string,
  path: string,
  range: CorruptRange,
  wallMs: number,
): Promise<string | null> {
  // The files of a partition that an operator has moved are in another log directory.
  const root = path.startsWith(`${logDirectory}/`) ? logDirectory : dirname(dirname(path))
  const setAside = new SetAside(disk, root, path.slice(root.length + 1).replace('/', '-'), wallMs)
  const file = await disk.open(path, 'read')
  try {
    await setAside.add(file, range)
    await setAside.finish()
    return setAside.path
  } catch (error) {
    await setAside.discard()
    if (isWithoutRoom(error)) return null
    throw error
  } finally {
    await file.close()
  }
}
