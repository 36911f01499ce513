// The values that a program gives to a table, and gets from it.
import type { LogTopicOptions } from '../../../apps/node-api/topic-options.ts'
import type { LogHeader } from '../../../client/log/records.ts'

/** A key that was read: text if its bytes are UTF-8, and otherwise those bytes. */
export type TableKey = string | Buffer

/** A table reads a put's `Value` back as this type. Bytes and text are read as a `Buffer`. */
export type TableValue<Value> = [Value, Uint8Array] extends [Uint8Array | string, Value] ? Buffer : Value

/** The present state of a key. */
export interface TableRow<State> {
  /** The key's last value, or what `reduce` has made of all. Reading it throws if decoding or `reduce` has failed. */
  readonly value: State
  /** The offset of the key's last record. A put passes it as `lastOffset`. */
  readonly offset: number
  /** If the row expires, this is the time in milliseconds since 1970, by its leader's clock. */
  readonly expiresAt?: number
}

/** A row as `watch` yields it. */
export interface WatchedRow<State> extends TableRow<State> {
  /** It is set if earlier rows of the key may be left out, because the loop was far behind or the table loaded anew. */
  readonly hasSkipped?: true
}

/** One record of a key. */
export interface TableRecord<Value> {
  /** The key. */
  readonly key: TableKey
  /** The value, or null for a deletion. Reading it throws if the record cannot be decoded. */
  readonly value: Value | null
  /** The offset in the key's partition. */
  readonly offset: number
  /** The timestamp in milliseconds since 1970, or -1 for none. */
  readonly timestamp: number
  /** The id that its put had, or null. */
  readonly id: string | null
  /** All headers, which other producers may have added. */
  readonly headers: readonly LogHeader[]
}

/** A key has got another row. */
export interface TableChange<State> {
  /** The key. */
  readonly key: TableKey
  /** Its new row, or undefined if it was deleted or has expired. */
  readonly row: TableRow<State> | undefined
  /**
   * It is set if earlier changes of the key may be left out, because the listener was far behind or the table loaded
   * anew.
   */
  readonly hasSkipped?: true
}

/**
 * `get` works in every state but `closed`.
 *
 * - `current`: The table follows its topic, and takes puts.
 * - `full`: It takes only deletions, and puts that need no more memory.
 * - `read-only`: It follows its topic, and refuses puts.
 * - `behind`: A leader does not respond. Puts and `refresh` wait.
 * - `loading`: It loads its topic anew, and has the earlier rows meanwhile. Puts and `refresh` wait.
 * - `stale`: It cannot follow its topic, and keeps trying. Puts and `refresh` reject with the reason.
 */
export type TableState = 'current' | 'full' | 'read-only' | 'behind' | 'loading' | 'stale' | 'closed'

/** A table's state with its reason. */
export interface TableStatus {
  /** The state. */
  readonly state: TableState
  /** It is null for `current` and `closed`. */
  readonly reason: string | null
}

/** The events of a table, with their arguments. */
export interface TableEvents<State> {
  /**
   * A row has changed since the table was opened, by any writer. `get` has the new row already. An async listener gets
   * the next change when it has ended.
   */
  change: [change: TableChange<State>]
  /** The table has another state. */
  state: [status: TableStatus]
  /** The table has become `stale` by this error. Without a listener it is a notice. */
  error: [error: Error]
}

/** The options of `log.table`. Those that it shares with `log.topic` mean the same. */
export interface TableOptions<Value = Buffer, State = Value> extends LogTopicOptions {
  /**
   * Folds each key's records into its row. It gets undefined for a key without a row, and must return the new state at
   * once. If it throws, reading that key's value does, until the key is deleted. The topic keeps all records.
   */
  readonly reduce?: ((state: State | undefined, value: Value, record: TableRecord<Value>) => State) | undefined
  /** For how long an id is stored only once; ten minutes by default. */
  readonly idWindowMs?: number | undefined
  /** The default for puts and updates. */
  readonly ttlMs?: number | undefined
  /**
   * A put is refused if the rows would take more memory than this, and puts with ids slow down while their ids exceed
   * it. The default is 256 MiB, or a seventh of a small heap.
   */
  readonly bytesMax?: number | undefined
  /** A put or a `refresh` fails after this time. The default is the log's `sendTimeoutMs`. */
  readonly timeoutMs?: number | undefined
  /** Opens a topic that lacks records, as after an accepted loss, without an error or a notice. */
  readonly acceptLoss?: boolean | undefined
}

/** The options of `put` and `delete`. */
export interface PutOptions extends UpdateOptions {
  /**
   * Stores the record only if the key's row has this offset, or with null if the key has no row. Otherwise the call
   * rejects with a `KeyConflictError`.
   */
  readonly lastOffset?: number | null
}

/** The options of `update`. */
export interface UpdateOptions {
  /** Stores the record only if the key has had none with this id within `idWindowMs`. It has 256 bytes at most. */
  readonly id?: string | undefined
  /** The row expires this long after its leader has stored it. The default is the table's, and `Infinity` is never. */
  readonly ttlMs?: number | undefined
}

/** The options of `watch`. */
export interface WatchOptions {
  /** Ends the iteration when it aborts. */
  readonly signal?: AbortSignal | undefined
}

/** The result of `put` and `delete`. */
export interface PutResult {
  /** The offset of the record. For a duplicate it is that of the first record with the id. */
  readonly offset: number
  /** Nothing was stored, because the key has a record with the same id. */
  readonly isDuplicate: boolean
}
