// Yields the rows of one key to a loop that may be slower than the key's writers.
import { Queue } from '../../../base/lib/queue.ts'
import { type StoredRow, shownRow } from './rows.ts'
import type { TableRow } from './shapes.ts'

/** Beyond this many rows that wait, the newest takes the place of the one before it. */
const WAITING_MAX = 100

type Step = IteratorResult<TableRow<unknown> | undefined, undefined>

const DONE: Step = { done: true, value: undefined }

/** It is no generator, because `return` could not end one that waits for a row. */
export class KeyWatcher implements AsyncIterableIterator<TableRow<unknown> | undefined> {
  readonly #waiting: (StoredRow | undefined)[]
  readonly #askers = new Queue<(step: Step) => void>()
  readonly #onEnd: () => void
  #signal: AbortSignal | undefined
  #hasEnded = false

  constructor(first: StoredRow | undefined, onEnd: () => void) {
    this.#waiting = [first]
    this.#onEnd = onEnd
  }

  endAt(signal: AbortSignal | undefined): void {
    this.#signal = signal
    if (signal?.aborted) this.end()
    else signal?.addEventListener('abort', this.end)
  }

  add(row: StoredRow | undefined): void {
    if (this.#askers.length > 0) this.#askers.shift()!({ done: false, value: shownRow(row) })
    else this.#waiting[Math.min(this.#waiting.length, WAITING_MAX - 1)] = row
  }

  readonly end = (): void => {
    if (this.#hasEnded) return
    this.#hasEnded = true
    this.#waiting.length = 0
    this.#signal?.removeEventListener('abort', this.end)
    this.#onEnd()
    while (this.#askers.length > 0) this.#askers.shift()!(DONE)
  }

  async next(): Promise<Step> {
    if (this.#waiting.length > 0) return { done: false, value: shownRow(this.#waiting.shift()) }
    return this.#hasEnded ? DONE : new Promise((resolve) => this.#askers.push(resolve))
  }

  async return(): Promise<Step> {
    this.end()
    return DONE
  }

  [Symbol.asyncIterator](): this {
    return this
  }
}
