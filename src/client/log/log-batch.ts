// Validates and decompresses a record batch that was read, and makes objects of its records on demand.
//
// It runs on the calling thread. Bytes from a disk are hostile, so lengths and the CRC are checked before the records
// are read.

import type { Crc32c } from '../../base/lib/crc32c.ts'
import { viewOf } from '../../base/lib/view-of.ts'
import {
  BATCH_HEADER_BYTES,
  batchAttributes,
  batchBaseOffset,
  batchBaseTimestamp,
  batchBytes,
  batchIsControl,
  batchLastOffset,
  batchMaxTimestamp,
  batchRecordCount,
  isBatchIntact,
  LOG_APPEND_TIME,
} from '../../base/wire/record-batch.ts'
import { RecordCursor } from '../../base/wire/record-cursor.ts'
import { type AbortedTransaction, Aborts } from '../fetched-batches.ts'
import { plainBatch } from '../records.ts'
import { LogReadError } from './errors.ts'
import type { LogHeader, LogRecord } from './records.ts'

const NO_HEADERS: readonly LogHeader[] = Object.freeze([])

/** Records that were appended together. Iterating yields them in the order of their offsets. */
export class LogBatch implements Iterable<LogRecord> {
  /** The first offset that the batch may yield: the requested offset, or the batch's base offset if that is higher. */
  readonly firstOffset: number
  /** The offset at which the next batch begins. */
  readonly nextOffset: number
  /** The number of records as appended, including those before `firstOffset`. */
  readonly recordCount: number
  readonly #bytes: Uint8Array

  /** @internal */
  constructor(bytes: Uint8Array, firstOffset: number) {
    const view = viewOf(bytes)
    this.#bytes = bytes
    this.firstOffset = Math.max(firstOffset, batchBaseOffset(view, 0))
    this.nextOffset = batchLastOffset(view, 0) + 1
    this.recordCount = batchRecordCount(view, 0)
  }

  /**
   * Returns all records from `firstOffset` on. Their keys and values share the batch's memory, which nothing else
   * writes.
   */
  records(): LogRecord[] {
    const records: LogRecord[] = []
    forEachRecord(this.#bytes, (offset, timestamp, key, value, headers) => {
      if (offset >= this.firstOffset) records.push({ offset, timestamp, key, value, headers })
    })
    return records
  }

  /** Iterates over `records()`. */
  [Symbol.iterator](): Iterator<LogRecord> {
    return this.records()[Symbol.iterator]()
  }
}

/**
 * Node makes its own views of a Buffer with this class. `Buffer.from` gets there only after it has sorted out its
 * arguments, which a consumer would pay twice for each record.
 */
const BufferView = (Buffer as unknown as Record<symbol, unknown>)[Symbol.species] as new (
  buffer: ArrayBufferLike,
  byteOffset: number,
  length: number,
) => Buffer

/**
 * @internal Decodes an uncompressed batch. Keys and values share its memory. It stops after `countMax` records, and
 * returns the cursor with which a later call goes on.
 */
export function forEachRecord(
  batch: Uint8Array,
  take: (
    offset: number,
    timestamp: number,
    key: Buffer | null,
    value: Buffer | null,
    headers: readonly LogHeader[],
  ) => void,
  countMax = Number.POSITIVE_INFINITY,
  resumed?: RecordCursor,
): RecordCursor {
  const { buffer, byteOffset } = batch
  const part = (at: number, length: number) => (length < 0 ? null : new BufferView(buffer, byteOffset + at, length))
  const view = viewOf(batch)
  const cursor = resumed ?? new RecordCursor()
  const baseOffset = batchBaseOffset(view, 0)
  const baseTimestamp = batchBaseTimestamp(view, 0)
  const hasAppendTime = (batchAttributes(view, 0) & LOG_APPEND_TIME) !== 0
  if (resumed === undefined) cursor.reset(batch, view, 0, batch.length)
  for (let count = 0; count < countMax && cursor.next(); count++) {
    const timestamp = hasAppendTime ? batchMaxTimestamp(view, 0) : baseTimestamp + cursor.timestampDelta
    const key = part(cursor.keyOffset, cursor.keyLength)
    const value = part(cursor.valueOffset, cursor.valueLength)
    take(
      baseOffset + cursor.offsetDelta,
      timestamp,
      key,
      value,
      cursor.headerCount === 0 ? NO_HEADERS : headersAt(cursor, part),
    )
  }
  return cursor
}

/**
 * @internal Returns the batches in `bytes` that have records from `offset` on, and the next offset to read. `bytes`
 * must hold whole batches. Transaction markers are left out. Throws a LogReadError for a corrupt batch.
 */
export function batchesOf(
  bytes: Uint8Array,
  offset: number,
  crc32c: Crc32c,
  partition: string,
  aborted: readonly AbortedTransaction[] = [],
): { batches: LogBatch[]; nextOffset: number } {
  const batches: LogBatch[] = []
  const aborts = new Aborts(aborted)
  let nextOffset = offset
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let at = 0; at < bytes.length;) {
    const length = bytes.length - at < BATCH_HEADER_BYTES ? 0 : batchBytes(view, at)
    const isWhole = length >= BATCH_HEADER_BYTES && at + length <= bytes.length
    const batch = bytes.subarray(at, at + length)
    if (!isWhole || !isBatchIntact(batch, crc32c)) {
      throw new LogReadError(`${partition}: a batch from offset ${offset} on is corrupt`)
    }
    const isWanted =
      !aborts.isAborted(batch, viewOf(batch)) && batchLastOffset(view, at) >= offset && !batchIsControl(view, at)
    if (isWanted) batches.push(decompressed(batch, offset, partition))
    nextOffset = Math.max(nextOffset, batchLastOffset(view, at) + 1)
    at += length
  }
  return { batches, nextOffset }
}

function decompressed(batch: Uint8Array, offset: number, partition: string): LogBatch {
  try {
    return new LogBatch(plainBatch(batch), offset)
  } catch (error) {
    throw new LogReadError(`${partition}: ${(error as Error).message}`, { cause: error })
  }
}

function headersAt(cursor: RecordCursor, part: (at: number, length: number) => Buffer | null): LogHeader[] {
  const headers = []
  while (cursor.nextHeader()) {
    const key = part(cursor.headerKeyOffset, cursor.headerKeyLength)!.toString()
    headers.push({ key, value: part(cursor.headerValueOffset, cursor.headerValueLength) })
  }
  return headers
}
