// A table as a program uses it. It validates arguments, and owns the loader and the writer.
import { EventEmitter } from 'node:events'
import { isUint8Array } from 'node:util/types'
import type { Attached } from '../../../apps/node-api/node-api-feature.ts'
import { emitHarmlessly } from '../../../apps/node-api/reports.ts'
import { checkOptions, checkWholeNumber } from '../../../base/config/options.ts'
import { asyncDispose } from '../../../base/lib/async-dispose.ts'
import { EngineClosedError } from '../../../client/log/errors.ts'
import { recordsOfKey } from '../admin/key-history.ts'
import { withRights } from './errors.ts'
import { bytesOfName, keyOfName, nameOfId, nameOfKey } from './keys.ts'
import { hashedKey } from './layout.ts'
import { Loader, type LoaderOptions } from './loader.ts'
import { ALL_PARTITIONS, Refreshes } from './refreshes.ts'
import { type Rows, shownRow } from './rows.ts'
import type { PutOptions, PutResult, TableEvents, TableKey, TableRecord, TableRow, TableValue } from './shapes.ts'
import { Writer } from './writer.ts'

const PUT_OPTIONS = { lastOffset: null, id: ['string'] } as const

/** @internal */
export interface TableParts extends Omit<LoaderOptions, 'onChange' | 'onTick' | 'onFailure'> {
  readonly attached: Set<Attached>
  /** Encodes a value as the topic does. */
  encode(value: unknown): unknown
}

/**
 * The rows of a topic by key, in this process's memory; `log.table` makes it. It follows the topic until it or its log
 * is closed. A put takes a `Value`, a row has a `State`, and `history` yields `Stored` values.
 */
export class Table<
  Value = Uint8Array | string,
  State = TableValue<Value>,
  Stored = TableValue<Value>,
