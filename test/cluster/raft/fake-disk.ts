// A disk that forgets what was not synced. Files have a live and a durable plane (fake-inode.ts), and so have
// directories:
// at a power cut only the first few of the changes of names survive that no sync of their directory has covered, as a
// file system with a journal has it. It objects to two writers of one file (fake-writers.ts).
import { type Disk, DiskError, type DiskFile, type Env, type OpenMode } from '../../../src/base/lib/env.ts'
import { seededRandom } from '../../kit/random.ts'
import { Inode } from './fake-inode.ts'
import { WriteConflict } from './fake-writers.ts'

export class PowerCut extends Error {
  override name = 'PowerCut'
}

/** Runs until the power is cut; true if it came to the end before. */
export async function untilCut(action: () => Promise<unknown>): Promise<boolean> {
  try {
    await action()
    return true
  } catch (error) {
    if (!(error instanceof PowerCut) && !String((error as Error).cause).includes('PowerCut')) throw error
    return false
  }
}

type Names = Map<string, Inode | Folder>

class Folder {
  readonly live: Names = new Map()
  readonly durable: Names = new Map()
}

/** A change of one name, to another file or to none. A rename is two changes that apply together. */
interface NameChange {
  readonly folder: Folder
  readonly name: string
  readonly to: Inode | Folder | null
}

export type DiskOperation = 'open' | 'write' | 'fdatasync' | 'fsync' | 'truncate' | 'rename' | 'remove'

export class FakeDisk implements Disk {
  /** A test has changed or removed a file behind the program's back. */
  wasTamperedWith = false
  #root = new Folder()
  /** Changes of names that are not durable yet, in order. */
  #pending: NameChange[][] = []
  /** Operations until the power is cut. */
  operationsLeft = Number.POSITIVE_INFINITY
  operations = 0
  syncs = 0
  /** The modification time, which is the same for all files. */
  modifiedMs = 0
  /** The free space that the disk reports. It takes every write all the same. */
  bytesFree = Number.POSITIVE_INFINITY
  /** Something has found no room, or failed otherwise. */
  hasBeenFull = false
  hasFailed = false
  /** When set, syncs wait for it. */
  gate: Promise<void> | null = null
  /** When set, a file that is opened for writing is handed over only after its promise: other tasks go on meanwhile. */
  slowOpen: ((path: string) => Promise<void>) | null = null
  /**
   * The first one, of this disk or of those that it was copied from. It is thrown too, but its task may take it for an
   * error that it can live with.
   */
  conflict: WriteConflict | null = null
  /** Says with which error an operation fails, if it does. */
  fault: ((operation: DiskOperation, path: string) => string | null) | null = null
  /** Says whether a read of this range of a file fails. */
  isUnreadable: ((path: string, from: number, to: number) => boolean) | null = null
  /** Says with which error a path cannot be used in that way, as after a change of its owner. */
  denial: ((path: string, use: 'read' | 'write') => string | null) | null = null
  /** Called before each operation: the power could go now. */
  watch: ((operation: DiskOperation | 'read', path: string) => void) | null = null
  /** By descriptor, for a fake disk queue. */
  readonly files: FakeFile[] = []

  /** Every operation begins with it. Throws PowerCut. */
  begin(operation: DiskOperation | 'read', path: string): void {
    if (this.operationsLeft-- <= 0) throw new PowerCut('the power is off')
    this.operations++
    this.watch?.(operation, path)
    const code = operation === 'read' ? null : (this.fault?.(operation, path) ?? null)
    if (code === null) return
    if (code === 'ENOSPC') this.hasBeenFull = true
    else this.hasFailed = true
    throw new DiskError(operation, path, code)
  }

  /** Throws unless the operation is the only one that changes its file. */
  requireAlone(isAlone: boolean, operation: DiskOperation, path: string): void {
    if (isAlone) return
    this.conflict ??= new WriteConflict(`${operation} ${path}: another task is writing this file`)
    throw this.conflict
  }

