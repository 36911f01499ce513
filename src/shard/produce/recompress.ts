// A client's record batch as its topic wants it: opened, checked record by record, and in the topic's codec. The add-on checks
// most compressed batches faster, see `Openings`; this is for those that are written anew, or that it cannot open.
//
// Thread: a background one, as a rule. No state.
import { CorruptCompressionError, DecompressedTooLongError } from '../../compression/errors.ts'
import { compressedBatch, decompressedBatch } from '../../compression/record-batches.ts'
import type { Crc32c } from '../../lib/crc32c.ts'
import { Codec } from '../../model/codec.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { DecodeError } from '../../wire/errors.ts'
import { batchBaseTimestamp, batchCompression, NO_TIMESTAMP } from '../../wire/record-batch.ts'
import { RecordCursor } from '../../wire/record-cursor.ts'

/** How a topic wants its batches. */
export interface RecompressionRules {
  /** Null: each batch keeps its own. */
  readonly codec: number | null
  /** For `codec`; its default if not given. */
  readonly level: number | undefined
  /** The records of compressed batches are checked, too. */
  readonly checksRecords: boolean
  /** The records of one batch may not be longer than that, uncompressed. */
  readonly openedBytesMax: number
}

export interface RecompressionJob {
  readonly rules: RecompressionRules
  /** They may lie in memory that threads share. */
  readonly batches: readonly Uint8Array[]
  /** After so many bytes of new batches the others are left for another job. */
  readonly resultBytesMax: number
}

/** The keys and timestamps of a batch's records, as far as appends need them. */
interface SeenRecords {
  readonly hasNullKey: boolean
  /** The largest and the smallest, without those that are NO_TIMESTAMP; that, if there are no others. */
  readonly timestampMax: number
  readonly timestampMin: number
}

export interface OpenedBatch extends SeenRecords {
  /** The batch that takes its place; null if it stays as it is. */
  readonly batch: Uint8Array | null
}

/** ErrorCode.None for a batch that only waited for its turn; another error refuses it. */
export type Recompressed = OpenedBatch | number

/** Recodes one batch after the other, until the results are long enough; the first one always. */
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
  const shardIndex = batchCompression(new DataView(batch.buffer, batch.byteOffset, batch.length), 0)
  const codec = rules.codec ?? shardIndex
  if (codec === shardIndex && (shardIndex === Codec.None || !rules.checksRecords)) return ErrorCode.None
  try {
    const opened = decompressedBatch(batch, rules.openedBytesMax)
    const seen = readRecords(opened)
    if (seen === null) return ErrorCode.InvalidRecord
    return { ...seen, batch: codec === shardIndex ? null : compressedBatch(opened, codec, crc32c, rules.level) }
  } catch (error) {
    if (error instanceof DecompressedTooLongError) return ErrorCode.MessageTooLarge
    if (error instanceof CorruptCompressionError || error instanceof DecodeError) return ErrorCode.InvalidRecord
    throw error
  }
}

/** Throws DecodeError for what are no records, or not as many as the header says; null if their offsets are not 0, 1, 2 … */
function readRecords(batch: Uint8Array): SeenRecords | null {
  const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
  const baseTimestamp = batchBaseTimestamp(view, 0)
  const cursor = new RecordCursor()
  let hasNullKey = false
  let [timestampMax, timestampMin] = [NO_TIMESTAMP, Number.POSITIVE_INFINITY]
  cursor.reset(batch, view, 0, batch.length)
  for (let i = 0; cursor.next(); i++) {
    const timestamp = baseTimestamp + cursor.timestampDelta
    if (cursor.offsetDelta !== i) return null
    if (cursor.keyLength < 0) hasNullKey = true
    if (timestamp === NO_TIMESTAMP) continue
    timestampMax = timestampMin === Number.POSITIVE_INFINITY ? timestamp : Math.max(timestampMax, timestamp)
    timestampMin = Math.min(timestampMin, timestamp)
  }
  if (timestampMin === Number.POSITIVE_INFINITY) timestampMin = NO_TIMESTAMP
  return { hasNullKey, timestampMax, timestampMin }
}
