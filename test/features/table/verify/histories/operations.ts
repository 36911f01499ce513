// What a client is asked to do, what comes of it, and what the topic has in the end.

export interface Row {
  readonly value: string
  readonly offset: number
}

export interface Wish {
  /** A `read` is `refresh` and then `get`. A `send` is the write of a plain producer. */
  readonly call: 'read' | 'put' | 'send'
  readonly key: string
  /** Null deletes the key. No two writes of a history have the same other value. */
  readonly value?: string | null
  readonly lastOffset?: number | null
  readonly id?: string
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

export type Operation = Wish & Result & { readonly client: number }

export interface StoredRecord {
  readonly key: string
  readonly value: string | null
  readonly id: string | undefined
  readonly offset: number
}

/** Whether the operation could have written the record. */
export function couldWrite(operation: Operation, record: StoredRecord): boolean {
  return operation.key === record.key && operation.value === record.value && operation.id === record.id
}
