// Runs `update`: it computes a key's next value from its row, and begins again if another writer has come first.
//
// Invariant: the updates of one key run one after the other, so only other processes and plain puts make them repeat.
import { realClock } from '../../../base/lib/real-env.ts'
import { clearTimeout, setTimeout, TIMER_MS_MAX } from '../../../base/lib/timers.ts'
import { BufferFullError } from '../../../client/log/errors.ts'
import { KeyConflictError, TableError } from './errors.ts'
import { shownKey } from './keys.ts'
import type { PutResult, TableRow } from './shapes.ts'

/** These take about 100 MB with their promises. */
const COUNT_MAX = 200_000

const LATE = Symbol('late')

type Row = TableRow<unknown> | undefined

export interface Update {
  readonly key: string
  get(): Row
  /** Resolves when `get` has every put of the key that was acknowledged before. */
  refresh(): Promise<unknown>
  /** Returns the offset of the key's record with this update's id, or null. */
  storedOffset(): number | null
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

  async #run({ key, get, refresh, storedOffset, change, put }: Update): Promise<PutResult> {
    for (const deadlineMs = realClock.nowMs() + this.#timeoutMs; realClock.nowMs() < deadlineMs;) {
      // The function may refuse the very value that this update has stored before.
      const offset = storedOffset()
      if (offset !== null) return { offset, isDuplicate: true }

      const row = get()
      let value: unknown
      try {
        value = await unlessLate(change(row), deadlineMs)
      } catch (error) {
        // The function may refuse a row that is stale, such as a balance before a deposit.
        await refresh()
        if (get()?.offset === row?.offset && storedOffset() === null) throw error
        continue
      }
      if (value === LATE) throw this.#gaveUp(key, 'its function has not returned')
      try {
        return await put(value, row?.offset ?? null)
      } catch (error) {
        if (!(error instanceof KeyConflictError)) throw error
      }
    }
    throw this.#gaveUp(key, 'others keep changing the key first')
  }

  #gaveUp(key: string, why: string): TableError {
    const what = `the update of ${shownKey(key)} gave up after ${this.#timeoutMs / 1000} s`
    return new TableError(`${this.#topic}: ${what}: ${why}`)
  }
}

/** A function that never returns must not hold up the key's later updates, nor `close`. */
function unlessLate(result: unknown, deadlineMs: number): unknown {
  if (typeof Object(result).then !== 'function' || !Number.isFinite(deadlineMs)) return result
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(LATE), Math.min(deadlineMs - realClock.nowMs(), TIMER_MS_MAX))
    void Promise.resolve(result)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer))
  })
}
