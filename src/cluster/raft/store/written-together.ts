// Records the offsets of batches that share one write and one fsync, in a small file beside the log.
//
// A scan takes an invalid batch before a valid one for corruption, since each is normally fsynced before the next is
// begun (log-scan.ts). Batches that are written together may be torn anywhere, as long as nothing was written after
// them. The file names them before the write, so that a start can recognize them.
//
// Invariant: the file is durable before the first of those batches is written. It says nothing of later writes.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'

const NAME = 'written-together'
/**
 * The line has both offsets and their CRC. It lies within one sector, so a crash leaves the old line, the new one, or
 * none.
 */
const LINE = /^(\d{16}) (\d{16}) ([0-9a-f]{8})\n$/
const OFFSETS_BYTES = 33

export interface OffsetRange {
  readonly from: number
  readonly to: number
}

export class WrittenTogether {
  readonly #disk: Disk
  readonly #directory: string
  readonly #crc32c: Crc32c
  #file: DiskFile | null = null
  /** The range that the file has now. */
  #range: OffsetRange | null = null

  constructor(disk: Disk, directory: string, crc32c: Crc32c) {
    this.#disk = disk
    this.#directory = directory
    this.#crc32c = crc32c
  }

  /** Reads the range at a start. An unreadable line was not durable, so nothing was written after it. */
  async read(): Promise<OffsetRange | null> {
    const path = join(this.#directory, NAME)
    const line = (await readSpareFile(this.#disk, path)) ?? ''
    const [, from, to, crc] = LINE.exec(line) ?? []
    if (crc === undefined || Number.parseInt(crc, 16) !== this.#crcOf(new TextEncoder().encode(line))) return null
    this.#range = { from: Number(from), to: Number(to) }
    return this.#range
  }

  /** The log calls this before it writes the batches from `from` to `to`. */
  async begin(from: number, to: number, isOne: boolean): Promise<void> {
    // A single batch needs no entry, unless a truncation has brought it into the last recorded range.
    if (isOne && (this.#range === null || this.#range.to <= from)) return
    const range = isOne ? { from, to: from } : { from, to }
    await this.#write(range)
    this.#range = range
  }

  async close(): Promise<void> {
    await this.#file?.close()
    this.#file = null
  }

  async #write({ from, to }: OffsetRange): Promise<void> {
    const offsets = `${String(from).padStart(16, '0')} ${String(to).padStart(16, '0')}`
    const crc = this.#crcOf(new TextEncoder().encode(offsets)).toString(16).padStart(8, '0')
    const line = `${offsets} ${crc}\n`
    if (this.#file !== null) {
      await this.#file.write(new TextEncoder().encode(line), 0)
      await this.#file.sync()
      return
    }
    // Each run begins with a new file, since the old one may be damaged.
    const path = join(this.#directory, NAME)
    await replaceSmallFile(this.#disk, path, line)
    this.#file = await this.#disk.open(path, 'write')
  }

  #crcOf(line: Uint8Array): number {
    return this.#crc32c(line, 0, OFFSETS_BYTES, 0)
  }
}
