// LZ4 in plain JavaScript, for where its library cannot be loaded, as in a bundle. Pure.
//
// Each sequence of a block begins with a byte whose halves are the lengths of its literals and of its copy.
import { xxhash32 } from '../xxhash32.ts'
import { BlockDecoder, forEachSequence, MATCH_BYTES_MIN } from './matches.ts'

/** The magic, the version with independent blocks, and a block size of 64 KiB. */
const HEADER = Buffer.of(0x04, 0x22, 0x4d, 0x18, 0x60, 0x40)
const MAGIC_BYTES = 4
const BLOCK_BYTES = 64 << 10
const IS_UNCOMPRESSED = 2 ** 31
/** A length of 15 or more goes on in further bytes, each of which but the last is 255. */
const LONG = 15

export const plainLz4 = {
  compressFrameSync(input: Uint8Array): Uint8Array {
    const parts: Uint8Array[] = [HEADER, Buffer.of(xxhash32(HEADER.subarray(MAGIC_BYTES)) >>> 8)]
    for (let at = 0; at < input.length; at += BLOCK_BYTES) {
      const plain = input.subarray(at, at + BLOCK_BYTES)
      const block = compressBlock(plain)
      const isShorter = block.length < plain.length
      const head = Buffer.alloc(4)
      head.writeUInt32LE(isShorter ? block.length : IS_UNCOMPRESSED + plain.length)
      parts.push(head, isShorter ? block : plain)
    }
    return Buffer.concat([...parts, Buffer.alloc(4)])
  },

  /** The block is prefixed with an upper bound of its output length. */
  uncompressSync(block: Uint8Array): Uint8Array {
    const decoder = new BlockDecoder(block, 4, new DataView(block.buffer, block.byteOffset).getUint32(0, true))
    for (;;) {
      const token = decoder.number(1)
      decoder.literals(readLength(decoder, token >> 4))
      if (decoder.isAtEnd) return decoder.output
      decoder.copy(decoder.number(2), MATCH_BYTES_MIN + readLength(decoder, token & LONG))
    }
  },
}

function readLength(decoder: BlockDecoder, half: number): number {
  let length = half
  for (let more = half === LONG ? 255 : 0; more === 255; length += more) more = decoder.number(1)
  return length
}

function compressBlock(input: Uint8Array): Uint8Array {
  // This is the bound of the format's reference implementation.
  const output = Buffer.alloc(16 + input.length + Math.ceil(input.length / 255))
  let at = 0
  const writeRest = (length: number) => {
    for (let rest = length - LONG; rest >= 0; rest -= 255) output[at++] = Math.min(rest, 255)
  }
  forEachSequence(input, (from, to, distance, length) => {
    const copyLength = Math.max(0, length - MATCH_BYTES_MIN)
    output[at++] = (Math.min(to - from, LONG) << 4) | Math.min(copyLength, LONG)
    writeRest(to - from)
    output.set(input.subarray(from, to), at)
    at += to - from
    if (length === 0) return
    at = output.writeUInt16LE(distance, at)
    writeRest(copyLength)
  })
  return output.subarray(0, at)
}
