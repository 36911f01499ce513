// A topic as a program uses it: append, flush, read, follow.
//
// Owner: the calling thread. What it needs of the engine is in `LogContext`.

import { isUint8Array } from 'node:util/types'
import { checkOptions } from '../config/options.ts'
import { realClock } from '../lib/real-env.ts'
import type { Native } from '../native/contract.ts'
import type { TopicRoute } from '../storage/routes.ts'
import type { AppendLog, Appends, AppendTarget } from './appends.ts'
import { AwaitedAppend } from './awaited-append.ts'
import { NotDurableError, TopicNotFoundError } from './errors.ts'
import { FlushGroup } from './flush-group.ts'
import { batchesOf, type LogBatch } from './log-batch.ts'
import type { Reads } from './reads.ts'
import type { LogRecord, RecordInput } from './records.ts'
import { checkWholeNumber } from './whole-number.ts'

/**
 * The promise for a record that `flush` or an awaited append has acknowledged. With `durable` it is fsynced, and
 * survives a power cut. With `os` it is in the page cache, and survives a crash of the process.
 */
export type Durability = 'durable' | 'os'

/** Where to begin to read: an offset, or the first record with this time or a later one. */
export type ReadFrom =
  | number
  | {
      /** Milliseconds since 1970. */
      readonly time: number
    }

/** The offset range of a partition. */
export interface PartitionEnds {
  /** The log start offset. */
  readonly start: number
  /** The offset that the next record will get. */
  readonly end: number
}

/** The options of `read`. */
export interface ReadOptions {
  /** Where to begin; the partition's first record by default. */
  readonly from?: ReadFrom | undefined
  /** About how many bytes are read and held at a time; 1 MiB by default. A single batch may be longer. */
  readonly bytesMax?: number | undefined
}

/** The options of `tail`. */
export interface TailOptions extends ReadOptions {
  /** Where to begin. The default is the partition's end, which yields only new records. */
  readonly from?: ReadFrom | undefined
  /** Ends the iteration when it aborts. */
  readonly signal?: AbortSignal | undefined
}

/** @internal */
export interface LogContext {
  readonly appends: Appends
  readonly reads: Reads
  readonly crc32c: Native['crc32c']
  /** Throws the error that ended the engine, if there is one. */
  check(): void
}

const READ_OPTIONS = { from: ['number', 'object'], bytesMax: null } as const
const TAIL_OPTIONS = { ...READ_OPTIONS, signal: null } as const
const READ_BYTES = 1 << 20
const READ_BYTES_MAX = 1 << 30
/** A fetch is retried after this backoff if the shard had no memory for the response. */
const MEMORY_RETRY_MS = 5

/** A topic of an open engine; `Engine.topic` makes it. It needs no closing. */
export class TopicLog {
  /** The topic's name. */
  readonly name: string
  /** The topic's durability, which was set at its creation. */
  readonly durability: Durability
  readonly #context: LogContext
  readonly #route: TopicRoute
  readonly #log: AppendLog
  readonly #targets: AppendTarget[] = []
  #flushing: Promise<unknown> = Promise.resolve()

  /** @internal */
  constructor(context: LogContext, route: TopicRoute, durability: Durability, batchBytesMax: number) {
    this.#context = context
    this.#route = route
    this.name = route.image.name
    this.durability = durability
    // With acks=all the shard responds after the fsync, and with acks=1 after the write.
    this.#log = { group: new FlushGroup(), acks: durability === 'os' ? 1 : -1, batchBytesMax }
  }

  /** The number of partitions. They are numbered from 0. */
  get partitions(): number {
    return this.#route.partitions.length
  }

