// A store in a directory, which several nodes may share. A put is fsynced with its name, and a conditional one holds a
// file lock.

import { createHash, randomUUID } from 'node:crypto'
import { dirname } from 'node:path'
import { LIMITS } from '../../../base/config/limits.ts'
import type { DiskFile } from '../../../base/lib/env.ts'
import { mkdir, readdir, stat, statfs } from '../../../base/lib/node-files.ts'
import { realDisk as disk } from '../../../base/lib/real-env.ts'
import type { Native } from '../../../base/native/contract.ts'
import { OBJECT_BYTES_MAX, type Range, type Store, type StoredObject } from './store.ts'

/** These are ext4, XFS, Btrfs, ZFS and tmpfs. A shard must never send from a network file system, which may hang. */
const LOCAL_FILE_SYSTEMS = [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0x01021994]
const LOCK_FILE = '.lock'
const LOCK_RETRY_MS = 5
const LOCK_TRIES_MAX = 2000

export class DirectoryStore implements Store {
  readonly #root: string
  readonly #lockFile: Native['lockFile']
  readonly #logDirs: readonly string[]
  #sharesDisk: boolean | undefined
  #isLocal: boolean | undefined

  constructor(root: string, lockFile: Native['lockFile'], logDirs: readonly string[] = []) {
    this.#logDirs = logDirs
    this.#root = root
    this.#lockFile = lockFile
  }

  async put(key: string, bytes: Uint8Array, expected?: string | null): Promise<string | null> {
    const path = `${this.#root}/${key}`
    await this.#makeFolder(dirname(key))
    const pieceBytes = await this.#pieceBytes()
    // The name begins as the object's does, so a sweep removes what a crash leaves.
    if (expected === undefined) return replace(path, `${path}.${randomUUID()}`, bytes, pieceBytes).then(() => '')
    const lock = await disk.open(`${dirname(path)}/${LOCK_FILE}`, 'write')
    try {
      await this.#lock(lock.descriptor)
      if (expected !== ((await this.get(key))?.etag ?? null)) return null
      await replace(path, `${dirname(path)}/.next`, bytes, pieceBytes)
      return etagOf(bytes)
    } finally {
      await lock.close()
    }
  }

  async get(key: string, range?: Range): Promise<StoredObject | null> {
    const file = await disk.open(`${this.#root}/${key}`, 'read').catch((error) => this.#ifMissing(error, null))
    if (file === null) return null
    try {
      const length = range?.length ?? (await file.size())
      if (length > OBJECT_BYTES_MAX) throw new Error(`${file.path} has more than ${OBJECT_BYTES_MAX} bytes`)
      const buffer = Buffer.allocUnsafeSlow(length)
      const bytes = buffer.subarray(0, await file.read(buffer, range?.position ?? 0))
      // A reader may evict by a manifest whose writer was killed before it had fsynced the name.
      if (key.endsWith('/manifest')) await disk.syncDirectory(dirname(file.path))
      return { bytes, etag: range === undefined ? etagOf(bytes) : '' }
    } finally {
      await file.close()
    }
  }

  async openLocal(key: string): Promise<DiskFile | null> {
    const path = `${this.#root}/${key}`
    this.#isLocal ??= LOCAL_FILE_SYSTEMS.includes((await statfs(this.#root)).type)
    return this.#isLocal ? disk.open(path, 'read').catch((error) => this.#ifMissing(error, null)) : null
  }

  async list(folder: string): Promise<string[]> {
    const entries = await readdir(`${this.#root}/${folder}`, { withFileTypes: true }).catch((error) =>
      this.#ifMissing(error, []),
    )
    return entries.flatMap((entry) =>
      entry.isDirectory() ? `${entry.name}/` : entry.name.startsWith('.') ? [] : entry.name,
    )
  }

  remove(key: string): Promise<void> {
    return disk.remove(`${this.#root}/${key}`)
  }

  close(): void {}

  /** On a log directory's disk, one fsync of a whole object would hold up acknowledgements. */
  async #pieceBytes(): Promise<number> {
    if (this.#sharesDisk === undefined) {
      const { dev } = await stat(this.#root)
      const logDirs = await Promise.all(this.#logDirs.map((path) => stat(path).catch(() => null)))
      this.#sharesDisk = logDirs.some((each) => each?.dev === dev)
    }
    return this.#sharesDisk ? LIMITS.backgroundPieceBytes : Number.POSITIVE_INFINITY
  }

  async #ifMissing<Value>(error: NodeJS.ErrnoException, value: Value): Promise<Value> {
    if (error.code !== 'ENOENT') throw error
    await this.#makeFolder('.')
    return value
  }

  /** The root is never created, because it may be a mount that is missing. */
  async #makeFolder(folder: string): Promise<void> {
    if (folder === '.') {
      if (!(await disk.exists(this.#root))) throw new Error(`the directory ${this.#root} does not exist`)
      return
    }
    await this.#makeFolder(dirname(folder))
    await mkdir(`${this.#root}/${folder}`).catch((error) => {
      if (error.code !== 'EEXIST') throw error
    })
    await disk.syncDirectory(`${this.#root}/${dirname(folder)}`)
  }

  async #lock(descriptor: number): Promise<void> {
    for (let tries = 1; ; tries++) {
      try {
        return this.#lockFile(descriptor)
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || tries === LOCK_TRIES_MAX) throw error
        await new Promise((resolve) => setTimeout(resolve, LOCK_RETRY_MS))
      }
    }
  }
}

async function replace(path: string, temporary: string, bytes: Uint8Array, pieceBytes: number): Promise<void> {
  const file = await disk.open(temporary, 'write')
  try {
    await file.truncate(0)
    for (let at = 0; at === 0 || at < bytes.length; at += pieceBytes) {
      await file.write(bytes.subarray(at, at + pieceBytes), at)
      await file.sync()
    }
  } catch (error) {
    await disk.remove(temporary)
    throw error
  } finally {
    await file.close()
  }
  await disk.rename(temporary, path)
  await disk.syncDirectory(dirname(path))
}

function etagOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}
