// Reads a partition one small fetch at a time, and copies only the records that are wanted out of their batches.

import { decompressedBatch } from '../../../base/compression/record-batches.ts'
import { freeIfAlone, freeNow } from '../../../base/lib/free-now.ts'
import { FRAME_SIZE_BYTES } from '../../../base/model/protocol-values.ts'
import {
  batchBaseOffset,
  batchCompression,
  batchIsControl,
  batchLastOffset,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import { hasSchemaId, type RecordPart } from '../../../base/wire/schema-id.ts'
import { detached, RecordReader } from '../../../client/record-reader.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import type { Decoded, DecodePart } from '../../../services/registry/record-codecs.ts'
import type { Uncommitted } from './responses.ts'
import { type BatchSource, fetchBatches, type StoredBatch } from './stored-batches.ts'

/** A shard's producers wait while it reads and encrypts a response, so responses are small. */
const FETCHED_BYTES_MAX = 128 << 10
const FETCHED_BYTES_MIN = 32 << 10
/** A batch that decompresses to more is skipped. */
const BATCH_BYTES_MAX = 32 << 20
/** A read drops the rest of its response when it has decompressed this much. */
const READ_BYTES_MAX = 4 << 20
/** A small record can decode to megabytes, so a read also ends after this long. */
const DECODING_MS_MAX = 250
const PROBLEMS_MAX = 5

export type DecodedParts = Readonly<Record<RecordPart, Decoded | null>>

export interface StoredRecord extends FetchedRecord {
  readonly partition: number
  readonly transaction: Uncommitted | null
  readonly decoded?: DecodedParts | undefined
}

export interface Filter {
  /** Returns false only if no record of the uncompressed batch matches. */
  mayMatch(batch: Buffer): boolean
  /** The record is valid only during the call. */
  matches(record: FetchedRecord, decoded: DecodedParts | undefined): boolean
}

/** Returns false to end the read after this record. */
type Visit = (record: StoredRecord) => boolean

export class PartitionReader {
  readonly partition: number
  /** The number of records that the filter has seen. */
  searched = 0
  /** The bytes of the batches so far, after decompression. */
  bytes = 0
  readonly problems: string[] = []
  readonly #source: BatchSource
  readonly #filter: Filter | null
  #bytesPerOffset = 0
  #decodeUntilMs = 0

  constructor(source: BatchSource, filter: Filter | null) {
    this.partition = source.partition
    this.#source = source
    this.#filter = filter
  }

  /**
   * Fetches once, and visits the matches from `from` up to, but not including, `to`. Resolves to the offset to continue
   * at.
   */
  async read(from: number, to: number, visit: Visit): Promise<number> {
    const wanted = FETCHED_BYTES_MIN + Math.ceil(this.#bytesPerOffset * (to - from))
    const { batches, response } = await fetchBatches(this.#source, from, Math.min(FETCHED_BYTES_MAX, wanted))
    // The records are gone, or not visible yet.
    if (batches.length === 0) return to
    const bytesMax = this.bytes + READ_BYTES_MAX
    this.#decodeUntilMs = performance.now() + DECODING_MS_MAX
    let next = from
    for (const stored of batches) {
      if (next >= to || this.bytes >= bytesMax) break
      const base = batchBaseOffset(stored.view, 0)
      const end = batchLastOffset(stored.view, 0) + 1
      try {
        if (!batchIsControl(stored.view, 0)) {
          this.#bytesPerOffset = stored.batch.length / (end - base)
          const last = await this.#scan(stored, from, to, visit)
          if (last !== null) return last + 1
        }
      } catch (error) {
        const problem = `partition ${this.partition}, offsets ${base} to ${end - 1}: ${(error as Error).message}`
        if (this.problems.length < PROBLEMS_MAX && !this.problems.includes(problem)) this.problems.push(problem)
        this.bytes += READ_BYTES_MAX
      }
      next = end
    }
    freeIfAlone(response, FRAME_SIZE_BYTES)
    return Math.min(next, to)
  }

  /** Resolves to the offset at which the read has ended, or to null. */
  async #scan(
    { batch, view: stored, transaction }: StoredBatch,
    from: number,
    to: number,
    visit: Visit,
  ): Promise<number | null> {
    const plain = batchCompression(stored, 0) === 0 ? batch : decompressedBatch(batch, BATCH_BYTES_MAX)
    const bytes = Buffer.from(plain.buffer, plain.byteOffset, plain.length)
    this.bytes += bytes.length
    const base = batchBaseOffset(stored, 0)
    const decoders = await this.#decodersFor(bytes)
    if (decoders === null && this.#filter?.mayMatch(bytes) === false) {
      const offsets = Math.min(to, batchLastOffset(stored, 0) + 1) - Math.max(from, base)
      this.searched += Math.max(0, Math.min(offsets, batchRecordCount(stored, 0)))
      if (plain !== batch) freeNow(plain)
      return null
    }
    const { partition } = this
    for (const record = new RecordReader(bytes); record.next(from) && record.offset < to;) {
      this.searched++
      let decoded: DecodedParts | undefined
      if (decoders !== null) {
        const ofKey = decoders.key(record)
        const key = ofKey !== null && 'then' in ofKey ? await ofKey : ofKey
        const ofValue = decoders.value(record)
        decoded = { key, value: ofValue !== null && 'then' in ofValue ? await ofValue : ofValue }
      }
      const isMatch = this.#filter?.matches(record, decoded) !== false
      if (isMatch && !visit({ ...detached(record), partition, transaction, decoded })) return record.offset
      if (decoded !== undefined && performance.now() >= this.#decodeUntilMs) {
        this.bytes += READ_BYTES_MAX
        return record.offset
      }
    }
    return null
  }

  /** Resolves to null if the batch needs none. */
  async #decodersFor(batch: Buffer): Promise<Record<RecordPart, DecodePart> | null> {
    const { registry, topic } = this.#source
    if (registry === undefined || !hasSchemaId(batch)) return null
    const codecs = await registry.codecs()
    return { key: codecs.decoder(topic, 'key', 'logical'), value: codecs.decoder(topic, 'value', 'logical') }
  }
}
