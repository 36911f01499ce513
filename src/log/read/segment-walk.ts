// Walks the segments of a direct log batch by batch, as far as they are whole, since no journal has its batches.
//
// Used at a start only. The log is cut at the first batch that is not whole, or does not begin where the batch before it ended. The rest
// is synced before it is served.
import type { TopicSettings } from '../../config/topic-configs.ts'
import type { Disk, DiskFile } from '../../lib/env.ts'
import type { LeaderEpochs } from '../../replication/leader-epochs.ts'
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  batchBaseOffset,
  batchBaseSequence,
  batchBytes,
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
  /** Whether the batch bytes are a batch with the right CRC. */
  isBatchIntact: (bytes: Uint8Array) => boolean
  /** The log was cut there, at a batch's start, or cut further: the journal has what came after. Infinity if it was not. */
  cutOffset: number
  /** Offsets may be missing: another broker's compaction was here. Ours leaves alone what is walked. */
  mayHaveGaps: boolean
  /**
   * Offsets may be missing between the batches of a segment, as a leader has sent them; but a segment begins where the one before
   * ended, so that none can be missing. Not asked for with `mayHaveGaps`.
   */
  isSparse?: boolean
  /**
   * Everything before it was synced, as is known from elsewhere: what is not whole there is damaged, not torn, and the start
   * fails. 0 if nothing is known.
   */
  syncedOffset: number
  /** Time of day, where a producer's last activity is not known. */
  nowMs: number
}

/** A log as it is known up to `endOffset`. A walk goes on from there, and moves it as far as it comes. */
export interface Walked {
  endOffset: number
  readonly segments: Segment[]
  readonly leaderEpochs: LeaderEpochs
  readonly producers: ProducerState
  /** Null until there is a transaction. */
  transactions: Transactions | null
}

/**
 * The segments that begin at `bases`, one after the other, from their beginning. The first one may be under way: it is the
 * last of `walked.segments`, its drained part is known and its indexes are loaded.
 */
export async function walkSegments(options: WalkOptions, walked: Walked, bases: readonly number[]): Promise<void> {
  const { disk, identity } = options
  const { segments } = walked
  const first = segments.at(-1)?.baseOffset === bases[0] ? segments.length - 1 : segments.length
  let isWhole = true
  for (const [i, base] of bases.entries()) {
    const isUnderWay = segments.at(-1)?.baseOffset === base
    if (isWhole && !isUnderWay && canBegin(options, walked, base)) await beginSegment(disk, identity, segments, base)
    if (isWhole && segments.at(-1)?.baseOffset === base) {
      isWhole = await walkSegment(options, walked, segments.at(-1)!, endOf(options, bases[i + 1]))
      // It began behind a gap, and has lost all that it had.
      if (options.isSparse === true && base > walked.endOffset) isWhole = false
      continue
    }
    // Beyond the first damage, or a gap, nothing is believed any more.
    isWhole = false
    checkEnd(options, walked, segmentPath(identity.directory, base, 'log'))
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

/** Where a segment's offsets end at the latest. No CRC covers them: with gaps, only this tells one that is too large. */
function endOf({ mayHaveGaps, isSparse, syncedOffset }: WalkOptions, nextBase: number | undefined): number {
  if (!mayHaveGaps) return (isSparse ? nextBase : undefined) ?? Number.POSITIVE_INFINITY
  return nextBase ?? (syncedOffset > 0 ? syncedOffset : Number.POSITIVE_INFINITY)
}

/** Whether what was walked may end where it does: throws if more was synced. With gaps offsets don't tell what is missing. */
export function checkEnd({ syncedOffset, mayHaveGaps }: WalkOptions, { endOffset }: Walked, path: string): void {
  if (syncedOffset === 0 || (endOffset >= syncedOffset && !mayHaveGaps)) return
  throw new Error(`${path}: no whole batch at offset ${endOffset}, but the log was synced up to ${syncedOffset}`)
}

/** Whether a segment that begins at `base` can follow: behind a gap only if no segment could have both of its ends. */
function canBegin(options: WalkOptions, walked: Walked, base: number): boolean {
  if (continues(options, walked, base)) return true
  return options.isSparse === true && base < options.cutOffset && base - walked.endOffset > SEGMENT_GAP_MAX
}

/** Whether a batch at `offset` can follow. */
function canFollow(options: WalkOptions, walked: Walked, offset: number): boolean {
  if (continues(options, walked, offset)) return true
  return options.isSparse === true && offset < options.cutOffset && offset > walked.endOffset
}

/** Whether what begins at `offset` can follow. */
function continues({ mayHaveGaps, cutOffset }: WalkOptions, { endOffset }: Walked, offset: number): boolean {
  return offset < cutOffset && (offset === endOffset || (mayHaveGaps && offset > endOffset))
}

/** Counts in every valid batch and cuts the file after the last; false if there was something to cut. */
async function walkSegment(
  options: WalkOptions,
  walked: Walked,
  segment: Segment,
  endOffset: number,
): Promise<boolean> {
  const file = await options.disk.open(segment.path, 'write')
  try {
    const size = await file.size()
    await forEachBatch(file, segment.drainedBytes, size, {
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
    segment.drainedBytes = segment.appendedBytes
    if (size > segment.appendedBytes) {
      checkEnd(options, walked, segment.path)
      await file.truncate(segment.appendedBytes)
    }
    await file.sync()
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
  walked.leaderEpochs.endAt(walked.endOffset, batchLeaderEpoch(view, at))
  walked.endOffset = lastOffset + 1
  walked.leaderEpochs.assign(batchLeaderEpoch(view, at), baseOffset)
  countProducer(walked.producers, view, at, nowMs)
}

/** Counts in the batch of an idempotent producer: a retry of it must still be recognised. */
export function countProducer(producers: ProducerState, view: DataView, at: number, nowMs: number): void {
  const producerId = batchProducerId(view, at)
  const sequence = batchBaseSequence(view, at)
  const epoch = batchProducerEpoch(view, at)
  // A marker that compaction has emptied says nothing.
  if (batchIsControl(view, at) && batchRecordCount(view, at) > 0) producers.recordMarker(producerId, epoch, nowMs)
  if (producerId < 0 || sequence < 0) return
  const baseOffset = batchBaseOffset(view, at)
  // Compaction may have taken records, whose sequences were used all the same.
  const sequences = batchLastOffset(view, at) - baseOffset + 1
  producers.record(producerId, epoch, sequence, sequences, baseOffset, batchMaxTimestamp(view, at), nowMs)
}

function takeTransaction(walked: Walked, segment: Segment, batch: Uint8Array): void {
  walked.transactions ??= new Transactions()
  const aborted = walked.transactions.add(batch, new DataView(batch.buffer, batch.byteOffset, batch.length), 0)
  if (aborted !== null) segment.addAborted(aborted)
  walked.transactions.settle(walked.endOffset)
}

export interface BatchVisitor {
  /** By its header, before there is memory for the rest of it. */
  mayFollow(view: DataView, at: number): boolean
  onBatch(bytes: Uint8Array, view: DataView, at: number): boolean
}

/**
 * Every batch of the file from `start` on, as long as lengths make sense and the visitor says yes. Resolves to where the last
 * one that it said yes to ends.
 */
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
    // Longer than what is read at a time.
    bytes = new Uint8Array(length)
    view = new DataView(bytes.buffer)
  }
  return position
}
