// Keeps a second copy of the files that hold the metadata: the log's segments, the snapshots and quorum-state. A node
// cannot do without any byte of them, and they are small. mending.ts repairs a damaged file from its copy.
//
// Invariant: a copy has no bytes that its original has given up, since a start would bring them back. So it is
// truncated and removed first, and written second. A segment's copy is not fsynced for an append, so a power cut may
// leave it short.
import type { Disk, DiskFile, OpenMode } from '../../../../base/lib/env.ts'

export const COPY_SUFFIX = '.copy'
/** The suffixes are those under which a file is written before it gets its name. */
const COPIED = /\/(\d{20}\.log|\d{20}-\d{10}\.checkpoint|quorum-state)(\.part|\.fetched|\.taking|\.tmp)?$/

export function hasCopy(path: string): boolean {
  return COPIED.test(path)
}

/** Only the quorum's files may go through this disk, because a partition's segments have such names too. */
export class CopyingDisk implements Disk {
  readonly #disk: Disk

  constructor(disk: Disk) {
    this.#disk = disk
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    const file = await this.#disk.open(path, mode)
    return mode !== 'read' && hasCopy(path) ? new CopiedFile(this.#disk, file) : file
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#disk.rename(from, to)
    if (!hasCopy(to)) return
    if (await this.#disk.exists(from + COPY_SUFFIX)) await this.#disk.rename(from + COPY_SUFFIX, to + COPY_SUFFIX)
    else await this.#disk.remove(to + COPY_SUFFIX)
  }

  async remove(path: string): Promise<void> {
    if (hasCopy(path)) await this.#disk.remove(path + COPY_SUFFIX)
    await this.#disk.remove(path)
  }

  list(path: string): Promise<string[]> {
    return this.#disk.list(path)
  }

  exists(path: string): Promise<boolean> {
    return this.#disk.exists(path)
  }

  requireWritable(path: string): Promise<void> {
    return this.#disk.requireWritable(path)
  }

  sizeOf(path: string): Promise<number> {
    return this.#disk.sizeOf(path)
  }

  freeBytes(path: string): Promise<number> {
    return this.#disk.freeBytes(path)
  }

  makeDirectory(path: string): Promise<void> {
    return this.#disk.makeDirectory(path)
  }

  syncDirectory(path: string): Promise<void> {
    return this.#disk.syncDirectory(path)
  }
}

class CopiedFile implements DiskFile {
  readonly #disk: Disk
  readonly #file: DiskFile
  /** It is opened by the first change, so that a start which only reads creates no file. */
  #copy: DiskFile | null = null

  constructor(disk: Disk, file: DiskFile) {
    this.#disk = disk
    this.#file = file
  }

  get path(): string {
    return this.#file.path
  }

  get descriptor(): number {
    return this.#file.descriptor
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    await this.#file.write(bytes, position)
    await (await this.#openCopy()).write(bytes, position)
  }

  async sync(): Promise<void> {
    await this.#file.sync()
    if (!this.path.endsWith('.log')) await this.#copy?.sync()
  }

  async truncate(size: number): Promise<void> {
    if ((await this.#disk.sizeOf(this.path + COPY_SUFFIX)) > size) {
      const copy = await this.#openCopy()
      await copy.truncate(size)
      await copy.sync()
    }
    await this.#file.truncate(size)
  }

  size(): Promise<number> {
    return this.#file.size()
  }

  modifiedMs(): Promise<number> {
    return this.#file.modifiedMs()
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#file.read(into, position)
  }

  async close(): Promise<void> {
    await this.#copy?.close()
    await this.#file.close()
  }

  async #openCopy(): Promise<DiskFile> {
    this.#copy ??= await this.#disk.open(this.path + COPY_SUFFIX, 'write')
    return this.#copy
  }
}
