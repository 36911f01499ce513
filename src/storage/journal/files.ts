// The journal's files. Each is created once, filled with zeros, and opened for direct I/O. Later writes never grow it
// or change its extents, so an fsync writes data only. On a file system in memory the zeros are skipped, so a file
// takes only what was written. A copy-on-write file system allocates at each write anyway, out of the disk's reserve.
//
// Owner: the shard. The files are created one by one while the shard already serves, because a new data directory needs
// some time for them. The journal starts as soon as it has one. storage/shard-storage/checkpoint/journal-sizing.ts adds
// more under load.
//
// Invariant: before the journal writes to a file, its name is durable and the manifest counts it. The files that are
// still needed have no gap in their numbers.
import { LIMITS } from '../../base/config/limits.ts'
import type { Disk, DiskFile } from '../../base/lib/env.ts'
import { forEachLimited } from '../../base/lib/limited.ts'
import { isWithoutRoom } from '../../base/lib/patient-disk.ts'
import { type EvictFile, settleFile } from '../../base/lib/settle-file.ts'
import { isUnreadable } from '../../base/lib/unreadable.ts'
import { withFile } from '../../base/lib/with-file.ts'
import { journalPath, SHARD_FILE, shardsOnDisk } from './checkpoint.ts'
import { type JournalPlace, MANIFEST_FILE, ManifestWriter } from './manifest.ts'
import { WRITE_ALIGNMENT } from './write-format.ts'

/** Each write is a turn of the event loop, which takes long in a surge. Zeros that are only read take no memory. */
const CHUNK_BYTES = 16 << 20
const FILES_AT_ONCE = 16

export interface JournalFilesOptions extends JournalPlace {
  runEpoch: number
  /** The length of each file. */
  fileBytes: number
  isOnlyMemory: boolean
  /** See `Native.directUnitOf`. */
  directUnitOf: (descriptor: number) => number
  /** Called when the file has its full length, and both it and its name are durable. It takes writes in `unitBytes`. */
  onOpened: (file: DiskFile, unitBytes: number) => void
  onFailure: (error: Error) => void
}

export class JournalFiles {
  readonly #options: JournalFilesOptions
  readonly #files: DiskFile[] = []
  readonly #manifest: ManifestWriter
  /** The last change of the files. Each waits for the one before it. */
  #changing: Promise<void> = Promise.resolve()
  /** A buffer of zeros that fills new files. */
  #zeros = new Uint8Array(0)
  /** The unit of direct I/O: 0 if it is too large, and null before the first file has shown it. */
  #directUnit: number | null = null
  /** The write that the manifest is to be sealed with, and the work on that, if there is any. */
  #sequenceToSeal = 0
  #sealing: Promise<void> | null = null
  #isClosed = false

