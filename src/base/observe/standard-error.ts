// Writes the lines of the log to stderr, and never waits for it. A collector that stalls, a full disk or a paused
// terminal must not stop a broker.
//
// Owner: one thread. A line is written at once if stderr takes it, so that the last lines of a dying process are not
// lost. Otherwise it waits here, up to a limit. Lines beyond that are dropped, and their number is logged in their
// place.
import { constants, fstatSync, openSync, writeSync } from 'node:fs'
import { isatty } from 'node:tty'
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads'
import { isLinux } from '../lib/platform.ts'
import { setTimeout } from '../lib/timers.ts'

const WAITING_BYTES_MAX = 1 << 20
/** A pipe holds 64 KiB, so a reader that is only slow gets several MB a second. */
const RETRY_MS_MIN = 10
const RETRY_MS_MAX = 1000
/** An exit waits this long for a reader that takes nothing. On a busy host, a sound one may pause for a second. */
const EXIT_WAIT_MS = 2000
/** The threads that this one starts find the shared count under this key. */
const ABANDONED = 'millrace.log.abandoned'

export interface WaitingLinesOptions {
  /** Returns the number of bytes that it has written, or throws. */
  write(bytes: Uint8Array): number
  /** Logs that this many lines are missing. */
  onDropped(count: number): void
  /** Its one word counts the lines that other threads could not write before they ended. */
  readonly abandoned: Int32Array
}

export class WaitingLines {
  readonly #options: WaitingLinesOptions
  readonly #lines: Uint8Array[] = []
  #waitingBytes = 0
  #droppedCount = 0
  #retryMs = RETRY_MS_MIN
  #isRetrying = false

  constructor(options: WaitingLinesOptions) {
    this.#options = options
  }

  write(line: string): void {
    // After a drop all lines are dropped until the waiting ones are written, so that the log has one gap.
    if (this.#droppedCount > 0 || this.#waitingBytes >= WAITING_BYTES_MAX) this.#droppedCount++
    else {
      const bytes = Buffer.from(line)
      this.#lines.push(bytes)
      this.#waitingBytes += bytes.length
    }
    this.#flushOrRetry()
  }

  /** Blocks until all lines are written, or stderr has taken none for a moment. */
  finish(): void {
    const pause = new Int32Array(new SharedArrayBuffer(4))
    for (let idleMs = 0; idleMs < EXIT_WAIT_MS && this.#lines.length > 0; idleMs += RETRY_MS_MIN) {
      Atomics.wait(pause, 0, 0, RETRY_MS_MIN)
      if (this.#flush()) idleMs = 0
    }
    Atomics.add(this.#options.abandoned, 0, this.#lines.length + this.#droppedCount)
  }

  #flushOrRetry(): void {
    if (this.#flush()) this.#retryMs = RETRY_MS_MIN
    if (this.#lines.length === 0 || this.#isRetrying) return
    this.#isRetrying = true
    setTimeout(() => {
      this.#isRetrying = false
      this.#retryMs = Math.min(RETRY_MS_MAX, 2 * this.#retryMs)
      this.#flushOrRetry()
    }, this.#retryMs).unref()
  }

  /** Returns whether it has written anything. Each line is one write, so that those of two threads do not mix. */
  #flush(): boolean {
    const lines = this.#lines
    const before = this.#waitingBytes
    try {
      while (lines.length > 0) {
        const count = this.#options.write(lines[0]!)
        this.#waitingBytes -= count
        if (count === lines[0]!.length) lines.shift()
        else lines[0] = lines[0]!.subarray(count)
      }
    } catch {
      return this.#waitingBytes < before
    }
    const droppedCount = this.#droppedCount + Atomics.exchange(this.#options.abandoned, 0, 0)
    this.#droppedCount = 0
    if (droppedCount > 0) this.#options.onDropped(droppedCount)
    return true
  }
}

/** Returns the lines of this thread's stderr. Call it once in a thread. */
export function standardError(onDropped: WaitingLinesOptions['onDropped']): WaitingLines {
  // Node makes a pipe or a socket non-blocking when the main thread first uses it.
  if (isMainThread) void process.stderr
  const descriptor = openWithoutBlocking(2)
  const abandoned =
    (getEnvironmentData(ABANDONED) as Int32Array | undefined) ?? new Int32Array(new SharedArrayBuffer(4))
  setEnvironmentData(ABANDONED, abandoned)
  const lines = new WaitingLines({ write: (bytes) => writeSync(descriptor, bytes), onDropped, abandoned })
  process.once('exit', () => lines.finish())
  return lines
}

/** Writes a line to stdout, now or once stdout takes it. An exit does not wait for that. */
export function printWithoutWaiting(line: string): void {
  const descriptor = openWithoutBlocking(1)
  const write = (bytes: Uint8Array) => writeSync(descriptor, bytes)
  new WaitingLines({ write, onDropped: () => undefined, abandoned: new Int32Array(1) }).write(`${line}\n`)
}

/**
 * A terminal blocks, and any process that shares a pipe can make it block again. Linux opens both anew, with flags of
 * their own, unless they belong to another user.
 */
function openWithoutBlocking(descriptor: number): number {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = constants
  try {
    const canBlock = isLinux && (isatty(descriptor) || fstatSync(descriptor).isFIFO())
    return canBlock ? openSync(`/proc/self/fd/${descriptor}`, O_WRONLY | O_NONBLOCK | O_NOCTTY) : descriptor
  } catch {
    return descriptor
  }
}
