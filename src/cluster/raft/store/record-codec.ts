// Encodes and decodes the batches of the metadata log. An encoder reuses its buffer.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import {
  type AboutPartition,
  alikeRecord,
  isAboutPartition,
  isAlike,
  PARTITION_ID_AT,
} from '../../../base/wire/alike-records.ts'
import { readLeaderChangeMessage } from '../../../base/wire/generated/raft-records.ts'
import { type AnyMetadataRecord, readMetadataRecord, writeMetadataRecord } from '../../../base/wire/metadata-record.ts'
import { decodeBudgetFor, Reader } from '../../../base/wire/reader.ts'
import {
  batchBaseOffset,
  batchBytes,
  batchIsControl,
  batchLastOffset,
  batchLeaderEpoch,
  ControlType,
} from '../../../base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../base/wire/record-batch-builder.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'
import { Writer } from '../../../base/wire/writer.ts'
import type { MetadataBatch } from '../../metadata/image.ts'
import { isSameChange, isSamePartition } from '../../metadata/topics.ts'
import type { VoterSet } from '../machine/log-outline.ts'
import type { Voter } from '../machine/replicas.ts'
import { readVoters } from './control-batches.ts'
import { describeOversized } from './oversized-records.ts'

/**
 * Replicas are placed round-robin, so a topic's records repeat with a period. Three brokers have six orders, so it is
 * six at most there. With many brokers records hardly repeat, and each is compared with this many in vain.
 */
const RECENT_MAX = 6

interface EncodedRecord {
  readonly record: AboutPartition
  readonly writer: Writer
  readonly value: Uint8Array
}

/** A partition record of the batch that is being decoded, and the place of its bytes. */
interface DecodedRecord {
  readonly record: AboutPartition
  readonly at: number
  readonly length: number
}

/** Keeps the items that were added last, in no order. */
class Recent<Item> {
  readonly items: Item[] = []
  private addedCount = 0

  /** Returns the item that makes room, if one has to. */
  add(item: Item): Item | undefined {
    const index = this.addedCount++ % RECENT_MAX
    const oldest = this.items[index]
    this.items[index] = item
    return oldest
  }
}

export class MetadataEncoder {
  private readonly builder: RecordBatchBuilder
  private writer = new Writer()
  /** The latest partition records that differ. In their bytes only the partition has to be replaced. */
  private readonly recent = new Recent<EncodedRecord>()

  constructor(crc32c: Crc32c) {
    this.builder = new RecordBatchBuilder(crc32c)
  }

  get bytes(): number {
    return this.builder.bytes
  }

  begin(baseOffset: number, leaderEpoch: number): void {
    this.builder.begin({ baseOffset, leaderEpoch })
  }

  add(record: AnyMetadataRecord, timestampMs: number): void {
    const value = isAboutPartition(record) ? this.encodePartition(record) : this.encode(record)
    this.builder.add({ timestampMs, value })
  }

  /** The encoder owns the returned bytes, and reuses them at the next `begin`. */
  finish(): Uint8Array {
    return this.builder.finish()
  }

  private encodePartition(record: AboutPartition): Uint8Array {
    const { recent } = this
    for (const known of recent.items) {
      if (!saysTheSame(record, known.record)) continue
      known.writer.view.setInt32(known.writer.start + PARTITION_ID_AT, record.partitionId)
      return known.value
    }

    // The writer of the record that is forgotten becomes the spare one, so no record allocates a buffer.
    const { writer } = this
    const value = this.encode(record)
    this.writer = recent.add({ record, writer, value })?.writer ?? new Writer()
    return value
  }

  private encode(record: AnyMetadataRecord): Uint8Array {
    this.writer.rewind()
    writeMetadataRecord(this.writer, record)
    return this.writer.written()
  }
}

function saysTheSame(one: AboutPartition, other: AboutPartition): boolean {
  if (one.topicId !== other.topicId) return false
  if (one.type === 'PartitionRecord') return other.type === one.type && isSamePartition(one, other)
  return other.type === one.type && isSameChange(one, other)
}

export class MetadataDecoder {
  /** The ids of the quorum's voters, by the last control record that names them; null if none did. */
  voterIds: readonly number[] | null = null
  /** The voters that the decoded batches name, by rising offset. */
  voterSets: VoterSet[] = []
  private readonly cursor = new RecordCursor()
  private readonly reader = new Reader()
  /** The records of the current batch that are set aside, by their offset's delta. */
  private readonly setAside = new Map<number, string>()

