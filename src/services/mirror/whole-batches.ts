// Walks the records of a Fetch response, whose last batch may be partial. Pure.

import { BATCH_HEADER_BYTES, batchBytes, batchLastOffset, batchRecordCount } from '../../base/wire/record-batch.ts'

export function isWholeBatch(records: DataView, at: number): boolean {
  const left = records.byteLength - at
  return left >= BATCH_HEADER_BYTES && batchBytes(records, at) >= BATCH_HEADER_BYTES && batchBytes(records, at) <= left
}

/** Returns whether the batches from `from` on lack an offset, counting from `fromOffset`. */
export function lacksOffsets(records: DataView, from: number, fromOffset: number): boolean {
  let nextOffset = fromOffset
  for (let at = from; isWholeBatch(records, at); at += batchBytes(records, at)) {
    nextOffset += batchRecordCount(records, at)
    if (nextOffset <= batchLastOffset(records, at)) return true
  }
  return false
}
