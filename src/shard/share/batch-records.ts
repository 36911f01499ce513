// Opens a batch of the log, for the features of share groups that look at its records. Owner: the shard.
import { CorruptCompressionError, DecompressedTooLongError } from '../../compression/errors.ts'
import { decompressedBatch } from '../../compression/record-batches.ts'
import { LIMITS } from '../../config/limits.ts'
import { Codec } from '../../model/codec.ts'
import { DecodeError } from '../../wire/errors.ts'
import { batchBaseOffset, batchCompression } from '../../wire/record-batch.ts'
import { RecordCursor } from '../../wire/record-cursor.ts'

export function viewOf({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength)
}

/**
 * Visits each record, whose fields are positions in `bytes`. Returns false if it comes to one that cannot be read: a
 * topic need not check the records of compressed batches.
 */
export function forEachRecord(
  batch: Uint8Array,
  visit: (offset: number, record: RecordCursor, bytes: Uint8Array) => void,
): boolean {
  const view = viewOf(batch)
  const baseOffset = batchBaseOffset(view, 0)
  try {
    const isCompressed = batchCompression(view, 0) !== Codec.None
    const bytes = isCompressed ? decompressedBatch(batch, LIMITS.decompressedBatchBytesMax) : batch
    const cursor = new RecordCursor()
    cursor.reset(bytes, isCompressed ? viewOf(bytes) : view, 0, bytes.length)
    while (cursor.next()) visit(baseOffset + cursor.offsetDelta, cursor, bytes)
    return true
  } catch (error) {
    const isUnreadable = [DecodeError, CorruptCompressionError, DecompressedTooLongError].some(
      (kind) => error instanceof kind,
    )
    if (isUnreadable) return false
    throw error
  }
}
