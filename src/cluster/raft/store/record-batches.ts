// Splits fetched records into batches, and validates each before it may be written. Pure.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchBytes,
  batchCompression,
  batchLastOffset,
  batchLastOffsetDelta,
  batchLeaderEpoch,
  batchRecordCount,
  isBatchIntact,
} from '../../../base/wire/record-batch.ts'
import type { LogBatch } from '../machine/quorum-messages.ts'
import type { MetadataDecoder } from './record-codec.ts'

/** This is the `content` of a `LogBatch`. */
export interface BatchContent {
  readonly bytes: Uint8Array
  /** The records, if this node proposed them. Fetched ones are null here, and are read when they are committed. */
  readonly records: readonly AnyMetadataRecord[] | null
}

/** An incomplete last batch is left out, and is fetched again. Throws at anything that is not a batch of this log. */
export function batchesIn(records: Uint8Array, crc32c: Crc32c, decoder: MetadataDecoder): LogBatch[] {
  const view = new DataView(records.buffer, records.byteOffset, records.byteLength)
  const batches: LogBatch[] = []
  for (let at = 0; at + BATCH_HEADER_BYTES <= records.length;) {
    const length = batchBytes(view, at)
    if (length < BATCH_HEADER_BYTES) throw new Error('the leader sent a batch without a header')
    if (at + length > records.length) break
    const bytes = records.subarray(at, at + length)
    if (!isBatchIntact(bytes, crc32c)) throw new Error('the leader sent a corrupt batch')
    const count = batchRecordCount(view, at)
    if (count < 1 || count !== batchLastOffsetDelta(view, at) + 1 || batchCompression(view, at) !== 0) {
      throw new Error('the leader sent a batch that does not belong to a metadata log')
    }
    const content: BatchContent = { bytes, records: null }
    batches.push({
      epoch: batchLeaderEpoch(view, at),
      baseOffset: batchBaseOffset(view, at),
      endOffset: batchLastOffset(view, at) + 1,
      voters: decoder.votersIn(records, view, at),
      content,
    })
    at += length
  }
  return batches
}