  /**
   * Appends a record, without a promise: its bytes are copied into a batch that is handed over when it is full, `lingerMs`
   * later, or by `flush`. Records of one partition keep their order.
   *
   * Returns false when there is no room: the record was not taken. Then await `engine.ready()` and append it again; the
   * call itself never waits. Throws a `RecordTooLargeError`, a `TypeError` for an invalid record, or the error that ended the engine.
   */
  append(partition: number, record: RecordInput): boolean {
    return this.#context.appends.append(this.#targets[partition] ?? this.#targetOf(partition), record)
  }

  /**
   * Resolves when every record that was appended before the call is as durable as the topic promises. Rejects if the
   * log has rejected one of them (`AppendRefusedError`) or has failed. Each rejected record is reported once.
   */
  flush(): Promise<void> {
    const flushed = this.#context.appends.flush(this.#log)
    const done = Promise.all([this.#flushing, flushed])
    this.#flushing = done.catch(() => undefined)
    return done.then(() => undefined)
  }

  /**
   * Appends a record, and resolves to its offset once it is fsynced. Concurrent calls share an fsync, and the records
   * of a partition keep their order. Rejects with a `NotDurableError` in a topic whose durability is `os`.
   */
  appendDurable(partition: number, record: RecordInput): Promise<number> {
    try {
      if (this.durability === 'os') {
        throw new NotDurableError(`${this.name} is a topic of durability os: nothing syncs it`)
      }
      // A record costs one promise and nothing more, besides its fsync.
      const target = this.#targetOf(partition)
      const offset = target.turn === null ? this.#context.appends.appendAwaited(target, record) : null
      return offset ?? this.#appendInTurn(target, copyOf(record))
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /** Appends after the records that already wait for room. */
  async #appendInTurn(target: AppendTarget, record: RecordInput): Promise<number> {
    const { appends } = this.#context
    const before = target.turn
    let offset: Promise<number> | null = null
    const append = async () => {
      await before
      for (;;) {
        offset = appends.appendAwaited(target, record)
        if (offset !== null) return
        await appends.room()
      }
    }
    const appended = append()
    const end = () => {
      if (target.turn === turn) target.turn = null
    }
    const turn: Promise<void> = appended.then(end, end)
    target.turn = turn
    await appended
    return offset!
  }

  /**
   * Appends records in order, waiting for room if needed. Resolves to the offset of the last, or -1 for no records,
   * when all are as durable as the topic promises. Other appends may come in between only while it waits for room.
   */
  async appendMany(partition: number, records: Iterable<RecordInput>): Promise<number> {
    const { appends } = this.#context
    const target = this.#targetOf(partition)
    const awaited = new AwaitedAppend()
    for (const record of records) while (!appends.appendOf(awaited, target, record)) await appends.room()
    return awaited.settled()
  }

  /** Returns the partition's start and end offsets. */
  async offsets(partition: number): Promise<PartitionEnds> {
    const { reads } = this.#context
    const target = this.#targetOf(partition)
    const [start, end] = await Promise.all([reads.startOffset(target), this.#endOf(target)])
    return { start, end }
  }

  /**
   * The partition's records, batch by batch, up to its end as it was when the iteration began: all that was acknowledged by
   * then is there. About `bytesMax` bytes are held at a time, and nothing is read ahead.
   *
   * ```ts
   * for await (const batch of log.read(0)) for (const { offset, value } of batch) console.log(offset, `${value}`)
   * ```
   *
   * Throws an `OffsetOutOfRangeError` if `from` is not in the log, a `LogReadError` for corrupt records.
   */
  async *read(partition: number, options: ReadOptions = {}): AsyncGenerator<LogBatch, void, undefined> {
    checkOptions('log.read', options, READ_OPTIONS)
    const bytesMax = checkedBytes(options)
    const target = this.#targetOf(partition)
    const end = await this.#endOf(target)
    let offset = await this.#begin(target, options.from, () => this.#context.reads.startOffset(target))
    // The fetch throws the error for an offset beyond the end.
    if (offset > end) await this.#context.reads.fetch(target, offset, bytesMax)
    while (offset < end) {
      const { batches, nextOffset } = await this.#fetch(target, offset, bytesMax, undefined)
      for (const batch of batches) if (batch.firstOffset < end) yield batch
      offset = nextOffset
    }
  }

  /**
   * Yields the partition's records one by one, and then new ones as they come. It ends only by `break`, by its signal,
   * or with the error that ends the engine.
   */
  async *tail(partition: number, options: TailOptions = {}): AsyncGenerator<LogRecord, void, undefined> {
    checkOptions('log.tail', options, TAIL_OPTIONS)
    const { signal } = options
    if (signal !== undefined && typeof signal.aborted !== 'boolean') throw new TypeError('signal is an AbortSignal')
    const bytesMax = checkedBytes(options)
    const target = this.#targetOf(partition)
    let offset = await this.#begin(target, options.from, () => this.#endOf(target))
    while (!signal?.aborted) {
      const { batches, nextOffset } = await this.#fetch(target, offset, bytesMax, signal)
      for (const batch of batches) {
        for (const record of batch) {
          if (signal?.aborted) return
          yield record
        }
      }
      offset = nextOffset
    }
  }

  /** Fetches from `offset`, and waits for records at the log's end. It returns none if the signal aborts. */
  async #fetch(target: AppendTarget, offset: number, bytesMax: number, signal: AbortSignal | undefined) {
    const { reads, crc32c } = this.#context
    for (;;) {
      const { bytes, highWatermark } = await reads.fetch(target, offset, bytesMax)
      if (bytes.length > 0 || signal?.aborted) return batchesOf(bytes, offset, crc32c, target.name)
      if (offset < highWatermark) await realClock.sleep(MEMORY_RETRY_MS)
      else await reads.grown(target, highWatermark, signal)
    }
  }

  /**
   * Returns the end offset as of this call. It includes acknowledged records that are not yet below the high watermark,
   * for which a read then waits. Records acknowledged meanwhile come after the end.
   */
  async #endOf(target: AppendTarget): Promise<number> {
    const { acknowledgedOffset } = target
    return Math.max(await this.#context.reads.endOffset(target), acknowledgedOffset)
  }

  async #begin(target: AppendTarget, from: ReadFrom | undefined, byDefault: () => Promise<number>): Promise<number> {
    if (from === undefined) return byDefault()
    if (typeof from === 'number') {
      if (!Number.isSafeInteger(from)) throw new TypeError('an offset is a whole number')
      return from
    }
    checkOptions('from', from, { time: ['number'] })
    const { time } = from
    if (typeof time !== 'number' || Number.isNaN(time)) throw new TypeError('a time is a number of milliseconds')
    const offset = await this.#context.reads.offsetAt(target, time)
    return offset < 0 ? this.#endOf(target) : offset
  }

  #targetOf(partition: number): AppendTarget {
    this.#context.check()
    const target = this.#targets[partition]
    if (target !== undefined) return target
    const route = this.#route.partitions[partition]
    const name = `${this.name}-${partition}`
    if (route === undefined) {
      throw new TopicNotFoundError(`there is no ${name}: ${this.name} has ${this.partitions} partitions, from 0 on`)
    }
    const made: AppendTarget = { log: this.#log, route, name, acknowledgedOffset: 0, open: null, turn: null }
    this.#targets[partition] = made
    return made
  }
}

function checkedBytes({ bytesMax = READ_BYTES }: ReadOptions): number {
  checkWholeNumber('bytesMax', bytesMax, 1, READ_BYTES_MAX)
  return bytesMax
}

/** The caller may reuse its buffers while the record waits for room. */
function copyOf({ key, value, headers, timestamp }: RecordInput): RecordInput {
  const own = <Field>(field: Field) => (isUint8Array(field) ? Buffer.from(field) : field)
  return {
    key: own(key),
    value: own(value),
    headers: headers?.map((each) => ({ key: each.key, value: own(each.value) })),
    timestamp,
  }
}
