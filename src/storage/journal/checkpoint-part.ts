// The checkpoint format: a base with a row for every partition, then deltas with the rows that changed.
// Each of these parts is a header and a body. The body has the rows, then the keys of removed partitions.
//
//   header   72 bytes, little-endian                 row   92 bytes and what follows, little-endian
//     0  u32  magic "MCKP"                             0  16 bytes  topic id
//     4  u32  CRC-32C of the header,                  16  i32  partition
//             taken with this word zero               20  u32  bytes in all
//     8  u32  version                                 24  i64  log start
//    12  u32  kind: 1 base, 2 delta                   32  i64  drained offset
//    16  u64  generation                              40  i64  high watermark
//    24  u64  replay from this sequence on            48  i64  active segment: base offset
//    32  u64  bytes of the body                       56  i32    bytes
//    40  u32  CRC-32C of the body                     60  i32    relative offset of the largest timestamp
//    44  u32  run epoch                               64  i64    first timestamp
//    48  u32  shard                                   72  i64    largest timestamp
//    52  u32  shards: see shard-count.ts              80  u32  leader epochs:  i32 epoch, i64 start offset
//    56  u32  rows                                    84  u32  entries of producers: see
//    60  u32  removed partitions: topic id,                    storage/log/producers/stored-producers.ts
//             i32 partition
//    64  u64  first sequence not yet fsynced          88  u32  flags
//
//   flags    1  recovery scans the segments from the drained offset on
//            2  the row ends with batches: u32 length, then the batches
//            4  the row has transaction state, before any batches
//            8  offsets may be missing between batches
//           16  the log has no transactions unless flag 4 is set; without 16 its writer did not track them
//           32  records before the log start may be in the tier
//           64  the transaction state must be rebuilt from the segments
//          128  the row has damage, after any transaction state: see checkpoint-damage.ts
//          256  compaction may have removed offsets
//          The upper 16 bits count the log's moves between shards in this run.
//
// A part has version 1, version 2 if one of its rows has flag 8, version 3 with flag 32, or version 4 with flag 128. A
// release that does not know these flags would take a gap for the log end, evicted records for deleted ones, or a
// damaged log for a whole one. So the version makes it reject the checkpoint.
//
// The list of leader epochs begins with the sealed segments: the complement of a segment's size stands in place of the
// epoch, and its base offset in place of the start offset. Releases before format 5 skip such negative epochs, so a
// downgrade stays possible. Before them come the fingerprints, with -1 as the epoch and a negative offset: -1 for an
// unknown one, and else -2 minus the unsigned CRC. Release 0.4.0 takes those for empty segments, and ignores them.
//
//   transactions: u32 producers, u32 segments that have a .txnindex, the producers as `StoredTransactions`, and for
//   each segment i64 base offset
//
// The row of an idle partition takes 104 bytes. The reader trusts nothing: an incomplete part counts as absent, and a
// complete part that cannot be decoded is an error.
import type { Crc32c } from '../../base/lib/crc32c.ts'
import { getInt64Little, setInt64Little } from '../../base/lib/int64.ts'
import { uuidFromBytes, uuidToWords, ZERO_UUID } from '../../base/model/uuid.ts'
import { storedProducersAt } from '../log/producers/stored-producers.ts'
import { STORED_TRANSACTION_BYTES } from '../log/producers/transactions.ts'
import { damageBytes, decodeDamage, encodeDamage } from './checkpoint-damage.ts'
import type { PartitionCheckpoint } from './checkpoint-row.ts'

export const PART_HEADER_BYTES = 72
export const PART_BASE = 1
export const PART_DELTA = 2
export const PART_VERSION = 1

