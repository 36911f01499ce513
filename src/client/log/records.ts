// Defines the records that a program appends and reads. Plain data of the calling thread.

/** A record header. Keys may repeat, and the order is kept. */
export interface HeaderInput {
  /** The header's name. */
  readonly key: string
  /** @internal The name as it is stored, only if that is not UTF-8. */
  readonly keyBytes?: Uint8Array
  /** Text is written as UTF-8. */
  readonly value: Uint8Array | string | null
}

/** Headers by name. A header whose value is undefined is left out, and an array gives a header for each element. */
export type HeaderValues = Readonly<
  Record<string, Uint8Array | string | null | undefined | readonly (Uint8Array | string | null | undefined)[]>
>

/** A record to append. Its bytes may be reused once the call has returned, or `appendMany` has settled. */
export interface RecordInput<Value = Uint8Array | string> {
  /** The key, by which compaction works. Text is written as UTF-8. The default is null. */
  readonly key?: Uint8Array | string | null | undefined
  /** The value. In a compacted topic, null is a tombstone for the key. Undefined is refused. */
  readonly value: Value | null
  /** The headers, in order; none by default. */
  readonly headers?: readonly HeaderInput[] | undefined
  /** The timestamp in milliseconds since 1970. The default is a time in the call's turn of the event loop. */
  readonly timestamp?: number | undefined
}

/** A record as the calls of a topic take it. */
export interface NewRecord<Value = Uint8Array | string> extends Omit<RecordInput<Value>, 'headers'> {
  /** The headers, as an array or as an object; none by default. */
  readonly headers?: readonly HeaderInput[] | HeaderValues | undefined
}

/** Where a record is stored. */
export interface SentRecord {
  /** The partition's number. */
  readonly partition: number
  /** The record's offset in it. */
  readonly offset: number
}

/** A header of a record that was read. */
export interface LogHeader {
  /** The header's name. */
  readonly key: string
  /** @internal The name as it is stored, only if that is not UTF-8. */
  readonly keyBytes?: Uint8Array
  /** The header's value, or null. */
  readonly value: Buffer | null
}

/** A record that was read. */
export interface LogRecord<Value = Buffer> {
  /** The record's offset in its partition. */
  readonly offset: number
  /** The timestamp in milliseconds since 1970, or -1 for none. */
  readonly timestamp: number
  /** The key, or null. */
  readonly key: Buffer | null
  /** The value, or null. In a compacted topic, null is a tombstone for the key. */
  readonly value: Value | null
  /** The headers, in the order in which they were appended. */
  readonly headers: readonly LogHeader[]
}
