// Decompresses a client's batch, validates each record, and compresses it with the topic's `compression.type`. The
// add-on validates most compressed batches faster (see `Decompressions`). This path is for those that need another
// codec, or that the add-on cannot decompress.
//
// Thread: usually a background thread. Stateless.
import { CorruptCompressionError, DecompressedTooLongError } from '../../../base/compression/errors.ts'
import { compressedBatch, decompressedBatch } from '../../../base/compression/record-batches.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import { Codec } from '../../../base/model/codec.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { hashIdOf, hashOfKey, type KeyHash, KeySpread } from '../../../base/model/key-hashes.ts'
import { DecodeError } from '../../../base/wire/errors.ts'
import { batchBaseTimestamp, batchCompression, NO_TIMESTAMP } from '../../../base/wire/record-batch.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'
import type { RecordPart, SchemaId } from '../../../base/wire/schema-id.ts'
import { schemaIdsOf } from './schema-ids.ts'

/** A topic's settings for compression. */
export interface RecompressionRules {
  /** Null keeps the producer's codec. */
  readonly codec: number | null
  /** The compression level, or undefined for the codec's default. */
  readonly level: number | undefined
  /** Whether the records of compressed batches are validated too. */
  readonly checksRecords: boolean
  /** The parts of a record whose schema ids are wanted. */
  readonly schemaParts?: readonly RecordPart[]
  /** The keys are hashed with this, for a policy of the log. */
  readonly keyHash?: KeyHash
  /** The limit on the uncompressed records of one batch. */
  readonly decompressedBytesMax: number
  /** The limit on one record of a batch that came compressed. */
  readonly recordBytesMax?: number
}

export interface RecompressionJob {
  readonly rules: RecompressionRules
  /** The batches may be in shared memory. */
  readonly batches: readonly Uint8Array[]
  /** Once the new batches reach this size, the remaining ones are left to the next job. */
  readonly resultBytesMax: number
}

/** The keys and timestamps of a batch's records, as far as appends need them. */
interface RecordsSummary {
  readonly hasNullKey: boolean
  /** The extremes of the timestamps other than NO_TIMESTAMP. Both are NO_TIMESTAMP if there are none. */
  readonly timestampMax: number
  readonly timestampMin: number
  readonly keys?: Pick<KeySpread, 'hasKey' | 'first' | 'stride'> & { readonly hashId: number }
}

export interface DecompressedBatch extends RecordsSummary {
  /** The replacement batch, or null if the original stays. */
  readonly batch: Uint8Array | null
  readonly schemaIds?: readonly { readonly part: RecordPart; readonly ids: readonly SchemaId[] | null }[]
}

/** A number is an error that rejects the batch, or None for a batch that only waited for its turn. */
export type Recompressed = DecompressedBatch | number

/** Recompresses batches in order until the results reach `resultBytesMax`. The first batch is always done. */
export function recompressAll({ rules, batches, resultBytesMax }: RecompressionJob, crc32c: Crc32c): Recompressed[] {
  const results: Recompressed[] = []
  let bytes = 0
  for (const batch of batches) {
    if (bytes >= resultBytesMax) break
    const result = recompress(batch, rules, crc32c)
    if (typeof result !== 'number') bytes += result.batch?.length ?? 0
    results.push(result)
  }
  return results
}

export function recompress(batch: Uint8Array, rules: RecompressionRules, crc32c: Crc32c): Recompressed {
  const producerCodec = batchCompression(new DataView(batch.buffer, batch.byteOffset, batch.length), 0)
  const codec = rules.codec ?? producerCodec
  const { schemaParts } = rules
  if (codec === producerCodec && (producerCodec === Codec.None || !rules.checksRecords) && !schemaParts)
    return ErrorCode.None
  try {
    const decompressed = producerCodec === Codec.None ? batch : decompressedBatch(batch, rules.decompressedBytesMax)
    const summary = readRecords(
      decompressed,
      rules.keyHash,
      producerCodec === Codec.None ? undefined : rules.recordBytesMax,
    )
    if (summary === null) return ErrorCode.InvalidRecord
    return {
      ...summary,
      ...(schemaParts && { schemaIds: schemaParts.map((part) => ({ part, ids: schemaIdsOf(decompressed, part) })) }),
      batch: codec === producerCodec ? null : compressedBatch(decompressed, codec, crc32c, rules.level),
    }
  } catch (error) {
    if (error instanceof DecompressedTooLongError) return ErrorCode.MessageTooLarge
    if (error instanceof CorruptCompressionError || error instanceof DecodeError) return ErrorCode.InvalidRecord
    throw error
  }
}

/**
 * Returns null if a record is too long, or if the offset deltas are not 0, 1, 2 and so on. Throws a DecodeError if the
 * records are corrupt or their count is wrong.
 */
function readRecords(
  batch: Uint8Array,
  keyHash: KeyHash | undefined,
  recordBytesMax = batch.length,
): RecordsSummary | null {
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
  const baseTimestamp = batchBaseTimestamp(view, 0)
  const cursor = new RecordCursor()
  const keys = new KeySpread()
  let hasNullKey = false
  let timestampMax = NO_TIMESTAMP
  let timestampMin = Number.POSITIVE_INFINITY
  cursor.reset(batch, view, 0, batch.length)
  for (let i = 0; cursor.next(); i++) {
    const timestamp = baseTimestamp + cursor.timestampDelta
    if (cursor.offsetDelta !== i || cursor.bodyLength > recordBytesMax) return null
    if (cursor.keyLength < 0) hasNullKey = true
    if (keyHash !== undefined) keys.add(hashOfKey(keyHash, batch, cursor.keyOffset, cursor.keyLength))
    if (timestamp === NO_TIMESTAMP) continue
    timestampMax = timestampMin === Number.POSITIVE_INFINITY ? timestamp : Math.max(timestampMax, timestamp)
    timestampMin = Math.min(timestampMin, timestamp)
  }
  if (timestampMin === Number.POSITIVE_INFINITY) timestampMin = NO_TIMESTAMP
  return { hasNullKey, timestampMax, timestampMin, ...(keyHash && { keys: { ...keys, hashId: hashIdOf(keyHash) } }) }
}
