// Keeps the last trusted wall-clock time (see wall-clock-guard.ts) across restarts, in `millrace-trusted-time`, as
// milliseconds since 1970.
//
// Owner: the control thread, since all shards share one clock. The time need not be exact, so it is written only every
// few minutes. A malformed file counts as absent.
import type { Disk } from '../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../base/lib/files.ts'

const FILE = 'millrace-trusted-time'
const BYTES_MAX = 64
const STORED_EVERY_MS = 600_000

export class TrustedTime {
  readonly #disk: Disk
  readonly #path: string
  #storedMs: number | null
  #writing: Promise<void> = Promise.resolve()

  static async open(disk: Disk, directory: string): Promise<TrustedTime> {
    const path = `${directory}/${FILE}`
    const text = (await readSpareFile(disk, path, BYTES_MAX)) ?? ''
    return new TrustedTime(disk, path, /^\d{1,15}\n$/.test(text) ? Number(text) : null)
  }

  private constructor(disk: Disk, path: string, storedMs: number | null) {
    this.#disk = disk
    this.#path = path
    this.#storedMs = storedMs
  }

  /** Null if no clock was ever trusted here. */
  get lastMs(): number | null {
    return this.#storedMs
  }

  /**
   * Records that a shard trusts the clock at `wallMs`. If that needs a write, it resolves when the write is durable.
   */
  store(wallMs: number): Promise<void> {
    if (this.#storedMs !== null && Math.abs(wallMs - this.#storedMs) < STORED_EVERY_MS) return this.#writing
    this.#storedMs = wallMs
    this.#writing = this.#writing.then(() => replaceSmallFile(this.#disk, this.#path, `${wallMs}\n`))
    return this.#writing
  }

  /** Resolves when nothing is being written. */
  async settle(): Promise<void> {
    await this.#writing.catch(() => undefined)
  }
}
