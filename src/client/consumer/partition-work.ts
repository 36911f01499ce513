// Holds the fetched records of one partition until their handlers have finished, and decides which may be handled next.
// Pure. This is a hot path: it runs for every batch, and with the order `key` for every record.
//
// 1. The fetcher calls `add` with a *chunk*, which is the partition's batches from one Fetch response.
// 2. `Reading` calls `take` when a handler is free. Only then are batches decompressed and decoded, because a backlog
//    takes far more memory as objects than as bytes. Their records become *tasks*.
// 3. `Reading` runs the handler, and then calls `finish`, or `giveBack` if the task has records left.
//
// Invariants:
// - Every record before `firstUnfinished` is finished, so that offset is safe to commit.
// - With the order `key`, the tasks of one key run one after the other. With the other orders, all tasks do.
// - `finishedAhead` has only finished records, so the partition's next owner may pass them.

import { freeNow } from '../../base/lib/free-now.ts'
import { Queue } from '../../base/lib/queue.ts'
import { MIB } from '../../base/lib/units.ts'
import { viewOf } from '../../base/lib/view-of.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import { batchBaseOffset, batchLastOffset, batchLeaderEpoch } from '../../base/wire/record-batch.ts'
import type { FinishedRange } from '../commit-metadata.ts'
import { plainBatch } from '../records.ts'
import type { OffsetAndEpoch } from './positions.ts'

/**
 * Short batches are decoded together until they have this many records, so that they share the cost of a task. More
 * would keep more objects alive at once. The value was chosen, not measured.
 */
const DECODED_TOGETHER_RECORDS = 256
/**
 * With the order `key`, handlers get about this many records past an unfinished one. More would let other keys go on
 * for longer behind a stuck record, but those records stay in memory, and a commit's metadata has to say which are
 * finished. At about a bit for each, this many always fit.
 */
const KEY_ORDER_AHEAD_RECORDS = 10_000
/**
 * No further batch is decoded while decompressed batches take this much. The fetcher cannot limit that memory, because
 * it sees only compressed sizes. The value trades memory against the size of tasks, and was chosen, not measured.
 */
const DECOMPRESSED_BYTES_MAX = 8 * MIB

/**
 * The order says which records of a partition wait for each other, and so what a task is:
 * - `partition`: A task has the records of a few batches, and only one task runs at a time.
 * - `key`: Each record is a task. It waits only for earlier records with its key, and for none if it has no key.
 * - `batch`: A task has all that is fetched of one leader epoch, up to `DECOMPRESSED_BYTES_MAX`, and only one task runs
 *   at a time.
 */
export type HandlerOrder = 'partition' | 'key' | 'batch'

/** A chunk is one partition's part of a Fetch response, without transaction markers and aborted batches. */
export interface FetchedChunk {
  /** There is at least one batch. They are views of one buffer, which nothing else uses. */
  readonly batches: readonly Uint8Array[]
  /** The first batch may have records before this offset, which are dropped. */
  readonly startOffset: number
  /** This is the fetch position after the chunk. The last batch may have records from here on, which are dropped. */
  readonly endOffset: number
  /** This is the leader epoch of `endOffset`. */
  readonly endEpoch: number
  /** The chunk counts as this much memory. */
  readonly bytes: number
}

/** The caller chooses the class of its records, which is the type parameter `Decoded`. It needs these fields. */
export interface DecodedRecord {
  readonly offset: number
  readonly key: Uint8Array | null
}

/** A decoder appends the records of an uncompressed batch to `records`. It throws if the batch is malformed. */
export type BatchDecoder<Decoded> = (records: Decoded[], batch: Uint8Array) => void

/**
 * A task is a list of consecutive records that are handled in order. It takes one unit of the consumer's concurrency
 * while it runs, and may need many calls of the handler.
 */
export class Task<Decoded extends DecodedRecord> {
  readonly records: Decoded[]
  /** This is the leader epoch of all of the records, and it fits `next` too. */
  readonly epoch: number

  // The code that runs the handler writes the following fields.

  /** This is the index of the first unfinished record. */
  index = 0
  /** The handler has failed this many times in a row at `index`. */
  failureCount = 0

  // `PartitionWork` writes the following fields.

  /**
   * With the order `batch`, this is the offset to resume at after the task. It also passes the transaction markers and
   * aborted records at the end of a chunk.
   */
  next = 0
  /** With the order `key`, this is the record's key, if it has one. */
  key: string | null = null
  /** This is the next task with the same key, which waits for this one. */
  successor: Task<Decoded> | null = null
  /** These two amounts of memory become free when this task and all tasks before it are finished. */
  chunkBytes = 0
  decompressedBytes = 0
  /** If records are freed, these have that memory. */
  buffers: Uint8Array[] | null = null
  isFinished = false

  constructor(records: Decoded[], epoch: number) {
    this.records = records
    this.epoch = epoch
  }

  /**
   * Errors name this offset. It is that of the first unfinished record, or that of the last record if a batch handler
   * has marked all of them as finished and still runs.
   */
  get offsetToReport(): number {
    const record = this.records[this.index] ?? this.records.at(-1)!
    return record.offset
  }
}