  /** The operations of `look` do not count towards the power cut. */
  aside(look: () => void): void {
    const left = this.operationsLeft
    this.operationsLeft = Number.POSITIVE_INFINITY
    look()
    this.operationsLeft = left
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    this.begin(mode === 'read' ? 'read' : 'open', path)
    this.#requireAllowed(path, mode === 'read' ? 'read' : 'write')
    let inode = this.#find(path)
    if (inode instanceof Folder) throw new DiskError('open', path, 'EISDIR')
    if (mode === 'new' && inode !== undefined) throw new DiskError('open', path, 'EEXIST')
    if (inode === undefined) {
      if (mode === 'read') throw new DiskError('open', path, 'ENOENT')
      inode = new Inode()
      this.#change([this.#at(path, inode)])
    }
    const file = new FakeFile(this, path, inode, this.files.length)
    this.files.push(file)
    if (mode === 'read') return file
    this.requireAlone(inode.writers.isFree(path), 'open', path)
    inode.writers.open(file)
    if (this.slowOpen !== null) await this.slowOpen(path)
    return file
  }

  async list(path: string): Promise<string[]> {
    this.begin('read', path)
    const folder = this.#find(path)
    return folder instanceof Folder ? [...folder.live.keys()].sort() : []
  }

  async exists(path: string): Promise<boolean> {
    this.begin('read', path)
    return this.#find(path) !== undefined
  }

  async sizeOf(path: string): Promise<number> {
    this.begin('read', path)
    const node = this.#find(path)
    if (node === undefined) return -1
    return node instanceof Folder ? 0 : node.live.length
  }

  async requireWritable(path: string): Promise<void> {
    this.#requireAllowed(path, 'write')
    if (this.#find(path) === undefined) throw new DiskError('open', path, 'ENOENT')
  }

  #requireAllowed(path: string, use: 'read' | 'write'): void {
    const code = this.denial?.(path, use) ?? null
    if (code !== null) throw new DiskError('open', path, code)
  }

  async freeBytes(): Promise<number> {
    return this.bytesFree
  }