const MAGIC = 0x504b434d
const VERSION_SPARSE = 2
const VERSION_TIERED = 3
const VERSION_DAMAGED = 4
const ROW_BYTES = 92
const FLAG_WALKED = 1
const FLAG_KEPT = 2
const FLAG_TRANSACTIONS = 4
const FLAG_SPARSE = 8
const FLAG_FOLLOWS_TRANSACTIONS = 16
const FLAG_TIERED = 32
const FLAG_STALE_TRANSACTIONS = 64
const FLAG_DAMAGE = 128
const FLAG_COMPACTED = 256
const MOVE_COUNT_SHIFT = 16
const KEPT_LENGTH_BYTES = 4
/** The offset of the batches in a row that has nothing else. */
const BARE_BYTES = ROW_BYTES + KEPT_LENGTH_BYTES
const EPOCH_BYTES = 12
const TRANSACTIONS_BYTES = 8
const ABORTED_SEGMENT_BYTES = 8
export const REMOVED_BYTES = 20

export interface PartHeader {
  kind: number
  version: number
  generation: number
  replayFromSequence: number
  unsyncedSequence: number
  bodyBytes: number
  bodyChecksum: number
  runEpoch: number
  shard: number
  shards: number
  rows: number
  removed: number
}

export type PartitionKey = Pick<PartitionCheckpoint, 'topicId' | 'partition'>

export function encodePartHeader(header: PartHeader, checksum: Crc32c): Uint8Array {
  const bytes = new Uint8Array(PART_HEADER_BYTES)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, MAGIC, true)
  view.setUint32(8, header.version, true)
  view.setUint32(12, header.kind, true)
  setInt64Little(view, 16, header.generation)
  setInt64Little(view, 24, header.replayFromSequence)
  setInt64Little(view, 32, header.bodyBytes)
  view.setUint32(40, header.bodyChecksum, true)
  view.setUint32(44, header.runEpoch, true)
  view.setUint32(48, header.shard, true)
  view.setUint32(52, header.shards, true)
  view.setUint32(56, header.rows, true)
  view.setUint32(60, header.removed, true)
  setInt64Little(view, 64, header.unsyncedSequence)
  view.setUint32(4, checksum(bytes, 0, PART_HEADER_BYTES, 0), true)
  return bytes
}

/** Returns null if no part begins here. Throws if the part has an unknown version. */
export function decodePartHeader(bytes: Uint8Array, path: string, checksum: Crc32c): PartHeader | null {
  if (bytes.length < PART_HEADER_BYTES) return null
  const copy = bytes.slice(0, PART_HEADER_BYTES)
  const view = new DataView(copy.buffer)
  const expected = view.getUint32(4, true)
  view.setUint32(4, 0, true)
  if (view.getUint32(0, true) !== MAGIC || checksum(copy, 0, PART_HEADER_BYTES, 0) !== expected) return null
  const version = view.getUint32(8, true)
  if (version < PART_VERSION || version > VERSION_DAMAGED) {
    throw new Error(`${path}: unsupported checkpoint version ${version}; the latest known is ${VERSION_DAMAGED}`)
  }
  return {
    version,
    kind: view.getUint32(12, true),
    generation: getInt64Little(view, 16),
    replayFromSequence: getInt64Little(view, 24),
    bodyBytes: getInt64Little(view, 32),
    bodyChecksum: view.getUint32(40, true),
    runEpoch: view.getUint32(44, true),
    shard: view.getUint32(48, true),
    shards: view.getUint32(52, true),
    rows: view.getUint32(56, true),
    removed: view.getUint32(60, true),
    unsyncedSequence: getInt64Little(view, 64),
  }
}

export function versionFor({ damage, isTiered, isSparse }: PartitionCheckpoint): number {
  if (damage !== undefined) return VERSION_DAMAGED
  if (isTiered) return VERSION_TIERED
  return isSparse ? VERSION_SPARSE : PART_VERSION
}

export function rowBytes(row: PartitionCheckpoint): number {
  let bytes = ROW_BYTES + epochEntriesOf(row) * EPOCH_BYTES + (row.producers?.bytes.length ?? 0)
  if (row.transactions !== undefined) bytes += transactionsBytes(row.transactions)
  if (row.damage !== undefined) bytes += damageBytes(row.damage)
  if (row.kept !== undefined) bytes += KEPT_LENGTH_BYTES + row.kept.length
  return bytes
}

function epochEntriesOf({ fingerprints, sealedSegments, leaderEpochs }: PartitionCheckpoint): number {
  return (fingerprints?.length ?? 0) + (sealedSegments?.length ?? 0) + leaderEpochs.length
}

