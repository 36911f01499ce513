// Implements `DiskFile` with a real file descriptor (see env.ts).
//
// Owner: the thread that opened it. The descriptor is closed when that thread ends.
// Invariant: no call uses the descriptor once it is closed, since the kernel gives its number to the next file.

import { DiskError, type DiskFile } from './env.ts'
import { errnoName } from './errno.ts'
import { type FileCalls, nodeFiles } from './file-calls.ts'
import { isScratch } from './scratch-paths.ts'

/** This is the unit of st_blocks on every file system. */
const STAT_BLOCK_BYTES = 512

export class RealFile implements DiskFile {
  readonly path: string
  /** The descriptor is -1 once the file is closed. */
  descriptor: number
  readonly #calls: FileCalls
  #callsInFlight = 0
  /** `close` waits for the calls in flight. */
  #onIdle: (() => void) | null = null
  #closed: Promise<void> | null = null

  constructor(path: string, descriptor: number, calls = nodeFiles) {
    this.#calls = calls
    this.path = path
    this.descriptor = descriptor
  }

  async size(): Promise<number> {
    return (await this.#call('stat', () => this.#calls.fstat(this.descriptor))).size
  }

  async isSparse(): Promise<boolean> {
    const { blocks, size } = await this.#call('stat', () => this.#calls.fstat(this.descriptor))
    return blocks * STAT_BLOCK_BYTES < size
  }

  async modifiedMs(): Promise<number> {
    return Math.floor((await this.#call('stat', () => this.#calls.fstat(this.descriptor))).mtimeMs)
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    let done = 0
    while (done < into.length) {
      const bytesRead = await this.#call('read', () =>
        this.#calls.read(this.descriptor, into.subarray(done), position + done),
      )
      if (bytesRead === 0) break
      done += bytesRead
    }
    return done
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    let done = 0
    while (done < bytes.length) {
      done += await this.#call('write', () => this.#calls.write(this.descriptor, bytes.subarray(done), position + done))
    }
  }

  sync(): Promise<void> {
    return this.#call('fdatasync', () =>
      isScratch(this.path) ? Promise.resolve() : this.#calls.fdatasync(this.descriptor),
    )
  }

  truncate(size: number): Promise<void> {
    return this.#call('truncate', () => this.#calls.ftruncate(this.descriptor, size))
  }

  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  async #close(): Promise<void> {
    while (this.#callsInFlight > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve))
    const { descriptor } = this
    this.descriptor = -1
    await attempt('close', this.path, () => this.#calls.close(descriptor))
  }

  async #call<Result>(operation: string, action: () => Promise<Result>): Promise<Result> {
    if (this.descriptor < 0) throw new DiskError(operation, this.path, 'EBADF')
    this.#callsInFlight++
    try {
      return await attempt(operation, this.path, action)
    } finally {
      if (--this.#callsInFlight === 0) this.#onIdle?.()
    }
  }
}

/** Rejects with a DiskError, whatever the action fails with. */
export async function attempt<Result>(operation: string, path: string, action: () => Promise<Result>): Promise<Result> {
  try {
    return await action()
  } catch (error) {
    throw diskError(operation, path, error)
  }
}

export function diskError(operation: string, path: string, error: unknown): DiskError {
  return new DiskError(operation, path, codeOf(error) ?? String(error), error)
}

/** The error may come from another realm than this module, so it is recognized by its code, not its class. */
export function codeOf(error: unknown): string | undefined {
  const { code, errno } = error as NodeJS.ErrnoException
  // Node gives this code to an errno that libuv cannot name, such as EDQUOT.
  return errno !== undefined && code === `Unknown system error ${errno}` ? errnoName(-errno) : code
}
