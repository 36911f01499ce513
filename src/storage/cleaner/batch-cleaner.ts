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
import type { TombstoneHold } from '../log/retention-hold.ts'
import type { OffsetMap } from './offset-map.ts'
import type { AbortedTransactions } from './transactions.ts'

/** The last record of an active producer. */
export interface ProducerLastRecord {
  readonly producerId: number
  readonly epoch: number
  /** The offset of its last record; -1 if a marker with a new epoch has come since. */
  readonly lastOffset: number
}

export interface CleaningRules {
  readonly map: Pick<OffsetMap, 'get'>
  /** The offset map covers the log up to this offset. */
  readonly mappedEndOffset: number
  /** The end of the cleanable range. */
  readonly endOffset: number
  readonly producers: ReadonlyMap<number, ProducerLastRecord>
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
    const view = viewOf(batch)
    const isControl = batchIsControl(view, 0)
    const isDiscardable = isControl ? this.#isSpentMarker(batch, view) : this.#isAborted(view)
    const horizonMs = (batchAttributes(view, 0) & DELETE_HORIZON) === 0 ? null : batchBaseTimestamp(view, 0)
    const { hold, keepsTombstones, timeMs, deleteRetentionMs } = this.#rules
    const mayExpire = deleteRetentionMs !== null
    const isExpired = mayExpire && !keepsTombstones && horizonMs !== null && horizonMs <= timeMs
    if (isDiscardable && (!isControl || (isExpired && !hold.keeps(batchLastOffset(view, 0), batch.length)))) {
      return this.#mustRetain(view) ? this.#emptied(batch) : null
    }
    const codec = batchCompression(view, 0)
    const decompressed = codec === 0 ? batch : decompressedBatch(batch, LIMITS.decompressedBatchBytesMax)
    const decompressedView = codec === 0 ? view : viewOf(decompressed)
    this.#selectRecords(decompressed, decompressedView, isControl, isExpired)
    if (this.#recordCount === 0) return this.#mustRetain(view) ? this.#emptied(batch) : null
    const getsHorizon = mayExpire && horizonMs === null && (this.#hasTombstone || (isControl && isDiscardable))
    if (this.#recordCount === batchRecordCount(view, 0) && !getsHorizon) return batch
    const left = this.#copy(decompressed, decompressedView, getsHorizon)
    return codec === 0 ? left : compressedBatch(left, codec, this.#rules.crc32c)
  }

  /** Whether the control batch is empty, or is the marker of a transaction that has no batch left. */
  #isSpentMarker(batch: Uint8Array, view: DataView): boolean {
    this.#cursor.reset(batch, view, 0, batch.length)
    if (!this.#cursor.next()) return true
    const { controlType } = this.#cursor
    if (controlType !== ControlType.Abort && controlType !== ControlType.Commit) return false
    return !this.#inTransaction.delete(batchProducerId(view, 0))
  }

  #isAborted(view: DataView): boolean {
    if (!batchIsTransactional(view, 0)) return false
    const producerId = batchProducerId(view, 0)
    this.#inTransaction.add(producerId)
    return this.#rules.aborted.has(producerId, batchBaseOffset(view, 0))
  }

  #mustRetain(view: DataView): boolean {
    const lastOffset = batchLastOffset(view, 0)
    if (lastOffset + 1 === this.#rules.endOffset) return true
    const last = this.#rules.producers.get(batchProducerId(view, 0))
    if (last === undefined) return false
    if (last.lastOffset >= 0) return last.lastOffset === lastOffset
    return batchIsControl(view, 0) && batchProducerEpoch(view, 0) === last.epoch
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

  /** Returns an uncompressed batch with the retained records only. */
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
    const isAppendTime = (batchAttributes(view, 0) & LOG_APPEND_TIME) !== 0
    if (!isAppendTime && this.#maxTimestamp < batchMaxTimestamp(view, 0)) {
      setBatchMaxTimestamp(leftView, 0, this.#maxTimestamp)
    }
    setBatchRecordCount(leftView, 0, this.#recordCount)
    return this.#sealed(left, leftView)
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

/** The size of `value` as `writeVarlong` encodes it: seven bits a byte, the sign included. */
function varlongBytes(value: number): number {
  let bytes = 1
  for (let rest = value < 0 ? -value - 1 : value, limit = 2 ** 6; rest >= limit; limit *= 2 ** 7) bytes++
  return bytes
}
