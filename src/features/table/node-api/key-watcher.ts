// Yields the rows of one key to a loop that may be slower than the key's writers.
import { Queue } from '../../../base/lib/queue.ts'
import { type StoredRow, shownRow } from './rows.ts'
import type { WatchedRow } from './shapes.ts'

/** Beyond this many rows that wait, the newest takes the place of those before it. */
const WAITING_MAX = 100

type Step = IteratorResult<WatchedRow<unknown> | undefined, undefined>

interface Waiting {
  readonly row: StoredRow | undefined
  readonly hasSkipped: boolean
}

const DONE: Step = { done: true, value: undefined }

/** It is no generator, because `return` could not end one that waits for a row. */
export class KeyWatcher implements AsyncIterableIterator<WatchedRow<unknown> | undefined> {
  readonly #waiting: Waiting[]
  readonly #askers = new Queue<(step: Step) => void>()
  readonly #onEnd: () => void
  #signal: AbortSignal | undefined
  #hasEnded = false

  constructor(first: StoredRow | undefined, onEnd: () => void) {
    this.#waiting = [{ row: first, hasSkipped: false }]
    this.#onEnd = onEnd
  }

  endAt(signal: AbortSignal | undefined): void {
    this.#signal = signal
    if (signal?.aborted) this.end()
    else signal?.addEventListener('abort', this.end)
  }

  /** A deletion is yielded as undefined, which cannot tell of a skip. So it never takes the place of a row. */
  add(row: StoredRow | undefined, hasSkipped: boolean): void {
    const waiting = this.#waiting
    if (this.#askers.length > 0) this.#askers.shift()!({ done: false, value: watchedRow({ row, hasSkipped }) })
    else if (waiting.length >= WAITING_MAX && row !== undefined)
      waiting.splice(WAITING_MAX - 1, waiting.length, { row, hasSkipped: true })
    else if (waiting.length <= WAITING_MAX) waiting.push({ row, hasSkipped })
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
    if (this.#waiting.length > 0) return { done: false, value: watchedRow(this.#waiting.shift()!) }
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

function watchedRow({ row, hasSkipped }: Waiting): WatchedRow<unknown> | undefined {
  const shown = shownRow(row)
  return shown && hasSkipped ? Object.assign(shown, { hasSkipped }) : shown
}
