// Stores and loads the index files of segments. They can be rebuilt from the log, so they are fsynced only once the
// segment is sealed. That is for Apache Kafka, which would take a time index that ends in zeros for one from 1970.
//
// A loaded index is trusted only if it ascends, stays inside the log, and its last entry agrees with the batch that it
// points to. Otherwise it is rebuilt from the batch headers, so a power cut may leave any part of it. But stale entries
// that were once valid pass this check. So their removal is made durable before others replace them.
import { type Disk, DiskError, type DiskFile } from '../../../base/lib/env.ts'
import { fromWords } from '../../../base/lib/int64.ts'
import type { Readable } from '../../../base/lib/read-around.ts'
import { BATCH_HEADER_BYTES } from '../../../base/wire/record-batch.ts'
import { storeAborted } from './aborted-index.ts'
import { indexTurns } from './index-turns.ts'
import { OffsetIndex } from './offset-index.ts'
import { Segment } from './segment.ts'
import { changeSpareFile, readSpareBytes } from './spare-file.ts'
import { TimeIndex } from './time-index.ts'

const NOTHING = new Uint8Array(0)
const ENTRY_BYTES = { index: 8, timeindex: 12 }

type IndexKind = keyof typeof ENTRY_BYTES

/**
 * Appends the missing entries of drained batches to the files. Recovery would have to remove entries of later batches
 * again. A segment always has both files, even empty ones, as Kafka's tools expect.
 */
export async function storeIndexes(disk: Disk, segment: Segment): Promise<void> {
  await indexTurns.run(segment, () => appendEntries(disk, segment))
  await storeAborted(disk, segment)
}

async function appendEntries(disk: Disk, segment: Segment): Promise<void> {
  if (segment.isGone || segment.isReadOnly) return
  const { offsetIndex: offsets, timeIndex: times, storedOffsetEntries, storedTimeEntries, hasIndexFiles } = segment
  if (offsets !== null && times !== null) {
    const offsetsEnd = offsets.countBefore(segment.drainedBytes)
    let timesEnd = times.count
    if (segment.drainedBytes < segment.appendedBytes) {
      const lastOffset = offsetsEnd > 0 ? offsets.offsetAt(offsetsEnd - 1) : -1
      while (timesEnd > 0 && times.offsetAt(timesEnd - 1) > lastOffset) timesEnd--
    }
    segment.storedOffsetEntries = Math.max(storedOffsetEntries, offsetsEnd)
    segment.storedTimeEntries = Math.max(storedTimeEntries, timesEnd)
  }
  segment.hasIndexFiles = true
  const isFinal = segment.isSealed && segment.drainedBytes === segment.appendedBytes
  const appendTo = (kind: IndexKind, index: OffsetIndex | TimeIndex | null, from: number, to: number) => {
    const bytes = index?.encode(from, to) ?? NOTHING
    const append = async (file: DiskFile) => {
      await file.write(bytes, from * ENTRY_BYTES[kind])
      if (isFinal) await file.sync()
    }
    const content = () => index?.encode(0, Math.min(to, index.count)) ?? NOTHING
    const isDue = !hasIndexFiles || isFinal || bytes.length > 0
    return async () => (isDue ? changeSpareFile(disk, segment.indexPath(kind), append, content) : undefined)
  }
  // Both are encoded before the first wait, during which the segment may change.
  const appends = [
    appendTo('index', offsets, storedOffsetEntries, segment.storedOffsetEntries),
    appendTo('timeindex', times, storedTimeEntries, segment.storedTimeEntries),
  ]
  for (const append of appends) await append()
}

export interface Indexes {
  readonly offsets: OffsetIndex
  readonly times: TimeIndex
}

/** Loaded indexes, and whether each equals its file. */
export interface FoundIndexes extends Indexes {
  readonly areOffsetsStored: boolean
  readonly areTimesStored: boolean
}

/**
 * Loads both indexes of a segment, or rebuilds them from the batch headers of the drained part, which the caller knows
 * to be intact. Entries from `endOffset` on, where the drained part ends, belong to batches that a crash lost; null
 * means that there never were any. Resolves when the segment has its indexes and its largest timestamp, and the files
 * agree.
 */
export function loadIndexes(
  disk: Disk,
  segment: Segment,
  file: Readable,
  intervalBytes: number,
  endOffset: number | null = null,
): Promise<Indexes> {
  return indexTurns.run(segment, () => loadInTurn(disk, segment, file, intervalBytes, endOffset))
}

/**
 * As `loadIndexes`, for `rest`, which a truncation at `endOffset` will leave of `whole`. The files belong to `whole`
 * until then, so they stay as they are. `storeTruncatedIndexes` follows.
 */
