// Recovers the batches that only a log's segments have, by validating them one by one.
//
// Used at startup only. A journaled log must be intact up to its last reference, and is walked up to its last intent. For a direct log, or one without a
// checkpoint row, nothing says where it ends. It is truncated at the first batch that is torn, or does not begin where the previous one
// ended. The remainder is fsynced before it is served.
import type { TopicSettings } from '../../config/topic-configs.ts'
import type { Disk, DiskFile } from '../../lib/env.ts'
import { ReadablePart } from '../../lib/readable-part.ts'
import { type EvictFile, settleFile } from '../../lib/settle-file.ts'
import { localProducersFrom } from '../../model/mirror.ts'
import type { LeaderEpochs } from '../../replication/leader-epochs.ts'
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  batchBaseOffset,
  batchBaseSequence,
  batchBytes,
  batchCrc,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchMagic,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
} from '../../wire/record-batch.ts'
import type { LogIdentity } from '../identity.ts'
import type { ProducerState } from '../producers/producer-state.ts'
import { Transactions } from '../producers/transactions.ts'
import { storeIndexes } from '../segment/index-files.ts'
import { SEGMENT_GAP_MAX, Segment, segmentPath } from '../segment/segment.ts'
import { removeSegmentFiles } from '../segment/segment-files.ts'

const READ_BYTES = 1 << 20

export interface WalkOptions {
  disk: Disk
  identity: LogIdentity
  config: TopicSettings
  /** Whether the bytes are a batch with a valid CRC. */
  isBatchIntact: (bytes: Uint8Array) => boolean
  /** The log was truncated to this batch boundary, or further, and the journal has what came after. Infinity if it was not. */
  truncationOffset: number
  /** Offsets may be missing, because another broker compacted these segments. This broker's compaction leaves walked segments alone. */
  mayHaveGaps: boolean
  /**
   * Offsets may be missing between the batches of a segment, as a leader sent them. But each segment begins where the previous one ended,
   * so a missing segment is detected. It is not set together with `mayHaveGaps`.
   */
  isSparse?: boolean
  /** Everything before this offset is known to be fsynced, so a bad batch there is corrupt, not torn, and startup fails. 0 if unknown. */
  syncedOffset: number
  /** No batch from this offset on was committed by being in the segments, whatever they have. Absent if that is unknown. */
  committedEndMax?: number
  /** The journal has every committed batch from `syncedOffset` on, so nothing is lost wherever the walk ends after that. */
  isRestJournaled?: boolean
  evictFile: EvictFile
  /** Called before bytes are truncated that may have been acknowledged. */
  onDiscarded?: (path: string, position: number, bytes: number) => void
  /** The wall-clock time, for producers whose last activity is unknown. */
  nowMs: number
}

/** The state of a log up to `endOffset`. A walk continues from there, and advances it. */
export interface Walked {
  endOffset: number
  readonly segments: Segment[]
  readonly leaderEpochs: LeaderEpochs
  readonly producers: ProducerState
  /** Null until there is a transaction. */
  transactions: Transactions | null
}

/**
 * Walks the segments that begin at `bases`, in order. The first may be partly known: it is then the last of `walked.segments`, with its
 * indexes loaded, and the walk continues after its drained part.
 */
export async function walkSegments(options: WalkOptions, walked: Walked, bases: readonly number[]): Promise<void> {
  const { disk, identity } = options
  const { segments } = walked
  const first = segments.at(-1)?.baseOffset === bases[0] ? segments.length - 1 : segments.length
  let isIntact = true
  for (const [i, base] of bases.entries()) {
    const isPartlyKnown = segments.at(-1)?.baseOffset === base
    if (isIntact && !isPartlyKnown && canBegin(options, walked, base))
      await beginSegment(disk, identity, segments, base)
    if (isIntact && segments.at(-1)?.baseOffset === base) {
      isIntact = await walkSegment(options, walked, segments.at(-1)!, endOf(options, bases[i + 1]))
      // The segment began after a gap, and has lost all its batches.
      if (options.isSparse === true && base > walked.endOffset) isIntact = false
      continue
    }
    // Segments after the first bad batch or gap are removed.
    isIntact = false
    checkEnd(options, walked, segmentPath(identity.directory, base, 'log'))
    await reportDiscarded(options, walked, segmentPath(identity.directory, base, 'log'), 0)
    await removeSegmentFiles(disk, identity.directory, base)
  }
  for (const segment of segments.slice(first)) await storeIndexes(disk, segment)
  if (bases.length === 0) return
  // After a power cut, files that were removed must not come back, and the others must be there.
  await disk.syncDirectory(identity.directory)
  for (const segment of segments.slice(first)) segment.isNameDurable = true
}

