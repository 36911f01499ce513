// Holds the awaited records of one batch. One pass settles them when the batch gets its response.
//
// Owner: the calling thread. An awaited record costs its promise and the promise's two functions, and no other object:
// one executor serves all promises, and one list holds their functions.
import type { AwaitedAppend } from './awaited-append.ts'
import type { EngineError } from './errors.ts'

type Resolve = (offset: number) => void
type Reject = (reason: EngineError) => void

/** Each record has three entries: its index in the batch, its resolve function and its reject function. */
const ENTRIES = 3

export class AwaitedRecords {
  readonly #list: (number | Resolve | Reject)[] = []
  /** The append that the last record belongs to; null if that record has its own promise. */
  #last: AwaitedAppend | null = null

  /** Returns a promise of the offset of the record at `index` in the batch. */
  offsetOf(index: number): Promise<number> {
    this.#last = null
    this.#list.push(index)
    return new Promise(this.#keep)
  }

  /** Adds a record of those that are awaited together. `append` is notified of its last one in this batch. */
  join(append: AwaitedAppend, index: number): void {
    if (this.#last === append) this.#list[this.#list.length - ENTRIES] = index
    else {
      this.#last = append
      append.join()
      this.#list.push(index, append.onAppended, append.onRejected)
    }
  }

  resolve(baseOffset: number): void {
    const list = this.#list
    for (let at = 0; at < list.length; at += ENTRIES) (list[at + 1] as Resolve)(baseOffset + (list[at] as number))
  }

  reject(reason: EngineError): void {
    const list = this.#list
    for (let at = 0; at < list.length; at += ENTRIES) (list[at + 2] as Reject)(reason)
  }

  readonly #keep = (resolve: Resolve, reject: Reject): void => {
    this.#list.push(resolve, reject)
  }
}
