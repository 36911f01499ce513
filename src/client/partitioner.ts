// Maps a key to a partition as Kafka's clients do, so that all producers agree. The default is the Java client's hash.
import { assert } from '../base/lib/assert.ts'
import { hashOfKey, type KeyHash, UNPLACED } from '../base/model/key-hashes.ts'

/** A short key is encoded here, so that it costs no allocation. */
const scratch = new Uint8Array(256)

/** Returns `UNPLACED` if the hash sends this key to any partition, as `crc32` does with an empty one. */
export function partitionOfKey(key: Uint8Array | string, partitionCount: number, hash: KeyHash = 'murmur2'): number {
  assert(partitionCount > 0, 'the topic has a partition')
  const hashed = typeof key === 'string' ? hashOfText(key, hash) : hashOfKey(hash, key, 0, key.length)
  return hashed === UNPLACED ? UNPLACED : hashed % partitionCount
}

function hashOfText(key: string, hash: KeyHash): number {
  for (let i = 0; i < key.length; i++) {
    const code = key.charCodeAt(i)
    if (code >= 0x80 || i === scratch.length) {
      const bytes = Buffer.from(key)
      return hashOfKey(hash, bytes, 0, bytes.length)
    }
    scratch[i] = code
  }
  return hashOfKey(hash, scratch, 0, key.length)
}
