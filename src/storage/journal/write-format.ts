// The format of a journal write: a header, a table of entries, then the batches, padded to 4 KiB. Where the disk has
// a larger unit, the write is padded to that, and the padding counts among its bytes.
//
//   header   64 bytes, little-endian          entry   48 bytes, little-endian
//     0  u32  magic "MJG1"                      0  16 bytes  topic id
//     4  u32  CRC-32C of header and table,     16  i32  partition
//             taken with this word zero        20  u32  kind
//     8  u64  sequence                         24  u64  base offset
//    16  u64  last fsynced sequence            32  u32  length
//    24  u32  run epoch                        36  u32  offsets that the batch uses
//    28  u32  shard                            40  i32  leader epoch
//    32  u32  entries                          44  u32  the batch's own CRC
//    36  u32  total bytes, unpadded
//    40  u64  generation of the last durable checkpoint; 0 in writes of older releases
//
// Some entries have no batch: a reference, a truncation and the like. The base offset is their argument. Their
// other fields are 0, except for the epoch of ENTRY_LEADER_EPOCH.
//
// ENTRY_APPEND_SPARSE is a batch that a follower fetched from the leader of a compacted topic. Its entry has no offset
// count, which the batch has anyway, but the gap: the number of offsets missing between the previous batch and this
// one. The low 32 bits are at 36, and the rest is in the upper 24 bits of the kind. Releases that do not know this
// kind, or a later one, fail to start with such a journal, and change nothing.
//
// The write's CRC covers header and table, and each batch's CRC covers its body. Together they cover every byte that
// matters, and no payload is read twice. A write is intact only if every batch in it matches its entry.
import type { Crc32c } from '../../base/lib/crc32c.ts'
import { fromWords, highWord, lowWord } from '../../base/lib/int64.ts'
import type { Batch } from '../log/batch.ts'
import { ENTRY_APPEND_SPARSE } from '../log/entry-kinds.ts'

export const WRITE_MAGIC = 0x31474a4d
export const WRITE_HEADER_BYTES = 64
export const JOURNAL_ENTRY_BYTES = 48
export const WRITE_ALIGNMENT = 4096
/** The largest unit of a disk that writes are padded to: see `Native.directUnitOf`. */
export const UNIT_BYTES_MAX = 65_536
/** The lower bits of the kind word; in a sparse entry the upper ones are the high part of its gap. */
const KIND_BITS = 8
const KIND_MASK = 0xff

export interface WriteHeader {
  sequence: number
  syncedBefore: number
  runEpoch: number
  shard: number
  entries: number
  byteLength: number
  checkpointGeneration: number
}

export function paddedLength(byteLength: number): number {
  return Math.ceil(byteLength / WRITE_ALIGNMENT) * WRITE_ALIGNMENT
}

/** `words` views the same memory as `bytes`. The table of entries at `start + 64` must already be filled. */
export function encodeWriteHeader(
  bytes: Uint8Array,
  words: Int32Array,
  start: number,
  header: WriteHeader,
  checksum: Crc32c,
): void {
  const at = start >> 2
  words[at] = WRITE_MAGIC
  words[at + 1] = 0
  words[at + 2] = lowWord(header.sequence)
  words[at + 3] = highWord(header.sequence)
  words[at + 4] = lowWord(header.syncedBefore)
  words[at + 5] = highWord(header.syncedBefore)
  words[at + 6] = header.runEpoch
  words[at + 7] = header.shard
  words[at + 8] = header.entries
  words[at + 9] = header.byteLength
  words[at + 10] = lowWord(header.checkpointGeneration)
  words[at + 11] = highWord(header.checkpointGeneration)
  for (let i = 12; i < 16; i++) words[at + i] = 0
  words[at + 1] = checksum(bytes, start, WRITE_HEADER_BYTES + header.entries * JOURNAL_ENTRY_BYTES, 0) | 0
}

