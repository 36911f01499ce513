// Keeps the trusted time across restarts, in `millrace-trusted-time`. Its first line has milliseconds since 1970. While
// the clock is doubted, a second line says for how many it has run steadily.
//
// Owner: the control thread. The time need not be exact, so it is written only every few minutes. A malformed file
// counts as absent.
import type { Disk } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import type { Trust } from './wall-clock-guard.ts'

const FILE = 'millrace-trusted-time'
const BYTES_MAX = 64
const STORED_EVERY_MS = 600_000
/** A run that begins in doubt stamps records by the stored time, so that must be nearer then. */
const DOUBT_STORED_EVERY_MS = 10_000

export class TrustedTime {
  readonly #disk: Disk
  readonly #path: string
  #stored: Trust | null
  #writing: Promise<void> = Promise.resolve()

  static async open(disk: Disk, directory: string): Promise<TrustedTime> {
    const path = `${directory}/${FILE}`
    const text = (await readSpareFile(disk, path, BYTES_MAX)) ?? ''
    const [, trusted, steady] = /^(\d{1,15})\n(?:(\d{1,15})\n)?$/.exec(text) ?? []
    const steadyMs = steady === undefined ? null : Number(steady)
    return new TrustedTime(disk, path, trusted === undefined ? null : { trustedMs: Number(trusted), steadyMs })
  }

  private constructor(disk: Disk, path: string, stored: Trust | null) {
    this.#disk = disk
    this.#path = path
    this.#stored = stored
  }

  /** Null if no clock was ever trusted here. */
  get last(): Trust | null {
    return this.#stored
  }

  /** If that needs a write, it resolves when the write is durable. */
  store(trust: Trust): Promise<void> {
    const { trustedMs, steadyMs } = trust
    const stored = this.#stored
    const everyMs = steadyMs === null ? STORED_EVERY_MS : DOUBT_STORED_EVERY_MS
    const isSameKind = stored !== null && (stored.steadyMs === null) === (steadyMs === null)
    if (isSameKind && Math.abs(trustedMs - stored.trustedMs) < everyMs) return this.#writing
    this.#stored = trust
    const text = steadyMs === null ? `${trustedMs}\n` : `${trustedMs}\n${steadyMs}\n`
    const written = this.#writing.then(() => replaceSmallFile(this.#disk, this.#path, text))
    this.#writing = written.catch(() => undefined)
    return written
  }
}
