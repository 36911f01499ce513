// Compacts record batches by Apache Kafka's rules. Pure: batches come in log order, and go out filtered. A record is
// retained if
//
// - it has a key and is that key's latest record in the offset map (records beyond the map's end are retained);
// - it is not an expired tombstone. The first cleaning gives its batch a delete horizon (KIP-534);
// - its transaction was not aborted. A marker is retained until its records are gone, and then for as long as a
//   tombstone.
//
// Beyond Kafka's rules, expired tombstones and markers may be held for groups that have not read them: see
// storage/log/retention-hold.ts. A policy of the log may also have keys dropped: see storage/log/key-drop.ts.
//
// A batch keeps its first and last offset, producer and sequence, whichever records are left. It is retained even when
// empty if it is its producer's last batch, which gives the next sequence, or the last batch of the cleaned range,
// which gives the next offset.
//
// The add-on may apply the first rule beforehand, to many batches at once: see sifter.ts. All others are applied here.

import { compressedBatch, decompressedBatch } from '../../base/compression/record-batches.ts'
import { LIMITS } from '../../base/config/limits.ts'
import type { Crc32c } from '../../base/lib/crc32c.ts'
import { viewOf } from '../../base/lib/view-of.ts'
import { Reader } from '../../base/wire/reader.ts'
import {
  BATCH_CRC_FROM,
  BATCH_HEADER_BYTES,
  batchAttributes,
  batchBaseOffset,
  batchBaseTimestamp,
  batchBytes,
  batchCompression,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  CONTROL,
  ControlType,
  DELETE_HORIZON,
  LOG_APPEND_TIME,
  NO_TIMESTAMP,
  setBatchAttributes,
  setBatchBaseTimestamp,
  setBatchCrc,
  setBatchLength,
  setBatchMaxTimestamp,
  setBatchRecordCount,
  TRANSACTIONAL,
} from '../../base/wire/record-batch.ts'
import { RecordCursor } from '../../base/wire/record-cursor.ts'
import { Writer } from '../../base/wire/writer.ts'
import type { RecordFilter } from '../log/key-drop.ts'
import type { ProducerState } from '../log/producers/producer-state.ts'
import type { TombstoneHold } from '../log/retention-hold.ts'
import type { OffsetMap } from './offset-map.ts'
import type { Sifter } from './sifter.ts'
import type { AbortedTransactions } from './transactions.ts'

/** The last record of an active producer. */
export interface CleaningRules {
  readonly map: Pick<OffsetMap, 'get'>
  /** The offset map covers the log up to this offset. */
  readonly mappedEndOffset: number
  /** The end of the cleanable range. */
  readonly endOffset: number
  readonly producers: Pick<ProducerState, 'lastRecordOf'> | null
  readonly aborted: Pick<AbortedTransactions, 'has'>
  /** The wall-clock time. */
  readonly timeMs: number
  /** `delete.retention.ms`: how long tombstones and markers are retained. With null, that time does not begin yet. */
  readonly deleteRetentionMs: number | null
  /** Whether tombstones and markers are retained even when expired: see cleaning-job.ts. */
  readonly keepsTombstones: boolean
  readonly hold: Pick<TombstoneHold, 'keeps'>
  /** A record is removed unless this wants it. */
  readonly filter?: RecordFilter | undefined
  readonly crc32c: Crc32c
}

/** Takes what is left of each batch, in order. `batch` is valid only during the call, and null if nothing is left. */
export interface CleanedBatches {
  append(batch: Uint8Array | null, isSame: boolean): void
}

export class BatchCleaner {
  readonly #rules: CleaningRules
  /** Producers with a transactional batch since their last marker. */
  readonly #inTransaction = new Set<number>()
  readonly #cursor = new RecordCursor()
  readonly #reader = new Reader()
  readonly #writer = new Writer()
  /** The retained records of the current batch, as pairs of start and end positions. */
  readonly #runs: number[] = []
  #recordCount = 0
  #hasTombstone = false
  #maxTimestamp = NO_TIMESTAMP

  constructor(rules: CleaningRules) {
    this.#rules = rules
  }

  /**
   * Cleans the next batch, which must be intact. Returns the batch itself, a filtered copy that is valid until the next
   * call, or null if nothing is left.
   */
  clean(batch: Uint8Array): Uint8Array | null {
    const left = this.#clean(batch, viewOf(batch), 0, null)
    return left === 'same' ? batch : left
  }

  /** Cleans the next batches, which must be intact. A `sifter` must have the map and the mapped range of the rules. */
  cleanAll(batches: Uint8Array, sifter: Sifter | null, output: CleanedBatches): void {
    const view = viewOf(batches)
    // The filter has to see the records of every batch, and the sieve does not copy all of them.
    const isSifting = sifter !== null && this.#rules.filter === undefined
    for (let at = 0; at < batches.length; at += batchBytes(view, at)) {
      const left = this.#clean(batches, view, at, isSifting && sifter.moveTo(batches, at) ? sifter : null)
      if (left === 'same') output.append(batchAt(batches, view, at), true)
      else output.append(left, false)
    }
  }

