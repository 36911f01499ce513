// The disk queue over node:fs, one write or fsync at a time on libuv's pool.
//
// Owner: its thread, where completions arrive as callbacks. They are published in `progress` as the add-on's thread
// does it, and `wake` replaces the doorbell. `close` cannot wait without the event loop. Tasks in flight complete after
// it has returned, so leave file descriptors open until PROGRESS_DONE has reached the last ticket.

import { fdatasync, write, writev } from 'node:fs'
import { errnoName } from '../../lib/errno.ts'
import { setTimeout } from '../../lib/timers.ts'
import {
  type ArenaBytes,
  DISK_ALIGNED,
  DISK_BACKGROUND,
  DISK_CORKED,
  DISK_EVICT,
  DISK_INLINE,
  DISK_RING_WRITTEN,
  DISK_SYNC,
  DISK_UNCACHED,
  DISK_WRITE_BACK,
  type DiskQueue,
  PROGRESS_DONE,
  PROGRESS_ERRNO,
  PROGRESS_FAILED,
  PROGRESS_PATIENT,
  PROGRESS_WAITING,
  PROGRESS_WORDS,
  PROGRESS_WRITTEN,
  SLICE_WORDS,
} from '../contract.ts'
import { errnoOfFailure } from './system-error.ts'
import { wake } from './wake.ts'

const ticketsMax = 64
const ticketLast = 2 ** 31 - 1
const blockBytes = 4096
const alignedBytesLimit = 2 ** 30
const wasmPageBytes = 65_536
const roomWaitMs = 20
/** These flags change only the speed of the add-on. */
const hints = DISK_INLINE | DISK_UNCACHED | DISK_BACKGROUND | DISK_WRITE_BACK | DISK_EVICT | DISK_CORKED
const noRoom = new Set(['ENOSPC', 'EDQUOT'])

// Node has WebAssembly, but only the browser's type library declares it.
declare const WebAssembly: {
  readonly Memory: new (pages: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer }
}

interface Task {
  readonly ticket: number
  readonly descriptor: number
  readonly position: number
  readonly slices: readonly Uint8Array[]
  readonly flags: number
}

export class StandInDiskQueue implements DiskQueue {
  readonly #arenas: readonly ArenaBytes[]
  readonly #progress: Int32Array
  readonly #alignedBytesMax: number
  readonly #aligned: Uint8Array
  /** The pending tasks, the running one first. After a failure none is removed any more. */
  readonly #tasks: Task[] = []
  #nextTicket = 1
  #isClosed = false

  constructor(arenas: readonly ArenaBytes[], progress: Int32Array, alignedBytesMax: number) {
    if (progress.length < PROGRESS_WORDS) throw new TypeError('DiskQueue: progress is too short')
    if (!(alignedBytesMax >= 0 && alignedBytesMax <= alignedBytesLimit)) {
      throw new RangeError('DiskQueue: alignedBytesMax from 0 to 2^30')
    }
    this.#arenas = arenas
    this.#progress = progress
    this.#alignedBytesMax = alignedBytesMax
    // This is the only memory that plain Node aligns to a page, as O_DIRECT needs it.
    const pages = Math.ceil(alignedBytesMax / wasmPageBytes)
    this.#aligned = new Uint8Array(new WebAssembly.Memory({ initial: pages, maximum: pages }).buffer)
  }

