// Submits journal writes to the disk, one at a time. Small ones go through io_uring where it is available, which wakes
// no thread. Larger ones go through the disk queue, whose thread copies them on another core.
//
// Owner: the shard. The submitted bytes must not change until the write is fsynced.
import { assert } from '../../base/lib/assert.ts'
import {
  DISK_ALIGNED,
  DISK_QUIET,
  DISK_RING_WRITTEN,
  DISK_SYNC,
  type DiskQueue,
  type DiskRing,
  PROGRESS_DONE,
  PROGRESS_ERRNO,
  PROGRESS_MICROS,
  PROGRESS_WRITTEN,
  RING_BYTES_MAX,
  RING_REJECTED,
  RING_SYNCED,
  RING_WRITTEN,
} from '../../base/native/contract.ts'

export class JournalWriter {
  readonly #queue: DiskQueue
  readonly #progress: Int32Array
  readonly #ring: DiskRing | null
  /** The write in flight. */
  #descriptor = -1
  #position = 0
  #slices: Int32Array = new Int32Array(0)
  #sliceCount = 0
  #flags = 0
  /** The queue's ticket for the write; 0 while the ring has it. */
  #ticket = 0
  isWritten = false
  isSynced = false
  /** The error that failed the write or its fsync; 0 if there is none. */
  errno = 0
  /** How long the queue's thread took for the write and its fsync; 0 if that is unknown. */
  micros = 0

  constructor(queue: DiskQueue, progress: Int32Array, ring: DiskRing | null) {
    this.#queue = queue
    this.#progress = progress
    this.#ring = ring
  }

  /** Whether the shard can block on a write of this size. */
  canWait(bytes: number): boolean {
    return this.#ring !== null && bytes <= RING_BYTES_MAX
  }

  /**
   * `bytes` is the total of all slices. With `notifiesWritten` the doorbell also rings after the write, before the
   * fsync.
   * In `mode` DISK_WAIT the call blocks until there is progress or a timeout, and the doorbell may miss later progress.
   * In DISK_QUIET the doorbell misses progress until the next `poll`. Both modes need `canWait`.
   */
  submit(
    descriptor: number,
    position: number,
    slices: Int32Array,
    sliceCount: number,
    bytes: number,
    notifiesWritten: boolean,
    mode = 0,
  ): void {
    this.#descriptor = descriptor
    this.#position = position
    this.#slices = slices
    this.#sliceCount = sliceCount
    this.#flags = notifiesWritten ? DISK_RING_WRITTEN : 0
    this.#ticket = 0
    this.isWritten = false
    this.isSynced = false
    this.micros = 0
    if (this.#ring === null || bytes > RING_BYTES_MAX) this.#enqueue()
    else {
      this.#ring.submit(descriptor, position, slices, sliceCount, this.#flags | mode)
      // The kernel posts no completion for an entry that it did not accept.
      if (mode !== DISK_QUIET) this.#pollRing()
    }
  }

  /** Updates `isWritten`, `isSynced` and `errno`. */
  poll(): void {
    if (this.#ticket === 0) this.#pollRing()
    else this.#pollQueue()
  }

  close(): void {
    this.#ring?.close()
    this.#queue.close()
  }

  #enqueue(): void {
    const flags = this.#flags | DISK_ALIGNED | DISK_SYNC
    this.#ticket = this.#queue.submit(this.#descriptor, this.#position, this.#slices, this.#sliceCount, flags)
    assert(this.#ticket !== 0, 'the queue always has room for the one write in flight')
  }

  #pollRing(): void {
    const status = this.#ring!.poll()
    if (status === RING_REJECTED) this.#enqueue()
    else if (status < 0) this.errno = -status
    this.isSynced = status === RING_SYNCED
    this.isWritten = this.isSynced || status === RING_WRITTEN
  }

  #pollQueue(): void {
    this.errno = Atomics.load(this.#progress, PROGRESS_ERRNO)
    // Load `done` before `written`, so that a write that is seen as fsynced is also seen as written.
    this.isSynced = isReached(Atomics.load(this.#progress, PROGRESS_DONE), this.#ticket)
    this.isWritten = isReached(Atomics.load(this.#progress, PROGRESS_WRITTEN), this.#ticket)
    if (this.isSynced) this.micros = Atomics.load(this.#progress, PROGRESS_MICROS)
  }
}

/** Tickets wrap at 2^31. */
function isReached(done: number, ticket: number): boolean {
  return ((done - ticket) << 1) >> 1 >= 0
}
