// Defines a record that was fetched, for those that read batches and those that take their records.

/** A record header. A record may have several with the same key. */
export interface RecordHeader {
  /** The name of the header. */
  readonly key: string
  /** @internal The name as it is stored, only if that is not UTF-8. */
  readonly keyBytes?: Uint8Array
  /** The value, which may be null. */
  readonly value: Uint8Array | null
}

/** A record that `fetchRecords` returns. */
export interface FetchedRecord {
  /** The offset in the partition. */
  readonly offset: number
  /** Milliseconds since 1970, or -1 for none. */
  readonly timestampMs: number
  /** The key, or null if the record has none. */
  readonly key: Uint8Array | null
  /** The value, or null for a tombstone. */
  readonly value: Uint8Array | null
  /** The headers, in order. */
  readonly headers: readonly RecordHeader[]
}
