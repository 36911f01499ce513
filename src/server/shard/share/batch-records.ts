// Opens a batch of the log, for the features of share groups that look at its records. Owner: the shard.

import { CorruptCompressionError, DecompressedTooLongError } from '../../../base/compression/errors.ts'
import { decompressedBatch } from '../../../base/compression/record-batches.ts'
import { LIMITS } from '../../../base/config/limits.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import { Codec } from '../../../base/model/codec.ts'
import { DecodeError } from '../../../base/wire/errors.ts'
import {
  batchBaseOffset,
  batchCompression,
  batchIsControl,
  batchLastOffsetDelta,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'

/**
 * Calls `read` with the batch without compression. Returns false if that comes to a record that cannot be read: a topic
 * need not check the records of compressed batches.
 */
export function readRecords(batch: Uint8Array, read: (bytes: Uint8Array) => void): boolean {
  const bytes = plainBatch(batch)
  if (bytes === null) return false
  try {
    read(bytes)
    return true
  } catch (error) {
    if (error instanceof DecodeError) return false
    throw error
  }
}

/** Visits each record, whose fields are positions in `bytes`. The result is that of `readRecords`. */
export function forEachRecord(
  batch: Uint8Array,
  visit: (offset: number, record: RecordCursor, bytes: Uint8Array) => void,
): boolean {
  return readRecords(batch, (bytes) => {
    const view = viewOf(bytes)
    const baseOffset = batchBaseOffset(view, 0)
    const cursor = new RecordCursor()
    cursor.reset(bytes, view, 0, bytes.length)
    while (cursor.next()) visit(baseOffset + cursor.offsetDelta, cursor, bytes)
  })
}

/** Returns the batch without compression, or null if it cannot be decompressed. */
export function plainBatch(batch: Uint8Array): Uint8Array | null {
  if (batchCompression(viewOf(batch), 0) === Codec.None) return batch
  try {
    return decompressedBatch(batch, LIMITS.decompressedBatchBytesMax)
  } catch (error) {
    if (error instanceof CorruptCompressionError || error instanceof DecompressedTooLongError) return null
    throw error
  }
}

/** Whether compaction has removed records of a producer from the batch. */
export function isCompacted(batch: Uint8Array): boolean {
  const view = viewOf(batch)
  return !batchIsControl(view, 0) && batchRecordCount(view, 0) <= batchLastOffsetDelta(view, 0)
}

/** Returns the offsets that have a record, or null if one cannot be read. */
export function offsetsIn(batch: Uint8Array): Set<number> | null {
  const offsets = new Set<number>()
  return forEachRecord(batch, (offset) => offsets.add(offset)) ? offsets : null
}