> extends EventEmitter<TableEvents<State>> {
  /** The topic's name. */
  readonly name: string
  readonly #parts: TableParts
  readonly #loader: Loader
  readonly #refreshes: Refreshes
  readonly #writer: Writer
  readonly #attached: Attached = {
    pendingCount: () => this.#writer.pending.count,
    close: () => this.close(),
    abort: (reason) => this.#end(reason),
  }
  /** Its reason is the error that has ended the table. */
  readonly #ending = new AbortController()
  #closed: Promise<void> | null = null

  /** @internal */
  constructor(parts: TableParts) {
    super()
    const { leaders, budget, idWindowMs, timeoutMs } = parts
    const onFailure = (error: unknown) => this.fail(error)
    const onTick = (nowMs: number) => this.#writer.pending.failOverdue(nowMs)
    const loader = new Loader({ ...parts, onChange: (key) => this.#onChange(key), onTick, onFailure })
    const refreshes = new Refreshes(loader, leaders, timeoutMs)
    this.name = leaders.topic
    this.#parts = parts
    this.#loader = loader
    this.#refreshes = refreshes
    this.#writer = new Writer({
      leaders,
      loader,
      refreshes,
      idWindowMs,
      timeoutMs,
      bytesMax: budget.bytesMax,
      onFailure,
    })
    parts.attached.add(this.#attached)
  }

  /** The number of rows. */
  get size(): number {
    return this.#rows.size
  }

  /**
   * Returns the key's row, or undefined, from memory. It has this table's own puts, and may lack the newest of other
   * processes. Each call decodes a new value, but the state of `reduce` is shared, and must not be changed.
   */
  get(key: Uint8Array | string): TableRow<State> | undefined {
    return shownRow(this.#rows.get(nameOfKey(key))) as TableRow<State> | undefined
  }

  /** Iterates over all keys and their rows, in no particular order. */
  *entries(): Generator<[key: TableKey, row: TableRow<State>], void, undefined> {
    for (const [key, row] of this.#rows.entries()) yield [keyOfName(key), shownRow(row) as TableRow<State>]
  }

  /**
   * Stores a value for the key, and resolves when `get` has it. The puts of one key are judged and stored in the order
   * of their calls. If it rejects without `mayBeWritten`, nothing was stored. With that, it may even be stored later.
   */
  put(key: Uint8Array | string, value: Value, options?: PutOptions): Promise<PutResult> {
    try {
      if (value === null || value === undefined) throw new TypeError('put takes a value: `delete` removes a key')
      return this.#write('put', key, ownedOf(this.#parts.encode(value)), options)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /** Removes the key's row. Otherwise it works like `put`. */
  async delete(key: Uint8Array | string, options?: PutOptions): Promise<PutResult> {
    return this.#write('delete', key, null, options)
  }

  /** Resolves when `get` has every put that was acknowledged before this call, in any process. */
  async refresh(): Promise<void> {
    await this.#catchUp(ALL_PARTITIONS)
  }

  /**
   * Yields the key's records that the topic still has, the oldest first. It reads the key's whole partition, so it
   * suits audits and debugging.
   */
  async *history(key: Uint8Array | string): AsyncGenerator<TableRecord<Stored>, void, undefined> {
    const { leaders, budget, timeoutMs, values } = this.#parts
    const { signal } = this.#ending
    const bytes = bytesOfName(nameOfKey(key))
    const { layout } = await this.#catchUp(ALL_PARTITIONS)
    const partition = hashedKey(layout, bytes) % layout.partitionCount
    for await (const record of recordsOfKey({ leaders, budget, key: bytes, timeoutMs, signal }, partition)) {
      await values.prepare([record], signal)
      yield values.recordOf(record) as TableRecord<Stored>
    }
  }

  /** Waits for the results of the puts, and frees the rows. Later calls throw. It is safe to call this twice. */
  close(): Promise<void> {
    this.#closed ??= this.#writer.pending.settled().then(() => this.#end(this.#closedError()))
    return this.#closed
  }

  /** Closes it, at the end of a block with `await using table = await log.table(…)`. */
  [asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal Resolves when the table has read the topic to its end. */
  async loaded(): Promise<void> {
    await this.#loader.until(() => true, Number.POSITIVE_INFINITY)
    this.#ending.signal.throwIfAborted()
  }

  /** @internal The opening reports its own failure. */
  fail(thrown: unknown): void {
    if (this.#ending.signal.aborted) return
    const error = withRights(this.name, thrown as Error)
    const { notify } = this.#parts.leaders.router
    const wasOpen = this.#loader.shown !== null
    this.#end(error)
    if (!wasOpen) return
    if (this.listenerCount('error') > 0) emitHarmlessly(this, notify, 'error', error)
    else notify(`the table ${this.name} has failed: ${error.message}`)
  }

  get #rows(): Rows {
    this.#ending.signal.throwIfAborted()
    return this.#loader.shown!.rows
  }

  #write(call: string, key: Uint8Array | string, value: Uint8Array | string | null, options: PutOptions = {}) {
    checkOptions(call, options, PUT_OPTIONS)
    const { lastOffset, id } = options
    // `row?.offset` would otherwise drop the condition just where the key has no row.
    if (lastOffset === undefined && 'lastOffset' in options)
      throw new TypeError(`${call}: lastOffset is undefined: pass null for a key without a row, or leave it out`)
    if (lastOffset !== undefined && lastOffset !== null)
      checkWholeNumber('lastOffset', lastOffset, 0, Number.MAX_SAFE_INTEGER)

    this.#ending.signal.throwIfAborted()
    if (this.#closed !== null) throw this.#closedError()
    return this.#writer.put({ key: nameOfKey(key), id: id === undefined ? null : nameOfId(id), value, lastOffset })
  }

  async #catchUp(partition: number) {
    const { signal } = this.#ending
    signal.throwIfAborted()
    return this.#refreshes.of(partition).catch((error) => Promise.reject(signal.aborted ? signal.reason : error))
  }

  #onChange(key: string): void {
    if (this.listenerCount('change') === 0 || this.#ending.signal.aborted) return
    const change = { key: keyOfName(key), row: shownRow(this.#rows.get(key)) }
    emitHarmlessly(this, this.#parts.leaders.router.notify, 'change', change)
  }

  #closedError(): EngineClosedError {
    return new EngineClosedError(`the table ${this.name} is closed`)
  }

  #end(reason: Error): void {
    if (this.#ending.signal.aborted) return
    this.#ending.abort(reason)
    this.#writer.close(this.#closedError(), reason)
    this.#loader.close()
    const { leaders } = this.#parts
    // Other readers of the topic share these connections, and retry their requests.
    for (let partition = 0; partition < leaders.partitionCount; partition++)
      leaders.abandon(leaders.leadershipOf(partition).leaderId)
    leaders.close()
    this.#parts.attached.delete(this.#attached)
  }
}

/** The program may use its bytes again once `put` has returned. */
function ownedOf(encoded: unknown): Uint8Array | string {
  if (typeof encoded === 'string') return encoded
  if (isUint8Array(encoded)) return Buffer.from(encoded)
  throw new TypeError('a value is a Uint8Array or a string, unless the table has the option json or schema')
}
