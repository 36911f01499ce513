// Bounds the output of Zstandard frames by their blocks. No block holds more than 128 KiB, while the size that a frame
// declares, if any, may be false.
//
//   magic, descriptor, [window], [dictionary id], [content size]; blocks, each after three bytes: whether it is the
//   last, its type, its length; [checksum]. Or a skippable frame: magic, length. Integers are little-endian.
import { CorruptCompressionError } from './errors.ts'

const MAGIC = 0xfd2fb528
const SKIPPED_MAGIC = 0x184d2a50
const BLOCK_BYTES_MAX = 128 << 10

/** The descriptor's bits. */
const HAS_CHECKSUM = 0x04
const IS_SINGLE_SEGMENT = 0x20
const DICTIONARY_ID_BYTES = [0, 1, 2, 4]
const CONTENT_SIZE_BYTES = [0, 2, 4, 8]

const BlockType = { Raw: 0, Repeated: 1, Compressed: 2 } as const

/** Throws CorruptCompressionError unless the bytes are a sequence of complete frames. */
export function measureZstd(bytes: Uint8Array): { frames: number; outputMax: number } {
  const input = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  let frames = 0
  let outputMax = 0
  let at = 0
  const take = (length: number): number => {
    at += length
    if (at > input.length) throw new CorruptCompressionError('zstd: a frame is truncated')
    return at - length
  }
  do {
    frames++
    const magic = input.readUInt32LE(take(4))
    if (magic >>> 4 === SKIPPED_MAGIC >>> 4) {
      take(input.readUInt32LE(take(4)))
      continue
    }
    if (magic !== MAGIC) throw new CorruptCompressionError('zstd: no frame')
    const descriptor = input[take(1)]!
    const isSingle = (descriptor & IS_SINGLE_SEGMENT) !== 0
    // A single-segment frame always has the content size, in place of the window.
    take(DICTIONARY_ID_BYTES[descriptor & 3]! + CONTENT_SIZE_BYTES[descriptor >> 6]!)
    if (!isSingle || descriptor >> 6 === 0) take(1)
    for (let isLast = false; !isLast;) {
      const block = input.readUIntLE(take(3), 3)
      const type = (block >> 1) & 3
      const length = block >> 3
      isLast = (block & 1) !== 0
      outputMax += type === BlockType.Compressed ? BLOCK_BYTES_MAX : Math.min(length, BLOCK_BYTES_MAX)
      take(type === BlockType.Repeated ? 1 : length)
    }
    if ((descriptor & HAS_CHECKSUM) !== 0) take(4)
  } while (at < input.length)
  return { frames, outputMax }
}
