// Snappy's blocks in plain JavaScript, for where its library cannot be loaded, as in a bundle. Pure.
//
// A block is the length of its output, and then elements. The lowest two bits of an element's first byte give its kind.
import { BlockDecoder, forEachSequence } from './matches.ts'

const LITERALS = 0
const NEAR_COPY = 1
const COPY = 2
/** From this value on, the first byte says how many further bytes have the length of the literals. */
const LONG_LITERALS = 60
const COPY_BYTES_MAX = 64

export const plainSnappy = {
  /** The input has at most 64 KiB. */
  compressSync(input: Uint8Array): Uint8Array {
    // This is the bound of the format's reference implementation.
    const output = Buffer.alloc(32 + input.length + Math.ceil(input.length / 6))
    let at = 0
    let rest = input.length
    for (; rest >= 0x80; rest >>= 7) output[at++] = rest | 0x80
    output[at++] = rest

    forEachSequence(input, (from, to, distance, length) => {
      const count = to - from
      if (count > LONG_LITERALS) {
        output[at++] = (LONG_LITERALS + 1) << 2
        at = output.writeUInt16LE(count - 1, at)
      } else if (count > 0) output[at++] = (count - 1) << 2
      output.set(input.subarray(from, to), at)
      at += count
      for (let left = length; left > 0; left -= COPY_BYTES_MAX) {
        output[at++] = ((Math.min(left, COPY_BYTES_MAX) - 1) << 2) | COPY
        at = output.writeUInt16LE(distance, at)
      }
    })
    return output.subarray(0, at)
  },

  /** The caller has validated the length at the block's start. */
  uncompressSync(block: Uint8Array): Uint8Array {
    let length = 0
    let position = 0
    do length += (block[position]! & 0x7f) * 128 ** position
    while (block[position++]! >= 0x80)

    const decoder = new BlockDecoder(block, position, length)
    while (!decoder.isAtEnd) {
      const tag = decoder.number(1)
      const kind = tag & 3
      const size = tag >> 2
      if (kind === LITERALS)
        decoder.literals(1 + (size < LONG_LITERALS ? size : decoder.number(size - LONG_LITERALS + 1)))
      else if (kind === NEAR_COPY) decoder.copy(((size >> 3) << 8) | decoder.number(1), 4 + (size & 7))
      else decoder.copy(decoder.number(kind === COPY ? 2 : 4), 1 + size)
    }
    if (decoder.output.length < length) throw new Error('a block is truncated')
    return decoder.output
  },
}
