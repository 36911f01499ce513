// Reads a file as if it ended before its first unreadable block. After a failed write, ext4 answers EIO for those
// blocks until it is mounted again, and recovery may need only what comes before them.
import type { DiskError, DiskFile } from './env.ts'
import { isUnreadable } from './unreadable.ts'

const BLOCK_BYTES = 4096

export class ReadablePart implements Pick<DiskFile, 'read'> {
  readonly #file: DiskFile
  /** The error that has cut a read short; null if none has. */
  error: DiskError | null = null

  constructor(file: DiskFile) {
    this.#file = file
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    const whole = await this.#tryRead(into, position)
    if (whole !== null) return whole

    this.error = null
    let filled = 0
    while (filled < into.length) {
      const blockEnd = filled + BLOCK_BYTES - ((position + filled) % BLOCK_BYTES)
      const read = await this.#tryRead(into.subarray(filled, blockEnd), position + filled)
      if (read === null || read === 0) break
      filled += read
    }
    return filled
  }

  async #tryRead(into: Uint8Array, position: number): Promise<number | null> {
    try {
      return await this.#file.read(into, position)
    } catch (error) {
      if (!isUnreadable(error)) throw error
      this.error = error
      return null
    }
  }
}
