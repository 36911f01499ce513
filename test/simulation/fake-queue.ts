// The add-on's disk queue, on a fake disk and without a thread.
import { constants } from 'node:os'
import { DiskError } from '../../src/base/lib/env.ts'
import {
  DISK_ALIGNED,
  DISK_BACKGROUND,
  DISK_INLINE,
  DISK_SYNC,
  DISK_UNCACHED,
  type DiskQueue,
  PROGRESS_DONE,
  PROGRESS_ERRNO,
  PROGRESS_FAILED,
  PROGRESS_PATIENT,
  PROGRESS_WAITING,
  PROGRESS_WRITTEN,
  SLICE_WORDS,
} from '../../src/base/native/contract.ts'
import type { FakeDisk, FakeFile } from '../cluster/raft/fake-disk.ts'

const ALIGNMENT = 4096
/** Blocks are small here, as batches are. */
const UNCACHED_BLOCK_BYTES = 512
const ENOSPC = 'ENOSPC'

interface Task {
  descriptor: number
  position: number
  bytes: Uint8Array
  flags: number
}

/**
 * An uncached write is three: up to the first whole block, the whole blocks, and the rest. A crash may come between
 * them.
 */
function piecesOf({ position, bytes: { length }, flags }: Task): [from: number, to: number][] {
  const head = Math.min(-position & (UNCACHED_BLOCK_BYTES - 1), length)
  const tail = length - ((length - head) % UNCACHED_BLOCK_BYTES)
  const ends = flags & DISK_UNCACHED ? [head, tail, length] : [length]
  return ends.map((end, i): [number, number] => [ends[i - 1] ?? 0, end]).filter(([from, to]) => from < to)
}

/**
 * A disk queue that does one step each time `step` is called: a write, or the fsyncs of a group. Groups form as in the
 * add-on.
 */
export class FakeQueue implements DiskQueue {
  readonly #disk: FakeDisk
  readonly #arenas: readonly Uint8Array[]
  readonly #progress: Int32Array
  readonly #tasks: Task[] = []
  #submitted = 0
  #done = 0
  /** The first tasks are written, and wait for the fsyncs of their group. */
  #writtenCount = 0
  #isFailed = false

  readonly #isQuick: () => boolean

  constructor(disk: FakeDisk, arenas: readonly Uint8Array[], progress: Int32Array, isQuick: () => boolean) {
    this.#disk = disk
    this.#isQuick = isQuick
    this.#arenas = arenas
    this.#progress = progress
  }

  submit(descriptor: number, position: number, slices: Int32Array, sliceCount: number, flags: number): number {
    if (this.#tasks.length === 64) return 0
    const parts: Uint8Array[] = []
    for (let i = 0; i < sliceCount; i++) {
      const [arena, offset, length] = slices.subarray(i * SLICE_WORDS, (i + 1) * SLICE_WORDS)
      parts.push(this.#arenas[arena!]!.slice(offset!, offset! + length!))
    }
    const joined = Buffer.concat(parts)
    const padded = flags & DISK_ALIGNED ? Math.ceil(joined.length / ALIGNMENT) * ALIGNMENT : joined.length
    this.#tasks.push({ descriptor, position, bytes: Buffer.concat([joined], padded), flags })
    const ticket = ++this.#submitted
    if (flags === DISK_INLINE && this.#tasks.length === 1 && this.#isQuick()) this.step()
    return ticket
  }

  /** Throws PowerCut. */
  step(): void {
    if (this.#tasks.length === 0 || this.#isFailed) return
    try {
      this.#carryOut()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      const isPatient = Atomics.load(this.#progress, PROGRESS_PATIENT) !== 0
      // The next step retries.
      if (isPatient && error.code === ENOSPC) Atomics.store(this.#progress, PROGRESS_WAITING, 1)
      else this.#fail(error.code === ENOSPC ? constants.errno.ENOSPC : constants.errno.EIO)
    }
  }

  /** The disk may finish the fsyncs of a group in any order, so they are not in that of the writes. */
  filesToSync(group: readonly Task[]): number[] {
    return [...new Set(group.map(({ descriptor }) => descriptor))].reverse()
  }

  #carryOut(): void {
    const first = this.#tasks[0]!
    const task = this.#tasks[this.#writtenCount]
    if (task !== undefined && ((task.flags ^ first.flags) & (DISK_SYNC | DISK_BACKGROUND)) === 0) {
      const file = this.#fileOf(task.descriptor)
      for (const [from, to] of piecesOf(task)) file.writeNow(task.bytes.subarray(from, to), task.position + from)
      Atomics.store(this.#progress, PROGRESS_WAITING, 0)
      Atomics.store(this.#progress, PROGRESS_WRITTEN, this.#done + ++this.#writtenCount)
      if (task.flags & DISK_SYNC) return
    }
    const group = this.#tasks.slice(0, this.#writtenCount)
    if (first.flags & DISK_SYNC) for (const descriptor of this.filesToSync(group)) this.#fileOf(descriptor).syncNow()
    this.#tasks.splice(0, group.length)
    this.#writtenCount = 0
    this.#done += group.length
    Atomics.store(this.#progress, PROGRESS_DONE, this.#done)
  }

  #fileOf(descriptor: number): FakeFile {
    const file = this.#disk.files[descriptor]!
    if (file.isClosed) throw new DiskError('write', file.path, 'EBADF')
    return file
  }

  /** Fails the queue for good: no later task is carried out. */
  #fail(errno: number): void {
    this.#isFailed = true
    Atomics.store(this.#progress, PROGRESS_ERRNO, errno)
    Atomics.store(this.#progress, PROGRESS_FAILED, this.#done + 1)
  }

  uncork(): void {}

  close(): void {
    while (this.#tasks.length > 0 && !this.#isFailed) this.step()
  }
}