export function encodeEntry(words: Int32Array, start: number, batch: Batch): void {
  const at = start >> 2
  const log = batch.log
  words[at] = log.topicIdWords[0]!
  words[at + 1] = log.topicIdWords[1]!
  words[at + 2] = log.topicIdWords[2]!
  words[at + 3] = log.topicIdWords[3]!
  words[at + 4] = log.identity.partition
  words[at + 5] = batch.kind
  words[at + 6] = lowWord(batch.baseOffset)
  words[at + 7] = highWord(batch.baseOffset)
  words[at + 8] = batch.length
  words[at + 9] = batch.nextOffset - batch.baseOffset
  words[at + 10] = batch.leaderEpoch
  words[at + 11] = batch.crc
  if (batch.kind !== ENTRY_APPEND_SPARSE) return
  words[at + 5] = ENTRY_APPEND_SPARSE | (highWord(batch.gap) << KIND_BITS)
  words[at + 9] = lowWord(batch.gap)
}

/** Returns the header at `start`, or null if no journal write can begin there. Checks no CRC: see `isTableIntact`. */
export function decodeWriteHeader(words: Int32Array, start: number, end: number): WriteHeader | null {
  if (start + WRITE_HEADER_BYTES > end) return null
  const at = start >> 2
  if (words[at] !== WRITE_MAGIC) return null
  const entries = words[at + 8]!
  const byteLength = words[at + 9]!
  const tableBytes = WRITE_HEADER_BYTES + entries * JOURNAL_ENTRY_BYTES
  if (entries < 1 || byteLength < tableBytes || start + byteLength > end) return null
  return {
    sequence: fromWords(words[at + 2]!, words[at + 3]!),
    syncedBefore: fromWords(words[at + 4]!, words[at + 5]!),
    runEpoch: words[at + 6]!,
    shard: words[at + 7]!,
    entries,
    byteLength,
    checkpointGeneration: fromWords(words[at + 10]!, words[at + 11]!),
  }
}

export function isTableIntact(
  bytes: Uint8Array,
  words: Int32Array,
  start: number,
  header: WriteHeader,
  checksum: Crc32c,
): boolean {
  const at = start >> 2
  const expected = words[at + 1]!
  words[at + 1] = 0
  const actual = checksum(bytes, start, WRITE_HEADER_BYTES + header.entries * JOURNAL_ENTRY_BYTES, 0) | 0
  words[at + 1] = expected
  return actual === expected
}

export interface JournalEntry {
  topicIdWords: Int32Array
  partition: number
  kind: number
  baseOffset: number
  length: number
  /** The number of offsets that the batch uses; 0 in a sparse entry. */
  offsetCount: number
  /** How many offsets are missing before the batch. */
  gap: number
  leaderEpoch: number
  crc: number
}

/** Returns an entry for `decodeEntry` to reuse. */
export function newEntry(): JournalEntry {
  return {
    topicIdWords: new Int32Array(4),
    partition: 0,
    kind: 0,
    baseOffset: 0,
    length: 0,
    offsetCount: 0,
    gap: 0,
    leaderEpoch: 0,
    crc: 0,
  }
}

export function decodeEntry(words: Int32Array, start: number, into = newEntry()): JournalEntry {
  const at = start >> 2
  for (let i = 0; i < 4; i++) into.topicIdWords[i] = words[at + i]!
  into.partition = words[at + 4]!
  into.kind = words[at + 5]!
  into.baseOffset = fromWords(words[at + 6]!, words[at + 7]!)
  into.length = words[at + 8]!
  into.offsetCount = words[at + 9]!
  into.gap = 0
  into.leaderEpoch = words[at + 10]!
  into.crc = words[at + 11]!
  if ((into.kind & KIND_MASK) !== ENTRY_APPEND_SPARSE) return into
  into.gap = fromWords(words[at + 9]!, into.kind >>> KIND_BITS)
  into.kind = ENTRY_APPEND_SPARSE
  into.offsetCount = 0
  return into
}