  /**
   * Decodes a batch whose CRC was checked. Control records advance the offset, and may name the voters. With
   * `isFolded`, the batch gets `repeats` in place of the records that these stand for.
   */
  decode(bytes: Uint8Array, view: DataView, at: number, isFolded = false): MetadataBatch {
    const records: AnyMetadataRecord[] = []
    const repeats = isFolded ? new Map<AnyMetadataRecord, number>() : null
    this.setAside.clear()
    if (batchIsControl(view, at)) this.learn(bytes, view, at)
    else {
      this.cursor.reset(bytes, view, at, at + batchBytes(view, at))
      const recent = new Recent<DecodedRecord>()
      for (let isMore = this.cursor.next(); isMore;) isMore = this.readRun(bytes, view, records, repeats, recent)
    }
    const withOffset = ([delta, what]: [number, string]) => [batchBaseOffset(view, at) + delta, what] as const
    return {
      offset: batchLastOffset(view, at),
      epoch: batchLeaderEpoch(view, at),
      records,
      ...(repeats !== null && repeats.size > 0 && { repeats }),
      ...(this.setAside.size > 0 && { setAside: new Map(Array.from(this.setAside, withOffset)) }),
    }
  }

  /**
   * Reads the record at the cursor, and the following ones that say the same of the next partitions. Returns false at
   * the batch's end.
   */
  private readRun(
    bytes: Uint8Array,
    view: DataView,
    records: AnyMetadataRecord[],
    repeats: Map<AnyMetadataRecord, number> | null,
    recent: Recent<DecodedRecord>,
  ): boolean {
    const { cursor } = this
    const { valueOffset, valueLength } = cursor
    const first = this.readRecord(bytes, view, recent)
    records.push(first)
    if (!isAboutPartition(first)) return cursor.next()
    let count = 0
    let isMore = cursor.next()
    for (; isMore; isMore = cursor.next()) {
      if (cursor.valueLength !== valueLength || !isAlike(view, cursor.valueOffset, valueOffset, valueLength)) break
      if (view.getInt32(cursor.valueOffset + PARTITION_ID_AT) !== first.partitionId + count + 1) break
      count++
      if (repeats === null) records.push(alikeRecord(first, first.partitionId + count))
    }
    if (count > 0) repeats?.set(first, count)
    return isMore
  }

  /** Reads the record at the cursor. One that is like a recent record is copied from that, and shares its arrays. */
  private readRecord(bytes: Uint8Array, view: DataView, recent: Recent<DecodedRecord>): AnyMetadataRecord {
    const { valueOffset: at, valueLength: length } = this.cursor
    for (const known of recent.items) {
      if (known.length !== length || !isAlike(view, at, known.at, length)) continue
      return alikeRecord(known.record, view.getInt32(at + PARTITION_ID_AT))
    }
    const record = this.readOrSetAside(bytes, view)
    if (isAboutPartition(record)) recent.add({ record, at, length })
    return record
  }

  private readOrSetAside(bytes: Uint8Array, view: DataView): AnyMetadataRecord {
    try {
      return readMetadataRecord(this.value(bytes, view))
    } catch (error) {
      const what = describeOversized(error, this.value(bytes, view))
      if (what === null) throw error
      this.setAside.set(this.cursor.offsetDelta, what)
      return { type: 'NoOpRecord' }
    }
  }

  /** Returns the voter set that this batch names, or null. */
  votersIn(bytes: Uint8Array, view: DataView, at: number): readonly Voter[] | null {
    if (!batchIsControl(view, at)) return null
    let voters: readonly Voter[] | null = null
    this.cursor.reset(bytes, view, at, at + batchBytes(view, at))
    while (this.cursor.next()) {
      if (this.cursor.controlType === ControlType.KRaftVoters) voters = readVoters(this.value(bytes, view))
    }
    return voters
  }

  isSnapshotFooter(bytes: Uint8Array, view: DataView, at: number): boolean {
    if (!batchIsControl(view, at)) return false
    this.cursor.reset(bytes, view, at, at + batchBytes(view, at))
    return this.cursor.next() && this.cursor.controlType === ControlType.SnapshotFooter
  }

  private learn(bytes: Uint8Array, view: DataView, at: number): void {
    const voters = this.votersIn(bytes, view, at)
    if (voters !== null) {
      this.voterSets.push({ offset: batchBaseOffset(view, at), voters })
      this.voterIds = voters.map(({ id }) => id)
      return
    }
    this.cursor.reset(bytes, view, at, at + batchBytes(view, at))
    if (!this.cursor.next() || this.cursor.controlType !== ControlType.LeaderChange) return
    const reader = this.value(bytes, view)
    const version = reader.view.getInt16(reader.position)
    this.voterIds = readLeaderChangeMessage(reader, version).voters.map(({ voterId }) => voterId)
  }

  /** Returns a reader for the value of the record at the cursor. */
  private value(bytes: Uint8Array, view: DataView): Reader {
    const { valueOffset, valueLength } = this.cursor
    const end = valueOffset + Math.max(0, valueLength)
    this.reader.reset(bytes, view, valueOffset, end, decodeBudgetFor(end - valueOffset))
    return this.reader
  }
}
