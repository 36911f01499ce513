// Replays the records in a log's batches, and reports which belong to transactions and where those end.
//
// Owner: the shard that reads.

import { decompressedBatch } from '../../../base/compression/record-batches.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import {
  batchBaseOffset,
  batchBytes,
  batchCompression,
  batchIsControl,
  batchIsTransactional,
  batchProducerId,
  isBatchIntactAt,
} from '../../../base/wire/record-batch.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'
import { readMarker } from '../producers/transaction-marker.ts'

/** A compressed batch may decompress to the size of the largest request. */
const DECOMPRESSED_BYTES_MAX = 100 << 20

/** Key and value are valid only during the call. */
export interface RecordReader {
  replay(key: Uint8Array, value: Uint8Array | null, offset: number): void
  /** Replays a record that takes effect when the producer's transaction commits. */
  replayPending(key: Uint8Array, value: Uint8Array | null, producerId: number): void
  /** The producer's transaction ends, if it has one. */
  replayEnd(producerId: number, isCommit: boolean): void
}

export class LogRecords {
  readonly #crc32c: Crc32c
  readonly #reader: RecordReader
  readonly #firstOffset: number
  readonly #cursor = new RecordCursor()

  /** Records before `firstOffset` are skipped, and so are those without a key. */
  constructor(crc32c: Crc32c, firstOffset: number, reader: RecordReader) {
    this.#crc32c = crc32c
    this.#firstOffset = firstOffset
    this.#reader = reader
  }

  /** Replays whole batches. Throws if one is corrupt, or cannot be decompressed. */
  add(bytes: Uint8Array<ArrayBuffer>): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    for (let at = 0; at < bytes.length; at += batchBytes(view, at)) this.#addBatch(bytes, view, at)
  }

  #addBatch(bytes: Uint8Array<ArrayBuffer>, view: DataView, at: number): void {
    const length = batchBytes(view, at)
    if (!isBatchIntactAt(bytes, view, at, length, this.#crc32c))
      throw new Error(`the batch at offset ${batchBaseOffset(view, at)} is corrupt`)
    if (batchIsControl(view, at)) {
      const marker = readMarker(bytes, view, at)
      if (marker !== null) this.#reader.replayEnd(batchProducerId(view, at), marker.isCommit)
    } else if (batchCompression(view, at) === 0) this.#addRecords(bytes, view, at)
    else {
      const decompressed = decompressedBatch(bytes.subarray(at, at + length), DECOMPRESSED_BYTES_MAX)
      this.#addRecords(
        decompressed,
        new DataView(decompressed.buffer, decompressed.byteOffset, decompressed.byteLength),
        0,
      )
    }
  }

  #addRecords(bytes: Uint8Array<ArrayBuffer>, view: DataView, at: number): void {
    const baseOffset = batchBaseOffset(view, at)
    const isTransactional = batchIsTransactional(view, at)
    const cursor = this.#cursor
    cursor.reset(bytes, view, at, at + batchBytes(view, at))
    while (cursor.next()) {
      if (baseOffset + cursor.offsetDelta < this.#firstOffset || cursor.keyLength < 0) continue
      const key = bytes.subarray(cursor.keyOffset, cursor.keyOffset + cursor.keyLength)
      const { valueOffset, valueLength } = cursor
      const value = valueLength < 0 ? null : bytes.subarray(valueOffset, valueOffset + valueLength)
      if (isTransactional) this.#reader.replayPending(key, value, batchProducerId(view, at))
      else this.#reader.replay(key, value, baseOffset + cursor.offsetDelta)
    }
  }
}
