// Walks the records of a batch, and hashes the key and the id of each.
//
// Owner: the shard, which has one such object. It allocates for a batch, and not for a record.
import { decompressedBatch } from '../../../base/compression/record-batches.ts'
import { MIB } from '../../../base/lib/units.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import { Codec } from '../../../base/model/codec.ts'
import { batchCompression } from '../../../base/wire/record-batch.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'
import { ID_HEADER } from '../model/condition.ts'

/** The shard stands still while it decompresses a batch. It does as much to name the invalid records of one. */
const DECOMPRESSED_BYTES_MAX = MIB
const ID_HEADER_BYTES = Buffer.from(ID_HEADER)
const FNV_BASIS = 0x811c9dc5 | 0
const FNV_PRIME = 0x01000193

/** The record has no key, or no id. */
export const NO_HASH = -1

export class RecordHashes {
  keyHash = NO_HASH
  /** It is the hash of the key and the id together. */
  idHash = NO_HASH
  readonly #cursor = new RecordCursor()
  #bytes: Uint8Array = new Uint8Array(0)

  /** Throws if the batch is too large to decompress here. This and `next` also throw for malformed records. */
  reset(batch: Uint8Array): void {
    const isPlain = batchCompression(viewOf(batch), 0) === Codec.None
    this.#bytes = isPlain ? batch : decompressedBatch(batch, DECOMPRESSED_BYTES_MAX)
    this.#cursor.reset(this.#bytes, viewOf(this.#bytes), 0, this.#bytes.length)
  }

  next(): boolean {
    const cursor = this.#cursor
    if (!cursor.next()) return false
    this.keyHash = NO_HASH
    this.idHash = NO_HASH
    if (cursor.keyLength < 0) return true

    const ofKey = this.#hash(FNV_BASIS, cursor.keyOffset, cursor.keyLength)
    this.keyHash = smallOf(ofKey)
    // The inversion keeps the key `ab` apart from the key `a` with the id `b`.
    while (cursor.nextHeader())
      if (this.#isAtId()) this.idHash = smallOf(this.#hash(~ofKey, cursor.headerValueOffset, cursor.headerValueLength))
    return true
  }

  #isAtId(): boolean {
    const { headerKeyOffset, headerKeyLength } = this.#cursor
    if (headerKeyLength !== ID_HEADER_BYTES.length) return false
    for (let i = 0; i < headerKeyLength; i++) if (this.#bytes[headerKeyOffset + i] !== ID_HEADER_BYTES[i]) return false
    return true
  }

  #hash(seed: number, at: number, length: number): number {
    let hash = seed
    for (let i = at; i < at + length; i++) hash = Math.imul(hash ^ this.#bytes[i]!, FNV_PRIME)
    return hash
  }
}

/** V8 stores 30 bits without an allocation. */
function smallOf(hash: number): number {
  return (hash ^ (hash >>> 15)) & 0x3fff_ffff
}
