// Reads the records of an uncompressed batch, for every part of the client. Pure. Hot: no key or value is copied.
//
// Invariant: keys and values are views of the batch. So they keep all of its buffer alive, which may be a whole
// response, and they are empty once that is freed. Whoever keeps a record beyond its batch takes `detached` of it.

import { isUtf8 } from 'node:buffer'
import { ByteSource } from '../base/lib/byte-source.ts'
import {
  batchAttributes,
  batchBaseOffset,
  batchBaseTimestamp,
  batchMaxTimestamp,
  LOG_APPEND_TIME,
  NO_TIMESTAMP,
} from '../base/wire/record-batch.ts'
import { RecordCursor } from '../base/wire/record-cursor.ts'
import type { FetchedRecord } from './fetched-record.ts'
import type { LogHeader } from './log/records.ts'
import { PlacedRecord } from './placed-record.ts'

const NO_HEADERS: readonly never[] = Object.freeze([])
/** Its fields are those of the record that `next` has moved to. Each reading of `key` or `value` makes a view. */
export class RecordReader implements FetchedRecord {
  offset = -1
  timestampMs = NO_TIMESTAMP
  headers: readonly LogHeader[] = NO_HEADERS
  readonly #cursor = new RecordCursor()
  readonly #source: ByteSource
  readonly #baseOffset: number
  /** With LogAppendTime the broker stamps the batch, and the records keep their producer's times. */
  readonly #isStamped: boolean
  readonly #baseTimestamp: number

  constructor(batch: Uint8Array) {
    this.#source = new ByteSource(batch)
    const { view } = this.#source
    this.#cursor.reset(batch, view, 0, batch.length)
    this.#baseOffset = batchBaseOffset(view, 0)
    this.#isStamped = (batchAttributes(view, 0) & LOG_APPEND_TIME) !== 0
    this.#baseTimestamp = this.#isStamped ? batchMaxTimestamp(view, 0) : batchBaseTimestamp(view, 0)
  }

  /** Passes records before `offsetMin`. Returns false after the last. Throws a DecodeError for a malformed one. */
  next(offsetMin = Number.NEGATIVE_INFINITY): boolean {
    const cursor = this.#cursor
    do {
      if (!cursor.next()) return false
      this.offset = this.#baseOffset + cursor.offsetDelta
    } while (this.offset < offsetMin)
    this.timestampMs = this.#isStamped ? this.#baseTimestamp : this.#baseTimestamp + cursor.timestampDelta
    this.headers = cursor.headerCount === 0 ? NO_HEADERS : this.#readHeaders()
    return true
  }

  get key(): Buffer | null {
    return this.#source.rangeOrNull(this.#cursor.keyOffset, this.#cursor.keyLength)
  }

  get value(): Buffer | null {
    return this.#source.rangeOrNull(this.#cursor.valueOffset, this.#cursor.valueLength)
  }

  /** Returns the record in a form that outlasts `next`, for those who hold thousands. */
  placed(): PlacedRecord {
    const { offset, timestampMs, headers } = this
    const { keyOffset, keyLength, valueOffset, valueLength } = this.#cursor
    return new PlacedRecord(offset, timestampMs, headers, this.#source, keyOffset, keyLength, valueOffset, valueLength)
  }

  #readHeaders(): LogHeader[] {
    const cursor = this.#cursor
    const headers: LogHeader[] = []
    while (cursor.nextHeader()) {
      const keyBytes = this.#source.range(cursor.headerKeyOffset, cursor.headerKeyLength)
      const key = keyBytes.toString()
      const value = this.#source.rangeOrNull(cursor.headerValueOffset, cursor.headerValueLength)
      headers.push(key.includes('\ufffd') && !isUtf8(keyBytes) ? { key, keyBytes, value } : { key, value })
    }
    return headers
  }
}

/** Returns a copy that shares no memory with the record's batch. */
export function detached({ offset, timestampMs, key, value, headers }: FetchedRecord): FetchedRecord {
  return {
    offset,
    timestampMs,
    key: copyOf(key),
    value: copyOf(value),
    headers:
      headers.length === 0
        ? NO_HEADERS
        : headers.map(({ key, keyBytes, value }) => ({
            key,
            ...(keyBytes && { keyBytes: new Uint8Array(keyBytes) }),
            value: copyOf(value),
          })),
  }
}

function copyOf(bytes: Uint8Array | null): Uint8Array | null {
  return bytes && new Uint8Array(bytes)
}
