// Kafka's compression codecs, by their number in a batch's attributes, each in the framing that Kafka's clients use.
//
// Thread: any. All of this is synchronous, so large inputs belong in a background thread. A codec's library is loaded
// on first use.
// Memory: input is untrusted, and so is the size that it declares. The output is at most `bytesMax`, and no more than
// that (plus a block of 4 MiB) is allocated on the way.
import { Codec } from '../model/codec.ts'
import { gunzip, gzip } from './gzip.ts'
import { compressLz4, decompressLz4 } from './lz4.ts'
import { compressSnappy, decompressSnappy } from './snappy.ts'
import { compressZstd, decompressZstd } from './zstd.ts'

interface Implementation {
  compress(bytes: Uint8Array, level?: number): Uint8Array
  decompress(bytes: Uint8Array, bytesMax: number): Uint8Array
}

const IMPLEMENTATIONS = new Map<number, Implementation>([
  [Codec.Gzip, { compress: gzip, decompress: gunzip }],
  [Codec.Snappy, { compress: compressSnappy, decompress: decompressSnappy }],
  [Codec.Lz4, { compress: compressLz4, decompress: decompressLz4 }],
  [Codec.Zstd, { compress: compressZstd, decompress: decompressZstd }],
])

/**
 * Decompresses into new memory. Throws CorruptCompressionError, or DecompressedTooLongError if the output would exceed
 * `bytesMax`.
 */
export function decompress(codec: number, bytes: Uint8Array, bytesMax: number): Uint8Array {
  return implementationOf(codec).decompress(bytes, bytesMax)
}

/**
 * Compresses into new memory. `level` is Kafka's level for the codec, and defaults as in Kafka. Snappy and lz4 have one
 * level.
 */
export function compress(codec: number, bytes: Uint8Array, level?: number): Uint8Array {
  return implementationOf(codec).compress(bytes, level)
}

function implementationOf(codec: number): Implementation {
  const implementation = IMPLEMENTATIONS.get(codec)
  if (implementation === undefined) throw new RangeError(`there is no codec ${codec}`)
  return implementation
}
