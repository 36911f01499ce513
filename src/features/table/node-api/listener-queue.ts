// Holds the changes that one listener has yet to hear of. Pure.
import { Queue } from '../../../base/lib/queue.ts'
import type { StoredRow } from './rows.ts'

/** A change and its row take about this much beside the key and the value. It is an estimate. */
const CHANGE_OVERHEAD_BYTES = 160

export interface WaitingChange {
  readonly key: string
  row: StoredRow | undefined
  /** Earlier changes of the key may be left out. */
  hasSkipped: boolean
  readonly bytes: number
}

export class ListenerQueue {
  /** The listener's last call has returned a promise. */
  isAwaited = false
  readonly #bytesMax: number
  readonly #waiting = new Queue<WaitingChange>()
  /** By key, the changes for an async listener that have come beyond `bytesMax`. */
  readonly #replaceable = new Map<string, WaitingChange>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get length(): number {
    return this.#waiting.length
  }

  add(key: string, row: StoredRow | undefined, hasSkipped: boolean): void {
    const earlier = this.#replaceable.get(key)
    if (earlier !== undefined) {
      earlier.row = row
      earlier.hasSkipped = true
      return
    }
    const valueBytes = typeof row?.data === 'string' ? row.data.length : 0
    const change = { key, row, hasSkipped, bytes: CHANGE_OVERHEAD_BYTES + key.length + valueBytes }
    if (this.isAwaited && this.#bytes >= this.#bytesMax) this.#replaceable.set(key, change)
    this.#bytes += change.bytes
    this.#waiting.push(change)
  }

  take(): WaitingChange | undefined {
    const change = this.#waiting.shift()
    if (change === undefined) return undefined
    this.#bytes -= change.bytes
    if (this.#replaceable.get(change.key) === change) this.#replaceable.delete(change.key)
    return change
  }
}
