// Tracks records that are awaited together, and may span several batches.
//
// Owner: the calling thread.
import { EngineError, inDoubt, withUnstored } from '../log/errors.ts'

export class AwaitedAppend {
  /** A flush counts its records that have failed. */
  failedCount = 0
  #pending = 0
  #offset = -1
  #failure: EngineError | null = null
  #mayBeWritten = false
  #onDone: (() => void) | null = null

  join(): void {
    this.#pending++
  }

  /** The result is the offset of the last of these records, or their error. */
  leave(count: number, result: number | EngineError): void {
    if (typeof result === 'number') this.#offset = Math.max(this.#offset, result)
    else this.#failure ??= result
    this.#mayBeWritten ||= typeof result === 'number' || result.mayBeWritten
    this.#pending -= count
    if (this.#pending === 0) this.#onDone?.()
  }

  /** Throws the error that keeps further records from joining. Those that have joined are on their way. */
  readonly interrupt = (error: unknown): never => {
    throw error instanceof EngineError && (this.#pending > 0 || this.#mayBeWritten) ? inDoubt(error) : error
  }

  /** Resolves to the offset of the last record. Nothing joins after this call. */
  async settled(): Promise<number> {
    if (this.#pending > 0) await new Promise<void>((resolve) => (this.#onDone = resolve))
    if (this.#failure === null) return this.#offset
    const failure = this.#mayBeWritten ? inDoubt(this.#failure) : this.#failure
    throw this.failedCount > 0 ? withUnstored(failure, this.failedCount) : failure
  }
}
