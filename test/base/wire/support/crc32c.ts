// A bitwise CRC-32C, so that the batch tests can verify the golden checksums without the add-on.

export function crc32c(bytes: Uint8Array, offset: number, length: number, seed: number): number {
  let crc = ~seed
  for (let i = offset; i < offset + length; i++) {
    crc ^= bytes[i]!
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0)
  }
  return ~crc >>> 0
}