  constructor(options: JournalFilesOptions) {
    this.#options = options
    this.#manifest = new ManifestWriter(options, options.runEpoch, options.fileBytes)
    this.#change(async () => {
      while (this.count < LIMITS.journalFiles && !this.#isClosed) await this.#openNext()
      await this.#removeGrown()
    })
  }

  get count(): number {
    return this.#files.length
  }

  get sealedSequence(): number {
    return this.#manifest.sealedSequence
  }

  /**
   * Records that the writes up to `sequence` are fsynced. No acknowledgement waits for it, so a full disk does without.
   */
  seal(sequence: number): Promise<void> {
    this.#sequenceToSeal = sequence
    if (this.#sealing === null && this.sealedSequence < sequence && !this.#isClosed) this.#sealing = this.#writeSeals()
    return this.#sealing ?? Promise.resolve()
  }

  /** Resolves when the first files exist, or one of them has failed. */
  whenOpened(): Promise<void> {
    return this.#changing
  }

  async #writeSeals(): Promise<void> {
    try {
      while (this.sealedSequence < this.#sequenceToSeal && !this.#isClosed) {
        await this.#manifest.change({ sealedSequence: this.#sequenceToSeal })
      }
    } catch (error) {
      if (!isWithoutRoom(error)) this.#options.onFailure(error as Error)
    } finally {
      this.#sealing = null
    }
  }

  /** Adds a file. Nothing happens if the disk has no room for it. */
  grow(): Promise<void> {
    return this.#change(() =>
      this.#openNext().catch((error) => {
        if (!isWithoutRoom(error)) throw error
      }),
    )
  }

  /** Removes the files that `grow` has added. None of them may hold a write that is still needed. */
  shrink(): Promise<void> {
    return this.#change(async () => {
      for (const file of this.#files.splice(LIMITS.journalFiles)) await file.close()
      await this.#manifest.change({ files: LIMITS.journalFiles })
      await this.#removeGrown()
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#changing
    await this.#manifest.whenIdle()
    for (const file of this.#files) await file.close()
  }

  #change(change: () => Promise<void>): Promise<void> {
    this.#changing = this.#changing
      .then(() => (this.#isClosed ? undefined : change()))
      .catch(this.#options.onFailure)
      .finally(() => {
        this.#zeros = new Uint8Array(0)
      })
    return this.#changing
  }

  async #openNext(): Promise<void> {
    const { disk, directory, shard, onOpened } = this.#options
    const path = journalPath(directory, shard, this.count)
    const isNew = await this.#prewrite(path)
    if (this.#isClosed) return
    if (isNew || this.count === 0) await disk.syncDirectory(directory)
    await this.#manifest.change({ files: this.count + 1 })
    this.#directUnit ??= await this.#findDirectUnit(path)
    const file = await disk.open(path, this.#directUnit === 0 ? 'write' : 'direct')
    this.#files.push(file)
    if (!this.#isClosed) onOpened(file, this.#directUnit || WRITE_ALIGNMENT)
  }

  async #findDirectUnit(path: string): Promise<number> {
    const file = await this.#options.disk.open(path, 'direct')
    try {
      return this.#options.directUnitOf(file.descriptor)
    } finally {
      await file.close()
    }
  }

  /**
   * Removes the files that this run or the last one added. The last file goes first, so that a crash leaves no gap in
   * the numbers.
   */
  async #removeGrown(): Promise<void> {
    const { disk, directory, shard } = this.#options
    let end = LIMITS.journalFiles as number
    while (await disk.exists(journalPath(directory, shard, end))) end++
    while (end > LIMITS.journalFiles && !this.#isClosed) {
      await disk.remove(journalPath(directory, shard, --end))
      await disk.syncDirectory(directory)
    }
  }

  /** Returns false if the file already had its full length. */
  async #prewrite(path: string): Promise<boolean> {
    const { disk, fileBytes, isOnlyMemory } = this.#options
    const file = await disk.open(path, 'write')
    try {
      const size = await file.size()
      if (size === fileBytes) {
        // A copy of the directory may have made holes of the zeros. A full disk goes on with those.
        if (!isOnlyMemory && (await file.isSparse?.())) {
          await this.#fill(file).catch((error) => {
            if (!isWithoutRoom(error)) throw error
          })
        }
        return false
      }
      await file.truncate(isOnlyMemory ? fileBytes : Math.min(size, fileBytes))
      if (!isOnlyMemory) await this.#fill(file)
      return true
    } finally {
      await file.close()
    }
  }

  async #fill(file: DiskFile): Promise<void> {
    const { fileBytes } = this.#options
    // The journal grows under load. Its first files are written at a first start, which must be quick.
    const isPaced = this.count >= LIMITS.journalFiles
    const chunkBytes = isPaced ? LIMITS.backgroundPieceBytes : CHUNK_BYTES
    if (this.#zeros.length === 0) this.#zeros = new Uint8Array(Math.min(CHUNK_BYTES, fileBytes))
    for (let position = 0; position < fileBytes && !this.#isClosed; position += chunkBytes) {
      if (isPaced && position > 0) await file.sync()
      await file.write(this.#zeros.subarray(0, Math.min(chunkBytes, fileBytes - position)), position)
    }
    await file.sync()
  }
}

/**
 * Settles the journals and checkpoints of the last run, which may have been killed before an fsync, or by a failed one.
 * Recovery relies on them when it overwrites older files and truncates segments, so this comes before any shard
 * recovers.
 */
export async function settleLastRun(disk: Disk, directory: string, evictFile: EvictFile): Promise<void> {
  const names = (await disk.list(directory)).filter((name) => SHARD_FILE.test(name) || MANIFEST_FILE.test(name))
  await forEachLimited(names, FILES_AT_ONCE, async (name) => {
    await withFile(disk, `${directory}/${name}`, (file) => settleFile(file, evictFile)).catch((error) => {
      // Recovery decides whether it can do without a manifest or a checkpoint's file.
      if (!isUnreadable(error) || name.includes('.journal-')) throw error
    })
  })
}

/**
 * Removes the files of shards that no longer exist, or use another directory. Checkpoints go last, because a journal
 * cannot be read without one.
 */
export async function removeOldJournals(
  disk: Disk,
  directory: string,
  isOld: (shard: number) => boolean,
): Promise<void> {
  const left = (await shardsOnDisk(disk, directory)).filter(isOld)
  if (left.length === 0) return
  const names = await disk.list(directory)
  const oldFiles = (kind: string) =>
    names.filter((name) => left.some((shard) => name.startsWith(`millrace-shard-${shard}.${kind}`)))
  const remove = async (files: readonly string[]) => {
    for (const name of files) await disk.remove(`${directory}/${name}`)
    await disk.syncDirectory(directory)
  }

  await remove(oldFiles('manifest'))
  // The last file goes first. A gap in the numbers would look like a lost file if the shard came back after a crash.
  const journals = oldFiles('journal-')
  const numberOf = (name: string) => Number(name.slice(name.lastIndexOf('-') + 1))
  const numbers = [...new Set(journals.map(numberOf))].sort((a, b) => b - a)
  for (const number of numbers) await remove(journals.filter((name) => numberOf(name) === number))
  await remove(oldFiles('checkpoint-'))
}