export function loadTruncatedIndexes(
  disk: Disk,
  whole: Segment,
  rest: Segment,
  file: Readable,
  intervalBytes: number,
  endOffset: number,
): Promise<FoundIndexes> {
  return indexTurns.run(whole, () => findIndexes(disk, rest, file, intervalBytes, endOffset))
}

/**
 * Stores the indexes of `rest`, durably, after it has replaced the truncated segment and before anything is appended.
 */
export function storeTruncatedIndexes(disk: Disk, rest: Segment, found: FoundIndexes): Promise<void> {
  return indexTurns.run(rest, async () => {
    if (!rest.isGone) await rewriteIndexes(disk, rest, found)
  })
}

async function loadInTurn(
  disk: Disk,
  segment: Segment,
  file: Readable,
  intervalBytes: number,
  endOffset: number | null,
): Promise<Indexes> {
  if (segment.isGone) return rebuildIndexes(segment, file, intervalBytes)
  const found = await findIndexes(disk, segment, file, intervalBytes, endOffset)
  if (segment.isHandedOver) return found
  await rewriteIndexes(disk, segment, found).catch((error) => {
    // Nothing is appended to such a segment, so a reader needs its indexes in memory only.
    if (!segment.isReadOnly || !(error instanceof DiskError) || error.operation.endsWith('sync')) throw error
  })
  return found
}

/** Gives the segment its indexes, and changes no file. */
async function findIndexes(
  disk: Disk,
  segment: Segment,
  file: Readable,
  intervalBytes: number,
  endOffset: number | null,
): Promise<FoundIndexes> {
  const offsetBytes = await readSpareBytes(disk, segment.indexPath('index'))
  const timeBytes = await readSpareBytes(disk, segment.indexPath('timeindex'))
  const offsets = OffsetIndex.decode(offsetBytes ?? NOTHING)
  const times = TimeIndex.decode(timeBytes ?? NOTHING)
  offsets.truncateTo(segment.drainedBytes)
  if (endOffset !== null) times.truncateTo(endOffset - segment.baseOffset)
  const isSane =
    offsets.count > 0 && offsets.isSane(segment.drainedBytes) && (await isLastRight(segment, file, offsets))
  const isRight = isSane && (await completeTimestamps(segment, file, offsets, times))
  const found = isRight ? give(segment, { offsets, times }) : await rebuildIndexes(segment, file, intervalBytes)
  segment.storedOffsetEntries = found.offsets.count
  segment.storedTimeEntries = found.times.count
  const areOffsetsStored = isSame(offsetBytes, found.offsets.encode(0))
  return { ...found, areOffsetsStored, areTimesStored: isSame(timeBytes, found.times.encode(0)) }
}

function give(segment: Segment, indexes: Indexes): Indexes {
  segment.offsetIndex = indexes.offsets
  segment.timeIndex = indexes.times
  return indexes
}

/**
 * Loads a segment's largest timestamp. Retention needs it for every log's oldest segment, so the indexes do not stay in
 * memory.
 */
export async function loadLargestTimestamp(
  disk: Disk,
  segment: Segment,
  file: Readable,
  intervalBytes: number,
): Promise<void> {
  const copy = new Segment(segment.identity, segment.baseOffset, segment.drainedBytes)
  await indexTurns.run(segment, () => {
    copy.isGone = segment.isGone
    copy.isReadOnly = segment.isReadOnly
    copy.isHandedOver = segment.isHandedOver
    return loadInTurn(disk, copy, file, intervalBytes, null)
  })
  takeTimestamps(segment, copy)
}

async function isLastRight(segment: Segment, file: Readable, offsets: OffsetIndex): Promise<boolean> {
  const last = offsets.count - 1
  const headers = batchHeaders(file, offsets.positionAt(last), segment.drainedBytes, BATCH_HEADER_BYTES)
  const { value: header } = await headers.next()
  return header !== undefined && header.lastOffset - segment.baseOffset === offsets.offsetAt(last)
}

/** Loads the first batch's timestamp if the segment does not know it yet. It stays unknown if the batch has none. */
export async function loadFirstTimestamp(segment: Segment, file: Readable): Promise<void> {
  if (segment.firstTimestamp >= 0) return
  for await (const { maxTimestamp } of batchHeaders(file, 0, segment.drainedBytes, BATCH_HEADER_BYTES)) {
    segment.firstTimestamp = maxTimestamp
    return
  }
}

/**
 * Sets the segment's largest timestamp, if unknown, from the last time index entry and the batches since. Returns false
 * if the log contradicts that entry.
 */
