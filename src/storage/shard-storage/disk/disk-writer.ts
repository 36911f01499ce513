// Wraps a disk queue and reports its completions: by promise for fsyncs and writes of about a megabyte, and by callback
// where a promise for each write would cost too much. The journal does not use it.
//
// Thread: the one that created it, which calls `poll` once a tick. Tasks complete in the order of submission. After the
// first failure every call rejects: a failed fsync is never retried.
import { DiskError } from '../../../base/lib/env.ts'
import { errnoName } from '../../../base/lib/errno.ts'
import {
  DISK_CORKED,
  type DiskQueue,
  PROGRESS_DONE,
  PROGRESS_ERRNO,
  PROGRESS_WRITTEN,
  SLICE_WORDS,
} from '../../../base/native/contract.ts'

/** Receives the result of a write, during `poll`. */
export interface DiskTask {
  /** Set by the writer; 0 until the queue has accepted the task. */
  ticket: number
  onDone(): void
  onFailed(error: Error): void
}

/** A task with its arguments, so that it can wait for room in the queue. */
interface PromisedTask extends DiskTask {
  descriptor: number
  position: number
  slices: Int32Array
  sliceCount: number
  flags: number
}

export class DiskWriter {
  readonly #queue: DiskQueue
  readonly #progress: Int32Array
  readonly #name: string
  readonly #onSubmitted: () => void
  /** Tasks that the queue has taken, oldest first. */
  readonly #tasks: DiskTask[] = []
  /** Tasks that the queue has no room for yet, in order. */
  readonly #waiting: PromisedTask[] = []
  #isCorked = false

  /** `onSubmitted` is called with each task, so that an owner of many writers need not poll idle ones. */
  constructor(queue: DiskQueue, progress: Int32Array, name: string, onSubmitted: () => void = () => undefined) {
    this.#onSubmitted = onSubmitted
    this.#queue = queue
    this.#progress = progress
    this.#name = name
  }

  /** The number of tasks that are not done. */
  get taskCount(): number {
    return this.#tasks.length + this.#waiting.length
  }

  /**
   * Resolves when the slices are written, and fsynced if `flags` say so. Their bytes must not change until then; the
   * table may.
   */
  write(descriptor: number, position: number, slices: Int32Array, sliceCount: number, flags: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const callbacks = { ticket: 0, onDone: resolve, onFailed: reject }
      if (this.submit(descriptor, position, slices, sliceCount, flags, callbacks)) return
      // The caller may reuse its table, and will have uncorked the queue before there is room.
      const table = slices.slice(0, sliceCount * SLICE_WORDS)
      this.#waiting.push({ ...callbacks, descriptor, position, slices: table, sliceCount, flags: flags & ~DISK_CORKED })
    })
  }

  /** Like `write`, but reports to `task`. Returns false, and submits nothing, if the queue is full. */
  submit(
    descriptor: number,
    position: number,
    slices: Int32Array,
    sliceCount: number,
    flags: number,
    task: DiskTask,
  ): boolean {
    if (this.#waiting.length > 0) return false
    task.ticket = this.#queue.submit(descriptor, position, slices, sliceCount, flags)
    if (task.ticket === 0) return false
    this.#tasks.push(task)
    this.#onSubmitted()
    this.#isCorked = (flags & DISK_CORKED) !== 0
    return true
  }

  uncork(): void {
    if (this.#isCorked) this.#queue.uncork()
    this.#isCorked = false
  }

  /** Reports completed tasks. */
  poll(): void {
    if (this.#tasks.length === 0) return
    const errno = Atomics.load(this.#progress, PROGRESS_ERRNO)
    const done = Atomics.load(this.#progress, PROGRESS_DONE)
    while (this.#tasks.length > 0 && hasReached(done, this.#tasks[0]!.ticket)) this.#tasks.shift()!.onDone()
    if (errno !== 0) this.#rejectAll(new DiskError(this.#failedOperation(), this.#name, errnoName(errno)))
    else this.#submitWaiting()
  }

  /** Waits for the write in flight, and cancels the later ones. */
  close(): void {
    this.#queue.close()
    this.#rejectAll(new DiskError('write', this.#name, 'ECANCELED'))
  }

  /** A write that finds no room has harmed nothing, unlike an fsync that fails with the same errno. */
  #failedOperation(): 'write' | 'sync' {
    const written = Atomics.load(this.#progress, PROGRESS_WRITTEN)
    const failed = this.#tasks[0]
    return failed !== undefined && hasReached(written, failed.ticket) ? 'sync' : 'write'
  }

  #submitWaiting(): void {
    for (let task = this.#waiting[0]; task !== undefined; task = this.#waiting[0]) {
      task.ticket = this.#queue.submit(task.descriptor, task.position, task.slices, task.sliceCount, task.flags)
      if (task.ticket === 0) return
      this.#tasks.push(task)
      this.#waiting.shift()
    }
  }

  #rejectAll(error: Error): void {
    for (const task of [...this.#tasks.splice(0), ...this.#waiting.splice(0)]) task.onFailed(error)
  }
}

/** Tickets have 31 bits, and wrap around. */
function hasReached(progress: number, ticket: number): boolean {
  return ((progress - ticket) << 1) >> 1 >= 0
}
