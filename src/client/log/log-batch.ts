// Validates and decompresses a record batch that was read, and makes objects of its records on demand.
//
// It runs on the calling thread. Bytes from a disk are hostile, so lengths and the CRC are checked before the records
// are read.

import type { Crc32c } from '../../base/lib/crc32c.ts'
import { viewOf } from '../../base/lib/view-of.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchBytes,
  batchIsControl,
  batchLastOffset,
  batchRecordCount,
  isBatchIntact,
} from '../../base/wire/record-batch.ts'
import { type AbortedTransaction, Aborts } from '../fetched-batches.ts'
import { RecordReader } from '../record-reader.ts'
import { plainBatch } from '../records.ts'
import { LogReadError } from './errors.ts'
import type { LogRecord } from './records.ts'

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
    for (const reader = new RecordReader(this.#bytes); reader.next(this.firstOffset);) {
      const { offset, timestampMs: timestamp, key, value, headers } = reader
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