async function beginSegment(disk: Disk, identity: LogIdentity, segments: Segment[], base: number): Promise<void> {
  segments.at(-1)?.seal()
  const segment = new Segment(identity, base, 0)
  segments.push(segment)
  await disk.remove(segment.indexPath('index'))
  await disk.remove(segment.indexPath('timeindex'))
  await disk.remove(segment.indexPath('txnindex'))
  await disk.remove(segmentPath(identity.directory, base, 'checksums'))
}

/** Returns an upper bound for a segment's offsets. No CRC covers them, so in a log with gaps only this detects one that is too large. */
function endOf({ mayHaveGaps, isSparse, syncedOffset }: WalkOptions, nextBase: number | undefined): number {
  if (!mayHaveGaps) return (isSparse ? nextBase : undefined) ?? Number.POSITIVE_INFINITY
  return nextBase ?? (syncedOffset > 0 ? syncedOffset : Number.POSITIVE_INFINITY)
}

/** Throws if the walk ends before the offset that is known to be fsynced. With gaps, offsets cannot prove that nothing is missing. */
export function checkEnd({ syncedOffset, mayHaveGaps }: WalkOptions, { endOffset }: Walked, path: string): void {
  if (syncedOffset === 0 || (endOffset >= syncedOffset && !mayHaveGaps)) return
  throw new Error(`${path}: no intact batch at offset ${endOffset}, but the log was fsynced up to ${syncedOffset}`)
}

/** Whether a segment can begin at `base`. It may follow a gap only if the gap is too large for one segment. */
function canBegin(options: WalkOptions, walked: Walked, base: number): boolean {
  if (continues(options, walked, base)) return true
  return options.isSparse === true && base < limitOf(options) && base - walked.endOffset > SEGMENT_GAP_MAX
}

/** Whether a batch at `offset` can follow. */
function canFollow(options: WalkOptions, walked: Walked, offset: number): boolean {
  if (continues(options, walked, offset)) return true
  return options.isSparse === true && offset < limitOf(options) && offset > walked.endOffset
}

/** Whether `offset` continues the log. */
function continues(options: WalkOptions, { endOffset }: Walked, offset: number): boolean {
  return offset < limitOf(options) && (offset === endOffset || (options.mayHaveGaps && offset > endOffset))
}

/** The walk takes no batch from this offset on. */
function limitOf({ committedEndMax, truncationOffset }: WalkOptions): number {
  return Math.min(committedEndMax ?? truncationOffset, truncationOffset)
}

/** Reports the file's bytes from `position` on, unless they are known not to belong to the log. */
async function reportDiscarded(options: WalkOptions, walked: Walked, path: string, position: number): Promise<void> {
  if (options.onDiscarded === undefined || options.isRestJournaled || walked.endOffset >= limitOf(options)) return
  const file = await options.disk.open(path, 'read')
  try {
    const bytes = (await file.size()) - position
    const header = new Uint8Array(BATCH_HEADER_BYTES)
    const hasHeader = (await file.read(header, position)) === BATCH_HEADER_BYTES
    const view = new DataView(header.buffer)
    // A killed process may leave the beginning of a write, which nobody was told about. Under an intent the batch may
    // also be an acknowledged one with a damaged length.
    const isUnfinished = batchBaseOffset(view, 0) === walked.endOffset && batchBytes(view, 0) > bytes
    const hasIntent = options.committedEndMax !== undefined
    if (hasIntent ? bytes > 0 : hasHeader && !isUnfinished) options.onDiscarded(path, position, bytes)
  } finally {
    await file.close()
  }
}

/** Applies every valid batch, and truncates the file after the last. Returns false if there was something to truncate. */
async function walkSegment(
  options: WalkOptions,
  walked: Walked,
  segment: Segment,
  endOffset: number,
): Promise<boolean> {
  const file = await options.disk.open(segment.path, 'write')
  try {
    const size = await file.size()
    // Up to a reference every fsync has succeeded. Beyond one, the page cache may have bytes that the disk lacks.
    const isUnproven = options.committedEndMax !== options.syncedOffset && size > segment.drainedBytes
    if (isUnproven) await settleFile(file, options.evictFile)
    const readable = new ReadablePart(file)
    await forEachBatch(readable, segment.drainedBytes, size, {
      mayFollow: (view, at) => {
        const baseOffset = batchBaseOffset(view, at)
        const lastOffset = batchLastOffset(view, at)
        return canFollow(options, walked, baseOffset) && lastOffset >= baseOffset && lastOffset < endOffset
      },
      onBatch: (bytes, view, at) => {
        const isIntact = options.isBatchIntact(bytes)
        if (isIntact) take(options, walked, segment, view, at)
        if (isIntact && batchIsTransactional(view, at)) takeTransaction(walked, segment, bytes)
        return isIntact
      },
    })
    // An unreadable block may be readable again later, so it ends only a log that needs nothing beyond it.
    if (readable.error !== null && walked.endOffset < limitOf(options) && !options.isRestJournaled) {
      // ext4 refuses to read the blocks of a failed write until it is mounted again.
      readable.error.message += '. If a write to this disk has failed before, unmount and mount it, and start again'
      throw readable.error
    }
    segment.drainedBytes = segment.appendedBytes
    if (size > segment.appendedBytes) {
      checkEnd(options, walked, segment.path)
      await reportDiscarded(options, walked, segment.path, segment.appendedBytes)
      await file.truncate(segment.appendedBytes)
    }
    if (!isUnproven || size > segment.appendedBytes) await file.sync()
    segment.syncedBytes = segment.appendedBytes
    return size === segment.appendedBytes
  } finally {
    await file.close()
  }
}

