// Keeps the compressed batches that were opened last in their plain form. Workers that take one record at a time would
// otherwise have the whole batch decompressed for each. Owner: the shard.
import { viewOf } from '../../../base/lib/view-of.ts'
import { Codec } from '../../../base/model/codec.ts'
import { batchBaseOffset, batchCompression, batchCrc } from '../../../base/wire/record-batch.ts'
import { plainBatch } from './batch-records.ts'

const KEPT_MAX = 256
const KEPT_BYTES_MAX = 16 << 20

export class PlainBatches {
  readonly #kept = new Map<string, Uint8Array>()
  readonly #onDecompressed: (bytes: number) => void
  #keptBytes = 0

  constructor(onDecompressed: (bytes: number) => void) {
    this.#onDecompressed = onDecompressed
  }

  /** `handle` is that of the batch's partition. Returns `batch` itself if it is not compressed, or cannot be read. */
  of(handle: number, batch: Uint8Array): Uint8Array {
    const view = viewOf(batch)
    if (batchCompression(view, 0) === Codec.None) return batch
    const key = `${handle} ${batchBaseOffset(view, 0)} ${batchCrc(view, 0)} ${batch.length}`
    const known = this.#kept.get(key)
    if (known !== undefined) return known
    const plain = plainBatch(batch) ?? batch
    this.#onDecompressed(plain.length)
    if (plain === batch || plain.length > KEPT_BYTES_MAX) return plain
    this.#keptBytes += plain.length
    for (const [oldest, { length }] of this.#kept) {
      if (this.#keptBytes <= KEPT_BYTES_MAX && this.#kept.size < KEPT_MAX) break
      this.#kept.delete(oldest)
      this.#keptBytes -= length
    }
    this.#kept.set(key, plain)
    return plain
  }
}
