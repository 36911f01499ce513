// Simulates changes on top of a real disk without making them. It shows what a start would do to a data directory, by
// the same code that a start runs.
//
// Readers of this disk see files created, removed and truncated. Written bytes are dropped, since a start never reads
// them back.
import { type Disk, DiskError, type DiskFile, type OpenMode } from './env.ts'
import { dirname } from './paths.ts'

export class DryRunDisk implements Disk {
  /** A user who may only read the directory cannot find out what its owner may write. */
  checksRights = false
  readonly #disk: Disk
  /** The size of each file that was truncated. */
  readonly #truncations = new Map<string, number>()
  readonly #made = new Set<string>()
  readonly #removed = new Set<string>()

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** Forgets all changes so far. */
  reset(): void {
    this.#truncations.clear()
    this.#made.clear()
    this.#removed.clear()
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    if (mode === 'read' && !(await this.exists(path))) throw new DiskError('open', path, 'ENOENT')
    const isThere = !this.#made.has(path) && (await this.exists(path))
    if (!isThere) this.#made.add(path)
    else if (mode !== 'read') await this.requireWritable(path)
    return new DryRunFile(path, isThere ? await this.#disk.open(path, 'read') : null, this.#truncations)
  }

  async list(path: string): Promise<string[]> {
    const names = (await this.#disk.exists(path)) ? await this.#disk.list(path) : []
    const made = [...this.#made].filter((each) => dirname(each) === path).map((each) => each.slice(path.length + 1))
    return [...new Set([...names.filter((name) => !this.#removed.has(`${path}/${name}`)), ...made])].sort()
  }

  async exists(path: string): Promise<boolean> {
    return this.#made.has(path) || (!this.#removed.has(path) && (await this.#disk.exists(path)))
  }

  async sizeOf(path: string): Promise<number> {
    if (this.#made.has(path)) return 0
    return this.#removed.has(path) ? -1 : (this.#truncations.get(path) ?? this.#disk.sizeOf(path))
  }

  async requireWritable(path: string): Promise<void> {
    if (this.checksRights && !this.#made.has(path)) await this.#disk.requireWritable(path)
  }

  freeBytes(path: string): Promise<number> {
    return this.#disk.freeBytes(path)
  }

  async makeDirectory(): Promise<void> {
    // A directory exists by its files.
  }

  async rename(from: string, to: string): Promise<void> {
    await this.remove(from)
    this.#made.add(to)
  }

  async remove(path: string): Promise<void> {
    this.#made.delete(path)
    if (await this.#disk.exists(path)) this.#removed.add(path)
  }

  async syncDirectory(): Promise<void> {
    // Nothing has changed.
  }
}

class DryRunFile implements DiskFile {
  readonly path: string
  /** This is null for a file that exists only in the dry run. */
  readonly #file: DiskFile | null
  readonly #truncations: Map<string, number>

  constructor(path: string, file: DiskFile | null, truncations: Map<string, number>) {
    this.path = path
    this.#file = file
    this.#truncations = truncations
  }

  get descriptor(): number {
    return this.#file?.descriptor ?? -1
  }

  async size(): Promise<number> {
    return this.#truncations.get(this.path) ?? (await this.#file?.size()) ?? 0
  }

  async modifiedMs(): Promise<number> {
    return (await this.#file?.modifiedMs()) ?? 0
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    const left = Math.max(0, (await this.size()) - position)
    return (await this.#file?.read(into.subarray(0, left), position)) ?? 0
  }

  async write(): Promise<void> {
    // The bytes are dropped.
  }

  async sync(): Promise<void> {
    // Nothing was written.
  }

  async truncate(to: number): Promise<void> {
    if (this.#file === null) return
    if (to < (await this.size())) this.#truncations.set(this.path, to)
  }

  async close(): Promise<void> {
    await this.#file?.close()
  }
}
