/** Computes the CRC-32C of `bytes[offset, offset + length)`, continuing from `seed`. The add-on provides it. */
export type Crc32c = (bytes: Uint8Array, offset: number, length: number, seed: number) => number
