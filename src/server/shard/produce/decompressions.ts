// Has a thread of the add-on decompress and validate large compressed batches, while the shard keeps serving its
// sockets.
//
// Owner: the shard.
// Order: first in, first out. While a batch of a log is here, later batches of that log come here too, compressed or
// not.
// Memory: a batch stays where it was received, and its block is held.
import { LIMITS } from '../../../base/config/limits.ts'
import { Queue } from '../../../base/lib/queue.ts'
import type { ArenaView } from '../../../base/memory/arena.ts'
import {
  BATCH_WORDS,
  type BatchDecompressor,
  DECOMPRESSOR_DONE,
  DECOMPRESSOR_RUNG,
  DECOMPRESSOR_SLOTS,
  DECOMPRESSOR_THREAD_ID,
  DECOMPRESSOR_WORDS,
  KEY_HASH_SHIFT,
  type Native,
  RUN_RESULT_WORDS,
  RUN_SCHEMA_IDS,
} from '../../../base/native/contract.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Append } from './append.ts'

export interface DecompressionsOptions {
  native: Native
  arenas: readonly ArenaView[]
  doorbell: number
  /** Its one word gets the kernel's id of the thread. */
  threadId: Int32Array
  /** The batch's rows are at `slot` of `results` and `rows`, and are valid only during this call. */
  onDecompressed: (append: Append, slot: number) => void
}

export class Decompressions {
  readonly results = sharedWords(DECOMPRESSOR_SLOTS * RUN_RESULT_WORDS)
  readonly rows = sharedWords(DECOMPRESSOR_SLOTS * BATCH_WORDS)
  readonly #progress = sharedWords(DECOMPRESSOR_WORDS)
  readonly #options: DecompressionsOptions
  /** Undefined before the first batch. Null if the thread is not available. */
  #decompressor: BatchDecompressor | null | undefined
  /** The batches in flight on the thread, oldest first. */
  readonly #inFlight = new Queue<Append>()
  /** The batches for which the thread has no slot yet. */
  readonly #waiting = new Queue<Append>()
  /** The number of batches here, by log. */
  readonly #counts = new Map<PartitionLog, number>()
  #done = 0

  constructor(options: DecompressionsOptions) {
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#inFlight.length === 0
  }

  /** Returns whether a batch of the log is here. Later batches of the log must then queue behind it. */
  has(log: PartitionLog): boolean {
    return this.#counts.size > 0 && this.#counts.has(log)
  }

  /** Returns false if the thread is not available, and the caller has to validate the batch in another way. */
  add(append: Append): boolean {
    this.#decompressor ??= this.#createDecompressor()
    if (this.#decompressor === null) return false
    const log = append.log!
    this.#counts.set(log, (this.#counts.get(log) ?? 0) + 1)
    if (this.#waiting.length === 0 && this.#inFlight.length < DECOMPRESSOR_SLOTS) this.#submit(append)
    else this.#waiting.push(append)
    return true
  }

  /** Passes on the validated batches. Runs once a tick, before newer batches are appended. */
  run(): void {
    if (this.isIdle) return
    const progress = this.#progress
    // The flag is cleared first, so that the thread rings the doorbell for any batch that the load below misses.
    Atomics.store(progress, DECOMPRESSOR_RUNG, 0)
    const done = Atomics.load(progress, DECOMPRESSOR_DONE)
    this.#options.threadId[0] = progress[DECOMPRESSOR_THREAD_ID]!
    for (; this.#done !== done; this.#done = (this.#done + 1) | 0) {
      const append = this.#inFlight.shift()!
      this.#leave(append.log!)
      append.isValidated = true
      this.#options.onDecompressed(append, (this.#done >>> 0) % DECOMPRESSOR_SLOTS)
    }
    while (this.#waiting.length > 0 && this.#inFlight.length < DECOMPRESSOR_SLOTS) this.#submit(this.#waiting.shift()!)
  }

  /** Waiting appends get no result. */
  close(): void {
    this.#decompressor?.close()
    this.#decompressor = null
  }

  #leave(log: PartitionLog): void {
    const count = this.#counts.get(log)! - 1
    if (count === 0) this.#counts.delete(log)
    else this.#counts.set(log, count)
  }

  #submit(append: Append): void {
    this.#inFlight.push(append)
    this.#decompressor!.submit(append.arena, append.offset, append.length, summaryFlagsOf(append.log!))
  }

  #createDecompressor(): BatchDecompressor | null {
    const { native, arenas, doorbell } = this.#options
    const { results, rows } = this
    const tables = { progress: this.#progress, results, rows }
    const bytes = arenas.map((arena) => arena.bytes)
    return native.createBatchDecompressor(bytes, tables, doorbell, LIMITS.decompressedBatchBytesMax)
  }
}

function sharedWords(count: number): Int32Array {
  return new Int32Array(new SharedArrayBuffer(count * Int32Array.BYTES_PER_ELEMENT))
}

/** Returns the flags of a run that ask the add-on for what the log's topic needs to know of the records. */
export function summaryFlagsOf({ config }: PartitionLog): number {
  return (config.keyHashId << KEY_HASH_SHIFT) | (config.schemaParts === null ? 0 : RUN_SCHEMA_IDS)
}