  submit(descriptor: number, position: number, slices: Int32Array, sliceCount: number, flags: number): number {
    if (this.#isClosed) throw new Error('submit: the queue is closed')
    if (sliceCount * SLICE_WORDS > slices.length) throw new RangeError('submit: more slices than rows')
    if ((flags & ~(DISK_ALIGNED | DISK_SYNC | DISK_RING_WRITTEN | hints)) !== 0)
      throw new RangeError('submit: unknown flags')
    if ((flags & DISK_ALIGNED) !== 0 && (flags & DISK_UNCACHED) !== 0)
      throw new RangeError('submit: an aligned write is not uncached too')
    if (!(position >= 0 && Number.isSafeInteger(position))) {
      throw new RangeError('submit: position is no offset in a file')
    }
    if (this.#tasks.length >= ticketsMax) return 0

    const views: Uint8Array[] = []
    let total = 0
    for (let row = 0; row < sliceCount * SLICE_WORDS; row += SLICE_WORDS) {
      const arena = this.#arenas[slices[row]!]
      const offset = slices[row + 1]! >>> 0
      const length = slices[row + 2]! >>> 0
      if (arena === undefined || offset + length > arena.length) {
        throw new RangeError('submit: a slice outside of its arena')
      }
      if (length > 0) views.push(arena.subarray(offset, offset + length))
      total += length
    }
    if ((flags & DISK_ALIGNED) !== 0) {
      if (position % blockBytes !== 0) throw new RangeError('submit: an aligned write needs position % 4096 = 0')
      if (total > this.#alignedBytesMax) throw new RangeError('submit: more than alignedBytesMax')
    }

    const ticket = this.#nextTicket
    this.#nextTicket = ticket === ticketLast ? 1 : ticket + 1
    this.#tasks.push({ ticket, descriptor, position, slices: views, flags })
    if (this.#tasks.length === 1) this.#carryOutFirst()
    return ticket
  }

  uncork(): void {}

  close(): void {
    this.#isClosed = true
  }

  #carryOutFirst(): void {
    const task = this.#tasks[0]
    if (task === undefined) return
    if (task.slices.length === 0) this.#written(task)
    else this.#write(task, (task.flags & DISK_ALIGNED) !== 0 ? [this.#gather(task.slices)] : task.slices, task.position)
  }

  /** Writes all of the slices, continuing after short writes. */
  #write(task: Task, slices: readonly Uint8Array[], position: number): void {
    const onWritten = (error: NodeJS.ErrnoException | null, written: number) => {
      if (error !== null) {
        if (this.#waitsForRoom(error)) setTimeout(() => this.#write(task, slices, position), roomWaitMs).unref()
        else this.#fail(task, error)
        return
      }
      this.#publishWaiting(0)
      const rest = after(slices, written)
      if (rest.length === 0) this.#written(task)
      else if (written === 0) this.#fail(task, { code: 'EIO' })
      else this.#write(task, rest, position + written)
    }
    // Deno's writev copies the slices into memory that is not aligned, which O_DIRECT refuses.
    if (slices.length === 1) write(task.descriptor, slices[0]!, 0, slices[0]!.length, position, onWritten)
    else writev(task.descriptor, slices, position, onWritten)
  }

  #waitsForRoom(error: NodeJS.ErrnoException): boolean {
    const code = errnoName(errnoOfFailure(error))
    if (!noRoom.has(code) || Atomics.load(this.#progress, PROGRESS_PATIENT) === 0) return false
    this.#publishWaiting(1)
    return true
  }

  #publishWaiting(value: number): void {
    if (Atomics.exchange(this.#progress, PROGRESS_WAITING, value) !== value) wake()
  }

  #written(task: Task): void {
    Atomics.store(this.#progress, PROGRESS_WRITTEN, task.ticket)
    if ((task.flags & DISK_SYNC) !== 0) this.#sync(task)
    else this.#done(task)
  }

  #sync(task: Task): void {
    if ((task.flags & DISK_RING_WRITTEN) !== 0) wake()
    fdatasync(task.descriptor, (error) => {
      if (error === null) this.#done(task)
      else this.#fail(task, error)
    })
  }

  #done(task: Task): void {
    Atomics.store(this.#progress, PROGRESS_DONE, task.ticket)
    this.#tasks.shift()
    this.#carryOutFirst()
    wake()
  }

  #fail(task: Task, error: Pick<NodeJS.ErrnoException, 'errno' | 'code'>): void {
    Atomics.store(this.#progress, PROGRESS_ERRNO, errnoOfFailure(error))
    Atomics.store(this.#progress, PROGRESS_FAILED, task.ticket)
    wake()
  }

  #gather(slices: readonly Uint8Array[]): Uint8Array {
    let filled = 0
    for (const slice of slices) {
      this.#aligned.set(slice, filled)
      filled += slice.length
    }
    const padded = Math.ceil(filled / blockBytes) * blockBytes
    this.#aligned.fill(0, filled, padded)
    return this.#aligned.subarray(0, padded)
  }
}

/** Returns the slices without their first `count` bytes. */
function after(slices: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  let first = 0
  let rest = count
  while (first < slices.length && rest >= slices[first]!.length) rest -= slices[first++]!.length
  return first === slices.length ? [] : [slices[first]!.subarray(rest), ...slices.slice(first + 1)]
}