/** `view` has room for `rowBytes(row)` from `start` on. Returns where the row ends. */
export function encodeRow(view: DataView, start: number, row: PartitionCheckpoint): number {
  encodeKey(view, start, row)
  view.setUint32(start + 20, rowBytes(row), true)
  setInt64Little(view, start + 24, row.logStartOffset)
  setInt64Little(view, start + 32, row.drainedOffset)
  setInt64Little(view, start + 40, row.highWatermark)
  setInt64Little(view, start + 48, row.segmentBaseOffset)
  view.setInt32(start + 56, row.segmentBytes, true)
  view.setInt32(start + 60, row.segmentLargestTimestampOffset, true)
  setInt64Little(view, start + 64, row.segmentFirstTimestamp)
  setInt64Little(view, start + 72, row.segmentLargestTimestamp)
  view.setUint32(start + 80, epochEntriesOf(row), true)
  view.setUint32(start + 84, row.producers?.entryCount ?? 0, true)
  const transactionsFlag = row.transactions === undefined ? 0 : FLAG_TRANSACTIONS
  const followsFlag = row.followsTransactions ? FLAG_FOLLOWS_TRANSACTIONS : 0
  const contentFlags = (row.kept === undefined ? 0 : FLAG_KEPT) | transactionsFlag | followsFlag
  const flags =
    (row.isWalked ? FLAG_WALKED : 0) |
    contentFlags |
    (row.isSparse ? FLAG_SPARSE : 0) |
    (row.wasCompacted ? FLAG_COMPACTED : 0) |
    (row.isTiered ? FLAG_TIERED : 0) |
    (row.hasStaleTransactions ? FLAG_STALE_TRANSACTIONS : 0) |
    (row.damage === undefined ? 0 : FLAG_DAMAGE) |
    ((row.moveCount ?? 0) << MOVE_COUNT_SHIFT)
  view.setUint32(start + 88, flags, true)
  let at = start + ROW_BYTES
  for (const fingerprint of row.fingerprints ?? []) {
    view.setInt32(at, -1, true)
    setInt64Little(view, at + 4, fingerprint === null ? -1 : -2 - (fingerprint >>> 0))
    at += EPOCH_BYTES
  }
  for (const { baseOffset, bytes } of row.sealedSegments ?? []) {
    view.setInt32(at, ~bytes, true)
    setInt64Little(view, at + 4, baseOffset)
    at += EPOCH_BYTES
  }
  for (const [epoch, startOffset] of row.leaderEpochs) {
    view.setInt32(at, epoch, true)
    setInt64Little(view, at + 4, startOffset)
    at += EPOCH_BYTES
  }
  if (row.producers !== undefined) at = encodeBytes(view, at, row.producers.bytes)
  if (row.transactions !== undefined) at = encodeTransactions(view, at, row.transactions)
  if (row.damage !== undefined) at = encodeDamage(view, at, row.damage)
  if (row.kept === undefined) return at
  view.setUint32(at, row.kept.length, true)
  return encodeBytes(view, at + KEPT_LENGTH_BYTES, row.kept)
}

function encodeBytes(view: DataView, at: number, bytes: Uint8Array): number {
  new Uint8Array(view.buffer, view.byteOffset + at, bytes.length).set(bytes)
  return at + bytes.length
}

type RowTransactions = NonNullable<PartitionCheckpoint['transactions']>

function transactionsBytes({ producers, abortedSegments }: RowTransactions): number {
  return TRANSACTIONS_BYTES + producers.length + abortedSegments.length * ABORTED_SEGMENT_BYTES
}

function encodeTransactions(view: DataView, start: number, { producers, abortedSegments }: RowTransactions): number {
  view.setUint32(start, producers.length / STORED_TRANSACTION_BYTES, true)
  view.setUint32(start + 4, abortedSegments.length, true)
  let at = encodeBytes(view, start + TRANSACTIONS_BYTES, producers)
  for (const baseOffset of abortedSegments) {
    setInt64Little(view, at, baseOffset)
    at += ABORTED_SEGMENT_BYTES
  }
  return at
}

