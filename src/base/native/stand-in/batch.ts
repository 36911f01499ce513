// Validates record batches step by step as native/records/batch.cc does, with the same statuses and rows. But it never
// decompresses a batch, whatever the run's flags say.

import { crc32c } from '../../lib/crc32c.ts'
import { fromWords, highWord, lowWord } from '../../lib/int64.ts'
import { hashIdOf, hashOfKey, KEY_HASHES, type KeyHash, KeySpread } from '../../model/key-hashes.ts'
import {
  type ArenaBytes,
  BATCH_ATTRIBUTES,
  BATCH_BASE_OFFSET,
  BATCH_BASE_SEQUENCE,
  BATCH_CRC,
  BATCH_DECOMPRESSED_RECORD_MAX,
  BATCH_FLAGS,
  BATCH_HAS_HASHED_KEY,
  BATCH_HAS_LATER_RECORD,
  BATCH_HAS_NULL_KEY,
  BATCH_IS_UNCHECKED,
  BATCH_KEY_FIRST,
  BATCH_KEY_SCHEMA_ID,
  BATCH_KEY_STRIDE,
  BATCH_LAST_OFFSET_DELTA,
  BATCH_LEADER_EPOCH,
  BATCH_LENGTH,
  BATCH_MAX_TIMESTAMP,
  BATCH_MIN_TIMESTAMP,
  BATCH_OFFSET,
  BATCH_PRODUCER_EPOCH,
  BATCH_PRODUCER_ID,
  BATCH_RECORD_COUNT,
  BATCH_VALUE_SCHEMA_ID,
  BATCH_WORDS,
  type BatchValidator,
  KEY_HASH_MASK,
  KEY_HASH_SHIFT,
  RUN_BAD_CRC,
  RUN_BAD_MAGIC,
  RUN_BATCHES_MAX_MASK,
  RUN_CORRUPT,
  RUN_FROM_LOG,
  RUN_INVALID_RECORD,
  RUN_OK,
  RUN_RESULT_WORDS,
  RUN_TABLE_FULL,
  RUN_TOO_MANY,
  RUN_WORDS,
} from '../contract.ts'

// A batch's header: big-endian, at these offsets from the batch's first byte.
const atLength = 8
const atLeaderEpoch = 12
const atMagic = 16
const atCrc = 17
const atAttributes = 21
const atLastOffsetDelta = 23
const atBaseTimestamp = 27
const atMaxTimestamp = 35
const atProducerId = 43
const atProducerEpoch = 51
const atBaseSequence = 53
const atRecordCount = 57
const headerBytes = 61
/** The length field counts the bytes after this many. */
const uncountedBytes = 12

const compressionMask = 7
const compressionMax = 4
const transactionalBit = 1 << 4
const controlBit = 1 << 5
const timeMax = 2 ** 52
const noTimestamp = -1

/** Reads forward in `[at, end)` and never past it. After an overrun, `failed` stays set. */
class Cursor {
  at = 0
  end = 0
  failed = false
  readonly #bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  over(at: number, end: number): this {
    this.at = at
    this.end = end
    this.failed = false
    return this
  }

  /** A zigzag varint of five bytes at most; bits above the 32nd are dropped, as Kafka does. */
  varint(): number {
    let value = 0
    for (let shift = 0; shift < 35 && this.at < this.end; shift += 7) {
      const byte = this.#bytes[this.at++]!
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return (value >>> 1) ^ -(value & 1)
    }
    this.failed = true
    return 0
  }

  /** A zigzag varint of ten bytes at most. One of more than eight is beyond any timestamp, and returned as Infinity. */
  varlong(): number {
    let value = 0
    let sign = 0
    for (let count = 0; count < 10 && this.at < this.end; count++) {
      const byte = this.#bytes[this.at++]!
      if (count === 0) sign = byte & 1
      value += (byte & 0x7f) * 2 ** (7 * count)
      if (byte >= 0x80) continue
      if (count >= 8) return Number.POSITIVE_INFINITY
      const half = Math.floor(value / 2)
      return sign === 0 ? half : -half - 1
    }
    this.failed = true
    return 0
  }

  skip(count: number): void {
    if (count > this.end - this.at) this.failed = true
    else this.at += count
  }

  /** Skips a length and that many bytes, and returns the length. `least` is -1 where null is allowed. */
  skipField(least: number): number {
    const length = this.varint()
    if (length > 0) this.skip(length)
    else if (length < least) this.failed = true
    return length
  }
}

/** One arena: its bytes, and two cursors that are reused. */
class ArenaView {
  readonly bytes: ArenaBytes
  readonly #view: DataView
  readonly #body: Cursor
  readonly #record: Cursor
  readonly #keys = new KeySpread()
  /** The hash that the current run asks for. */
  keyHash: KeyHash | null = null
  #nullKey = false
  /** The range of the records' timestamp deltas, without records that have no timestamp (`#noTimeDelta`). */
  #timestampDeltaMin = 0
  #timestampDeltaMax = 0
  #noTimeDelta = 0