export class PartitionWork<Decoded extends DecodedRecord> {
  /** This is the memory of the chunks and decompressed batches that are still needed. It is 0 when all is finished. */
  heldBytes = 0
  /** With the order `key`, this counts the finished tasks. It tells that `finishedAhead` may have changed. */
  finishedCount = 0
  readonly #order: HandlerOrder
  readonly #freesRecords: boolean
  readonly #decode: BatchDecoder<Decoded>
  /** Each of these chunks has a batch that is not decoded yet. */
  readonly #chunks = new Queue<FetchedChunk>()
  /** This is the index of the next batch to decode, within the first chunk. */
  #batchIndex = 0
  /** This has all tasks from the first unfinished one on, in the order of their offsets. Later ones may be finished. */
  readonly #tasks = new Queue<Task<Decoded>>()
  /** These tasks are not running, and wait for no other task. */
  readonly #readyTasks = new Queue<Task<Decoded>>()
  /** With the order `key`, this has the newest unfinished task of each key. */
  readonly #lastTaskByKey = new Map<string, Task<Decoded>>()
  /** This is the part of `heldBytes` that decompressed batches take. */
  #decompressedBytes = 0
  /** An earlier owner has finished these records, and they are not decoded yet. The first range comes last. */
  #inherited: FinishedRange[] = []

  /**
   * With `freesRecords`, the memory of finished records is freed at once, and every view of it is empty. Otherwise V8
   * runs a full collection for every few dozen megabytes that were fetched.
   */
  constructor(order: HandlerOrder, decode: BatchDecoder<Decoded>, freesRecords = false) {
    this.#freesRecords = freesRecords
    this.#order = order
    this.#decode = decode
  }

