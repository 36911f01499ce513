// Holds the awaited records of one batch. One pass settles them when the batch gets its response.
//
// Owner: the calling thread. An awaited record costs its promise and the promise's two functions, and no other object:
// one executor serves all promises, and one list holds their functions.
import type { EngineError } from '../log/errors.ts'
import type { SentRecord } from '../log/records.ts'
import type { AwaitedAppend } from './awaited-append.ts'

type Resolve = (result: number | SentRecord) => void
type Reject = (reason: EngineError) => void

/**
 * Each record has three entries: its index in the batch (inverted if it wants only its offset), and the two functions.
 */
const ENTRIES = 3

export class AwaitedRecords {
  count = 0
  readonly #list: unknown[] = []
  readonly #appends: { readonly append: AwaitedAppend; readonly first: number; last: number }[] = []

  promiseOffset(index: number): Promise<number> {
    this.#list.push(~index)
    return new Promise(this.#keep)
  }

  promiseSentRecord(index: number): Promise<SentRecord> {
    this.#list.push(index)
    return new Promise(this.#keep)
  }

  /** Adds a record of those that are awaited together. */
  join(append: AwaitedAppend, index: number): void {
    this.count++
    const newest = this.#appends.at(-1)
    if (newest?.append === append) newest.last = index
    else this.#appends.push({ append, first: index, last: index })
    append.join()
  }

  /** Settles the records from `first` to before `end`, with the offset of the first or with an error. */
  settle(first: number, end: number, partition: number, result: number | EngineError): void {
    const list = this.#list
    for (let at = 0; at < list.length; at += ENTRIES) {
      const entry = list[at] as number
      const index = entry < 0 ? ~entry : entry
      if (index < first || index >= end) continue
      if (typeof result !== 'number') (list[at + 2] as Reject)(result)
      else if (entry < 0) (list[at + 1] as Resolve)(result + index - first)
      else (list[at + 1] as Resolve)({ partition, offset: result + index - first })
    }
    for (const each of this.#appends) {
      const last = Math.min(each.last, end - 1)
      const count = last + 1 - Math.max(each.first, first)
      if (count > 0) each.append.leave(count, typeof result === 'number' ? result + last - first : result)
    }
  }

  readonly #keep = (resolve: unknown, reject: Reject): void => {
    this.count++
    this.#list.push(resolve, reject)
  }
}
