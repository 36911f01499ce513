// Gives each log directory threads of its own for its file calls, so that a slow disk delays no other.
//
// Owner: one thread, which has its own for each directory that it uses.

import { constants } from 'node:fs'
import { errnoName, errnoOf } from '../lib/errno.ts'
import { type FileCalls, type FileStatus, nodeFiles } from '../lib/file-calls.ts'
import { setImmediate } from '../lib/timers.ts'
import type { Native } from './contract.ts'
import * as kind from './file-contract.ts'

/** Libuv has as many for the whole process. */
const THREADS_MAX = 4

const { O_RDONLY, O_RDWR, O_CREAT, O_EXCL } = constants
const FLAGS: Readonly<Record<string, number>> = { r: O_RDONLY, 'r+': O_RDWR, 'wx+': O_RDWR | O_CREAT | O_EXCL }

interface Outcome {
  readonly result: number
  readonly details: readonly (number | string)[]
}

export class DirectoryFiles {
  readonly #directories: readonly { readonly prefix: string; readonly calls: ThreadedFiles }[]

  /** Paths in no one of the `directories` stay with Node's threads, and so do all without the add-on. */
  constructor(directories: readonly string[], { createFileThreads }: Pick<Native, 'createFileThreads'>) {
    this.#directories =
      createFileThreads === null
        ? []
        : directories.map((path) => ({ prefix: `${path}/`, calls: new ThreadedFiles(createFileThreads) }))
  }

  readonly callsFor = (path: string): FileCalls =>
    this.#directories.find(({ prefix }) => `${path}/`.startsWith(prefix))?.calls ?? nodeFiles

  /** Ends the threads once they are idle. */
  close(): void {
    for (const { calls } of this.#directories) calls.end()
  }
}

class ThreadedFiles implements FileCalls {
  readonly #create: NonNullable<Native['createFileThreads']>
  /** The bytes are here so that they stay alive. */
  readonly #inFlight = new Map<number, { readonly onDone: (outcome: Outcome) => void; readonly bytes: unknown }>()
  #threads: kind.FileThreads | null = null
  #lastTicket = 0
  #isEnding = false

  constructor(create: NonNullable<Native['createFileThreads']>) {
    this.#create = create
  }

  async open(path: string, flags: string | number, mode = 0): Promise<number> {
    return (await this.#call(kind.FILE_OPEN, path, FLAGS[flags] ?? flags, mode)).result
  }

  async close(descriptor: number): Promise<void> {
    await this.#call(kind.FILE_CLOSE, descriptor)
  }

  async read(descriptor: number, into: Uint8Array, position: number): Promise<number> {
    return (await this.#call(kind.FILE_READ, descriptor, position, into)).result
  }

  async write(descriptor: number, bytes: Uint8Array, position: number): Promise<number> {
    return (await this.#call(kind.FILE_WRITE, descriptor, position, bytes)).result
  }

  async fsync(descriptor: number): Promise<void> {
    await this.#call(kind.FILE_FSYNC, descriptor)
  }

  async fdatasync(descriptor: number): Promise<void> {
    await this.#call(kind.FILE_FDATASYNC, descriptor)
  }

  async ftruncate(descriptor: number, size: number): Promise<void> {
    await this.#call(kind.FILE_TRUNCATE, descriptor, size)
  }

  fstat(descriptor: number): Promise<FileStatus> {
    return this.#call(kind.FILE_FSTAT, descriptor).then(statusOf)
  }

  stat(path: string): Promise<FileStatus> {
    return this.#call(kind.FILE_STAT, path).then(statusOf)
  }

  lstat(path: string): Promise<FileStatus> {
    return this.#call(kind.FILE_LSTAT, path).then(statusOf)
  }

  async statfs(path: string): ReturnType<FileCalls['statfs']> {
    const [type, bsize, frsize, blocks, bfree, bavail] = (await this.#call(kind.FILE_STATFS, path)).details as number[]
    return { type: type!, bsize: bsize!, frsize: frsize!, blocks: blocks!, bfree: bfree!, bavail: bavail! }
  }

  async readdir(path: string): Promise<string[]> {
    return (await this.#call(kind.FILE_LIST, path)).details as string[]
  }

  async mkdir(path: string): Promise<void> {
    await this.#call(kind.FILE_MKDIR, path)
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#call(kind.FILE_RENAME, from, to)
  }

  async remove(path: string): Promise<void> {
    await this.#call(kind.FILE_REMOVE, path)
  }

  end(): void {
    this.#isEnding = true
    if (this.#inFlight.size > 0) return
    this.#threads?.close()
    this.#threads = null
  }

  /** Rejects with an error that has a `code`, as Node's calls do. */
  async #call(
    operation: number,
    file: number | string,
    argument: number | string = 0,
    detail: number | Uint8Array = 0,
  ): Promise<Outcome> {
    const ticket = ++this.#lastTicket
    // Node passes on up to a thousand results without polling. A chain of calls would keep the sockets waiting so long.
    this.#threads ??= this.#create(THREADS_MAX, (ticket, result, details) =>
      setImmediate(this.#inFlight.get(ticket)!.onDone, { result, details }),
    )
    const isSubmitted = this.#threads.submit(ticket, operation, file, argument, detail)
    const outcome = isSubmitted
      ? await new Promise<Outcome>((onDone) => this.#inFlight.set(ticket, { onDone, bytes: detail }))
      : { result: -errnoOf('EAGAIN'), details: [] }
    this.#inFlight.delete(ticket)
    if (this.#isEnding) this.end()
    if (outcome.result >= 0) return outcome
    const code = errnoName(-outcome.result)
    throw Object.assign(new Error(`${code}: ${file}`), { code })
  }
}

function statusOf({ details }: Outcome): FileStatus {
  const [size, blocks, mode, nlink, mtimeMs] = details as number[]
  return { size: size!, blocks: blocks!, mode: mode!, nlink: nlink!, mtimeMs: mtimeMs! }
}
