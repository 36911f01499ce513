// Finds the first record of a batch at or after a timestamp. Pure.

import { decompressedBatch } from '../../../base/compression/record-batches.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import { Codec } from '../../../base/model/codec.ts'
import {
  batchAttributes,
  batchBaseOffset,
  batchBaseTimestamp,
  batchCompression,
  batchMaxTimestamp,
  LOG_APPEND_TIME,
} from '../../../base/wire/record-batch.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'

export interface TimedOffset {
  offset: number
  timestamp: number
}

/**
 * A search for the first record of `batch` whose timestamp is at least `timestamp`, and whose offset at least `from`.
 */
export interface RecordSearch {
  readonly batch: Uint8Array
  readonly timestamp: number
  readonly from: number
  /** The limit on the batch's size after decompression. */
  readonly decompressedBytesMax: number
}

/** Whether the search must decompress the batch. Under LogAppendTime every record has the batch's timestamp. */
export function isSearchLong({ batch }: RecordSearch): boolean {
  const view = viewOf(batch)
  return batchCompression(view, 0) !== Codec.None && (batchAttributes(view, 0) & LOG_APPEND_TIME) === 0
}

/** Returns null if there is no such record. Throws if the batch cannot be decompressed. */
export function findRecord({ batch, timestamp, from, decompressedBytesMax }: RecordSearch): TimedOffset | null {
  const header = viewOf(batch)
  const baseOffset = batchBaseOffset(header, 0)
  if ((batchAttributes(header, 0) & LOG_APPEND_TIME) !== 0) {
    return { offset: Math.max(baseOffset, from), timestamp: batchMaxTimestamp(header, 0) }
  }
  const bytes = batchCompression(header, 0) === Codec.None ? batch : decompressedBatch(batch, decompressedBytesMax)
  const baseTimestamp = batchBaseTimestamp(header, 0)
  const cursor = new RecordCursor()
  cursor.reset(bytes, viewOf(bytes), 0, bytes.length)
  while (cursor.next()) {
    const recordTimestamp = baseTimestamp + cursor.timestampDelta
    const offset = baseOffset + cursor.offsetDelta
    if (recordTimestamp >= timestamp && offset >= from) return { offset, timestamp: recordTimestamp }
  }
  return null
}