  async makeDirectory(path: string): Promise<void> {
    this.begin('open', path)
    if (this.#find(path) === undefined) this.#change([this.#at(path, new Folder())])
  }

  async rename(from: string, to: string): Promise<void> {
    this.begin('rename', from)
    const node = this.#find(from)
    if (node === undefined) throw new DiskError('rename', from, 'ENOENT')
    this.#requireUnwritten('rename', from, node)
    this.#requireUnwritten('rename', to, this.#find(to))
    this.#change([this.#at(from, null), this.#at(to, node)])
  }

  async remove(path: string): Promise<void> {
    this.begin('remove', path)
    this.#requireUnwritten('remove', path, this.#find(path))
    this.#remove(path)
  }

  async syncDirectory(path: string): Promise<void> {
    this.begin('fsync', path)
    const folder = this.#find(path)
    this.#pending = this.#pending.filter((changes) => {
      if (!changes.some((change) => change.folder === folder)) return true
      for (const change of changes) apply(change, change.folder.durable)
      return false
    })
  }

  /** Returns the disk as it is when the power comes back. This disk continues unchanged. */
  afterPowerCut(random: () => number): FakeDisk {
    const kept = new Map<Folder, NameChange[]>()
    const count = random() % (this.#pending.length + 1)
    for (const change of this.#pending.slice(0, count).flat()) {
      const changes = kept.get(change.folder)
      if (changes === undefined) kept.set(change.folder, [change])
      else changes.push(change)
    }
    const survivor = (folder: Folder): Folder => {
      const next = new Folder()
      const names = new Map(folder.durable)
      for (const change of kept.get(folder) ?? []) apply(change, names)
      for (const [name, node] of names) {
        const copy = node instanceof Folder ? survivor(node) : node.survivor(random)
        next.live.set(name, copy)
        next.durable.set(name, copy)
      }
      return next
    }
    const next = new FakeDisk()
    next.conflict = this.conflict
    next.modifiedMs = this.modifiedMs
    next.#root = survivor(this.#root)
    return next
  }

  /** Returns the disk as it is after the process dies: all of it, synced or not. This disk continues too. */
  afterProcessKill(): FakeDisk {
    const copies = new Map<Inode | Folder, Inode | Folder>()
    const copyOf = <Node extends Inode | Folder>(node: Node): Node => {
      const known = copies.get(node)
      if (known !== undefined) return known as Node
      const copy = node instanceof Folder ? new Folder() : node.copy()
      copies.set(node, copy)
      if (node instanceof Folder && copy instanceof Folder) {
        for (const [name, each] of node.live) copy.live.set(name, copyOf(each))
        for (const [name, each] of node.durable) copy.durable.set(name, copyOf(each))
      }
      return copy as Node
    }
    const next = new FakeDisk()
    next.conflict = this.conflict
    next.modifiedMs = this.modifiedMs
    next.#root = copyOf(this.#root)
    next.#pending = this.#pending.map((changes) =>
      changes.map(({ folder, name, to }) => ({ folder: copyOf(folder), name, to: to === null ? null : copyOf(to) })),
    )
    return next
  }

  /** As `Native.evictFile`. */
  readonly evictFile = (descriptor: number): void => this.files[descriptor]!.evict()

  /** Files by path. */
  get names(): ReadonlyMap<string, Inode> {
    return filesIn(this.#root, 'live')
  }

  /** Files that would be found by their path after a power cut, whatever is left of them. */
  get durableNames(): ReadonlyMap<string, Inode> {
    return filesIn(this.#root, 'durable')
  }

  hasFile(path: string): boolean {
    return this.#find(path) instanceof Inode
  }

  bytesOf(path: string): Uint8Array {
    return this.#inode(path).live
  }

  /** Durable at once. */
  setBytes(path: string, bytes: Uint8Array): void {
    this.wasTamperedWith = true
    const inode = this.#inode(path)
    inode.live = bytes.slice()
    inode.durable = inode.live
  }

  /** Durable at once. */
  drop(path: string): void {
    this.wasTamperedWith = true
    const { folder, name } = this.#at(path, null)
    folder.live.delete(name)
    folder.durable.delete(name)
  }

  /** Every name is durable. */
  syncNames(): void {
    for (const change of this.#pending.splice(0).flat()) apply(change, change.folder.durable)
  }

  #requireUnwritten(operation: DiskOperation, path: string, node: Inode | Folder | undefined): void {
    if (node instanceof Inode) this.requireAlone(node.writers.isFree(path), operation, path)
    else for (const [name, each] of node?.live ?? []) this.#requireUnwritten(operation, `${path}/${name}`, each)
  }

  #inode(path: string): Inode {
    const inode = this.#find(path)
    if (!(inode instanceof Inode)) throw new Error(`${path} is no file`)
    return inode
  }

  #find(path: string): Inode | Folder | undefined {
    let node: Inode | Folder | undefined = this.#root
    for (const name of namesOf(path)) {
      if (!(node instanceof Folder)) return undefined
      node = node.live.get(name)
    }
    return node
  }

  /** A parent that nobody made was always there. */
  #at(path: string, to: Inode | Folder | null): NameChange {
    const names = namesOf(path)
    const name = names.at(-1)!
    let folder = this.#root
    for (const each of names.slice(0, -1)) {
      let next = folder.live.get(each)
      if (!(next instanceof Folder)) {
        next = new Folder()
        folder.live.set(each, next)
        folder.durable.set(each, next)
      }
      folder = next
    }
    return { folder, name, to }
  }

  #change(changes: NameChange[]): void {
    for (const change of changes) apply(change, change.folder.live)
    this.#pending.push(changes)
  }

  #remove(path: string): void {
    const node = this.#find(path)
    if (node === undefined) return
    if (node instanceof Folder) for (const name of [...node.live.keys()]) this.#remove(`${path}/${name}`)
    this.#change([this.#at(path, null)])
  }
}

