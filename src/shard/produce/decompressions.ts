// Has a thread of the add-on check the records of long compressed batches, while the shard's own thread goes on with its sockets.
//
// Owner: the shard.
// Order: as added. While a batch of a log is here, later batches of the log come here too, compressed or not.
// Memory: a batch stays where it was received, and its block is held.
import { LIMITS } from '../../config/limits.ts'
import { Queue } from '../../lib/queue.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { ArenaView } from '../../memory/arena.ts'
import {
  BATCH_WORDS,
  type BatchOpener,
  type Native,
  OPENER_DONE,
  OPENER_RUNG,
  OPENER_SLOTS,
  OPENER_WORDS,
  RUN_RESULT_WORDS,
} from '../../native/contract.ts'
import type { Append } from './append.ts'

export interface DecompressionsOptions {
  native: Native
  arenas: readonly ArenaView[]
  doorbell: number
  /** The batch's rows in `results` and `rows` are at `slot`, and only during this call. */
  onOpened: (append: Append, slot: number) => void
}

export class Decompressions {
  readonly results = sharedWords(OPENER_SLOTS * RUN_RESULT_WORDS)
  readonly rows = sharedWords(OPENER_SLOTS * BATCH_WORDS)
  readonly #progress = sharedWords(OPENER_WORDS)
  readonly #options: DecompressionsOptions
  /** Null if there is no such thread, undefined before the first batch. */
  #opener: BatchOpener | null | undefined
  /** Batches that are with the thread, oldest first. */
  readonly #line = new Queue<Append>()
  /** Batches that the thread has no slot for yet. */
  readonly #waiting = new Queue<Append>()
  /** How many batches each log has here. */
  readonly #counts = new Map<PartitionLog, number>()
  #done = 0

  constructor(options: DecompressionsOptions) {
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#line.length === 0
  }

  /** Whether a batch of the log is here: what comes for the log meanwhile waits behind it. */
  has(log: PartitionLog): boolean {
    return this.#counts.size > 0 && this.#counts.has(log)
  }

  /** False if there is no such thread: then the caller has to find another way. */
  add(append: Append): boolean {
    this.#opener ??= this.#createOpener()
    if (this.#opener === null) return false
    const log = append.log!
    this.#counts.set(log, (this.#counts.get(log) ?? 0) + 1)
    if (this.#waiting.length === 0 && this.#line.length < OPENER_SLOTS) this.#submit(append)
    else this.#waiting.push(append)
    return true
  }

  /** Passes on the batches that are checked. Once a tick, before anything else is appended. */
  run(): void {
    if (this.isIdle) return
    const progress = this.#progress
    // In this order, because the thread rings for batches that it finishes after the first line.
    Atomics.store(progress, OPENER_RUNG, 0)
    const done = Atomics.load(progress, OPENER_DONE)
    for (; this.#done !== done; this.#done = (this.#done + 1) | 0) {
      const append = this.#line.shift()!
      this.#leave(append.log!)
      append.isChecked = true
      this.#options.onOpened(append, (this.#done >>> 0) % OPENER_SLOTS)
    }
    while (this.#waiting.length > 0 && this.#line.length < OPENER_SLOTS) this.#submit(this.#waiting.shift()!)
  }

  /** Appends that wait are not answered any more. */
  close(): void {
    this.#opener?.close()
    this.#opener = null
  }

  #leave(log: PartitionLog): void {
    const count = this.#counts.get(log)! - 1
    if (count === 0) this.#counts.delete(log)
    else this.#counts.set(log, count)
  }

  #submit(append: Append): void {
    this.#line.push(append)
    this.#opener!.submit(append.arena, append.offset, append.length)
  }

  #createOpener(): BatchOpener | null {
    const { native, arenas, doorbell } = this.#options
    const { results, rows } = this
    const tables = { progress: this.#progress, results, rows }
    const bytes = arenas.map((arena) => arena.bytes)
    return native.createBatchOpener(bytes, tables, doorbell, LIMITS.openedBatchBytesMax)
  }
}

function sharedWords(count: number): Int32Array {
  return new Int32Array(new SharedArrayBuffer(count * Int32Array.BYTES_PER_ELEMENT))
}
