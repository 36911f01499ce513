// A record whose key and value are positions, which is what the printers take. Pure. Hot: it needs no view of either.

import type { ByteSource } from '../base/lib/byte-source.ts'
import { TextWriter } from '../base/lib/text-writer.ts'
import type { FetchedRecord, RecordHeader } from './fetched-record.ts'

type Part = Uint8Array | string | null

/** Each reading of `key` or `value` makes a view, and a spread leaves both out. */
export class PlacedRecord implements FetchedRecord {
  readonly offset: number
  readonly timestampMs: number
  readonly headers: readonly RecordHeader[]
  readonly source: ByteSource
  readonly keyAt: number
  /** It is -1 for null, and so is `valueLength`. */
  readonly keyLength: number
  readonly valueAt: number
  readonly valueLength: number

  constructor(
    offset: number,
    timestampMs: number,
    headers: readonly RecordHeader[],
    source: ByteSource,
    keyAt: number,
    keyLength: number,
    valueAt: number,
    valueLength: number,
  ) {
    this.offset = offset
    this.timestampMs = timestampMs
    this.headers = headers
    this.source = source
    this.keyAt = keyAt
    this.keyLength = keyLength
    this.valueAt = valueAt
    this.valueLength = valueLength
  }

  get key(): Buffer | null {
    return this.source.rangeOrNull(this.keyAt, this.keyLength)
  }

  get value(): Buffer | null {
    return this.source.rangeOrNull(this.valueAt, this.valueLength)
  }
}

/** Gives a place to keys and values that are in no batch, such as decoded ones. A result is valid until the next. */
export class RecordPlacer {
  readonly #writer = new TextWriter()

  place({ offset, timestampMs, headers }: FetchedRecord, key: Part, value: Part, own = headers): PlacedRecord {
    const writer = this.#writer
    writer.length = 0
    const keyLength = this.#add(key)
    const valueAt = writer.length
    const valueLength = this.#add(value)
    return new PlacedRecord(offset, timestampMs, own, writer.source, 0, keyLength, valueAt, valueLength)
  }

  /** Returns a header of the record as a record without headers. */
  placeHeader(record: FetchedRecord, { key, keyBytes, value }: RecordHeader): PlacedRecord {
    return this.place(record, keyBytes ?? key, value, [])
  }

  #add(part: Part): number {
    if (part === null) return -1
    const writer = this.#writer
    const at = writer.length
    if (typeof part === 'string') writer.text(part)
    else writer.bytes(part)
    return writer.length - at
  }
}
