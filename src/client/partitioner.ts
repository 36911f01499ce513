// Maps a key to a partition like Kafka's Java client, so that all producers agree.
import { assert } from '../base/lib/assert.ts'

const SEED = 0x9747b28c
const MULTIPLIER = 0x5bd1e995
const SHIFT = 24

/** A short key is encoded here, so that it costs no allocation. */
const scratch = new Uint8Array(256)

export function partitionOfKey(key: Uint8Array | string, partitionCount: number): number {
  assert(partitionCount > 0, 'the topic has a partition')
  return ((typeof key === 'string' ? hashOfText(key) : murmur2(key)) & 0x7fff_ffff) % partitionCount
}

function hashOfText(key: string): number {
  for (let i = 0; i < key.length; i++) {
    const code = key.charCodeAt(i)
    if (code >= 0x80 || i === scratch.length) return murmur2(Buffer.from(key))
    scratch[i] = code
  }
  return murmur2(scratch, key.length)
}

/** The 32-bit MurmurHash2, with Kafka's seed. */
export function murmur2(bytes: Uint8Array, length = bytes.length): number {
  let hash = SEED ^ length
  let at = 0
  for (; at + 4 <= length; at += 4) {
    let word = Math.imul(
      bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24),
      MULTIPLIER,
    )
    word ^= word >>> SHIFT
    hash = Math.imul(hash, MULTIPLIER) ^ Math.imul(word, MULTIPLIER)
  }
  if (at < length) {
    for (let i = length - 1; i >= at; i--) hash ^= bytes[i]! << (8 * (i - at))
    hash = Math.imul(hash, MULTIPLIER)
  }
  hash ^= hash >>> 13
  hash = Math.imul(hash, MULTIPLIER)
  return (hash ^ (hash >>> 15)) | 0
}