  constructor(bytes: ArenaBytes) {
    this.bytes = bytes
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.#body = new Cursor(bytes)
    this.#record = new Cursor(bytes)
  }

  /** Validates the batch at `batch`, which may reach up to `end`, and fills the row. */
  validateBatch(batch: number, end: number, trusted: boolean, batches: Int32Array, row: number): number {
    const view = this.#view
    if (end - batch < headerBytes) return RUN_CORRUPT
    const counted = view.getInt32(batch + atLength)
    if (counted < headerBytes - uncountedBytes) return RUN_CORRUPT
    const length = counted + uncountedBytes
    if (length > end - batch) return RUN_CORRUPT
    if (this.bytes[batch + atMagic] !== 2) return RUN_BAD_MAGIC
    const crc = view.getUint32(batch + atCrc)
    if (crc32c(this.bytes, batch + atAttributes, length - atAttributes, 0) !== crc) return RUN_BAD_CRC
    const attributes = view.getInt16(batch + atAttributes)
    if ((attributes & compressionMask) > compressionMax) return RUN_CORRUPT

    const lastDelta = view.getInt32(batch + atLastOffsetDelta)
    const baseSequence = view.getInt32(batch + atBaseSequence)
    const recordCount = view.getInt32(batch + atRecordCount)
    if (lastDelta < 0 || recordCount < 0 || recordCount - 1 > lastDelta) return RUN_INVALID_RECORD
    if (!trusted) {
      if (recordCount - 1 !== lastDelta || (attributes & controlBit) !== 0) return RUN_INVALID_RECORD
      const baseOffsetIsZero = view.getInt32(batch) === 0 && view.getInt32(batch + 4) === 0
      const hasProducer = view.getInt32(batch + atProducerId) >= 0
      if ((attributes & transactionalBit) !== 0 && !hasProducer) return RUN_INVALID_RECORD
      if (!baseOffsetIsZero || (hasProducer && baseSequence < 0)) return RUN_INVALID_RECORD
    }

    const base = clampedTime(view, batch + atBaseTimestamp)
    this.#nullKey = false
    this.#keys.clear()
    this.#timestampDeltaMin = Number.POSITIVE_INFINITY
    this.#timestampDeltaMax = Number.NEGATIVE_INFINITY
    this.#noTimeDelta = noTimestamp - base
    const isUncompressed = (attributes & compressionMask) === 0
    if (isUncompressed) {
      const body = this.#body.over(batch + headerBytes, batch + length)
      if (!this.#recordsAreValid(body, recordCount, lastDelta, trusted)) return RUN_INVALID_RECORD
    }

    batches[row + BATCH_OFFSET] = batch
    batches[row + BATCH_LENGTH] = length
    batches[row + BATCH_RECORD_COUNT] = recordCount
    batches[row + BATCH_ATTRIBUTES] = attributes
    this.#copy64(batch + atProducerId, batches, row + BATCH_PRODUCER_ID)
    batches[row + BATCH_PRODUCER_EPOCH] = view.getInt16(batch + atProducerEpoch)
    batches[row + BATCH_BASE_SEQUENCE] = baseSequence
    const declared = clampedTime(view, batch + atMaxTimestamp)
    const hasTime = this.#timestampDeltaMax >= this.#timestampDeltaMin
    let latest = hasTime ? clamped(base + this.#timestampDeltaMax) : noTimestamp
    if (!isUncompressed) latest = Math.max(declared, base)
    const isHeaderRight = trusted || latest === declared
    if (isHeaderRight) this.#copy64(batch + atMaxTimestamp, batches, row + BATCH_MAX_TIMESTAMP)
    else put64(batches, row + BATCH_MAX_TIMESTAMP, latest)
    const earliest = hasTime ? clamped(base + this.#timestampDeltaMin) : noTimestamp
    put64(batches, row + BATCH_MIN_TIMESTAMP, isUncompressed ? earliest : base)
    batches[row + BATCH_LAST_OFFSET_DELTA] = lastDelta
    batches[row + BATCH_CRC] = crc
    batches[row + BATCH_DECOMPRESSED_RECORD_MAX] = 0
    batches[row + BATCH_LEADER_EPOCH] = view.getInt32(batch + atLeaderEpoch)
    batches[row + BATCH_FLAGS] =
      (this.#nullKey ? BATCH_HAS_NULL_KEY : 0) |
      (isHeaderRight ? 0 : BATCH_HAS_LATER_RECORD) |
      (isUncompressed ? 0 : BATCH_IS_UNCHECKED) |
      (isUncompressed && this.keyHash !== null ? hashIdOf(this.keyHash) << KEY_HASH_SHIFT : 0) |
      (this.#keys.hasKey ? BATCH_HAS_HASHED_KEY : 0)
    batches[row + BATCH_KEY_FIRST] = this.#keys.first
    batches[row + BATCH_KEY_STRIDE] = this.#keys.stride
    batches[row + BATCH_KEY_SCHEMA_ID] = 0
    batches[row + BATCH_VALUE_SCHEMA_ID] = 0
    this.#copy64(batch, batches, row + BATCH_BASE_OFFSET)
    return RUN_OK
  }

  /**
   * Whether `count` records fill the body exactly, with offset deltas 0, 1, 2 … or, with gaps allowed, ascending ones.
   */
  #recordsAreValid(body: Cursor, count: number, deltaMax: number, gaps: boolean): boolean {
    let deltaMin = 0
    for (let index = 0; index < count; index++) {
      if (deltaMin > deltaMax) return false
      const length = body.varint()
      if (body.failed || length < 0 || length > body.end - body.at) return false
      const record = this.#record.over(body.at, body.at + length)
      body.at += length

      record.skip(1) // attributes, of which none is defined
      const timestampDelta = clamped(record.varlong())
      const delta = record.varint()
      if (delta < deltaMin || delta > deltaMax || (delta > deltaMin && !gaps)) return false
      const keyLength = record.skipField(-1)
      if (keyLength < 0) this.#nullKey = true
      else if (this.keyHash !== null && !record.failed)
        this.#keys.add(hashOfKey(this.keyHash, this.bytes, record.at - keyLength, keyLength))
      record.skipField(-1)
      skipHeaders(record)
      if (record.failed || record.at !== record.end) return false
      if (timestampDelta !== this.#noTimeDelta) {
        this.#timestampDeltaMin = Math.min(this.#timestampDeltaMin, timestampDelta)
        this.#timestampDeltaMax = Math.max(this.#timestampDeltaMax, timestampDelta)
      }
      deltaMin = delta + 1
    }
    return body.at === body.end
  }

  #copy64(at: number, row: Int32Array, word: number): void {
    row[word] = this.#view.getInt32(at + 4)
    row[word + 1] = this.#view.getInt32(at)
  }
}

/** Clamps a timestamp to the range in which every number is exact. */
function clamped(time: number): number {
  return Math.max(-timeMax, Math.min(timeMax, time))
}

function clampedTime(view: DataView, at: number): number {
  return clamped(fromWords(view.getInt32(at + 4), view.getInt32(at)))
}

function put64(row: Int32Array, word: number, value: number): void {
  row[word] = lowWord(value)
  row[word + 1] = highWord(value)
}

function skipHeaders(record: Cursor): void {
  const count = record.varint()
  if (count < 0) record.failed = true
  for (let index = 0; index < count && !record.failed; index++) {
    record.skipField(0)
    record.skipField(-1)
  }
}

export class StandInBatchValidator implements BatchValidator {
  readonly #arenas: readonly ArenaView[]

  constructor(arenas: readonly ArenaBytes[]) {
    this.#arenas = arenas.map((bytes) => new ArenaView(bytes))
  }

  validate(runs: Int32Array, runCount: number, runResults: Int32Array, batches: Int32Array): void {
    if (runCount * RUN_WORDS > runs.length || runCount * RUN_RESULT_WORDS > runResults.length) {
      throw new RangeError('validate: more runs than rows')
    }
    const rowsMax = Math.floor(batches.length / BATCH_WORDS)
    let rows = 0
    for (let index = 0; index < runCount; index++) {
      const run = index * RUN_WORDS
      const arena = this.#arenas[runs[run]!]
      const from = runs[run + 1]! >>> 0
      const to = from + (runs[run + 2]! >>> 0)
      if (arena === undefined || to > arena.bytes.length) throw new RangeError('validate: a run outside of its arena')
      const trusted = (runs[run + 3]! & RUN_FROM_LOG) !== 0
      const batchesMax = runs[run + 3]! & RUN_BATCHES_MAX_MASK
      arena.keyHash = KEY_HASHES[((runs[run + 3]! & KEY_HASH_MASK) >> KEY_HASH_SHIFT) - 1] ?? null

      let status = from === to && !trusted ? RUN_INVALID_RECORD : RUN_OK
      let count = 0
      let at = from
      while (at < to && status === RUN_OK) {
        if (count === batchesMax) status = RUN_TOO_MANY
        else if (rows + count === rowsMax) status = RUN_TABLE_FULL
        else {
          const row = (rows + count) * BATCH_WORDS
          status = arena.validateBatch(at, to, trusted, batches, row)
          if (status !== RUN_OK) break
          at += batches[row + BATCH_LENGTH]! >>> 0
          count++
        }
      }
      const result = index * RUN_RESULT_WORDS
      runResults[result] = status
      runResults[result + 1] = count
      runResults[result + 2] = rows
      runResults[result + 3] = at
      rows += count
    }
  }
}
