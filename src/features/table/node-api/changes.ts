// Tells a table's listeners and watchers of its changes, without holding up the event loop or the table.
//
// Invariant: the listeners get one change at a time, in order. So an async one ends before it gets the next.

import { stackOf } from '../../../apps/node-api/failure-text.ts'
import { Queue } from '../../../base/lib/queue.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { nextTurn } from '../../../base/lib/timers.ts'
import { KeyWatcher } from './key-watcher.ts'
import { keyOfName } from './keys.ts'
import { isSameRow, type Rows, type StoredRow, shownRow } from './rows.ts'
import type { TableChange } from './shapes.ts'

/** Listeners and comparisons give the event loop its turn after this time. */
const SLICE_MS = 10
/** A clock costs more than a comparison, so it is read after this many rows. */
const COMPARED_AT_ONCE = 256
/** Beyond this many changes that wait, a key's later change takes the place of its earlier one. */
const WAITING_MAX = 10_000

type Listener = (change: TableChange<unknown>) => unknown

interface Waiting {
  readonly key: string
  row: StoredRow | undefined
}

export interface ChangesOptions {
  listeners(): readonly Listener[]
  /** A listener gets this as `this`. */
  readonly table: object
  /** Returns the row that `get` has now. */
  rowOf(key: string): StoredRow | undefined
  notify(message: string): void
}

export class Changes {
  readonly #options: ChangesOptions
  readonly #watchers = new Map<string, Set<KeyWatcher>>()
  readonly #waiting = new Queue<Waiting>()
  /** By key, the newest of those that have come beyond `WAITING_MAX`. */
  readonly #replaceable = new Map<string, Waiting>()
  #isTelling = false
  /** The listeners have taken this much time since the event loop last had its turn for them. */
  #usedMs = 0
  #isClosed = false

  constructor(options: ChangesOptions) {
    this.#options = options
  }

  onChange(key: string): void {
    const watchers = this.#watchers.size === 0 ? undefined : this.#watchers.get(key)
    const hasListeners = this.#options.listeners().length > 0
    if (this.#isClosed || (watchers === undefined && !hasListeners)) return
    const row = this.#options.rowOf(key)
    for (const watcher of watchers ?? []) watcher.add(row)
    if (!hasListeners) return

    const earlier = this.#replaceable.get(key)
    if (earlier !== undefined) {
      earlier.row = row
      return
    }
    const change = { key, row }
    if (this.#waiting.length >= WAITING_MAX) this.#replaceable.set(key, change)
    this.#waiting.push(change)
    if (!this.#isTelling) void this.#tell()
  }

  /** The table has loaded anew. The program hears of each row that differs, and not of the steps in between. */
  async compare(before: Rows, after: Rows): Promise<void> {
    const check = (key: string) => isSameRow(before.announced(key), after.announced(key)) || this.onChange(key)
    if (this.#options.listeners().length === 0) {
      for (const key of this.#watchers.keys()) check(key)
      return
    }
    let count = 0
    let sliceEndMs = realClock.nowMs() + SLICE_MS
    for (const rows of [before, after]) {
      for (const key of rows.keys()) {
        if (rows === before || !before.has(key)) check(key)
        if (++count % COMPARED_AT_ONCE !== 0 || realClock.nowMs() < sliceEndMs) continue
        await nextTurn()
        if (this.#isClosed) return
        sliceEndMs = realClock.nowMs() + SLICE_MS
      }
    }
  }

  watch(key: string, signal: AbortSignal | undefined): KeyWatcher {
    const watchers = this.#watchers.get(key) ?? new Set()
    const watcher = new KeyWatcher(this.#options.rowOf(key), () => {
      watchers.delete(watcher)
      if (watchers.size === 0) this.#watchers.delete(key)
    })
    this.#watchers.set(key, watchers.add(watcher))
    watcher.endAt(signal)
    return watcher
  }

  /** The changes that wait are still told. */
  close(): void {
    this.#isClosed = true
    for (const watchers of this.#watchers.values()) for (const watcher of watchers) watcher.end()
  }

  /** It awaits nothing while listeners are quick and return no promise, so those run before the put resolves. */
  async #tell(): Promise<void> {
    this.#isTelling = true
    while (this.#waiting.length > 0) {
      if (this.#usedMs > SLICE_MS) {
        await nextTurn()
        this.#usedMs = 0
      }
      const waiting = this.#waiting.shift()!
      if (this.#replaceable.get(waiting.key) === waiting) this.#replaceable.delete(waiting.key)
      const beganMs = realClock.nowMs()
      const running = this.#call({ key: keyOfName(waiting.key), row: shownRow(waiting.row) })
      if (running.length > 0) await Promise.all(running)
      this.#use(realClock.nowMs() - beganMs)
    }
    this.#isTelling = false
  }

  #use(ms: number): void {
    if (this.#usedMs === 0) {
      void nextTurn().then(() => {
        this.#usedMs = 0
      })
    }
    this.#usedMs += Math.max(ms, Number.MIN_VALUE)
  }

  /** Returns the promises of async listeners. A listener only watches, so its error ends nothing. */
  #call(change: TableChange<unknown>): Promise<unknown>[] {
    const { listeners, table, notify } = this.#options
    const onError = (error: unknown) => notify(`a listener of change has failed: ${stackOf(error)}`)
    const running: Promise<unknown>[] = []
    for (const listener of listeners()) {
      try {
        const result = listener.call(table, change)
        if (typeof Object(result).then === 'function') running.push(Promise.resolve(result).catch(onError))
      } catch (error) {
        onError(error)
      }
    }
    return running
  }
}
