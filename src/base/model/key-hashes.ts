// The hashes by which Kafka's clients map a key to a partition. Each client takes the hash modulo the number of
// partitions. Pure. native/records/key_hashes.cc has the same functions.

export const KEY_HASHES = ['murmur2', 'crc32', 'fnv1a'] as const

/** The hash by which producers choose the partition of a key. */
export type KeyHash = (typeof KEY_HASHES)[number]

/** The clients that use each hash unless they are configured otherwise. */
export const CLIENTS_OF_HASH: Readonly<Record<KeyHash, string>> = {
  murmur2: 'Java, kafkajs, franz-go and millrace',
  crc32: 'librdkafka and the clients that are built on it',
  fnv1a: 'Sarama',
}

/** The add-on knows a hash by its place in `KEY_HASHES`, counted from 1. */
export const NO_HASH_ID = 0

export function hashIdOf(hash: KeyHash): number {
  return KEY_HASHES.indexOf(hash) + 1
}

export function hashOfId(hashId: number): KeyHash {
  return KEY_HASHES[hashId - 1]!
}

/** This stands for the hash of a key that a client sends to any partition. */
export const UNPLACED = -1

/** Returns a number from 0 to 2^32 - 1, or UNPLACED. A null key has the length -1. */
export function hashOfKey(hash: KeyHash, bytes: Uint8Array, offset: number, length: number): number {
  if (length < 0) return UNPLACED
  if (hash === 'murmur2') return murmur2(bytes, offset, length) & 0x7fff_ffff
  if (hash === 'fnv1a') return Math.abs(fnv1a(bytes, offset, length))
  // librdkafka's default partitioner treats an empty key like a null one.
  return length === 0 ? UNPLACED : crc32(bytes, offset, length)
}

/**
 * Sums up the hashes of a batch's keys: each is `first` plus or minus a multiple of `stride`. That tells for any number
 * of partitions whether all keys belong in one partition, so the summary is still right if the topic grows while the
 * batch is validated.
 */
export class KeySpread {
  hasKey = false
  first = 0
  stride = 0

  clear(): void {
    this.hasKey = false
    this.first = 0
    this.stride = 0
  }

  add(hashed: number): void {
    if (hashed === UNPLACED) return
    if (!this.hasKey) this.first = hashed
    this.hasKey = true
    this.stride = greatestCommonDivisor(Math.abs(hashed - this.first), this.stride)
  }
}

function greatestCommonDivisor(one: number, other: number): number {
  return other === 0 ? one : greatestCommonDivisor(other, one % other)
}

const MURMUR_SEED = 0x9747b28c
const MURMUR_MULTIPLIER = 0x5bd1e995

/** The 32-bit MurmurHash2, with Kafka's seed. */
export function murmur2(bytes: Uint8Array, offset = 0, length = bytes.length): number {
  const end = offset + length
  let hash = MURMUR_SEED ^ length
  let at = offset
  for (; at + 4 <= end; at += 4) {
    let word = Math.imul(
      bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24),
      MURMUR_MULTIPLIER,
    )
    word ^= word >>> 24
    hash = Math.imul(hash, MURMUR_MULTIPLIER) ^ Math.imul(word, MURMUR_MULTIPLIER)
  }
  if (at < end) {
    for (let i = end - 1; i >= at; i--) hash ^= bytes[i]! << (8 * (i - at))
    hash = Math.imul(hash, MURMUR_MULTIPLIER)
  }
  hash ^= hash >>> 13
  hash = Math.imul(hash, MURMUR_MULTIPLIER)
  return (hash ^ (hash >>> 15)) | 0
}

/** The CRC-32 of each byte. zlib's function would need a new view for each key. */
const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (-(crc & 1) & 0xedb88320)
  return crc
})

function crc32(bytes: Uint8Array, offset: number, length: number): number {
  let crc = -1
  for (let at = offset; at < offset + length; at++) crc = (crc >>> 8) ^ CRC_TABLE[(crc ^ bytes[at]!) & 0xff]!
  return ~crc >>> 0
}

function fnv1a(bytes: Uint8Array, offset: number, length: number): number {
  let hash = 0x811c9dc5 | 0
  for (let at = offset; at < offset + length; at++) hash = Math.imul(hash ^ bytes[at]!, 0x01000193)
  return hash
}
