// The journal's files: made once, written full with zeros so that later writes never grow them or change their extents
// (a sync then writes data only), and opened past the page cache. Where files are only memory they take what was written.
//
// Owner: the shard. They come one after the other while the shard serves already: a new data directory needs some time to
// write them, and the journal goes on as soon as it has one. A journal that grows gets more files (storage/checkpoint/journal-growth.ts).
//
// Invariant: a file's name is durable before the file has a group, and the files with groups that are needed have no gap in their numbers.
import { LIMITS } from '../config/limits.ts'
import type { Disk, DiskFile } from '../lib/env.ts'
import { forEachLimited } from '../lib/limited.ts'
import { isWithoutRoom } from '../lib/patient-disk.ts'
import { journalPath, SHARD_FILE, shardsOnDisk } from './checkpoint.ts'

const CHUNK_BYTES = 1 << 20
const FILES_AT_ONCE = 16

export interface JournalFilesOptions {
  disk: Disk
  directory: string
  shard: number
  /** The length of each file. */
  fileBytes: number
  isOnlyMemory: boolean
  /** The file is there in full, durable with its name. */
  onOpened: (file: DiskFile) => void
  onFailure: (error: Error) => void
}

export class JournalFiles {
  readonly #options: JournalFilesOptions
  readonly #files: DiskFile[] = []
  /** The last change of the files. Each waits for the one before it. */
  #changing: Promise<void> = Promise.resolve()
  /** New files are filled with it. */
  #zeros = new Uint8Array(0)
  #isClosed = false

  constructor(options: JournalFilesOptions) {
    this.#options = options
    this.#change(async () => {
      while (this.count < LIMITS.journalFiles && !this.#isClosed) await this.#openNext()
      await this.#removeGrown()
    })
  }

  get count(): number {
    return this.#files.length
  }

  /** Adds a file. Nothing happens if the disk has no room for it. */
  grow(): Promise<void> {
    return this.#change(() =>
      this.#openNext().catch((error) => {
        if (!isWithoutRoom(error)) throw error
      }),
    )
  }

  /** Removes the files that `grow` has added. None of them has a group that is needed. */
  shrink(): Promise<void> {
    return this.#change(async () => {
      for (const file of this.#files.splice(LIMITS.journalFiles)) await file.close()
      await this.#removeGrown()
    })
  }

  /** Nothing is written any more. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#changing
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
    if (await this.#prewrite(path)) await disk.syncDirectory(directory)
    const file = await disk.open(path, 'direct')
    this.#files.push(file)
    if (!this.#isClosed) onOpened(file)
  }

  /** Removes this run's and the last run's. The last file goes first, so that a crash leaves none behind a gap. */
  async #removeGrown(): Promise<void> {
    const { disk, directory, shard } = this.#options
    let end = LIMITS.journalFiles as number
    while (await disk.exists(journalPath(directory, shard, end))) end++
    while (end > LIMITS.journalFiles && !this.#isClosed) {
      await disk.remove(journalPath(directory, shard, --end))
      await disk.syncDirectory(directory)
    }
  }

  /** False if the file was there in full. */
  async #prewrite(path: string): Promise<boolean> {
    const { disk, fileBytes, isOnlyMemory } = this.#options
    const file = await disk.open(path, 'write')
    try {
      const size = await file.size()
      if (size === fileBytes) return false
      await file.truncate(isOnlyMemory ? fileBytes : Math.min(size, fileBytes))
      if (isOnlyMemory) return true
      if (this.#zeros.length === 0) this.#zeros = new Uint8Array(CHUNK_BYTES)
      for (let position = 0; position < fileBytes && !this.#isClosed; position += CHUNK_BYTES) {
        await file.write(this.#zeros.subarray(0, Math.min(CHUNK_BYTES, fileBytes - position)), position)
      }
      await file.sync()
      return true
    } finally {
      await file.close()
    }
  }
}

/**
 * Syncs the journals and checkpoints of the last run, which may have been killed before it did. A start relies on them when it overwrites
 * older files and cuts segments. So this comes before any shard recovers.
 */
export async function syncLastRun(disk: Disk, directory: string): Promise<void> {
  const names = (await disk.list(directory)).filter((name) => SHARD_FILE.test(name))
  await forEachLimited(names, FILES_AT_ONCE, async (name) => {
    const file = await disk.open(`${directory}/${name}`, 'read')
    try {
      await file.sync()
    } finally {
      await file.close()
    }
  })
}

/** Removes the files of shards that are no more, or not here. Checkpoints go last, because a journal cannot be read without one. */
export async function removeOldJournals(
  disk: Disk,
  directory: string,
  isOld: (shard: number) => boolean,
): Promise<void> {
  const left = (await shardsOnDisk(disk, directory)).filter(isOld)
  if (left.length === 0) return
  const names = await disk.list(directory)
  for (const kind of ['journal', 'checkpoint']) {
    const old = names.filter((name) => left.some((shard) => name.startsWith(`millrace-shard-${shard}.${kind}-`)))
    for (const name of old) await disk.remove(`${directory}/${name}`)
    await disk.syncDirectory(directory)
  }
}
