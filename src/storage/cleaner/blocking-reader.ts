// Reads a file on the calling thread, which must have no other work. A read through libuv's pool wakes two threads, and
// may leave the bytes in the cache of another core.
import { readSync } from 'node:fs'
import type { DiskFile } from '../../base/lib/env.ts'
import { diskError } from '../../base/lib/real-file.ts'
import { nextTurn } from '../../base/lib/timers.ts'

/** The event loop turns after this many bytes, so that a pass learns within milliseconds that it was cancelled. */
const TURN_BYTES = 2 << 20

export class BlockingReader {
  readonly #file: DiskFile
  #bytesSinceTurn = 0

  constructor(file: DiskFile) {
    this.#file = file
  }

  get path(): string {
    return this.#file.path
  }

  /** It has the contract of `DiskFile.read`. */
  async read(into: Uint8Array, position: number): Promise<number> {
    if (this.#bytesSinceTurn >= TURN_BYTES) {
      this.#bytesSinceTurn = 0
      await nextTurn()
    }
    let done = 0
    try {
      while (done < into.length) {
        const bytes = readSync(this.#file.descriptor, into, done, into.length - done, position + done)
        if (bytes === 0) break
        done += bytes
      }
    } catch (error) {
      throw diskError('read', this.path, error)
    }
    this.#bytesSinceTurn += done
    return done
  }
}
