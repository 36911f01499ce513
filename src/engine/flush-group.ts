// Counts the batches that were begun between two flushes of a log. The second flush waits for them.
//
// Owner: the calling thread. A batch joins when it is begun, and leaves when it gets its response or fails.
import type { EngineError } from './errors.ts'

export class FlushGroup {
  #pending = 0
  #failure: EngineError | null = null
  #onDone: (() => void) | null = null

  join(): void {
    this.#pending++
  }

  /** The flush rejects with the first `failure`. */
  leave(failure: EngineError | null): void {
    this.#failure ??= failure
    if (--this.#pending === 0) this.#onDone?.()
  }

  /** Resolves when no batch is left. Nothing joins after this call. */
  async done(): Promise<void> {
    if (this.#pending > 0) await new Promise<void>((resolve) => (this.#onDone = resolve))
    if (this.#failure !== null) throw this.#failure
  }
}