/** Kept, for tests ask for the same paths by the million. */
const splitPaths = new Map<string, readonly string[]>()
const SPLIT_PATHS_MAX = 10_000

function namesOf(path: string): readonly string[] {
  const known = splitPaths.get(path)
  if (known !== undefined) return known
  if (splitPaths.size === SPLIT_PATHS_MAX) splitPaths.clear()
  const names = path.split('/')
  splitPaths.set(path, names)
  return names
}

function apply({ name, to }: NameChange, names: Names): void {
  if (to === null) names.delete(name)
  else names.set(name, to)
}

function filesIn(root: Folder, plane: 'live' | 'durable'): ReadonlyMap<string, Inode> {
  const files = new Map<string, Inode>()
  const add = (folder: Folder, prefix: string): void => {
    for (const [name, node] of folder[plane]) {
      if (node instanceof Folder) add(node, `${prefix}${name}/`)
      else files.set(`${prefix}${name}`, node)
    }
  }
  add(root, '')
  return files
}

export class FakeFile implements DiskFile {
  readonly descriptor: number
  readonly path: string
  private readonly disk: FakeDisk
  private readonly inode: Inode
  isClosed = false

  constructor(disk: FakeDisk, path: string, inode: Inode, descriptor: number) {
    this.disk = disk
    this.path = path
    this.inode = inode
    this.descriptor = descriptor
  }

  async size(): Promise<number> {
    this.disk.begin('read', this.path)
    return this.inode.live.length
  }

  async modifiedMs(): Promise<number> {
    this.disk.begin('read', this.path)
    return this.disk.modifiedMs
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    this.disk.begin('read', this.path)
    if (this.disk.isUnreadable?.(this.path, position, position + into.length))
      throw new DiskError('read', this.path, 'EIO')
    const part = this.inode.live.subarray(position, position + into.length)
    into.set(part)
    return part.length
  }

  /** Whether the last truncation has cut off the byte before this position. */
  wasCutBefore(position: number): boolean {
    return position <= this.inode.lengthBeforeCut
  }

  /** As the kernel sends a part of it. */
  readNow(position: number, length: number): Uint8Array {
    return this.inode.live.subarray(position, position + length)
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    this.writeNow(bytes, position)
  }

  /** As a disk queue's thread does it. */
  writeNow(bytes: Uint8Array, position: number): void {
    try {
      this.disk.begin('write', this.path)
    } catch (error) {
      // There was room for some of it.
      const isFull = error instanceof DiskError && error.code === 'ENOSPC'
      if (isFull) this.inode.write(bytes.subarray(0, bytes.length >> 1), position)
      throw error
    }
    this.disk.requireAlone(this.inode.writers.write(this), 'write', this.path)
    this.inode.write(bytes, position)
  }

  async sync(): Promise<void> {
    await this.disk.gate
    this.syncNow()
  }

  syncNow(): void {
    try {
      this.disk.begin('fdatasync', this.path)
    } catch (error) {
      if (error instanceof DiskError) this.inode.failSync()
      throw error
    }
    this.disk.syncs++
    this.inode.sync()
  }

  evict(): void {
    this.inode.evict()
  }

  async truncate(size: number): Promise<void> {
    this.disk.begin('truncate', this.path)
    this.disk.requireAlone(this.inode.writers.write(this), 'truncate', this.path)
    this.inode.truncate(size)
  }

  async close(): Promise<void> {
    this.isClosed = true
    this.inode.writers.close(this)
  }
}

/** A world with this disk, a still clock, and chance from a seed. */
export function fakeEnv(disk: Disk, seed: number): Env {
  const random = seededRandom(seed)
  return {
    clock: {
      nowMs: () => 0,
      wallMs: () => 1_700_000_000_000,
      sleep: () => new Promise((resolve) => setImmediate(resolve)),
    },
    random: { uint32: random, bytes: (count) => Uint8Array.from({ length: count }, () => random()) },
    disk,
  }
}