/** Returns null if the transaction state does not end before `end`. */
function decodeTransactions(view: DataView, start: number, end: number): RowTransactions | null {
  if (start + TRANSACTIONS_BYTES > end) return null
  const producerBytes = view.getUint32(start, true) * STORED_TRANSACTION_BYTES
  const segmentCount = view.getUint32(start + 4, true)
  let at = start + TRANSACTIONS_BYTES
  if (at + producerBytes + segmentCount * ABORTED_SEGMENT_BYTES > end) return null
  const producers = new Uint8Array(view.buffer, view.byteOffset + at, producerBytes)
  at += producerBytes
  const abortedSegments = Array.from({ length: segmentCount }, (_, i) =>
    getInt64Little(view, at + i * ABORTED_SEGMENT_BYTES),
  )
  return { producers, abortedSegments }
}

/** The last key that was encoded. Partitions of a topic are adjacent, so the next key often has the same topic. */
let lastTopicId = ZERO_UUID
let lastWords = uuidToWords(ZERO_UUID)

export function encodeKey(view: DataView, start: number, { topicId, partition }: PartitionKey): void {
  if (topicId !== lastTopicId) lastWords = uuidToWords(topicId)
  lastTopicId = topicId
  for (let i = 0; i < 4; i++) view.setInt32(start + i * 4, lastWords[i]!, true)
  view.setInt32(start + 16, partition, true)
}

export interface PartBody {
  rows: PartitionCheckpoint[]
  removed: PartitionKey[]
}

export type IsWanted = (topicId: string, partition: number) => boolean

/**
 * A sleeping log writes a row that has nothing but batches (storage/shard-storage/recovery/sleeping-logs.ts). The
 * decoder offers those batches to this function. If it takes them it returns true, and the row is not decoded.
 */
export type TakeBare = (topicId: string, partition: number, batches: Uint8Array) => boolean

/**
 * Decodes the rows of wanted partitions. `body` already matches the header's checksum. Throws if it is malformed
 * nevertheless.
 */
export function decodeBody(
  body: Uint8Array,
  { generation, ...header }: PartHeader,
  path: string,
  isWanted: IsWanted = () => true,
  takeBare: TakeBare | null = null,
): PartBody {
  const view = new DataView(body.buffer, body.byteOffset, body.length)
  const rows: PartitionCheckpoint[] = []
  let at = 0
  let topicId = ''
  for (let i = 0, last = -1; i < header.rows; i++) {
    const length = at + ROW_BYTES > body.length ? 0 : view.getUint32(at + 20, true)
    if (length < ROW_BYTES) throw new Error(`${path}: row ${i} of generation ${generation} is malformed`)
    // Partitions of a topic are adjacent.
    if (last < 0 || !isSameTopic(view, last, at)) topicId = decodeKey(view, at).topicId
    const partition = view.getInt32(at + 16, true)
    const isRead = isWanted(topicId, partition)
    const isOffered = isRead && takeBare !== null && isBare(view, at, length)
    const isTaken = isOffered && takeBare(topicId, partition, body.subarray(at + BARE_BYTES, at + length))
    if (isRead && !isTaken) {
      const row = decodeRow(view, at, topicId, partition)
      if (row === null) throw new Error(`${path}: row ${i} of generation ${generation} is malformed`)
      rows.push(row)
    }
    last = at
    at += length
  }
  if (body.length - at !== header.removed * REMOVED_BYTES) {
    throw new Error(`${path}: generation ${generation} has ${body.length - at} bytes after its rows`)
  }
  const removed: PartitionKey[] = []
  for (; at < body.length; at += REMOVED_BYTES) removed.push(decodeKey(view, at))
  return { rows, removed }
}

