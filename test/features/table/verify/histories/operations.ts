// What a client is asked to do, what comes of it, and what the topic has in the end.

export interface Row {
  readonly value: string
  readonly offset: number
  readonly expiresAt: number | undefined
}

export interface Wish {
  /** A `read` is `refresh` and then `get`. A `send` is the write of a plain producer. */
  readonly call: 'read' | 'put' | 'send'
  readonly key: string
  /** Null deletes the key. No two writes of a history have the same other value. */
  readonly value?: string | null
  readonly lastOffset?: number | null
  readonly id?: string
  readonly ttlMs?: number
  /** A `send` pads its value with spaces to this length. */
  readonly bytes?: number
}

export type Outcome =
  | { readonly outcome: 'read' | 'conflict'; readonly row: Row | null }
  | { readonly outcome: 'stored' | 'duplicate'; readonly offset: number }
  /** The error of a write in doubt has `mayBeWritten`. */
  | { readonly outcome: 'in-doubt' | 'failed'; readonly error: string }

/** All processes of a machine share the monotonic clock that these times are from. */
export type Result = Outcome & { readonly callNs: number; readonly returnNs: number }

/** The test and the nodes share the machine's wall clock. By that clock, a call lies between these times. */
export interface WallTimes {
  readonly sentMs: number
  readonly receivedMs: number
}

export type Operation = Wish & Result & WallTimes & { readonly client: number }

export interface StoredRecord {
  readonly key: string
  readonly value: string | null
  readonly id: string | undefined
  readonly offset: number
  /** It is from the leader's clock. */
  readonly timestamp: number
  readonly ttlMs: number | undefined
}

/** Whether the operation could have written the record. */
export function couldWrite(operation: Operation, record: StoredRecord): boolean {
  const { key, value, id, ttlMs } = operation
  return key === record.key && value === record.value && id === record.id && ttlMs === record.ttlMs
}

/** Returns Infinity if the record's row never expires. */
export function expiryOf({ timestamp, ttlMs }: StoredRecord): number {
  return timestamp + (ttlMs ?? Number.POSITIVE_INFINITY)
}

/**
 * Returns those of one key's records that tables have written by themselves, for rows that had expired. A tombstone
 * before its row's expiry is not among them, so a call must explain it.
 */
export function expiryTombstones(
  operations: readonly Operation[],
  records: readonly StoredRecord[],
): Set<StoredRecord> {
  const acknowledged = new Set(operations.map((each) => each.outcome === 'stored' && each.offset))
  const isUnclaimed = ({ value, id, offset }: StoredRecord) =>
    value === null && id === undefined && !acknowledged.has(offset)
  return new Set(records.filter((each, i) => i > 0 && isUnclaimed(each) && each.timestamp >= expiryOf(records[i - 1]!)))
}
