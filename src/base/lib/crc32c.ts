// CRC-32C for code that runs without the add-on, such as the client.
import zlib from 'node:zlib'

/** Computes the CRC-32C of `bytes[offset, offset + length)`, continuing from `seed`. The add-on has one too. */
export type Crc32c = (bytes: Uint8Array, offset: number, length: number, seed: number) => number

/** Node's types lack this function. Bun and Deno lack it altogether, so they always use the tables. */
const byZlib = (zlib as { crc32c?: typeof zlib.crc32 }).crc32c

/** Below this length, the call into zlib costs more than the tables do. */
const ZLIB_BYTES_MIN = 128

export const crc32c: Crc32c = (bytes, offset, length, seed) => {
  if (!(offset >= 0 && length >= 0 && offset + length <= bytes.length)) throw new RangeError('crc32c: outside of bytes')
  if (length < ZLIB_BYTES_MIN || byZlib === undefined) return byTables(bytes, offset, length, seed)
  return byZlib(bytes.subarray(offset, offset + length), seed >>> 0)
}

const POLYNOMIAL = 0x82f63b78

/** `tables[k * 256 + b]`: what byte b does to the checksum when k more bytes follow it. */
const tables = new Int32Array(8 * 256)
for (let byte = 0; byte < 256; byte++) {
  let value = byte
  for (let bit = 0; bit < 8; bit++) value = (value >>> 1) ^ (value & 1 ? POLYNOMIAL : 0)
  tables[byte] = value
}
for (let at = 256; at < tables.length; at++) {
  const before = tables[at - 256]!
  tables[at] = (before >>> 8) ^ tables[before & 0xff]!
}

function byTables(bytes: Uint8Array, offset: number, length: number, seed: number): number {
  const end = offset + length
  let crc = ~seed
  let at = offset
  for (; at + 8 <= end; at += 8) {
    const low = crc ^ (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24))
    crc =
      tables[0x700 | (low & 0xff)]! ^
      tables[0x600 | ((low >>> 8) & 0xff)]! ^
      tables[0x500 | ((low >>> 16) & 0xff)]! ^
      tables[0x400 | (low >>> 24)]! ^
      tables[0x300 | bytes[at + 4]!]! ^
      tables[0x200 | bytes[at + 5]!]! ^
      tables[0x100 | bytes[at + 6]!]! ^
      tables[bytes[at + 7]!]!
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ tables[(crc ^ bytes[at]!) & 0xff]!
  return ~crc >>> 0
}