async function completeTimestamps(
  segment: Segment,
  file: Readable,
  offsets: OffsetIndex,
  times: TimeIndex,
): Promise<boolean> {
  const isKnown = segment.largestTimestamp >= 0
  if (isKnown && times.count === 0) return true
  const walked = new Segment(segment.identity, segment.baseOffset, 0)
  const indexedOffset = times.lastOffset()
  let isIndexRight = times.count === 0
  const start = offsets.floorPosition(indexedOffset)
  for await (const { maxTimestamp, lastOffset } of batchHeaders(file, start, segment.drainedBytes)) {
    const relativeOffset = lastOffset - segment.baseOffset
    if (relativeOffset < indexedOffset) continue
    if (!isIndexRight && maxTimestamp !== times.lastTimestamp()) return false
    isIndexRight = true
    if (isKnown) return true
    walked.countTimestamp(maxTimestamp, relativeOffset)
  }
  if (isIndexRight) takeTimestamps(segment, walked)
  return isIndexRight
}

/** Rebuilds the indexes from the batch headers of the drained part, unless it is too short for an entry. */
async function rebuildIndexes(segment: Segment, file: Readable, intervalBytes: number): Promise<Indexes> {
  if (segment.drainedBytes <= intervalBytes && segment.largestTimestamp >= 0) {
    segment.bytesSinceIndexEntry = segment.drainedBytes
    return give(segment, { offsets: new OffsetIndex(), times: new TimeIndex() })
  }
  const walked = new Segment(segment.identity, segment.baseOffset, 0)
  for await (const header of batchHeaders(file, 0, segment.drainedBytes)) {
    walked.append(header.lastOffset, header, intervalBytes)
  }
  segment.bytesSinceIndexEntry = walked.bytesSinceIndexEntry
  takeTimestamps(segment, walked)
  return give(segment, { offsets: walked.offsetIndex!, times: walked.timeIndex! })
}

/**
 * Sets the final value in one step: a largest timestamp that is still too small would make the segment look old to
 * retention.
 */
function takeTimestamps(segment: Segment, { largestTimestamp, largestTimestampOffset }: Segment): void {
  segment.largestTimestamp = largestTimestamp
  segment.largestTimestampOffset = largestTimestampOffset
  segment.isDatedByHeaders = true
}

/** Rewrites the files that differ from the loaded indexes. */
async function rewriteIndexes(disk: Disk, segment: Segment, found: FoundIndexes): Promise<void> {
  if (!found.areOffsetsStored) await replaceBytes(disk, segment.indexPath('index'), found.offsets.encode(0))
  if (!found.areTimesStored) await replaceBytes(disk, segment.indexPath('timeindex'), found.times.encode(0))
}

function isSame(one: Uint8Array | null, other: Uint8Array): boolean {
  return one !== null && Buffer.compare(one, other) === 0
}

export interface BatchHeader {
  position: number
  length: number
  baseOffset: number
  lastOffset: number
  leaderEpoch: number
  maxTimestamp: number
  attributes: number
  producerId: number
}

const LENGTH_OVERHEAD = 12
const READ_BYTES = 64 << 10

/**
 * Yields the batch headers of a segment file from `start`, where a batch begins, to `end`. It stops at the first
 * invalid length, so the caller compares the last position with `end`. `readBytes` is the size of a read: small for one
 * or two headers, larger for a scan.
 */
export async function* batchHeaders(
  file: Readable,
  start: number,
  end: number,
  readBytes = READ_BYTES,
): AsyncGenerator<BatchHeader> {
  const buffer = new Uint8Array(readBytes)
  const view = new DataView(buffer.buffer)
  let position = start
  while (position + BATCH_HEADER_BYTES <= end) {
    const read = await file.read(buffer.subarray(0, Math.min(readBytes, end - position)), position)
    let at = 0
    while (at + BATCH_HEADER_BYTES <= read) {
      const length = view.getInt32(at + 8) + LENGTH_OVERHEAD
      if (length < BATCH_HEADER_BYTES || position + at + length > end) return
      const baseOffset = fromWords(view.getInt32(at + 4), view.getInt32(at))
      yield {
        position: position + at,
        length,
        baseOffset,
        lastOffset: baseOffset + view.getInt32(at + 23),
        leaderEpoch: view.getInt32(at + 12),
        maxTimestamp: fromWords(view.getInt32(at + 39), view.getInt32(at + 35)),
        attributes: view.getInt16(at + 21),
        producerId: fromWords(view.getInt32(at + 47), view.getInt32(at + 43)),
      }
      at += length
    }
    if (at === 0) return
    position += at
  }
}

/** Replaces the file's content durably, so that no old entry comes back. */
function replaceBytes(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const overwrite = async (file: DiskFile) => {
    await file.truncate(0)
    await file.write(bytes, 0)
    await file.sync()
  }
  return changeSpareFile(disk, path, overwrite, () => bytes)
}
