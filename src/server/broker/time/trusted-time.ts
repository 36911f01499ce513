// Keeps the trusted time across restarts, in `millrace-trusted-time`. Its first line has milliseconds since 1970. While
// the clock is doubted, a second line says for how many it has run steadily. While expiry leaves a downtime out, a last
// line has that.
//
// Owner: the control thread. The time need not be exact, so it is written only every few minutes. A malformed file
// counts as absent.

import type { Disk } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import type { Downtime } from '../../../base/lib/node-time.ts'
import { DAY_MS } from '../../../base/lib/units.ts'
import type { Trust } from './wall-clock-guard.ts'

const FILE = 'millrace-trusted-time'
const BYTES_MAX = 128
const TEXT = /^(\d{1,15})\n(?:(\d{1,15})\n)?(?:downtime (\d{1,15}) (\d{1,15}) (\d{1,15})\n)?$/
const STORED_EVERY_MS = 600_000
/** A run that begins in doubt stamps records by the stored time, so that must be nearer then. */
const DOUBT_STORED_EVERY_MS = 10_000

export class TrustedTime {
  /** It is null if expiry has left none out lately. */
  downtime: Downtime | null = null
  readonly #disk: Disk
  readonly #path: string
  #stored: Trust | null
  #writing: Promise<void> = Promise.resolve()

  static async open(disk: Disk, directory: string): Promise<TrustedTime> {
    const path = `${directory}/${FILE}`
    const text = (await readSpareFile(disk, path, BYTES_MAX)) ?? ''
    const [, trusted, steady, ms, from, until] = TEXT.exec(text) ?? []
    const steadyMs = steady === undefined ? null : Number(steady)
    const file = new TrustedTime(disk, path, trusted === undefined ? null : { trustedMs: Number(trusted), steadyMs })
    if (ms !== undefined) file.downtime = { ms: Number(ms), fromMs: Number(from), untilMs: Number(until) }
    return file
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

  /**
   * Compares the first time that this run trusts with the stored one, and returns whether expiry must leave the
   * difference out. It does so for as long as the difference, and for a day at most. The next `store` keeps that.
   */
  noteStart(trustedMs: number, jumpMaxMs: number): boolean {
    const gapMs = trustedMs - (this.#stored?.trustedMs ?? trustedMs)
    if (gapMs <= Math.max(jumpMaxMs, STORED_EVERY_MS)) return false
    // The last run may have gone on after its last write. An earlier downtime that is still left out adds up.
    const earlierMs = this.downtime !== null && trustedMs < this.downtime.untilMs ? this.downtime.ms : 0
    const ms = Math.min(trustedMs, gapMs - STORED_EVERY_MS + earlierMs)
    this.downtime = { ms, fromMs: trustedMs - Math.min(gapMs, jumpMaxMs), untilMs: trustedMs + Math.min(ms, DAY_MS) }
    return true
  }

  /** If that needs a write, it resolves when the write is durable. */
  store(trust: Trust): Promise<void> {
    const { trustedMs, steadyMs } = trust
    const stored = this.#stored
    const everyMs = steadyMs === null ? STORED_EVERY_MS : DOUBT_STORED_EVERY_MS
    const isSameKind = stored !== null && (stored.steadyMs === null) === (steadyMs === null)
    if (isSameKind && Math.abs(trustedMs - stored.trustedMs) < everyMs) return this.#writing
    this.#stored = trust
    const { downtime } = this
    const isLeftOut = downtime !== null && trustedMs >= downtime.fromMs && trustedMs < downtime.untilMs
    const lines = [
      trustedMs,
      steadyMs,
      isLeftOut ? `downtime ${downtime.ms} ${downtime.fromMs} ${downtime.untilMs}` : null,
    ]
    const text = lines.flatMap((line) => (line === null ? [] : `${line}\n`)).join('')
    const written = this.#writing.then(() => replaceSmallFile(this.#disk, this.#path, text))
    this.#writing = written.catch(() => undefined)
    return written
  }
}