  /** This is the place of the first unfinished record, or null if all that was fetched is finished. */
  get firstUnfinished(): OffsetAndEpoch | null {
    const task = this.#tasks.peek()
    if (task !== undefined) {
      const { records, index, epoch } = task
      // A batch handler can mark all of its records as finished while its task still runs.
      const offset = records[index]?.offset ?? records.at(-1)!.offset + 1
      return { offset, epoch }
    }

    const chunk = this.#chunks.peek()
    if (chunk === undefined) return null
    const view = viewOf(chunk.batches[this.#batchIndex]!)
    return { offset: Math.max(chunk.startOffset, batchBaseOffset(view, 0)), epoch: batchLeaderEpoch(view, 0) }
  }

  /** Returns the ranges of finished records after `offset`, before which all records are finished. */
  finishedAhead(offset: number): FinishedRange[] {
    const ranges: { start: number; end: number; epoch: number }[] = []
    let end = offset
    let isInRange = false
    for (const { records, epoch, isFinished } of this.#order === 'key' ? this.#tasks : []) {
      const start = records[0]?.offset
      if (start === undefined) continue
      // The log was truncated, so the later tasks have offsets that these had too.
      if (start < end) return []

      end = start + 1
      const last = ranges.at(-1)
      if (isFinished && isInRange && last?.epoch === epoch) last.end = end
      else if (isFinished) ranges.push({ start, end, epoch })
      isInRange = isFinished
    }

    const ahead = this.#inherited.filter((range) => range.end > end).reverse()
    return [...ranges, ...ahead.map((range) => ({ ...range, start: Math.max(range.start, end) }))]
  }

  /** With the order `key`, no handler will get these records. It is called before the first `add`. */
  inherit(finished: readonly FinishedRange[]): void {
    if (this.#order === 'key') this.#inherited = finished.toReversed()
  }

  add(chunk: FetchedChunk): void {
    this.#chunks.push(chunk)
    this.heldBytes += chunk.bytes
  }

  /** Returns a task that may run now, if there is one. Throws if the next batch is malformed, and keeps that batch. */
  take(): Task<Decoded> | undefined {
    // A limit of one task is what keeps the records of a partition in order.
    const tasksMax = this.#order === 'key' ? KEY_ORDER_AHEAD_RECORDS : 1
    while (this.#readyTasks.length === 0 && this.#tasks.length < tasksMax && this.#mayDecode) {
      this.#decodeIntoTasks()
    }
    return this.#readyTasks.shift()
  }

  /** Takes back a task that has unfinished records, so that `take` returns it again. */
  giveBack(task: Task<Decoded>): void {
    this.#readyTasks.push(task)
  }

  finish(task: Task<Decoded>): void {
    task.isFinished = true
    if (task.successor !== null) this.#readyTasks.push(task.successor)
    else if (task.key !== null) this.#lastTaskByKey.delete(task.key)
    if (this.#order === 'key') this.finishedCount++
    this.#dropFinished()
  }

  /** Records share the memory of their chunk, so it becomes free only in the order of offsets. */
  #dropFinished(): void {
    while (this.#tasks.peek()?.isFinished) {
      const { chunkBytes, decompressedBytes, buffers } = this.#tasks.shift()!
      buffers?.forEach(freeNow)
      this.heldBytes -= chunkBytes + decompressedBytes
      this.#decompressedBytes -= decompressedBytes
    }
  }

  get #mayDecode(): boolean {
    return this.#chunks.length > 0 && this.#decompressedBytes < DECOMPRESSED_BYTES_MAX
  }

  /** Decodes the next batch and those that may go with it, and queues their records. `#mayDecode` must be true. */
  #decodeIntoTasks(): void {
    const records: Decoded[] = []
    let epoch = NO_EPOCH
    let nextOffset = 0
    let chunkBytes = 0
    let decompressedBytes = 0
    const buffers: Uint8Array[] | null = this.#freesRecords ? [] : null

    do {
      const chunk = this.#chunks.peek()!
      const batch = chunk.batches[this.#batchIndex]!
      const view = viewOf(batch)
      const batchEpoch = batchLeaderEpoch(view, 0)
      if (records.length === 0) epoch = batchEpoch
      else if (!this.#mayAddBatch(records.length, epoch, batchEpoch)) break

      const uncompressed = this.#decodeBatch(records, batch, chunk)
      if (uncompressed === null) break
      if (uncompressed !== batch) {
        decompressedBytes += uncompressed.length
        this.#decompressedBytes += uncompressed.length
        buffers?.push(uncompressed)
      }

      this.#batchIndex++
      if (this.#batchIndex < chunk.batches.length) {
        nextOffset = batchLastOffset(view, 0) + 1
      } else {
        this.#chunks.shift()
        this.#batchIndex = 0
        chunkBytes += chunk.bytes
        buffers?.push(batch)
        nextOffset =
          chunk.endEpoch === epoch ? chunk.endOffset : Math.min(chunk.endOffset, batchLastOffset(view, 0) + 1)
      }
    } while (this.#mayDecode)
    this.heldBytes += decompressedBytes

    // The memory is needed until all of these records are finished, so the last task accounts for it.
    const isByKey = this.#order === 'key' && records.length > 0
    const lastTask = isByKey ? this.#queueTaskPerRecord(records, epoch) : this.#queueOneTask(records, epoch)
    lastTask.next = nextOffset
    lastTask.chunkBytes = chunkBytes
    lastTask.decompressedBytes = decompressedBytes
    lastTask.buffers = buffers
    // The batches may have had no wanted record. Their empty task only frees their memory in its turn.
    if (records.length === 0) lastTask.isFinished = true
    this.#dropFinished()
  }

  /**
   * Returns whether another batch may join the `recordCount` records that are decoded. They get one leader epoch for
   * their commits, so another epoch ends them.
   */
  #mayAddBatch(recordCount: number, epoch: number, batchEpoch: number): boolean {
    return batchEpoch === epoch && (this.#order === 'batch' || recordCount < DECODED_TOGETHER_RECORDS)
  }

  /**
   * Appends the batch's wanted records, and returns the batch without compression.
   *
   * A malformed batch throws only if `records` is empty. Otherwise this returns null, so that the records before it
   * get their tasks. The batch is then the first of a later call, which throws.
   */
  #decodeBatch(records: Decoded[], batch: Uint8Array, { startOffset, endOffset }: FetchedChunk): Uint8Array | null {
    const countBefore = records.length
    try {
      const uncompressed = plainBatch(batch)
      this.#decode(records, uncompressed)

      while (records.length > countBefore && records.at(-1)!.offset >= endOffset) records.pop()
      let firstWanted = countBefore
      while (firstWanted < records.length && records[firstWanted]!.offset < startOffset) firstWanted++
      if (firstWanted > countBefore) records.splice(countBefore, firstWanted - countBefore)

      return uncompressed
    } catch (error) {
      if (countBefore === 0) throw error
      records.length = countBefore
      return null
    }
  }

  #queueOneTask(records: Decoded[], epoch: number): Task<Decoded> {
    const task = new Task(records, epoch)
    this.#tasks.push(task)
    if (records.length > 0) this.#readyTasks.push(task)
    return task
  }

  /** Puts each record behind the last one with its key, and returns the last task. `records` must not be empty. */
  #queueTaskPerRecord(records: Decoded[], epoch: number): Task<Decoded> {
    let task: Task<Decoded> | undefined
    for (const record of records) {
      task = new Task([record], epoch)
      this.#tasks.push(task)
      task.isFinished = this.#inherited.length > 0 && this.#isInherited(record.offset, epoch)
      if (task.isFinished) continue

      // Latin-1 maps each byte to one character, so keys that are not text stay distinct.
      task.key = record.key === null ? null : (record.key as Buffer).toString('latin1')

      const predecessor = task.key === null ? undefined : this.#lastTaskByKey.get(task.key)
      if (predecessor === undefined) this.#readyTasks.push(task)
      else predecessor.successor = task

      if (task.key !== null) this.#lastTaskByKey.set(task.key, task)
    }
    return task!
  }

  /** Offsets are asked for in ascending order, so the ranges before this one are forgotten. */
  #isInherited(offset: number, epoch: number): boolean {
    const inherited = this.#inherited
    while (inherited.length > 0 && inherited.at(-1)!.end <= offset) inherited.pop()
    const range = inherited.at(-1)
    return range !== undefined && range.start <= offset && range.epoch === epoch
  }
}
