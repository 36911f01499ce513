// Helps to walk the record batches of one partition in a Fetch response. A broker cuts a response off at its byte
// limit, so the last batch may be partial, and a mirror must never read or append that one.
//
// Pure. It is called for every batch that a mirror copies, and allocates nothing. A position is a byte index in
// `records`, and an offset is a Kafka offset.

import { BATCH_HEADER_BYTES, batchBytes, batchLastOffset, batchRecordCount } from './record-batch.ts'

/**
 * Returns whether a complete batch begins at `position`. A batch that claims to be shorter than its header is not
 * complete, so a loop that advances by `batchBytes` always ends, even on damaged bytes.
 */
export function isWholeBatch(records: DataView, position: number): boolean {
  const remainingBytes = records.byteLength - position
  if (remainingBytes < BATCH_HEADER_BYTES) return false

  const claimedBytes = batchBytes(records, position)
  return claimedBytes >= BATCH_HEADER_BYTES && claimedBytes <= remainingBytes
}

/**
 * Returns whether some offset from `firstOffset` on has no record in the batches from `startPosition` on. Compaction
 * leaves such offsets both between batches and inside them, so this counts records instead of comparing base offsets.
 */
export function lacksOffsets(records: DataView, startPosition: number, firstOffset: number): boolean {
  let endOffsetIfDense = firstOffset
  for (let position = startPosition; isWholeBatch(records, position); position += batchBytes(records, position)) {
    endOffsetIfDense += batchRecordCount(records, position)
    if (endOffsetIfDense <= batchLastOffset(records, position)) return true
  }
  return false
}
