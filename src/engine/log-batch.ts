// Validates and decompresses a record batch that was read, and makes objects of its records on demand.
//
// It runs on the calling thread. Bytes from a disk are hostile, so lengths and the CRC are checked before the records
// are read.
import { decompressedBatch } from '../compression/record-batches.ts'
import type { Native } from '../native/contract.ts'
import {
  BATCH_HEADER_BYTES,
  batchAttributes,
  batchBaseOffset,
  batchBaseTimestamp,
  batchBytes,
  batchCompression,
  batchIsControl,
  batchLastOffset,
  batchMaxTimestamp,
  batchRecordCount,
  isBatchIntact,
  LOG_APPEND_TIME,
} from '../wire/record-batch.ts'
import { RecordCursor } from '../wire/record-cursor.ts'
import { LogReadError } from './errors.ts'
import type { LogHeader, LogRecord } from './records.ts'

/** A batch may decompress to at most this size. */
const DECOMPRESSED_BYTES_MAX = 256 << 20
const NO_HEADERS: readonly LogHeader[] = Object.freeze([])

/** Records that were appended together. Iterating yields them in the order of their offsets. */
export class LogBatch implements Iterable<LogRecord> {
  /** The first offset that the batch may yield: the requested offset, or the batch's base offset if that is higher. */
  readonly firstOffset: number
  /** The offset at which the next batch begins. */
  readonly nextOffset: number
  /** The number of records as appended, including those before `firstOffset`. */
  readonly recordCount: number
  readonly #bytes: Buffer
  readonly #view: DataView

  /** @internal */
  constructor(bytes: Buffer, view: DataView, firstOffset: number) {
    this.#bytes = bytes
    this.#view = view
    this.firstOffset = Math.max(firstOffset, batchBaseOffset(view, 0))
    this.nextOffset = batchLastOffset(view, 0) + 1
    this.recordCount = batchRecordCount(view, 0)
  }

  /**
   * Returns all records from `firstOffset` on. Their keys and values share the batch's memory, which nothing else
   * writes.
   */
  records(): LogRecord[] {
    const bytes = this.#bytes
    const view = this.#view
    const cursor = new RecordCursor()
    const records: LogRecord[] = []
    const baseOffset = batchBaseOffset(view, 0)
    const baseTimestamp = batchBaseTimestamp(view, 0)
    const hasAppendTime = (batchAttributes(view, 0) & LOG_APPEND_TIME) !== 0
    cursor.reset(bytes, view, 0, bytes.length)
    while (cursor.next()) {
      const offset = baseOffset + cursor.offsetDelta
      if (offset < this.firstOffset) continue
      const timestamp = hasAppendTime ? batchMaxTimestamp(view, 0) : baseTimestamp + cursor.timestampDelta
      const key = part(bytes, cursor.keyOffset, cursor.keyLength)
      const value = part(bytes, cursor.valueOffset, cursor.valueLength)
      const headers = cursor.headerCount === 0 ? NO_HEADERS : headersAt(bytes, cursor)
      records.push({ offset, timestamp, key, value, headers })
    }
    return records
  }

  /** Iterates over `records()`. */
  [Symbol.iterator](): Iterator<LogRecord> {
    return this.records()[Symbol.iterator]()
  }
}

/**
 * Returns the batches in `bytes` that have records from `offset` on, and the next offset to read. `bytes` must hold
 * whole batches. Transaction markers are left out. Throws a LogReadError for a corrupt batch.
 */
export function batchesOf(
  bytes: Buffer,
  offset: number,
  crc32c: Native['crc32c'],
  partition: string,
): { batches: LogBatch[]; nextOffset: number } {
  const batches: LogBatch[] = []
  let nextOffset = offset
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let at = 0; at < bytes.length; ) {
    const length = bytes.length - at < BATCH_HEADER_BYTES ? 0 : batchBytes(view, at)
    const isWhole = length >= BATCH_HEADER_BYTES && at + length <= bytes.length
    const batch = bytes.subarray(at, at + length)
    if (!isWhole || !isBatchIntact(batch, crc32c)) {
      throw new LogReadError(`${partition}: a batch from offset ${offset} on is corrupt`)
    }
    const isWanted = batchLastOffset(view, at) >= offset && !batchIsControl(view, at)
    if (isWanted) batches.push(decompressed(batch, offset, partition))
    nextOffset = Math.max(nextOffset, batchLastOffset(view, at) + 1)
    at += length
  }
  return { batches, nextOffset }
}

function decompressed(batch: Buffer, offset: number, partition: string): LogBatch {
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
  if (batchCompression(view, 0) === 0) return new LogBatch(batch, view, offset)
  try {
    const plain = Buffer.from(decompressedBatch(batch, DECOMPRESSED_BYTES_MAX).buffer)
    return new LogBatch(plain, new DataView(plain.buffer), offset)
  } catch (error) {
    throw new LogReadError(`${partition}: ${(error as Error).message}`, { cause: error })
  }
}

function headersAt(bytes: Buffer, cursor: RecordCursor): LogHeader[] {
  const headers = []
  while (cursor.nextHeader()) {
    const key = bytes.toString('utf8', cursor.headerKeyOffset, cursor.headerKeyOffset + cursor.headerKeyLength)
    headers.push({ key, value: part(bytes, cursor.headerValueOffset, cursor.headerValueLength) })
  }
  return headers
}

function part(bytes: Buffer, offset: number, length: number): Buffer | null {
  return length < 0 ? null : bytes.subarray(offset, offset + length)
}
