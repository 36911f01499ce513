// The fetched records of one partition, until their handlers have finished. Pure.
//
// Batches are decoded only when a handler is free for them.
// Invariants: Every record before `mark` is finished. Tasks of one key, or without keys all tasks, run one after the
// other.
import { Queue } from '../../base/lib/queue.ts'
import { batchBaseOffset, batchLastOffset, batchLeaderEpoch } from '../../base/wire/record-batch.ts'
import { plainBatch, viewOf } from '../records.ts'

/** Short batches are decoded together up to this many records. */
const RUN_RECORDS = 256
/** With order by key, handlers get this far past an unfinished record. */
const AHEAD_RECORDS = 10_000
/** No further batch is decoded while decompression has added this much. */
const INFLATED_BYTES_MAX = 8 << 20

/** With `batch`, a task has all that is fetched. */
export type Order = 'partition' | 'key' | 'batch'

/** An offset to resume at, and the leader epoch by which a leader tells whether the log before it has changed. */
export interface Mark {
  readonly offset: number
  readonly epoch: number
}

/** A partition's part of a fetch response. It has a batch, and its records from `from` to before `to` are wanted. */
export interface Chunk {
  readonly batches: readonly Uint8Array[]
  readonly from: number
  readonly to: number
  readonly bytes: number
}

export interface Item {
  readonly offset: number
  readonly key: Uint8Array | null
}

/** Adds the records of an uncompressed batch. */
export type Decode<Each> = (records: Each[], batch: Uint8Array) => void

export class Task<Each> {
  readonly records: Each[]
  /** The leader epoch of its first record. Only a task of the order `batch` may have several. */
  readonly epoch: number
  /** The records before this one are finished. */
  index = 0
  /** With the order `batch`, the offset after the task, and after the markers and aborted records that follow it. */
  next = 0
  /** With the order `batch`, the present call of the handler has the records before this one. */
  end = 0
  failureCount = 0
  /** It aborts the present call of the handler, if that has a signal of its own. */
  aborting: AbortController | null = null
  /** When its present handler was called. */
  beganMs = 0
  key: string | null = null
  successor: Task<Each> | null = null
  /** The memory that is free when this task and all before it are finished. */
  bytes = 0
  inflatedBytes = 0
  isFinished = false

  constructor(records: Each[], epoch: number) {
    this.records = records
    this.epoch = epoch
  }
}

export class PartitionWork<Each extends Item> {
  /** The fetched bytes, and what decompression has added to them. */
  heldBytes = 0
  readonly #order: Order
  readonly #decode: Decode<Each>
  readonly #chunks = new Queue<Chunk>()
  readonly #unfinished = new Queue<Task<Each>>()
  readonly #ready = new Queue<Task<Each>>()
  readonly #lastOfKey = new Map<string, Task<Each>>()
  /** The next batch of the first chunk. */
  #batchIndex = 0
  #inflatedBytes = 0

  constructor(order: Order, decode: Decode<Each>) {
    this.#order = order
    this.#decode = decode
  }

  /** The first unfinished record; null if there is none. */
  get mark(): Mark | null {
    const task = this.#unfinished.peek()
    if (task !== undefined) {
      const { records, index, epoch } = task
      return { offset: records[index]?.offset ?? records.at(-1)!.offset + 1, epoch }
    }
    const chunk = this.#chunks.peek()
    if (chunk === undefined) return null
    const view = viewOf(chunk.batches[this.#batchIndex]!)
    return { offset: Math.max(chunk.from, batchBaseOffset(view, 0)), epoch: batchLeaderEpoch(view, 0) }
  }

  add(chunk: Chunk): void {
    this.#chunks.push(chunk)
    this.heldBytes += chunk.bytes
  }

  /** Returns a task that may run now. Throws if its batch is malformed. */
  take(): Task<Each> | undefined {
    const aheadMax = this.#order === 'key' ? AHEAD_RECORDS : 1
    while (this.#ready.length === 0 && this.#unfinished.length < aheadMax && this.#mayDecode) this.#decodeRun()
    return this.#ready.shift()
  }

  /** Takes back a task that has unfinished records. */
  giveBack(task: Task<Each>): void {
    this.#ready.push(task)
  }

  finish(task: Task<Each>): void {
    task.isFinished = true
    if (task.successor !== null) this.#ready.push(task.successor)
    else if (task.key !== null) this.#lastOfKey.delete(task.key)
    while (this.#unfinished.peek()?.isFinished) {
      const { bytes, inflatedBytes } = this.#unfinished.shift()!
      this.heldBytes -= bytes + inflatedBytes
      this.#inflatedBytes -= inflatedBytes
    }
  }

  get #mayDecode(): boolean {
    return this.#chunks.length > 0 && this.#inflatedBytes < INFLATED_BYTES_MAX
  }

  #decodeRun(): void {
    const records: Each[] = []
    let epoch = -1
    let next = 0
    let bytes = 0
    let inflatedBytes = 0
    do {
      const chunk = this.#chunks.peek()!
      const batch = chunk.batches[this.#batchIndex]!
      const view = viewOf(batch)
      if (records.length === 0) epoch = batchLeaderEpoch(view, 0)
      else if (this.#order !== 'batch' && (epoch !== batchLeaderEpoch(view, 0) || records.length >= RUN_RECORDS)) break
      const addedBytes = this.#decodeBatch(records, batch, chunk)
      if (addedBytes < 0) break
      inflatedBytes += addedBytes
      this.#inflatedBytes += addedBytes
      next = batchLastOffset(view, 0) + 1
      if (++this.#batchIndex < chunk.batches.length) continue
      this.#batchIndex = 0
      bytes += this.#chunks.shift()!.bytes
      next = chunk.to
    } while (this.#mayDecode)
    this.heldBytes += inflatedBytes
    const last = Object.assign(this.#queue(records, epoch), { next, bytes, inflatedBytes })
    if (records.length === 0) this.finish(last)
  }

  /**
   * Returns the bytes that decompression has taken. The records before a malformed batch are handled first: then it
   * returns -1.
   */
  #decodeBatch(records: Each[], batch: Uint8Array, { from, to }: Chunk): number {
    const first = records.length
    try {
      const plain = plainBatch(batch)
      this.#decode(records, plain)
      while (records.length > first && records.at(-1)!.offset >= to) records.pop()
      let wanted = first
      while (wanted < records.length && records[wanted]!.offset < from) wanted++
      if (wanted > first) records.splice(first, wanted - first)
      return plain === batch ? 0 : plain.length
    } catch (error) {
      if (first === 0) throw error
      records.length = first
      return -1
    }
  }

  /** Returns the last of the new tasks. */
  #queue(records: Each[], epoch: number): Task<Each> {
    let task = new Task(records, epoch)
    if (this.#order !== 'key' || records.length === 0) {
      this.#unfinished.push(task)
      if (records.length > 0) this.#ready.push(task)
      return task
    }
    for (const record of records) {
      task = new Task([record], epoch)
      task.key = record.key && (record.key as Buffer).toString('latin1')
      const earlier = task.key === null ? undefined : this.#lastOfKey.get(task.key)
      if (earlier === undefined) this.#ready.push(task)
      else earlier.successor = task
      if (task.key !== null) this.#lastOfKey.set(task.key, task)
      this.#unfinished.push(task)
    }
    return task
  }
}
