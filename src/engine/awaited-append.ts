// Tracks records that are awaited together, and may span several batches.
//
// Owner: the calling thread. It joins each batch that takes one of its records, and is notified once by each.
import type { EngineError } from './errors.ts'

export class AwaitedAppend {
  #pending = 0
  #offset = -1
  #failure: EngineError | null = null
  #resolve: ((offset: number) => void) | null = null
  #reject: ((reason: EngineError) => void) | null = null

  join(): void {
    this.#pending++
  }

  /** `offset` is that of its last record in the batch. */
  readonly onAppended = (offset: number): void => {
    this.#offset = Math.max(this.#offset, offset)
    this.#leave()
  }

  readonly onRejected = (reason: EngineError): void => {
    this.#failure ??= reason
    this.#leave()
  }

  /**
   * The caller calls this once all records are in batches. It resolves to the offset of the last, when all are as
   * durable as their topic promises. The promise is not created earlier, since its rejection would be unhandled.
   */
  settled(): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
      if (this.#pending === 0) this.#end()
    })
  }

  #leave(): void {
    if (--this.#pending === 0) this.#end()
  }

  #end(): void {
    if (this.#failure === null) this.#resolve?.(this.#offset)
    else this.#reject?.(this.#failure)
  }
}