  /** Cleans the batch at `at`. `sifted` has its records that are not superseded, if the sieve has found them. */
  #clean(bytes: Uint8Array, view: DataView, at: number, sifted: Sifter | null): Uint8Array | 'same' | null {
    const isControl = batchIsControl(view, at)
    const isDiscardable = isControl ? this.#isSpentMarker(bytes, view, at) : this.#isAborted(view, at)
    const horizonMs = (batchAttributes(view, at) & DELETE_HORIZON) === 0 ? null : batchBaseTimestamp(view, at)
    const { hold, keepsTombstones, timeMs, deleteRetentionMs } = this.#rules
    const mayExpire = deleteRetentionMs !== null
    const isExpired = mayExpire && !keepsTombstones && horizonMs !== null && horizonMs <= timeMs
    if (isDiscardable && (!isControl || (isExpired && !hold.keeps(batchLastOffset(view, at), batchBytes(view, at))))) {
      return this.#withoutRecords(bytes, view, at)
    }
    const lacksHorizon = mayExpire && horizonMs === null
    if (sifted !== null && !(sifted.hasTombstone && (isExpired || lacksHorizon))) {
      return this.#asSifted(bytes, view, at, sifted)
    }

    const plain = sifted?.copy() ?? plainBatchAt(bytes, view, at)
    const plainView = plain === bytes ? view : viewOf(plain)
    this.#selectRecords(plain, plainView, isControl, isExpired)
    if (this.#recordCount === 0) return this.#withoutRecords(bytes, view, at)
    const getsHorizon = lacksHorizon && (this.#hasTombstone || (isControl && isDiscardable))
    if (this.#recordCount === batchRecordCount(view, at) && !getsHorizon) return 'same'
    return this.#finished(this.#copy(plain, plainView, getsHorizon), this.#maxTimestamp, batchCompression(view, at))
  }

  /** No tombstone needs a decision, so the batch retains exactly what the sieve has left. */
  #asSifted(bytes: Uint8Array, view: DataView, at: number, sifted: Sifter): Uint8Array | 'same' | null {
    if (sifted.recordCount === 0) return this.#withoutRecords(bytes, view, at)
    if (sifted.recordCount === batchRecordCount(view, at)) return 'same'
    const maxTimestamp = Math.max(NO_TIMESTAMP, batchBaseTimestamp(view, at) + sifted.timestampDeltaMax)
    return this.#finished(sifted.copy(), maxTimestamp, batchCompression(view, at))
  }

  /** Whether the control batch is empty, or is the marker of a transaction that has no batch left. */
  #isSpentMarker(bytes: Uint8Array, view: DataView, at: number): boolean {
    this.#cursor.reset(bytes, view, at, bytes.length)
    if (!this.#cursor.next()) return true
    const { controlType } = this.#cursor
    if (controlType !== ControlType.Abort && controlType !== ControlType.Commit) return false
    return !this.#inTransaction.delete(batchProducerId(view, at))
  }

  #isAborted(view: DataView, at: number): boolean {
    if (!batchIsTransactional(view, at)) return false
    const producerId = batchProducerId(view, at)
    this.#inTransaction.add(producerId)
    return this.#rules.aborted.has(producerId, batchBaseOffset(view, at))
  }

