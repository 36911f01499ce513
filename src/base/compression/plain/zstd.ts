// Decompresses Zstandard in plain JavaScript, for a bundle on a Node whose zlib lacks it.
import { Decompress } from 'fzstd'
import { CorruptCompressionError, DecompressedTooLongError } from '../errors.ts'

export function decompressPlainZstd(bytes: Uint8Array, bytesMax: number): Uint8Array {
  const blocks: Uint8Array[] = []
  let length = 0
  const stream = new Decompress((block) => {
    length += block.length
    if (length > bytesMax) throw new DecompressedTooLongError(bytesMax)
    blocks.push(block)
  })
  try {
    stream.push(bytes, true)
  } catch (cause) {
    if (cause instanceof DecompressedTooLongError) throw cause
    throw new CorruptCompressionError(`zstd: ${(cause as Error).message}`, { cause })
  }
  return Buffer.concat(blocks)
}
