// Sorts the records of batches into new batches, by the partitions of their keys. Pure. It decompresses and compresses,
// so it runs on a background thread.

import { compressedBatch, decompressedBatch } from '../../../base/compression/record-batches.ts'
import { LIMITS } from '../../../base/config/limits.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import { Codec } from '../../../base/model/codec.ts'
import type { KeyHash } from '../../../base/model/key-hashes.ts'
import { hashOfKey, UNPLACED } from '../../../base/model/key-hashes.ts'
import { batchBaseTimestamp, batchCompression } from '../../../base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../base/wire/record-batch-builder.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'

export interface RepartitionJob {
  /** They have been validated. */
  readonly batches: readonly Uint8Array[]
  readonly hash: KeyHash
  readonly partitionCount: number
  /** The records without a key go here. */
  readonly partition: number
  /** Only a batch with a single record may be longer than this before its compression. */
  readonly batchBytesMax: number
}

/** A record's length, timestamp and offset take no more than this, whatever batch it is in. */
const RECORD_PREFIX_BYTES_MAX = 32

/** Returns each partition's batches, without a producer. The records keep their order, timestamps and codec. */
export function repartitioned(job: RepartitionJob, crc32c: Crc32c): Map<number, Uint8Array[]> {
  const { batches, hash, partitionCount, partition, batchBytesMax } = job
  const finished = new Map<number, Uint8Array[]>()
  const open = new Map<number, RecordBatchBuilder>()
  const cursor = new RecordCursor()
  let codec: number = Codec.None

  function finish(target: number): void {
    if (!finished.has(target)) finished.set(target, [])
    finished.get(target)!.push(compressedBatch(open.get(target)!.finish(), codec, crc32c))
    open.delete(target)
  }

  for (const batch of batches) {
    if (batchCompression(viewOf(batch), 0) !== codec) for (const target of open.keys()) finish(target)
    codec = batchCompression(viewOf(batch), 0)
    const bytes = decompressedBatch(batch, LIMITS.decompressedBatchBytesMax)
    const baseTimestamp = batchBaseTimestamp(viewOf(bytes), 0)
    for (cursor.reset(bytes, viewOf(bytes), 0, bytes.length); cursor.next();) {
      const { keyOffset, keyLength, recordEnd, bodyLength, timestampDelta } = cursor
      const hashed = hashOfKey(hash, bytes, keyOffset, keyLength)
      const target = hashed === UNPLACED ? partition : hashed % partitionCount
      if (open.has(target) && open.get(target)!.bytes + bodyLength + RECORD_PREFIX_BYTES_MAX > batchBytesMax)
        finish(target)
      if (!open.has(target)) open.set(target, new RecordBatchBuilder(crc32c).begin())
      const keyEnd = keyOffset + Math.max(0, keyLength)
      const key = keyLength < 0 ? null : bytes.subarray(keyOffset, keyEnd)
      open.get(target)!.addEncoded(baseTimestamp + timestampDelta, key, bytes.subarray(keyEnd, recordEnd))
    }
  }
  for (const target of open.keys()) finish(target)
  return finished
}
