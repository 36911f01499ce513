// Tells a table's listeners and watchers of its changes, without holding up the event loop or the table.
//
// Invariant: each listener gets one change at a time, in order. An async one ends before it gets the next, and holds up
// no other. It cannot hold up the reader either, since it may wait for a put. A plain one can, so it misses nothing.

import { stackOf } from '../../../apps/node-api/failure-text.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { nextTurn } from '../../../base/lib/timers.ts'
import { KeyWatcher } from './key-watcher.ts'
import { keyOfName } from './keys.ts'
import { ListenerQueue } from './listener-queue.ts'
import { isSameRow, type Rows, type StoredRow, shownRow } from './rows.ts'
import type { TableChange } from './shapes.ts'

/** Listeners and comparisons give the event loop its turn after this time. */
const SLICE_MS = 10
/** A clock costs more than a comparison, so it is read after this many rows. */
const COMPARED_AT_ONCE = 256
/** The reader waits while a plain listener is further behind. */
const BEHIND_MAX = 1000

type Listener = (change: TableChange<unknown>) => unknown

export interface ChangesOptions {
  listeners(): readonly Listener[]
  /** A listener gets this as `this`. */
  readonly table: object
  /** This limits the changes that wait for an async listener. */
  readonly waitingBytesMax: number
  /** Returns the row that `get` has now. */
  rowOf(key: string): StoredRow | undefined
  notify(message: string): void
}

export class Changes {
  readonly #options: ChangesOptions
  readonly #watchers = new Map<string, Set<KeyWatcher>>()
  /** A listener is here while it is being told. */
  readonly #queues = new Map<Listener, ListenerQueue>()
  /** The listeners have taken this much time since the event loop last had its turn for them. */
  #usedMs = 0
  #isClosed = false

  constructor(options: ChangesOptions) {
    this.#options = options
  }

  onChange(key: string, hasSkipped = false): void {
    const watchers = this.#watchers.size === 0 ? undefined : this.#watchers.get(key)
    const listeners = this.#options.listeners()
    if (this.#isClosed || (watchers === undefined && listeners.length === 0)) return
    const row = this.#options.rowOf(key)
    for (const watcher of watchers ?? []) watcher.add(row, hasSkipped)
    for (const listener of listeners) {
      const known = this.#queues.get(listener)
      const queue = known ?? new ListenerQueue(this.#options.waitingBytesMax)
      queue.add(key, row, hasSkipped)
      if (known === undefined) void this.#tell(listener, queue)
    }
  }

  /** Returns null, or a promise that resolves when the plain listeners have caught up. */
  awaitListeners(): Promise<void> | null {
    for (const { length, isAwaited } of this.#queues.values())
      if (length > BEHIND_MAX && !isAwaited) return nextTurn().then(() => this.awaitListeners() ?? undefined)
    return null
  }

  /** The table has loaded anew. The program hears of each row that differs, and not of the steps in between. */
  async compare(before: Rows, after: Rows): Promise<void> {
    const check = (key: string) => isSameRow(before.announced(key), after.announced(key)) || this.onChange(key, true)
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
        await (this.awaitListeners() ?? nextTurn())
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
  async #tell(listener: Listener, queue: ListenerQueue): Promise<void> {
    this.#queues.set(listener, queue)
    // The listener may be removed while its changes wait.
    for (let isListening = true; isListening && queue.length > 0;) {
      if (this.#usedMs > SLICE_MS) await nextTurn()
      else {
        const { key, row, hasSkipped } = queue.take()!
        const beganMs = realClock.nowMs()
        const running = this.#call(listener, {
          key: keyOfName(key),
          row: shownRow(row),
          ...(hasSkipped && { hasSkipped }),
        })
        queue.isAwaited = running !== null
        this.#use(realClock.nowMs() - beganMs)
        if (running !== null) await running
      }
      isListening = queue.length > 0 && this.#options.listeners().includes(listener)
    }
    this.#queues.delete(listener)
  }

  #use(ms: number): void {
    if (this.#usedMs === 0) {
      void nextTurn().then(() => {
        this.#usedMs = 0
      })
    }
    this.#usedMs += Math.max(ms, Number.MIN_VALUE)
  }

  /** Returns the promise of an async listener. A listener only watches, so its error ends nothing. */
  #call(listener: Listener, change: TableChange<unknown>): Promise<unknown> | null {
    const { table, notify } = this.#options
    const onError = (error: unknown) => notify(`a listener of change has failed: ${stackOf(error)}`)
    try {
      const result = listener.call(table, change)
      if (typeof Object(result).then === 'function') return Promise.resolve(result).catch(onError)
    } catch (error) {
      onError(error)
    }
    return null
  }
}