function take({ config, nowMs }: WalkOptions, walked: Walked, segment: Segment, view: DataView, at: number): void {
  const baseOffset = batchBaseOffset(view, at)
  const lastOffset = batchLastOffset(view, at)
  const maxTimestamp = batchMaxTimestamp(view, at)
  const length = batchBytes(view, at)
  segment.append(lastOffset, { baseOffset, length, maxTimestamp }, config.indexIntervalBytes)
  const localFrom = localProducersFrom(config.mirror, segment.identity.partition)
  if (walked.endOffset <= localFrom && baseOffset >= localFrom) {
    walked.producers.expire(Number.POSITIVE_INFINITY)
    walked.transactions?.forgetEnded()
  }
  walked.leaderEpochs.endAt(walked.endOffset, batchLeaderEpoch(view, at))
  walked.endOffset = lastOffset + 1
  walked.leaderEpochs.assign(batchLeaderEpoch(view, at), baseOffset)
  countProducer(walked.producers, view, at, nowMs)
}

/** Applies a batch to the producer state, so that a retry of it is still recognised. */
export function countProducer(producers: ProducerState, view: DataView, at: number, nowMs: number): void {
  const producerId = batchProducerId(view, at)
  const sequence = batchBaseSequence(view, at)
  const epoch = batchProducerEpoch(view, at)
  // A marker that compaction has emptied says nothing.
  if (batchIsControl(view, at) && batchRecordCount(view, at) > 0) producers.recordMarker(producerId, epoch, nowMs)
  if (producerId < 0 || sequence < 0) return
  const baseOffset = batchBaseOffset(view, at)
  // Compaction may have removed records, whose sequences were used all the same.
  const sequences = batchLastOffset(view, at) - baseOffset + 1
  const crc = batchCrc(view, at) | 0
  producers.record(producerId, epoch, sequence, sequences, baseOffset, batchMaxTimestamp(view, at), nowMs, crc)
}

function takeTransaction(walked: Walked, segment: Segment, batch: Uint8Array): void {
  walked.transactions ??= new Transactions()
  const aborted = walked.transactions.add(batch, new DataView(batch.buffer, batch.byteOffset, batch.length), 0)
  if (aborted !== null) segment.addAborted(aborted)
  walked.transactions.settle(walked.endOffset)
}

export interface BatchVisitor {
  /** Decides by the batch's header, before memory is allocated for the rest. */
  mayFollow(view: DataView, at: number): boolean
  onBatch(bytes: Uint8Array, view: DataView, at: number): boolean
}

/** Visits the file's batches from `start` on, while lengths are valid and the visitor accepts. Resolves to the end of the last accepted. */
export async function forEachBatch(
  file: Pick<DiskFile, 'read'>,
  start: number,
  size: number,
  visitor: BatchVisitor,
): Promise<number> {
  let bytes = new Uint8Array(Math.min(READ_BYTES, Math.max(size - start, BATCH_HEADER_BYTES)))
  let view = new DataView(bytes.buffer)
  let position = start
  while (position + BATCH_HEADER_BYTES <= size) {
    const read = await file.read(bytes.subarray(0, Math.min(bytes.length, size - position)), position)
    let at = 0
    let length = 0
    while (at + BATCH_HEADER_BYTES <= read) {
      length = batchBytes(view, at)
      if (length < BATCH_HEADER_BYTES || position + at + length > size) return position + at
      if (batchMagic(view, at) !== BATCH_MAGIC || !visitor.mayFollow(view, at)) return position + at
      if (at + length > read) break
      if (!visitor.onBatch(bytes.subarray(at, at + length), view, at)) return position + at
      at += length
    }
    if (read < BATCH_HEADER_BYTES) return position
    position += at
    if (at > 0) continue
    // The read has ended early, within the batch.
    if (length <= bytes.length) return position
    // The batch is longer than the buffer.
    bytes = new Uint8Array(length)
    view = new DataView(bytes.buffer)
  }
  return position
}
