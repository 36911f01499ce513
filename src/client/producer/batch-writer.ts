// Encodes records into an uncompressed record batch (format 2), in private memory. Hot: a record costs no allocation
// here.
//
// Owner: the calling thread, which reuses the writer for the next batch. The memory is not the arena's, because a copy
// of 100 bytes into shared memory costs 2.5 times as much (V8 uses relaxed atomics, byte by byte where it is not
// aligned). The aligned copy of the whole batch into the arena runs at 14 GB/s.
//
// Text is written as if it were ASCII, so that its length need not be measured first. If that turns out wrong, the
// record is written again with the exact length.
import { isUint8Array } from 'node:util/types'
import { checkValueless } from '../../base/config/options.ts'
import { assert } from '../../base/lib/assert.ts'
import { BATCH_HEADER_BYTES, emptyBatchHeader, NO_TIMESTAMP, setBatchHeader } from '../../base/wire/record-batch.ts'
import type { HeaderInput, RecordInput } from '../log/records.ts'

type Field = Uint8Array | string | null | undefined

const RECORD_FIELDS = ['key', 'value', 'headers', 'timestamp']
const HEADER_FIELDS = ['key', 'value']
const CAPACITY_MIN = 4096
/**
 * This room is kept after a record, since text that is longer than guessed does not stop exactly at the guessed length.
 */
const SLACK_BYTES = 4
/** Up to this length a loop is faster than a call. */
const SHORT_BYTES = 24
const NULL = -1
/** `#put` returns these in place of a position. */
const IS_FULL = -1
const IS_LONGER = -2

export class BatchWriter {
  #bytes: Buffer = Buffer.alloc(0)
  #view = new DataView(this.#bytes.buffer)
  #position = BATCH_HEADER_BYTES
  #bytesMax = 0
  /** The timestamp of records that have none of their own. */
  nowMs = NO_TIMESTAMP
  readonly #header = emptyBatchHeader()

  /** Starts a batch that takes no more than `bytesMax` bytes. */
  begin(bytesMax: number): void {
    this.#bytesMax = bytesMax
    this.#position = BATCH_HEADER_BYTES
    this.#header.recordCount = 0
  }

  get recordCount(): number {
    return this.#header.recordCount
  }

  /** The size of the batch so far. */
  get byteLength(): number {
    return this.#position
  }

  /** The memory that the writer holds. */
  get capacityBytes(): number {
    return this.#bytes.length
  }

  /**
   * Returns false, and changes nothing, if the record would make the batch too long. Throws a TypeError for an invalid
   * record.
   */
  add(record: RecordInput): boolean {
    if (record?.value === undefined) refuseValueless(record)
    const { key, value, headers, timestamp } = record
    const header = this.#header
    if (timestamp !== undefined && !Number.isSafeInteger(timestamp)) {
      throw new TypeError('a timestamp is a whole number of milliseconds, and no string or Date')
    }
    const timestampMs = timestamp ?? this.nowMs
    const headersBytes = headers === undefined || headers?.length === 0 ? 1 : headersLength(headers)
    const delta = header.recordCount === 0 ? 0 : timestampMs - header.baseTimestamp
    let end = this.#put(key, guessedLength(key), value, guessedLength(value), headers, headersBytes, delta)
    if (end === IS_LONGER) {
      end = this.#put(key, exactLength(key), value, exactLength(value), headers, headersBytes, delta)
      assert(end !== IS_LONGER, 'text is as long as it was measured')
    }
    if (end === IS_FULL) return false
    this.#position = end
    if (header.recordCount === 0) {
      header.baseTimestamp = timestampMs
      header.maxTimestamp = timestampMs
    } else if (timestampMs > header.maxTimestamp) header.maxTimestamp = timestampMs
    header.lastOffsetDelta = header.recordCount++
    return true
  }

