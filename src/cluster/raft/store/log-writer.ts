// Writes the batches of the metadata log in the background, in order. Those that arrive during an fsync are written and
// fsynced together after it. Control thread.
import type { MetadataLog } from './metadata-log.ts'

/** One write of several batches has at most this many bytes. */
const WRITE_BYTES_MAX = 8 << 20

export interface LogWriterEvents {
  /** Everything before `syncedEnd` is durable. */
  onSynced(): void
  /** Nothing is written any more. */
  onFailed(error: Error): void
}

export class LogWriter {
  /** Everything before this offset is durable. */
  syncedEnd: number
  readonly #log: MetadataLog
  readonly #events: LogWriterEvents
  readonly #waiting: Uint8Array[] = []
  #running: Promise<void> | null = null
  #state: 'idle' | 'writing' | 'syncing' = 'idle'
  #onWritten: (() => void)[] = []

  constructor(log: MetadataLog, events: LogWriterEvents) {
    this.#log = log
    this.#events = events
    this.syncedEnd = log.endOffset
  }

  /** Everything that was appended is durable. */
  get isIdle(): boolean {
    return this.#state === 'idle' && this.#waiting.length === 0
  }

  /** The batch must continue where the last one ends. Its bytes must not change until it is fsynced. */
  append(batch: Uint8Array): void {
    this.#waiting.push(batch)
    this.#running ??= this.#run()
  }

  /** Resolves when what was appended can be read, or the writer has failed. */
  written(): Promise<void> {
    if (this.#waiting.length === 0 && this.#state !== 'writing') return Promise.resolve()
    return new Promise((resolve) => this.#onWritten.push(resolve))
  }

  /** Resolves when what was appended is durable, or the writer has failed. */
  async idle(): Promise<void> {
    await this.#running
  }

  async #run(): Promise<void> {
    // Batches that arrive in the same turn are written together.
    await null
    try {
      while (this.#waiting.length > 0) {
        this.#state = 'writing'
        await this.#log.write(this.#take())
        this.#state = 'syncing'
        if (this.#waiting.length === 0) this.#releaseReaders()
        await this.#log.sync()
        this.#state = 'idle'
        this.syncedEnd = this.#log.endOffset
        this.#events.onSynced()
        if (this.#waiting.length === 0) await this.#log.storeEpochs()
      }
      this.#running = null
    } catch (error) {
      this.#releaseReaders()
      this.#events.onFailed(error as Error)
    }
  }

  #releaseReaders(): void {
    for (const resolve of this.#onWritten.splice(0)) resolve()
  }

  #take(): Uint8Array {
    const waiting = this.#waiting
    let count = 1
    let length = waiting[0]!.length
    while (count < waiting.length && length + waiting[count]!.length <= WRITE_BYTES_MAX)
      length += waiting[count++]!.length
    const batches = waiting.splice(0, count)
    if (count === 1) return batches[0]!
    const joined = new Uint8Array(length)
    let at = 0
    for (const batch of batches) {
      joined.set(batch, at)
      at += batch.length
    }
    return joined
  }
}
