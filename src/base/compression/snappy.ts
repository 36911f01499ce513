// Snappy, in the two framings that Kafka's clients send: blocks after a header, as xerial's Java library and this file
// write them, or one raw block.
//
//   xerial: 82 'SNAPPY' 00, version, oldest compatible version; then blocks, each after its length. All are int32.
//
// The two versions are ignored, because clients have written them in either byte order.

import { joinAndFree } from '../lib/free-now.ts'
import { optionalLibrary } from '../lib/libraries.ts'
import { CorruptCompressionError, DecompressedTooLongError } from './errors.ts'
import { plainSnappy } from './plain/snappy.ts'

const MAGIC = Buffer.from([0x82, ...Buffer.from('SNAPPY'), 0])
const MAGIC_START = MAGIC.readUInt32BE()
const HEADER_BYTES = 16
const HEADER = Buffer.concat([MAGIC, Buffer.from([0, 0, 0, 1, 0, 0, 0, 1])])
/** The input size of a block, as in xerial's library. */
const BLOCK_BYTES = 32 << 10
/** Three bytes expand to 64 at most. */
const RATIO_MAX = 22

interface Snappy {
  compressSync(input: Uint8Array): Uint8Array
  uncompressSync(block: Uint8Array): Uint8Array
}

let library: Snappy | undefined

export function decompressSnappy(bytes: Uint8Array, bytesMax: number): Uint8Array {
  const input = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (!input.subarray(0, MAGIC.length).equals(MAGIC)) return decompressBlock(input, bytesMax)
  const blocks: Uint8Array[] = []
  let left = bytesMax
  // The Java library takes a rest that is shorter than a length for the end.
  for (let at = HEADER_BYTES; at + 4 <= input.length;) {
    const length = input.readUInt32BE(at)
    if (length === MAGIC_START) {
      // Streams may be concatenated, each with its header.
      at += HEADER_BYTES
      continue
    }
    at += 4
    if (at + length > input.length) throw new CorruptCompressionError('snappy: a block is truncated')
    const block = decompressBlock(input.subarray(at, at + length), left, bytesMax)
    left -= block.length
    blocks.push(block)
    at += length
  }
  return joinAndFree(blocks)
}

export function compressSnappy(bytes: Uint8Array): Uint8Array {
  const { compressSync } = load()
  const parts: Uint8Array[] = [HEADER]
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const block = compressSync(bytes.subarray(at, at + BLOCK_BYTES))
    const length = Buffer.allocUnsafe(4)
    length.writeUInt32BE(block.length)
    parts.push(length, block)
  }
  return Buffer.concat(parts)
}

/** The library allocates the length that the block declares, so that is validated first. */
function decompressBlock(block: Buffer, left: number, bytesMax = left): Uint8Array {
  const length = declaredLength(block)
  if (length > block.length * RATIO_MAX) throw new CorruptCompressionError('snappy: an impossible length')
  if (length > left) throw new DecompressedTooLongError(bytesMax)
  try {
    return load().uncompressSync(block)
  } catch (cause) {
    throw new CorruptCompressionError((cause as Error).message, { cause })
  }
}

/** Reads the uncompressed length at the start of a block: seven bits a byte, the lowest first. */
function declaredLength(block: Buffer): number {
  let length = 0
  for (let i = 0; i < 5 && i < block.length; i++) {
    length += (block[i]! & 0x7f) * 2 ** (7 * i)
    if (block[i]! < 0x80) return length
  }
  throw new CorruptCompressionError('snappy: a block without a length')
}

function load(): Snappy {
  library ??= optionalLibrary<Snappy>('snappy') ?? plainSnappy
  return library
}