  #withoutRecords(bytes: Uint8Array, view: DataView, at: number): Uint8Array | null {
    return this.#mustRetain(view, at) ? this.#emptied(batchAt(bytes, view, at)) : null
  }

  #mustRetain(view: DataView, at: number): boolean {
    const lastOffset = batchLastOffset(view, at)
    if (lastOffset + 1 === this.#rules.endOffset) return true
    const last = this.#rules.producers?.lastRecordOf(batchProducerId(view, at))
    if (last === undefined) return false
    if (last.lastOffset >= 0) return last.lastOffset === lastOffset
    return batchIsControl(view, at) && batchProducerEpoch(view, at) === last.epoch
  }

  /** Selects the records to retain. */
  #selectRecords(batch: Uint8Array, view: DataView, isControl: boolean, isExpired: boolean): void {
    const cursor = this.#cursor
    const runs = this.#runs
    const baseTimestamp = batchBaseTimestamp(view, 0)
    runs.length = 0
    this.#recordCount = 0
    this.#hasTombstone = false
    this.#maxTimestamp = NO_TIMESTAMP
    cursor.reset(batch, view, 0, batch.length)
    while (cursor.next()) {
      if (!isControl && !this.#isRetained(batch, view, isExpired)) continue
      this.#recordCount++
      if (cursor.valueLength < 0) this.#hasTombstone = true
      this.#maxTimestamp = Math.max(this.#maxTimestamp, baseTimestamp + cursor.timestampDelta)
      if (runs.at(-1) === cursor.recordOffset) runs[runs.length - 1] = cursor.recordEnd
      else runs.push(cursor.recordOffset, cursor.recordEnd)
    }
  }

  #isRetained(batch: Uint8Array, view: DataView, isExpired: boolean): boolean {
    const { keyOffset, keyLength, valueLength, offsetDelta, recordOffset, recordEnd } = this.#cursor
    const { map, mappedEndOffset, hold, filter } = this.#rules
    const offset = batchBaseOffset(view, 0) + offsetDelta
    if (filter?.(batch, keyOffset, keyLength, offset) === false) return false
    if (offset >= mappedEndOffset) return true
    if (keyLength < 0 || offset < map.get(batch, keyOffset, keyLength)) return false
    return valueLength >= 0 || !isExpired || hold.keeps(offset, recordEnd - recordOffset)
  }

  /** Returns an uncompressed batch with the retained records only, for `#finished`. */
  #copy(batch: Uint8Array, view: DataView, getsHorizon: boolean): Uint8Array {
    const writer = this.#writer
    const { timeMs, deleteRetentionMs } = this.#rules
    writer.rewind()
    writer.writeRaw(batch.subarray(0, BATCH_HEADER_BYTES))
    const horizonMs = Math.min(timeMs + (deleteRetentionMs ?? 0), Number.MAX_SAFE_INTEGER)
    for (let i = 0; i < this.#runs.length; i += 2) {
      const run = batch.subarray(this.#runs[i]!, this.#runs[i + 1]!)
      if (getsHorizon) this.#writeShifted(run, batchBaseTimestamp(view, 0) - horizonMs)
      else writer.writeRaw(run)
    }
    const left = writer.written()
    const leftView = viewOf(left)
    if (getsHorizon) {
      setBatchBaseTimestamp(leftView, 0, horizonMs)
      setBatchAttributes(leftView, 0, batchAttributes(view, 0) | DELETE_HORIZON)
    }
    setBatchRecordCount(leftView, 0, this.#recordCount)
    return left
  }

  /** Completes the header of an uncompressed copy whose latest record has `maxTimestamp`, and compresses it. */
  #finished(left: Uint8Array, maxTimestamp: number, codec: number): Uint8Array {
    const view = viewOf(left)
    const isAppendTime = (batchAttributes(view, 0) & LOG_APPEND_TIME) !== 0
    if (!isAppendTime && maxTimestamp < batchMaxTimestamp(view, 0)) setBatchMaxTimestamp(view, 0, maxTimestamp)
    return codec === 0 ? this.#sealed(left, view) : compressedBatch(left, codec, this.#rules.crc32c)
  }

  /** Writes the records with `shiftMs` added to their timestamp deltas, for a new base timestamp. */
  #writeShifted(records: Uint8Array, shiftMs: number): void {
    const reader = this.#reader
    const writer = this.#writer
    reader.reset(records, viewOf(records), 0, records.length, 0)
    while (reader.remaining > 0) {
      const length = reader.readVarint()
      const end = reader.position + length
      reader.take(1)
      const timestampDelta = reader.readVarlong() + shiftMs
      const rest = records.subarray(reader.position, end)
      writer.writeVarint(1 + varlongBytes(timestampDelta) + rest.length)
      writer.writeInt8(0)
      writer.writeVarlong(timestampDelta)
      writer.writeRaw(rest)
      reader.position = end
    }
  }

  #emptied(batch: Uint8Array): Uint8Array {
    const writer = this.#writer
    writer.rewind()
    writer.writeRaw(batch.subarray(0, BATCH_HEADER_BYTES))
    const left = writer.written()
    const view = viewOf(left)
    setBatchAttributes(view, 0, batchAttributes(view, 0) & (LOG_APPEND_TIME | TRANSACTIONAL | CONTROL))
    setBatchBaseTimestamp(view, 0, NO_TIMESTAMP)
    setBatchRecordCount(view, 0, 0)
    return this.#sealed(left, view)
  }

  #sealed(batch: Uint8Array, view: DataView): Uint8Array {
    setBatchLength(view, 0, batch.length)
    setBatchCrc(view, 0, this.#rules.crc32c(batch, BATCH_CRC_FROM, batch.length - BATCH_CRC_FROM, 0))
    return batch
  }
}

function batchAt(bytes: Uint8Array, view: DataView, at: number): Uint8Array {
  const length = batchBytes(view, at)
  return length === bytes.length ? bytes : bytes.subarray(at, at + length)
}

/** Returns the batch at `at`, decompressed if need be. */
export function plainBatchAt(bytes: Uint8Array, view: DataView, at: number): Uint8Array {
  const batch = batchAt(bytes, view, at)
  return batchCompression(view, at) === 0 ? batch : decompressedBatch(batch, LIMITS.decompressedBatchBytesMax)
}

/** The size of `value` as `writeVarlong` encodes it: seven bits a byte, the sign included. */
function varlongBytes(value: number): number {
  let bytes = 1
  for (let rest = value < 0 ? -value - 1 : value, limit = 2 ** 6; rest >= limit; limit *= 2 ** 7) bytes++
  return bytes
}
