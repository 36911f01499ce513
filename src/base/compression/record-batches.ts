// Compresses and decompresses the records of a batch.
import type { Crc32c } from '../lib/crc32c.ts'
import { freeNow } from '../lib/free-now.ts'
import { Codec } from '../model/codec.ts'
import { DecodeError } from '../wire/errors.ts'
import {
  BATCH_HEADER_BYTES,
  batchAttributes,
  batchCompression,
  COMPRESSION_MASK,
  sealBatch,
  setBatchAttributes,
  setBatchLength,
} from '../wire/record-batch.ts'
import { compress, decompress } from './codecs.ts'
import { CorruptCompressionError, DecompressedTooLongError } from './errors.ts'

/**
 * Returns a new array with the batch decompressed, and an invalid CRC. Throws like `decompress`, with `bytesMax` as the
 * limit for the records.
 */
export function decompressedBatch(batch: Uint8Array, bytesMax: number): Uint8Array<ArrayBuffer> {
  const codec = batchCompression(new DataView(batch.buffer, batch.byteOffset, batch.byteLength), 0)
  const records = batch.subarray(BATCH_HEADER_BYTES)
  if (codec === Codec.None) return withRecords(batch, records, Codec.None)
  const plain = decompress(codec, records, bytesMax)
  const result = withRecords(batch, plain, Codec.None)
  freeNow(plain)
  return result
}

/**
 * Returns a new array with an uncompressed batch compressed by `codec`, and a valid CRC. For the level see `compress`.
 */
export function compressedBatch(
  batch: Uint8Array,
  codec: number,
  crc32c: Crc32c,
  level?: number,
): Uint8Array<ArrayBuffer> {
  const records = batch.subarray(BATCH_HEADER_BYTES)
  const result = withRecords(batch, codec === Codec.None ? records : compress(codec, records, level), codec)
  sealBatch(result, crc32c)
  return result
}

/** Whether the error says that a batch's records cannot be decoded. With an intact CRC, its producer is at fault. */
export function isUndecodable(error: unknown): error is Error {
  return (
    error instanceof CorruptCompressionError ||
    error instanceof DecompressedTooLongError ||
    error instanceof DecodeError
  )
}

function withRecords(batch: Uint8Array, records: Uint8Array, codec: number): Uint8Array<ArrayBuffer> {
  const result = new Uint8Array(BATCH_HEADER_BYTES + records.length)
  result.set(batch.subarray(0, BATCH_HEADER_BYTES))
  result.set(records, BATCH_HEADER_BYTES)
  const view = new DataView(result.buffer)
  setBatchAttributes(view, 0, (batchAttributes(view, 0) & ~COMPRESSION_MASK) | codec)
  setBatchLength(view, 0, result.length)
  return result
}
