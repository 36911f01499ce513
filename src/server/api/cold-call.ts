// A request other than Produce and Fetch: it is decoded to an object, handled by a promise and encoded from an object.
// An error for the whole request is a response like any other.
import type { Writer } from '../../base/wire/writer.ts'
import { Call } from './call.ts'

export class ColdCall extends Call {
  #write: ((writer: Writer) => void) | null = null
  #isCancelled = false
  #release: (() => void) | null = null
  override lendsRecords = false
  /**
   * A handler sets this while it waits for something that may take minutes. It is called when the connection closes,
   * and the handler's result is then dropped. While it is null, the connection waits for the call, which ends soon.
   */
  onGone: (() => void) | null = null

  /**
   * `response` resolves to a function that writes the body. If it rejects, `onFailure` gets the error and the
   * connection is closed.
   */
  start(response: Promise<(writer: Writer) => void>, onFailure: (error: unknown) => void): void {
    response.then(
      (write) => {
        this.#write = write
        this.#end()
      },
      (error) => {
        onFailure(error)
        this.mustClose = true
        this.#end()
      },
    )
  }

  /** The response will refer to bytes in the arena. `release` is called when they have been sent, or never will be. */
  lendUntilFinished(release: () => void): void {
    this.lendsRecords = true
    this.#release = release
  }

  override hurry(): boolean {
    return this.onGone === null
  }

  override cancel(): boolean {
    if (this.onGone === null) return false
    this.#isCancelled = true
    this.onGone()
    return true
  }

  override encode(writer: Writer): void {
    this.#write!(writer)
  }

  override finish(): void {
    this.#release?.()
    this.#release = null
    this.clearCall()
  }

  #end(): void {
    if (!this.#isCancelled) this.ready()
  }
}
