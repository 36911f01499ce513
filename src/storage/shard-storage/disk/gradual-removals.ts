// Frees the space of removed segments in small steps. A file system that discards a gigabyte at once holds up every
// fsync on its disk for half a second.
//
// Owner: the shard. The name goes at once, while an open file descriptor keeps the blocks. The file is then truncated
// from its end, but only if nothing else can read it: a fetch response, a backup or a hard link keeps it whole. Nothing
// here is needed for correctness, so after any error the file is closed, and the kernel frees the rest.
import { constants, type StatsFs } from 'node:fs'
import type { Clock, Disk } from '../../../base/lib/env.ts'
import { type FileCalls, nodeFiles } from '../../../base/lib/file-calls.ts'
import type { Native } from '../../../base/native/contract.ts'
import { DELETE_SUFFIX } from './renamed-directories.ts'

/**
 * Files are cut at multiples of the largest folio. A cut within one would zero bytes that a socket is still sending.
 */
const STEP_BYTES = 2 << 20
/** The pause after a step is this many times as long as the step. */
const PAUSE_FACTOR = 3
/**
 * A step grows, and its pause shrinks, with each so many files that wait, so that removals keep up with any producer.
 */
const FILES_A_STEP = 16
const READER_RETRY_MS = 100
const READER_WAIT_MS_MAX = 10_000
/** Space is freed at once while less than this share of the disk is free. */
const FREE_SHARE_MIN = 0.1
/** These are ext4, XFS and btrfs. Memory needs no pace, and NFS cannot remove the directory of an open file. */
const PACED_FILE_SYSTEMS = new Set([0xef53, 0x58465342, 0x9123683e])

interface Removed {
  readonly descriptor: number
  readonly bytes: number
  readonly atMs: number
}

export interface GradualRemovalsOptions {
  readonly disk: Disk
  /** The calls of the log directory. If omitted, Node's. */
  readonly calls?: FileCalls
  /** Describes the file system of the log directory. */
  readonly statfs: () => Promise<Pick<StatsFs, 'type' | 'bavail' | 'blocks'>>
  readonly clock: Clock
  readonly native: Pick<Native, 'isAbandoned'>
  /** While this many files wait, more are freed at once. */
  readonly filesMax: number
}

export class GradualRemovals {
  /** The disk, with gradual removals. */
  readonly disk: Disk
  readonly #options: GradualRemovalsOptions
  readonly #calls: FileCalls
  #count = 0
  #freeing: Promise<void> = Promise.resolve()

  constructor(options: GradualRemovalsOptions) {
    this.#options = options
    this.#calls = options.calls ?? nodeFiles
    const { disk } = options
    this.disk = {
      ...disk,
      remove: (path) => this.#remove(path),
      rename: (from, to) => this.#unlink(to, () => disk.rename(from, to)),
    }
  }

  async #remove(path: string): Promise<void> {
    // A partition directory may be a symbolic link, and then only the link is removed.
    const status = path.endsWith(DELETE_SUFFIX) ? await this.#calls.lstat(path).catch(() => null) : null
    const isFolder = status !== null && (status.mode & constants.S_IFMT) === constants.S_IFDIR
    const names = isFolder ? await this.#calls.readdir(path).catch(() => []) : []
    for (const name of names) if (name.endsWith('.log')) await this.#remove(`${path}/${name}`)
    await this.#unlink(path, () => this.#options.disk.remove(path))
  }

  async #unlink(path: string, unlink: () => Promise<void>): Promise<void> {
    const file = path.endsWith('.log') ? await this.#hold(path).catch(() => null) : null
    if (file === null) return unlink()
    this.#count++
    try {
      await unlink()
    } finally {
      this.#freeing = this.#freeing.then(() => this.#free(file)).catch(() => undefined)
    }
  }

  async #hold(path: string): Promise<Removed | null> {
    const { filesMax, clock } = this.#options
    const { size, nlink } = await this.#calls.lstat(path)
    if (size <= STEP_BYTES || nlink > 1 || !(await this.#mayWait()) || this.#count >= filesMax) return null
    return {
      descriptor: await this.#calls.open(path, constants.O_RDWR | constants.O_NOFOLLOW),
      bytes: size,
      atMs: clock.nowMs(),
    }
  }

  async #mayWait(): Promise<boolean> {
    const { type, bavail, blocks } = await this.#options.statfs()
    return PACED_FILE_SYSTEMS.has(type) && bavail >= blocks * FREE_SHARE_MIN
  }

  async #free({ descriptor, bytes, atMs }: Removed): Promise<void> {
    const { clock, native } = this.#options
    try {
      while (!native.isAbandoned(descriptor)) {
        if (clock.nowMs() - atMs > READER_WAIT_MS_MAX || !(await this.#mayWait())) return
        await clock.sleep(READER_RETRY_MS)
      }
      for (let steps = Math.ceil(bytes / STEP_BYTES); steps > 0 && (await this.#mayWait());) {
        const haste = Math.ceil(this.#count / FILES_A_STEP)
        steps = Math.max(0, steps - haste)
        const beganMs = clock.nowMs()
        await this.#calls.ftruncate(descriptor, steps * STEP_BYTES)
        await clock.sleep(((clock.nowMs() - beganMs) * PAUSE_FACTOR) / haste)
      }
    } finally {
      this.#count--
      await this.#calls.close(descriptor)
    }
  }
}
