// Runs `update`: it computes a key's next value from its row, and begins again if another writer has come first.
//
// Invariant: the updates of one key run one after the other, so only other processes and plain puts make them repeat.
import { realClock } from '../../../base/lib/real-env.ts'
import { BufferFullError } from '../../../client/log/errors.ts'
import { KeyConflictError, TableError } from './errors.ts'
import { shownKey } from './keys.ts'
import type { PutResult, TableRow } from './shapes.ts'

/** These take about 100 MB with their promises. */
const COUNT_MAX = 200_000

type Row = TableRow<unknown> | undefined

export interface Update {
  readonly key: string
  get(): Row
  /** Resolves when `get` has every put of the key that was acknowledged before. */
  refresh(): Promise<unknown>
  change(row: Row): unknown
  /** Each call has the same id, so an attempt whose response was lost is not stored again. */
  put(value: unknown, lastOffset: number | null): Promise<PutResult>
}

export class Updates {
  count = 0
  readonly #topic: string
  readonly #timeoutMs: number
  /** By key, the end of its last update. These never reject. */
  readonly #lasts = new Map<string, Promise<void>>()

  constructor(topic: string, timeoutMs: number) {
    this.#topic = topic
    this.#timeoutMs = timeoutMs
  }

  add(update: Update): Promise<PutResult> {
    if (this.count >= COUNT_MAX)
      throw new BufferFullError(`${this.#topic}: ${COUNT_MAX} updates wait: await earlier ones`)
    const { key } = update
    const result = (this.#lasts.get(key) ?? Promise.resolve()).then(() => this.#run(update))
    const onEnd = () => {
      this.count--
      if (this.#lasts.get(key) === last) this.#lasts.delete(key)
    }
    const last = result.then(onEnd, onEnd)
    this.count++
    this.#lasts.set(key, last)
    // The caller's promise is another, so that its rejection is not handled here.
    return result.then()
  }

  async settled(): Promise<void> {
    await Promise.all(this.#lasts.values())
  }

  async #run({ key, get, refresh, change, put }: Update): Promise<PutResult> {
    for (const deadlineMs = realClock.nowMs() + this.#timeoutMs; realClock.nowMs() < deadlineMs; ) {
      const row = get()
      let value: unknown
      try {
        value = await change(row)
      } catch (error) {
        // The function may refuse a row that is stale, such as a balance before a deposit.
        await refresh()
        if (get()?.offset === row?.offset) throw error
        continue
      }
      try {
        return await put(value, row?.offset ?? null)
      } catch (error) {
        if (!(error instanceof KeyConflictError)) throw error
      }
    }
    const what = `the update of ${shownKey(key)} gave up after ${this.#timeoutMs / 1000} s`
    throw new TableError(`${this.#topic}: ${what}: others keep changing the key first`)
  }
}
