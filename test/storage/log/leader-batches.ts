// Batches as the leader of a compacted topic has them: with offsets and epochs assigned, and with fewer records than
// offsets.
import {
  BATCH_CRC_FROM,
  BATCH_HEADER_BYTES,
  setBatchCrc,
  setBatchLength,
  setBatchRecordCount,
} from '../../../src/base/wire/record-batch.ts'
import {
  type BatchOptions,
  RecordBatchBuilder,
  type RecordToAppend,
} from '../../../src/base/wire/record-batch-builder.ts'
import { RecordCursor } from '../../../src/base/wire/record-cursor.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'

const builder = new RecordBatchBuilder(crc32c)
const cursor = new RecordCursor()

/** Compaction has left the records for which `stays` returns true: all, some or none. */
export function leaderBatch(
  options: BatchOptions,
  records: readonly RecordToAppend[],
  stays: (index: number) => boolean = () => true,
): Buffer {
  builder.begin(options)
  for (const record of records) builder.add(record)
  const whole = Buffer.from(builder.finish())
  const left = [whole.subarray(0, BATCH_HEADER_BYTES)]
  cursor.reset(whole, new DataView(whole.buffer, whole.byteOffset, whole.length), 0, whole.length)
  for (let i = 0; cursor.next(); i++) if (stays(i)) left.push(whole.subarray(cursor.recordOffset, cursor.recordEnd))
  const batch = Buffer.concat(left)
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
  setBatchLength(view, 0, batch.length)
  setBatchRecordCount(view, 0, left.length - 1)
  setBatchCrc(view, 0, crc32c(batch, BATCH_CRC_FROM, batch.length - BATCH_CRC_FROM, 0))
  return batch
}
