// The bytes of a batch on their way to a leader, or of a part of one that was too large.

import { compressedBatch } from '../../base/compression/record-batches.ts'
import { crc32c } from '../../base/lib/crc32c.ts'
import { viewOf } from '../../base/lib/view-of.ts'
import { Codec } from '../../base/model/codec.ts'
import { batchCompression, sealBatch, setBatchProducer } from '../../base/wire/record-batch.ts'
import { addRecords, batchOf, type FetchedRecord } from '../records.ts'
import type { Batch } from './batch.ts'
import type { Queued, Stamp } from './partition-queue.ts'

export class OutgoingBatch implements Queued {
  readonly whole: Batch
  /** The index of its first record in `whole`. */
  readonly first: number
  readonly recordCount: number
  readonly expectedOffset: number
  readonly isConditional: boolean
  readonly sinceMs: number
  stamp: Stamp | null = null
  isInFlight = false
  isInDoubt = false
  #bytes: Uint8Array
  #written: Stamp | null = null

  constructor(whole: Batch, plain: Uint8Array, codec: number, sinceMs: number, first = 0, count = whole.recordCount) {
    this.whole = whole
    this.first = first
    this.recordCount = count
    this.expectedOffset = whole.expectedOffset
    this.isConditional = whole.expectedOffset >= 0 || whole.condition !== null
    this.sinceMs = sinceMs
    this.#bytes = codec === Codec.None ? Buffer.from(plain) : compressedBatch(plain, codec, () => 0)
  }

  get byteLength(): number {
    return this.#bytes.length
  }

  /** The bytes change only with the stamp, and so only after every request with them has had a response. */
  stamped(isTransactional: boolean): Uint8Array {
    if (this.#written !== this.stamp) {
      setBatchProducer(viewOf(this.#bytes), 0, this.stamp!, isTransactional)
      sealBatch(this.#bytes, crc32c)
      this.#written = this.stamp
    }
    return this.#bytes
  }

  halves(): OutgoingBatch[] {
    const records: FetchedRecord[] = []
    addRecords(records, this.#bytes)
    const codec = batchCompression(viewOf(this.#bytes), 0)
    const part = (from: number, to: number) =>
      new OutgoingBatch(this.whole, batchOf(records.slice(from, to)), codec, this.sinceMs, this.first + from, to - from)
    return [part(0, records.length >> 1), part(records.length >> 1, records.length)]
  }
}
