// LZ4 frames. The library writes them, but they are read block by block here, so that no block can exceed what is left
// of the caller's limit.
//
//   magic, flags, block size, [content size], header checksum; blocks, each with its length before it and perhaps a
//   checksum after it; 0 for the end, perhaps a checksum of the content. Integers are little-endian.
//
// A frame that Kafka's Java client cannot read is rejected, as in native/records/unpack_lz4.cc: one with dependent
// blocks, a dictionary, or a wrong checksum of its header or of a block. Bytes after its end are ignored, and so is the
// content checksum.

import { joinAndFree } from '../lib/free-now.ts'
import { optionalLibrary } from '../lib/libraries.ts'
import { CorruptCompressionError, DecompressedTooLongError } from './errors.ts'
import { plainLz4 } from './plain/lz4.ts'
import { xxhash32 } from './xxhash32.ts'

const MAGIC = 0x184d2204
const HEADER_BYTES_MIN = 7
const BLOCK_BYTES_LEAST = 64 << 10

/** The first byte after the magic: a version, and what the frame has. */
const VERSION_MASK = 0xc0
const VERSION = 0x40
const HAS_INDEPENDENT_BLOCKS = 0x20
const HAS_BLOCK_CHECKSUMS = 0x10
const HAS_CONTENT_SIZE = 0x08
const HAS_CONTENT_CHECKSUM = 0x04
const RESERVED_FLAGS = 0x03
const RESERVED_BLOCK_BITS = 0x8f

/** The highest bit of a block's length says that the block is not compressed. */
const LENGTH_MASK = 0x7fffffff
/** The largest compression ratio of a block. */
const RATIO_MAX = 255

interface Lz4 {
  compressFrameSync(input: Buffer): Uint8Array
  /** Takes a block that is prefixed with an upper bound of its output length. */
  uncompressSync(block: Uint8Array): Uint8Array
}

let library: Lz4 | undefined

export function compressLz4(bytes: Uint8Array): Uint8Array {
  return load().compressFrameSync(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
}

export function decompressLz4(bytes: Uint8Array, bytesMax: number): Uint8Array {
  // The input is copied, because each block's length is overwritten with its output length, where the library expects
  // that.
  const input = Buffer.from(bytes)
  const isFrame = input.length >= HEADER_BYTES_MIN && input.readUInt32LE(0) === MAGIC
  const flags = isFrame ? input[4]! : 0
  const blockBytesMax = isFrame ? 1 << (8 + 2 * ((input[5]! >> 4) & 7)) : 0
  if ((flags & VERSION_MASK) !== VERSION || blockBytesMax < BLOCK_BYTES_LEAST) throw corrupt('no frame')
  if ((flags & HAS_INDEPENDENT_BLOCKS) === 0) throw corrupt('blocks that refer to each other')
  const headerEnd = HEADER_BYTES_MIN - 1 + ((flags & HAS_CONTENT_SIZE) === 0 ? 0 : 8)
  const isReserved = (flags & RESERVED_FLAGS) !== 0 || (input[5]! & RESERVED_BLOCK_BITS) !== 0
  if (isReserved || input[headerEnd] !== ((xxhash32(input.subarray(4, headerEnd)) >>> 8) & 0xff))
    throw corrupt('a corrupt header')

  const blocks: Uint8Array[] = []
  let left = bytesMax
  const checksumBytes = (flags & HAS_BLOCK_CHECKSUMS) === 0 ? 0 : 4
  let at = headerEnd + 1
  while (at + 4 <= input.length) {
    const head = input.readUInt32LE(at)
    if (head === 0) {
      if ((flags & HAS_CONTENT_CHECKSUM) !== 0 && at + 8 > input.length) throw corrupt('a frame without its checksum')
      return joinAndFree(blocks)
    }
    const length = head & LENGTH_MASK
    const end = at + 4 + length
    if (length > blockBytesMax || end + checksumBytes > input.length) throw corrupt('a block is truncated')
    if (checksumBytes > 0 && xxhash32(input.subarray(at + 4, end)) !== input.readUInt32LE(end))
      throw corrupt('a corrupt block')
    const bytesIn = input.subarray(at, end)
    const block =
      head === length
        ? decompressBlock(bytesIn, Math.min(blockBytesMax, length * RATIO_MAX), left)
        : bytesIn.subarray(4)
    if (block === null || block.length > left) throw new DecompressedTooLongError(bytesMax)
    left -= block.length
    blocks.push(block)
    at = end + checksumBytes
  }
  throw corrupt('a frame without its end')
}

/** Decompresses a block with its length prefix. Returns null if the output exceeds `left`. */
function decompressBlock(block: Buffer, outputMax: number, left: number): Uint8Array | null {
  block.writeUInt32LE(Math.min(outputMax, left))
  try {
    return load().uncompressSync(block)
  } catch (cause) {
    const { message } = cause as Error
    if (outputMax > left && message.includes('too small')) return null
    throw corrupt(message, { cause })
  }
}

function corrupt(what: string, options?: ErrorOptions): CorruptCompressionError {
  return new CorruptCompressionError(`lz4: ${what}`, options)
}

function load(): Lz4 {
  library ??= optionalLibrary<Lz4>('lz4-napi') ?? plainLz4
  return library
}
