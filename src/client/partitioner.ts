// Maps a key to a partition like Kafka's Java client, so that all producers agree.
import { assert } from '../base/lib/assert.ts'
import { murmur2 } from '../base/model/key-hashes.ts'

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
  return murmur2(scratch, 0, key.length)
}
