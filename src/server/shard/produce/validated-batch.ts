// Reads the row that the add-on has written for a valid batch, together with the request that has brought it.
//
// Owner: the shard, which has one such object and points it at each batch in turn. Methods take it in place of ids and
// timestamps, which V8 would box as arguments.

import { fromWords } from '../../../base/lib/int64.ts'
import type { ArenaView } from '../../../base/memory/arena.ts'
import {
  BATCH_ATTRIBUTES,
  BATCH_BASE_SEQUENCE,
  BATCH_CRC,
  BATCH_DECOMPRESSED_RECORD_MAX,
  BATCH_FLAGS,
  BATCH_HAS_HASHED_KEY,
  BATCH_HAS_LATER_RECORD,
  BATCH_HAS_NULL_KEY,
  BATCH_KEY_FIRST,
  BATCH_KEY_SCHEMA_ID,
  BATCH_KEY_STRIDE,
  BATCH_LENGTH,
  BATCH_MAX_TIMESTAMP,
  BATCH_MIN_TIMESTAMP,
  BATCH_OFFSET,
  BATCH_PRODUCER_EPOCH,
  BATCH_PRODUCER_ID,
  BATCH_RECORD_COUNT,
  BATCH_VALUE_SCHEMA_ID,
  KEY_HASH_MASK,
  KEY_HASH_SHIFT,
} from '../../../base/native/contract.ts'
import { NO_TIMESTAMP, TRANSACTIONAL } from '../../../base/wire/record-batch.ts'
import type { RecordPart } from '../../../base/wire/schema-id.ts'
import type { OfferedBatch, PostponedBatch } from '../../../storage/log/log-policy.ts'
import type { Append } from './append.ts'
import type { DecompressedBatch } from './recompress.ts'

export class ValidatedBatch implements OfferedBatch {
  append!: Append
  /** The timestamps are fields, because a getter boxes its result wherever V8 does not inline it. */
  minTimestamp = NO_TIMESTAMP
  maxTimestamp = NO_TIMESTAMP
  #rows: Int32Array = new Int32Array(0)
  #at = 0
  readonly #arenas: readonly ArenaView[]
  readonly #postpone: (append: Append) => PostponedBatch

  constructor(arenas: readonly ArenaView[], postpone: (append: Append) => PostponedBatch) {
    this.#arenas = arenas
    this.#postpone = postpone
  }

  /** The batch's row begins at `rows[at]`. */
  reset(append: Append, rows: Int32Array, at: number): this {
    this.append = append
    this.#rows = rows
    this.#at = at
    this.minTimestamp = fromWords(rows[at + BATCH_MIN_TIMESTAMP]!, rows[at + BATCH_MIN_TIMESTAMP + 1]!)
    this.maxTimestamp = fromWords(rows[at + BATCH_MAX_TIMESTAMP]!, rows[at + BATCH_MAX_TIMESTAMP + 1]!)
    return this
  }

  get offset(): number {
    return this.#rows[this.#at + BATCH_OFFSET]!
  }

  get length(): number {
    return this.#rows[this.#at + BATCH_LENGTH]!
  }

  get attributes(): number {
    return this.#rows[this.#at + BATCH_ATTRIBUTES]!
  }

  get flags(): number {
    return this.#rows[this.#at + BATCH_FLAGS]!
  }

  get crc(): number {
    return this.#rows[this.#at + BATCH_CRC]!
  }

  get recordCount(): number {
    return this.#rows[this.#at + BATCH_RECORD_COUNT]!
  }

  get decompressedRecordBytesMax(): number {
    return this.#rows[this.#at + BATCH_DECOMPRESSED_RECORD_MAX]!
  }

  get producerId(): number {
    return fromWords(this.#rows[this.#at + BATCH_PRODUCER_ID]!, this.#rows[this.#at + BATCH_PRODUCER_ID + 1]!)
  }

  get producerEpoch(): number {
    return this.#rows[this.#at + BATCH_PRODUCER_EPOCH]!
  }

  get baseSequence(): number {
    return this.#rows[this.#at + BATCH_BASE_SEQUENCE]!
  }

  get acks(): number {
    return this.append.acks
  }

  get connectionId(): number {
    return this.append.connectionId
  }

  get apiVersion(): number {
    return this.append.apiVersion
  }

  get keyHashId(): number {
    return (this.flags & KEY_HASH_MASK) >> KEY_HASH_SHIFT
  }

  get isInternal(): boolean {
    return this.append.isInternal
  }

  get isMarker(): boolean {
    return this.append.marker !== null
  }

  get isConditional(): boolean {
    return this.append.expectedOffset !== -1 || this.append.condition !== null
  }

  /** The batch has records of a transaction. */
  get isTransactional(): boolean {
    return !this.isMarker && (this.attributes & TRANSACTIONAL) !== 0
  }

  /** `KeySpread` explains the summary of the keys. */
  hasKeysOnlyOf(partition: number, partitionCount: number): boolean {
    if ((this.flags & BATCH_HAS_HASHED_KEY) === 0) return true
    const first = this.#rows[this.#at + BATCH_KEY_FIRST]! >>> 0
    const stride = this.#rows[this.#at + BATCH_KEY_STRIDE]! >>> 0
    return first % partitionCount === partition && stride % partitionCount === 0
  }

  /** Returns the id that all keys or all values begin with, or 0 if the add-on has found no such id. */
  sharedSchemaId(part: RecordPart): number {
    return this.#rows[this.#at + (part === 'key' ? BATCH_KEY_SCHEMA_ID : BATCH_VALUE_SCHEMA_ID)]!
  }

  bytes(): Uint8Array {
    return this.#arenas[this.append.arena]!.bytes.subarray(this.offset, this.offset + this.length)
  }

  postpone(): PostponedBatch {
    return this.#postpone(this.append)
  }

  /** Replaces the header's claims about the records with what a background thread has found in them. */
  applySummary(
    { timestampMin, timestampMax, hasNullKey, keys }: DecompressedBatch,
    declaredTimestampMax: number,
  ): void {
    const rows = this.#rows
    const at = this.#at
    this.minTimestamp = timestampMin
    this.maxTimestamp = timestampMax
    rows[at + BATCH_FLAGS] =
      (hasNullKey ? BATCH_HAS_NULL_KEY : 0) | (timestampMax === declaredTimestampMax ? 0 : BATCH_HAS_LATER_RECORD)
    if (keys === undefined) return
    rows[at + BATCH_FLAGS]! |= (keys.hashId << KEY_HASH_SHIFT) | (keys.hasKey ? BATCH_HAS_HASHED_KEY : 0)
    rows[at + BATCH_KEY_FIRST] = keys.first
    rows[at + BATCH_KEY_STRIDE] = keys.stride
  }
}
