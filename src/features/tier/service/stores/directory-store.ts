// Implements `Store` in a directory, for a `millrace.tier.url` that begins with `file://`. Each object is a file, and
// its key is the path below the root. Several nodes may share the directory.
//
// Owner: the thread that opened it, which is the tier thread or a `millrace tier` command.
//
// Invariants:
// - A put writes a temporary file, fsyncs it, renames it and fsyncs the directory. So a reader never sees half an
//   object, and an object is durable when its put resolves. Replicas delete their segments on the strength of that.
// - A conditional put compares and renames under a lock, so only one of several racing writers wins.
// - The root is never created here, so that a missing mount does not look like an empty store. That works only if the
//   root lies below the mount point, because an unmounted mount point still exists. `remove` does not check the root.

import { createHash, randomUUID } from 'node:crypto'
import { mkdir, readdir, stat, statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import { LIMITS } from '../../../../base/config/limits.ts'
import type { DiskFile } from '../../../../base/lib/env.ts'
import { makePrivate, PRIVATE_DIRECTORY } from '../../../../base/lib/private-files.ts'
import { realDisk as disk } from '../../../../base/lib/real-env.ts'
import type { LockFolder } from './folder-lock.ts'
import { type ByteRange, OBJECT_BYTES_MAX, type Store, type StoredObject } from './store.ts'

/**
 * These are the `statfs` types of ext4, XFS, Btrfs, ZFS and tmpfs. Shards send straight from a store's files only on
 * these, because a network file system may hang, and the whole shard would hang with it.
 */
const LOCAL_FILE_SYSTEMS = [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0x01021994]

/** A conditional put writes this temporary file. One name for each folder is enough, because of the lock. */
const CONDITIONAL_TEMPORARY_FILE = '.next'

export class DirectoryStore implements Store {
  readonly #root: string
  readonly #lockFolder: LockFolder
  readonly #logDirs: readonly string[]
  /** Whether the root is on the same device as a log directory. The first put finds that out. */
  #sharesDiskWithLogs: boolean | undefined
  /** Whether the root is on one of `LOCAL_FILE_SYSTEMS`. The first `openLocal` finds that out. */
  #isLocal: boolean | undefined

  constructor(root: string, lockFolder: LockFolder, logDirs: readonly string[] = []) {
    this.#logDirs = logDirs
    this.#root = root
    this.#lockFolder = lockFolder
  }

  async put(key: string, bytes: Uint8Array, expectedEtag?: string | null): Promise<string | null> {
    const path = this.#pathOf(key)
    await this.#makeFolder(dirname(key))
    const bytesPerSync = await this.#bytesPerSync()

    if (expectedEtag === undefined) {
      // The temporary name begins with the object's name. If a crash leaves the file behind, partition/sweeper.ts takes
      // it for an object of the same upload, and removes it with the others. Other folders are not swept, so their
      // readers skip every name with a dot.
      await replaceFile(path, `${path}.${randomUUID()}`, bytes, bytesPerSync)
      return ''
    }

    const unlock = await this.#lockFolder(dirname(path))
    try {
      const current = await this.get(key)
      if (expectedEtag !== (current?.etag ?? null)) return null

      await replaceFile(path, `${dirname(path)}/${CONDITIONAL_TEMPORARY_FILE}`, bytes, bytesPerSync)
      return etagOf(bytes)
    } finally {
      await unlock()
    }
  }

  async get(key: string, range?: ByteRange): Promise<StoredObject | null> {
    const file = await this.#openIfExists(key)
    if (file === null) return null

    try {
      const length = range?.length ?? (await file.size())
      if (length > OBJECT_BYTES_MAX) throw new Error(`${file.path} has more than ${OBJECT_BYTES_MAX} bytes`)

      const buffer = Buffer.allocUnsafeSlow(length)
      const bytesRead = await file.read(buffer, range?.position ?? 0)
      const bytes = buffer.subarray(0, bytesRead)

      // The manifest's writer may have been killed between its rename and its fsync of the directory. A replica deletes
      // local segments because of what it reads here, so the reader makes the rename durable first.
      if (key.endsWith('/manifest')) await disk.syncDirectory(dirname(file.path))
      return { bytes, etag: range === undefined ? etagOf(bytes) : '' }
    } finally {
      await file.close()
    }
  }

  async openLocal(key: string): Promise<DiskFile | null> {
    if (this.#isLocal === undefined) {
      const fileSystem = await statfs(this.#root)
      this.#isLocal = LOCAL_FILE_SYSTEMS.includes(fileSystem.type)
    }
    return this.#isLocal ? this.#openIfExists(key) : null
  }

  async list(folder: string): Promise<string[]> {
    const entries = await readdir(this.#pathOf(folder), { withFileTypes: true }).catch((error) =>
      this.#fallBackIfMissing(error, []),
    )

    // Files whose names begin with a dot, such as the lock file, are not objects.
    const names: string[] = []
    for (const entry of entries) {
      if (entry.isDirectory()) names.push(`${entry.name}/`)
      else if (!entry.name.startsWith('.')) names.push(entry.name)
    }
    return names
  }

  remove(key: string): Promise<void> {
    return disk.remove(this.#pathOf(key))
  }

  close(): void {}

  #pathOf(key: string): string {
    return `${this.#root}/${key}`
  }

  #openIfExists(key: string): Promise<DiskFile | null> {
    return disk.open(this.#pathOf(key), 'read').catch((error) => this.#fallBackIfMissing(error, null))
  }

  /**
   * Resolves to the number of bytes that a put writes between two fsyncs. A single fsync at the end is the cheapest.
   * But on a disk that also has a log directory, the journal's fsyncs would wait behind it, and so would the producers.
   * Small steps lowered the p99 of a 32 MB/s load beside an upload from 36 to 11 ms.
   */
  async #bytesPerSync(): Promise<number> {
    if (this.#sharesDiskWithLogs === undefined) {
      const rootStats = await stat(this.#root)
      const logDirStats = await Promise.all(this.#logDirs.map((path) => stat(path).catch(() => null)))
      this.#sharesDiskWithLogs = logDirStats.some((stats) => stats?.dev === rootStats.dev)
    }
    return this.#sharesDiskWithLogs ? LIMITS.backgroundPieceBytes : Number.POSITIVE_INFINITY
  }

  /** Resolves to `fallback` if the error says that a path below the root is missing. A missing root is a failure. */
  async #fallBackIfMissing<Value>(error: NodeJS.ErrnoException, fallback: Value): Promise<Value> {
    if (error.code !== 'ENOENT') throw error
    await this.#requireRoot()
    return fallback
  }

  async #requireRoot(): Promise<void> {
    if (!(await disk.exists(this.#root))) throw new Error(`the directory ${this.#root} does not exist`)
  }

  /** Creates a folder and its parents one level at a time, because a recursive `mkdir` would create the root too. */
  async #makeFolder(folder: string): Promise<void> {
    if (folder === '.') return this.#requireRoot()

    const parent = dirname(folder)
    await this.#makeFolder(parent)
    await mkdir(this.#pathOf(folder), PRIVATE_DIRECTORY).catch(async (error) => {
      if (error.code !== 'EEXIST') throw error
      // A folder may have been made for all users, or copied here. One that another user owns stays as it is.
      if (parent === '.') await makePrivate(this.#pathOf(folder)).catch(() => undefined)
    })
    await disk.syncDirectory(this.#pathOf(parent))
  }
}

/** Gives `path` the content `bytes`, atomically and durably. */
async function replaceFile(
  path: string,
  temporaryPath: string,
  bytes: Uint8Array,
  bytesPerSync: number,
): Promise<void> {
  const file = await disk.open(temporaryPath, 'write')
  try {
    // A crash may have left a longer file under this name.
    await file.truncate(0)

    // The body runs at least once, so that an empty object is fsynced too.
    let position = 0
    do {
      await file.write(bytes.subarray(position, position + bytesPerSync), position)
      await file.sync()
      position += bytesPerSync
    } while (position < bytes.length)
  } catch (error) {
    await disk.remove(temporaryPath)
    throw error
  } finally {
    await file.close()
  }

  await disk.rename(temporaryPath, path)
  await disk.syncDirectory(dirname(path))
}

/** A file has no version number, so the hash of its content serves as the etag. */
function etagOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}
