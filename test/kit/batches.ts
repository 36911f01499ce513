// Builds and reads uncompressed record batches. The CRC is computed in JavaScript, independently of the add-on.
import { compressedBatch } from '../../src/base/compression/record-batches.ts'
import { crc32c } from '../../src/base/lib/crc32c.ts'
import { Codec } from '../../src/base/model/codec.ts'
import {
  BATCH_CRC_FROM,
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  batchBaseOffset,
  batchBytes,
  batchCrc,
  sealBatch,
} from '../../src/base/wire/record-batch.ts'
import { type BatchOptions, RecordBatchBuilder } from '../../src/base/wire/record-batch-builder.ts'
import { RecordCursor } from '../../src/base/wire/record-cursor.ts'

const BASE_TIMESTAMP_AT = 27

export interface TestRecord {
  key?: string | Uint8Array | null
  value: string | Uint8Array
  /** The default is a fixed time in 2023, which retention by time deletes. */
  timestampMs?: number
}

export interface FetchedRecord {
  offset: number
  timestampMs: number
  value: string
}

const text = new TextEncoder()
const bytesOf = (value: string | Uint8Array) => (typeof value === 'string' ? text.encode(value) : value)

/** A program that builds or reads gigabytes passes the add-on's CRC, `loadNative().crc32c`. */
interface CrcOption {
  crc?: typeof crc32c
}

/** Builds a batch in a new buffer. A string stands for a record with that value. */
export function batchOf(
  records: readonly (string | TestRecord)[],
  { crc = crc32c, ...options }: BatchOptions & CrcOption = {},
): Buffer {
  const builder = new RecordBatchBuilder(crc).begin(options)
  for (const each of records) {
    const record: TestRecord = typeof each === 'string' ? { value: each } : each
    const { key = null, value, timestampMs = 1_700_000_000_000 } = record
    builder.add({ timestampMs, key: key === null ? null : bytesOf(key), value: bytesOf(value) })
  }
  return Buffer.from(builder.finish())
}

/** Visits every whole batch, and returns where the last one ends: a fetch response may end within a batch. */
export function forEachBatch(bytes: Buffer, visit: (view: DataView, at: number, length: number) => void): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let at = 0
  while (at + BATCH_OVERHEAD_BYTES <= bytes.length && at + batchBytes(view, at) <= bytes.length) {
    const length = batchBytes(view, at)
    visit(view, at, length)
    at += length
  }
  return at
}

/**
 * Visits every record of the whole batches, and returns where they end. Throws on a corrupt batch. The cursor is
 * reused.
 */
export function forEachRecord(
  bytes: Buffer,
  visit: (cursor: RecordCursor, baseOffset: number, baseTimestampMs: number) => void,
  { crc = crc32c }: CrcOption = {},
): number {
  const cursor = new RecordCursor()
  return forEachBatch(bytes, (view, at, length) => {
    const baseOffset = batchBaseOffset(view, at)
    if (crc(bytes, at + BATCH_CRC_FROM, length - BATCH_CRC_FROM, 0) >>> 0 !== batchCrc(view, at))
      throw new Error(`the batch at offset ${baseOffset} has a bad CRC`)
    const baseTimestampMs = Number(view.getBigInt64(at + BASE_TIMESTAMP_AT))
    cursor.reset(bytes, view, at, at + length)
    while (cursor.next()) visit(cursor, baseOffset, baseTimestampMs)
  })
}

/** Decodes every record. Throws on a batch that is corrupt or truncated. */
export function recordsIn(bytes: Buffer): FetchedRecord[] {
  const records: FetchedRecord[] = []
  const end = forEachRecord(bytes, (cursor, baseOffset, baseTimestampMs) => {
    records.push({
      offset: baseOffset + cursor.offsetDelta,
      timestampMs: baseTimestampMs + cursor.timestampDelta,
      value: bytes.toString('utf8', cursor.valueOffset, cursor.valueOffset + Math.max(0, cursor.valueLength)),
    })
  })
  if (end < bytes.length) throw new Error(`a batch is truncated after ${bytes.length - end} bytes`)
  return records
}

/** Builds a gzip batch with a valid header and CRC, whose records no codec can read. */
export function spoiledBatch(): Buffer {
  const batch = compressedBatch(batchOf([{ key: 'k', value: 'v', timestampMs: Date.now() }]), Codec.Gzip, crc32c)
  sealBatch(batch.fill(7, BATCH_HEADER_BYTES), crc32c)
  return Buffer.from(batch)
}
