// Copies the acquired records of a batch into one that compaction could have left: it keeps its offsets, producer and
// sequence. A member would otherwise get a whole batch for each record of it. Owner: the shard.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import {
  BATCH_CRC_FROM,
  BATCH_HEADER_BYTES,
  batchAttributes,
  batchIsControl,
  COMPRESSION_MASK,
  setBatchAttributes,
  setBatchCrc,
  setBatchLength,
  setBatchRecordCount,
} from '../../../base/wire/record-batch.ts'
import type { OffsetRange } from '../../../groups/share/contract.ts'
import { forEachRecord } from './batch-records.ts'

/**
 * `acquired` ascends, and may have offsets of other batches. The copy is not compressed. Returns `batch` itself if the
 * copy would be no smaller or would be empty, and if a record cannot be read.
 */
export function thinnedBatch(batch: Uint8Array, acquired: readonly OffsetRange[], crc32c: Crc32c): Uint8Array {
  if (batchIsControl(viewOf(batch), 0)) return batch
  const records: Uint8Array[] = []
  let length = BATCH_HEADER_BYTES
  let at = 0
  const isReadable = forEachRecord(batch, (offset, { recordOffset, recordEnd }, bytes) => {
    while (at < acquired.length && acquired[at]!.lastOffset < offset) at++
    if (at === acquired.length || acquired[at]!.firstOffset > offset) return
    length += recordEnd - recordOffset
    if (length < batch.length) records.push(bytes.subarray(recordOffset, recordEnd))
  })
  if (!isReadable || length >= batch.length || records.length === 0) return batch
  const thinned = Buffer.concat([batch.subarray(0, BATCH_HEADER_BYTES), ...records], length)
  const view = viewOf(thinned)
  setBatchAttributes(view, 0, batchAttributes(view, 0) & ~COMPRESSION_MASK)
  setBatchLength(view, 0, length)
  setBatchRecordCount(view, 0, records.length)
  setBatchCrc(view, 0, crc32c(thinned, BATCH_CRC_FROM, length - BATCH_CRC_FROM, 0))
  return thinned
}
