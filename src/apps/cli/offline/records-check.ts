// Reads the records of one batch as a consumer would, and checks them against the batch header.
import { CorruptCompressionError, DecompressedTooLongError } from '../../../base/compression/errors.ts'
import { decompressedBatch } from '../../../base/compression/record-batches.ts'
import { LIMITS } from '../../../base/config/limits.ts'
import { Codec } from '../../../base/model/codec.ts'
import { DecodeError } from '../../../base/wire/errors.ts'
import {
  batchAttributes,
  batchBaseTimestamp,
  batchCompression,
  batchLastOffsetDelta,
  batchMaxTimestamp,
  batchRecordCount,
  LOG_APPEND_TIME,
  NO_TIMESTAMP,
} from '../../../base/wire/record-batch.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'

/** Returns what is wrong with the records of a batch that has a valid CRC, or null. */
export function faultOfRecords(batch: Uint8Array): string | null {
  const header = new DataView(batch.buffer, batch.byteOffset, batch.length)
  const isStamped = (batchAttributes(header, 0) & LOG_APPEND_TIME) !== 0
  try {
    const isOpen = batchCompression(header, 0) === Codec.None
    const latest = latestTimestamp(isOpen ? batch : decompressedBatch(batch, LIMITS.decompressedBatchBytesMax))
    if (latest === null) return 'its record offsets do not match its header'
    // Retention and time look-ups use the header. A batch that compaction has emptied keeps its timestamp.
    if (isStamped || batchRecordCount(header, 0) === 0 || latest === batchMaxTimestamp(header, 0)) return null
    return `its latest record has the timestamp ${latest}, its header says ${batchMaxTimestamp(header, 0)}`
  } catch (error) {
    if (error instanceof CorruptCompressionError || error instanceof DecodeError)
      return `unreadable records: ${error.message}`
    if (error instanceof DecompressedTooLongError) return error.message
    throw error
  }
}

/**
 * Returns null unless the offset deltas increase and stay within the header's. Throws if the records cannot be decoded.
 */
function latestTimestamp(batch: Uint8Array): number | null {
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
  const baseTimestamp = batchBaseTimestamp(view, 0)
  const cursor = new RecordCursor()
  let latest = NO_TIMESTAMP
  let lastDelta = -1
  cursor.reset(batch, view, 0, batch.length)
  while (cursor.next()) {
    if (cursor.offsetDelta <= lastDelta || cursor.offsetDelta > batchLastOffsetDelta(view, 0)) return null
    lastDelta = cursor.offsetDelta
    latest = Math.max(latest, baseTimestamp + cursor.timestampDelta)
  }
  return latest
}