/** The row has batches from offset 0 on, and no leader epoch or producer. */
function isBare(view: DataView, start: number, length: number): boolean {
  if (length <= BARE_BYTES || start + length > view.byteLength) return false
  const hasLists = view.getUint32(start + 80, true) !== 0 || view.getUint32(start + 84, true) !== 0
  if (hasLists || view.getUint32(start + 88, true) !== (FLAG_KEPT | FLAG_FOLLOWS_TRANSACTIONS)) return false
  return getInt64Little(view, start + 32) === 0 && view.getUint32(start + ROW_BYTES, true) === length - BARE_BYTES
}

function decodeKey(view: DataView, at: number): PartitionKey {
  const topicId = uuidFromBytes(new Uint8Array(view.buffer, view.byteOffset + at, 16))
  return { topicId, partition: view.getInt32(at + 16, true) }
}

function isSameTopic(view: DataView, one: number, other: number): boolean {
  for (let i = 0; i < 16; i += 4) if (view.getInt32(one + i) !== view.getInt32(other + i)) return false
  return true
}

function decodeRow(view: DataView, start: number, topicId: string, partition: number): PartitionCheckpoint | null {
  const end = start + view.getUint32(start + 20, true)
  const epochs = view.getUint32(start + 80, true)
  const producerEntries = view.getUint32(start + 84, true)
  const flags = view.getUint32(start + 88, true)
  let at = start + ROW_BYTES
  if (end > view.byteLength || at + epochs * EPOCH_BYTES > end) return null
  const row: PartitionCheckpoint = {
    topicId,
    partition,
    logStartOffset: getInt64Little(view, start + 24),
    drainedOffset: getInt64Little(view, start + 32),
    highWatermark: getInt64Little(view, start + 40),
    segmentBaseOffset: getInt64Little(view, start + 48),
    segmentBytes: view.getInt32(start + 56, true),
    segmentLargestTimestampOffset: view.getInt32(start + 60, true),
    segmentFirstTimestamp: getInt64Little(view, start + 64),
    segmentLargestTimestamp: getInt64Little(view, start + 72),
    leaderEpochs: [],
  }
  if (flags >>> MOVE_COUNT_SHIFT !== 0) row.moveCount = flags >>> MOVE_COUNT_SHIFT
  if ((flags & FLAG_WALKED) !== 0) row.isWalked = true
  if ((flags & FLAG_SPARSE) !== 0) row.isSparse = true
  if ((flags & FLAG_COMPACTED) !== 0) row.wasCompacted = true
  if ((flags & FLAG_TIERED) !== 0) row.isTiered = true
  if ((flags & FLAG_STALE_TRANSACTIONS) !== 0) row.hasStaleTransactions = true
  if ((flags & FLAG_FOLLOWS_TRANSACTIONS) !== 0) row.followsTransactions = true
  for (let i = 0; i < epochs; i++) {
    const epoch = view.getInt32(at, true)
    const offset = getInt64Little(view, at + 4)
    if (epoch >= 0) row.leaderEpochs.push([epoch, offset])
    else if (offset < 0) {
      row.fingerprints ??= []
      row.fingerprints.push(offset === -1 ? null : (-2 - offset) | 0)
    } else {
      row.sealedSegments ??= []
      row.sealedSegments.push({ baseOffset: offset, bytes: ~epoch })
    }
    at += EPOCH_BYTES
  }
  if (producerEntries > 0) {
    const producers = storedProducersAt(view, at, end, producerEntries)
    if (producers === null) return null
    row.producers = producers
    at += producers.bytes.length
  }
  if ((flags & FLAG_TRANSACTIONS) !== 0) {
    const transactions = decodeTransactions(view, at, end)
    if (transactions === null) return null
    row.transactions = transactions
    at += transactionsBytes(transactions)
  }
  if ((flags & FLAG_DAMAGE) !== 0) {
    const damage = decodeDamage(view, at, end)
    if (damage === null) return null
    row.damage = damage
    at += damageBytes(damage)
  }
  if ((flags & FLAG_KEPT) !== 0) {
    const length = at + KEPT_LENGTH_BYTES > end ? -1 : view.getUint32(at, true)
    at += KEPT_LENGTH_BYTES + length
    if (at !== end) return null
    row.kept = new Uint8Array(view.buffer, view.byteOffset + end - length, length)
  }
  return at === end ? row : null
}
