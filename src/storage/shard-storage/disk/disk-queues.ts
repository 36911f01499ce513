// The I/O threads of one shard: one for the journal, one for segment writes, and a few for segment fsyncs, because an
// fsync may take long and no write may wait behind it.
//
// Owner: the shard. `poll` runs once a tick.
import { LIMITS } from '../../../base/config/limits.ts'
import { isScratch } from '../../../base/lib/scratch-paths.ts'
import type { ArenaView } from '../../../base/memory/arena.ts'
import {
  type ArenaBytes,
  DISK_ALIGNED,
  DISK_BACKGROUND,
  DISK_INLINE,
  type DiskQueue,
  type DiskRing,
  type Native,
  PROGRESS_PATIENT,
  PROGRESS_WAITING,
  PROGRESS_WORDS,
} from '../../../base/native/contract.ts'
import type { Log } from '../../../base/observe/log.ts'
import { DiskWriter } from './disk-writer.ts'

/** Every other flag asks for the disk, or belongs to an fsync. */
const CACHED_FLAGS = DISK_ALIGNED | DISK_BACKGROUND | DISK_INLINE

export interface DiskQueuesOptions {
  shardIndex: number
  native: Native
  arenas: readonly ArenaView[]
  doorbell: number
  directory: string
  /** Whether the journal may use io_uring. */
  isRingWanted: boolean
  log: Log
}

export class DiskQueues {
  readonly #options: DiskQueuesOptions
  readonly #arenaBytes: readonly ArenaBytes[]
  /** The progress words of each queue, the journal's first: see PROGRESS_WAITING. */
  readonly progress: Int32Array[] = [progressWords()]
  readonly writer: DiskWriter
  readonly syncers: readonly DiskWriter[]
  /** Most ticks of a light load find only the journal at work. */
  #mayHaveTasks = false

  constructor(options: DiskQueuesOptions) {
    this.#options = options
    this.#arenaBytes = options.arenas.map(({ bytes }) => bytes)
    this.writer = this.#newWriter(LIMITS.uncachedPieceBytes)
    this.syncers = Array.from({ length: LIMITS.segmentSyncThreads }, () => this.#newWriter(LIMITS.uncachedPieceBytes))
  }

  /** Reports completed writes and fsyncs. */
  poll(): void {
    if (!this.#mayHaveTasks) return
    this.#mayHaveTasks = false
    this.#pollWriter(this.writer)
    for (let i = 0; i < this.syncers.length; i++) this.#pollWriter(this.syncers[i]!)
  }

  /** Whether a write waits because the disk is full. */
  isWaitingForRoom(): boolean {
    const count = this.#mayHaveTasks ? this.progress.length : 1
    for (let i = 0; i < count; i++) if (Atomics.load(this.progress[i]!, PROGRESS_WAITING) !== 0) return true
    return false
  }

  /** Sets whether a write to a full disk waits for room or fails. */
  setPatient(isPatient: boolean): void {
    for (const words of this.progress) Atomics.store(words, PROGRESS_PATIENT, isPatient ? 1 : 0)
  }

  close(): void {
    this.writer.close()
    for (const writer of this.syncers) writer.close()
  }

  /** Opens the journal's queue, which uses `progress[0]`. The journal closes it, and the ring too. */
  openJournalQueue(writeBytesMax: number): DiskQueue {
    return this.#newQueue(this.progress[0]!, writeBytesMax)
  }

  /** Returns null if io_uring is unavailable. The journal's thread then does every write. */
  openRing(): DiskRing | null {
    const { shardIndex, isRingWanted, native, doorbell, directory, log } = this.#options
    // The ring fsyncs every write.
    if (!isRingWanted || isScratch(directory)) return null
    try {
      const ring = native.createDiskRing(this.#arenaBytes, doorbell)
      if (shardIndex === 0) log.info('io_uring fsyncs small appends')
      return ring
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (shardIndex === 0) log.info({ code }, 'no io_uring here: threads fsync small appends too, which takes longer')
      return null
    }
  }

  #pollWriter(writer: DiskWriter): void {
    writer.poll()
    if (writer.taskCount > 0) this.#mayHaveTasks = true
  }

  #newWriter(alignedBytesMax: number): DiskWriter {
    const progress = progressWords()
    this.progress.push(progress)
    const queue = this.#newQueue(progress, alignedBytesMax)
    return new DiskWriter(queue, progress, this.#options.directory, () => (this.#mayHaveTasks = true))
  }

  #newQueue(progress: Int32Array, alignedBytesMax: number): DiskQueue {
    const { native, doorbell, directory } = this.#options
    const queue = native.createDiskQueue(this.#arenaBytes, progress, doorbell, alignedBytesMax)
    return isScratch(directory) ? withoutFlushes(queue) : queue
  }
}

/** A ticket of this queue is done once the page cache has its bytes. */
function withoutFlushes(queue: DiskQueue): DiskQueue {
  return {
    submit: (descriptor, position, slices, sliceCount, flags) =>
      queue.submit(descriptor, position, slices, sliceCount, flags & CACHED_FLAGS),
    uncork: () => queue.uncork(),
    close: () => queue.close(),
  }
}

function progressWords(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(PROGRESS_WORDS * 4))
}