  /**
   * Returns the whole batch, without its CRC. The bytes are valid until the next `begin`, and no record may be
   * added.
   */
  finish(): Buffer {
    assert(this.#header.recordCount > 0, 'a batch has a record')
    const length = this.#position
    setBatchHeader(this.#view, 0, length, 0, this.#header)
    return this.#bytes.subarray(0, length)
  }

  /** Writes the next record. Returns its end, or IS_FULL, or IS_LONGER if a text is longer than guessed. */
  #put(
    key: Field,
    keyBytes: number,
    value: Field,
    valueBytes: number,
    headers: readonly HeaderInput[] | undefined,
    headersBytes: number,
    timestampDelta: number,
  ): number {
    const { recordCount } = this.#header
    const body =
      1 +
      varlongLength(timestampDelta) +
      varintLength(recordCount) +
      varintLength(keyBytes) +
      Math.max(keyBytes, 0) +
      varintLength(valueBytes) +
      Math.max(valueBytes, 0) +
      headersBytes
    const end = this.#position + varintLength(body) + body
    if (end > this.#bytesMax) return IS_FULL
    if (end + SLACK_BYTES > this.#bytes.length) this.#grow(end + SLACK_BYTES)
    const bytes = this.#bytes
    let at = putVarint(bytes, this.#position, body)
    bytes[at++] = 0
    at =
      timestampDelta >= 0 && timestampDelta < 64
        ? putSmall(bytes, at, timestampDelta)
        : putVarlong(bytes, at, timestampDelta)
    at = putVarint(bytes, at, recordCount)
    at = putField(bytes, putVarint(bytes, at, keyBytes), key, keyBytes)
    if (at < 0) return IS_LONGER
    at = putField(bytes, putVarint(bytes, at, valueBytes), value, valueBytes)
    if (at < 0) return IS_LONGER
    if (headers === undefined || headers.length === 0) bytes[at++] = 0
    else at = putHeaders(bytes, at, headers)
    assert(at === end, 'a record is as long as its length says')
    return at
  }

  #grow(needed: number): void {
    let capacity = Math.max(CAPACITY_MIN, this.#bytes.length)
    while (capacity < needed) capacity *= 2
    const grown = Buffer.allocUnsafeSlow(capacity)
    grown.set(this.#bytes.subarray(0, this.#position))
    this.#bytes = grown
    this.#view = new DataView(grown.buffer)
  }
}

/** The guess for text is its minimum: one byte for each UTF-16 unit. */
function guessedLength(field: Field): number {
  if (field === null || field === undefined) return NULL
  if (typeof field === 'string' || isUint8Array(field)) return field.length
  throw new TypeError('a key, and a value, is a Uint8Array, a string or null')
}

function exactLength(field: Field): number {
  return typeof field === 'string' ? Buffer.byteLength(field) : guessedLength(field)
}

function headersLength(headers: readonly HeaderInput[]): number {
  if (!Array.isArray(headers))
    throw new TypeError('headers are an array of objects with key and value, or an object of values by name')
  let length = varintLength(headers.length)
  for (const header of headers) {
    const { key, value } = header
    if (typeof key !== 'string') throw new TypeError("a header's key is a string")
    if (value === undefined) checkValueless('a header', header, HEADER_FIELDS)
    else if (value !== null && typeof value !== 'string' && !isUint8Array(value))
      throw new TypeError(`the value of the header ${key} is not a Uint8Array, a string or null`)
    const keyBytes = exactLength(header.keyBytes ?? key)
    const valueBytes = exactLength(value)
    length += varintLength(keyBytes) + keyBytes + varintLength(valueBytes) + Math.max(valueBytes, 0)
  }
  return length
}

function putHeaders(bytes: Buffer, start: number, headers: readonly HeaderInput[]): number {
  let at = putVarint(bytes, start, headers.length)
  for (const { key: name, keyBytes: key = name, value } of headers) {
    const keyBytes = exactLength(key)
    const valueBytes = exactLength(value)
    at = putField(bytes, putVarint(bytes, at, keyBytes), key, keyBytes)
    at = putField(bytes, putVarint(bytes, at, valueBytes), value, valueBytes)
  }
  return at
}

/** Returns where the field ends, or -1 for text that is not `length` bytes long. */
function putField(bytes: Buffer, at: number, field: Field, length: number): number {
  if (length <= 0) return at
  if (typeof field !== 'string') {
    if (length > SHORT_BYTES) bytes.set(field!, at)
    else for (let i = 0; i < length; i++) bytes[at + i] = field![i]!
    return at + length
  }
  if (length === field.length && length <= SHORT_BYTES) {
    for (let i = 0; i < length; i++) {
      const code = field.charCodeAt(i)
      if (code >= 0x80) return -1
      bytes[at + i] = code
    }
    return at + length
  }
  return bytes.write(field, at) === length ? at + length : -1
}

// Varints are zigzag-encoded, seven bits a byte. These functions pass a position along, so that they allocate no
// object.

function varintLength(value: number): number {
  const zigzag = ((value << 1) ^ (value >> 31)) >>> 0
  if (zigzag < 0x80) return 1
  if (zigzag < 0x4000) return 2
  if (zigzag < 0x200000) return 3
  return zigzag < 0x10000000 ? 4 : 5
}

function putVarint(bytes: Uint8Array, start: number, value: number): number {
  let at = start
  let zigzag = ((value << 1) ^ (value >> 31)) >>> 0
  for (; zigzag >= 0x80; zigzag >>>= 7) bytes[at++] = zigzag | 0x80
  bytes[at++] = zigzag
  return at
}

function putSmall(bytes: Uint8Array, at: number, value: number): number {
  bytes[at] = value << 1
  return at + 1
}

function varlongLength(value: number): number {
  if (value >= 0 && value < 64) return 1
  let length = 1
  for (let zigzag = zigzagOf(value); zigzag >= 0x80; zigzag = Math.floor(zigzag / 0x80)) length++
  return length
}

function putVarlong(bytes: Uint8Array, start: number, value: number): number {
  let at = start
  let zigzag = zigzagOf(value)
  for (; zigzag >= 0x80; zigzag = Math.floor(zigzag / 0x80)) bytes[at++] = (zigzag % 0x80) | 0x80
  bytes[at++] = zigzag
  return at
}

/** The result is exact for timestamp deltas below 2^52, some 140,000 years. */
function zigzagOf(value: number): number {
  return value >= 0 ? value * 2 : -value * 2 - 1
}

/** Throws what `BatchWriter.add` throws for a record of the wrong shape. Its value may still have to be encoded. */
export function checkShape(record: RecordInput<unknown>): void {
  if (record?.value === undefined) refuseValueless(record)
  if (record.headers !== undefined && record.headers?.length !== 0) headersLength(record.headers)
}

/** A mistyped field or a failed look-up must not delete a key. */
function refuseValueless(record: unknown): never {
  checkValueless('a record', record, RECORD_FIELDS)
  throw new TypeError('a record needs a value, and this one is undefined: null writes a tombstone')
}
