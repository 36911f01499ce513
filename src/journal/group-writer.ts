// Takes the journal's groups to the disk, one at a time: small ones by the ring, where there is one, since no thread is
// woken for them; larger ones by the queue, whose thread copies them on another core.
//
// Owner: the shard. What a group is made of stays as it was submitted till it is synced.
import { assert } from '../lib/assert.ts'
import {
  DISK_ALIGNED,
  DISK_QUIET,
  DISK_RING_WRITTEN,
  DISK_SYNC,
  type DiskQueue,
  type DiskRing,
  PROGRESS_DONE,
  PROGRESS_ERRNO,
  PROGRESS_WRITTEN,
  RING_BYTES_MAX,
  RING_REFUSED,
  RING_SYNCED,
  RING_WRITTEN,
} from '../native/contract.ts'

export class GroupWriter {
  readonly #queue: DiskQueue
  readonly #progress: Int32Array
  readonly #ring: DiskRing | null
  /** The group in flight. */
  #descriptor = -1
  #position = 0
  #slices: Int32Array = new Int32Array(0)
  #sliceCount = 0
  #flags = 0
  /** The queue's ticket for the write; 0 while the ring has the group. */
  #ticket = 0
  isWritten = false
  isSynced = false
  /** Why the group will never be synced; 0 if it may. */
  errno = 0

  constructor(queue: DiskQueue, progress: Int32Array, ring: DiskRing | null) {
    this.#queue = queue
    this.#progress = progress
    this.#ring = ring
  }

  /** Whether a group of so many bytes can be waited for. */
  canWait(bytes: number): boolean {
    return this.#ring !== null && bytes <= RING_BYTES_MAX
  }

  /**
   * `bytes`: of all slices. `tellsWritten`: the doorbell rings when the group is written, too. `manner`: with DISK_WAIT this
   * returns when there is something to tell, or after a while; the doorbell may miss what comes then. With DISK_QUIET it misses what
   * comes before the next `poll`. Both need `canWait`.
   */
  submit(
    descriptor: number,
    position: number,
    slices: Int32Array,
    sliceCount: number,
    bytes: number,
    tellsWritten: boolean,
    manner = 0,
  ): void {
    this.#descriptor = descriptor
    this.#position = position
    this.#slices = slices
    this.#sliceCount = sliceCount
    this.#flags = tellsWritten ? DISK_RING_WRITTEN : 0
    this.#ticket = 0
    this.isWritten = false
    this.isSynced = false
    if (this.#ring === null || bytes > RING_BYTES_MAX) this.#enqueue()
    else {
      this.#ring.submit(descriptor, position, slices, sliceCount, this.#flags | manner)
      // The kernel never tells of an entry that it did not take.
      if (manner !== DISK_QUIET) this.#pollRing()
    }
  }

  /** Looks how far the group is. */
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
    assert(this.#ticket !== 0, 'one group in flight always fits the queue')
  }

  #pollRing(): void {
    const status = this.#ring!.poll()
    if (status === RING_REFUSED) this.#enqueue()
    else if (status < 0) this.errno = -status
    this.isSynced = status === RING_SYNCED
    this.isWritten = this.isSynced || status === RING_WRITTEN
  }

  #pollQueue(): void {
    this.errno = Atomics.load(this.#progress, PROGRESS_ERRNO)
    // Before `written`: what is done by now must be seen as written too.
    this.isSynced = isReached(Atomics.load(this.#progress, PROGRESS_DONE), this.#ticket)
    this.isWritten = isReached(Atomics.load(this.#progress, PROGRESS_WRITTEN), this.#ticket)
  }
}

/** Tickets wrap at 2^31. */
function isReached(done: number, ticket: number): boolean {
  return ((done - ticket) << 1) >> 1 >= 0
}
