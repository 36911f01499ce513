// Recovers the batches that only a log's segments have, by validating them one by one.
//
// Used at startup only. A journaled log must be intact up to its last reference, and is walked up to its last intent.
// For a direct log, or one without a checkpoint row, nothing says where it ends. It is truncated at the first batch
// that is torn, or does not begin where the previous one ended. The remainder is fsynced before it is served.
//
// Where no crash can explain a bad or missing batch, it is damage. The walk records that, and goes on after it.
import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { localProducersFrom } from '../../../base/config/topic-configs.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { readAround } from '../../../base/lib/read-around.ts'
import { ReadablePart } from '../../../base/lib/readable-part.ts'
import { type EvictFile, settleFile } from '../../../base/lib/settle-file.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchBaseSequence,
  batchBytes,
  batchCrc,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  isBatchIntact,
} from '../../../base/wire/record-batch.ts'
import type { LeaderEpochs } from '../../../cluster/replication/leader-epochs.ts'
import { type Damage, UNKNOWN_END } from '../damage.ts'
import type { LogIdentity } from '../identity.ts'
import type { ProducerState } from '../producers/producer-state.ts'
import { Transactions } from '../producers/transactions.ts'
import { storeAborted } from '../segment/aborted-index.ts'
import { storeIndexes } from '../segment/index-files.ts'
import { RELATIVE_OFFSET_MAX } from '../segment/rolling.ts'
import { SEGMENT_GAP_MAX, Segment, segmentPath } from '../segment/segment.ts'
import { removeSegmentFiles } from '../segment/segment-files.ts'
import { forEachBatch } from './batch-iteration.ts'
import { hasRightCrc, scanSegment } from './segment-scan.ts'

export interface WalkOptions {
  disk: Disk
  identity: LogIdentity
  config: TopicSettings
  crc32c: Crc32c
  /**
   * The log was truncated to this batch boundary, or further, and the journal has what came after. Infinity if it was
   * not.
   */
  truncationOffset: number
  /**
   * Offsets may be missing, because another broker compacted these segments. This broker's compaction leaves walked
   * segments alone.
   */
  mayHaveGaps: boolean
  /**
   * Offsets may be missing between the batches of a segment, as a leader sent them. But each segment begins where the
   * previous one ended, so a missing segment is detected. It is not set together with `mayHaveGaps`.
   */
  isSparse?: boolean
  /** Everything before this offset is known to be fsynced, so a bad batch there is corrupt, not torn. 0 if unknown. */
  syncedOffset: number
  /** What a bad batch from `syncedOffset` on means: see `LogPlan` in shard-storage/recovery/decisions.ts. */
  badBatch: 'replayed' | 'torn' | 'damage'
  /**
   * It gets the damage that the walk finds. Without it the walk fails instead, as it must in another broker's files.
   */
  damage?: Damage
  /**
   * No batch from this offset on was committed by being in the segments, whatever they have. Absent if that is unknown.
   */
  committedEndMax?: number
  /** The partition's leader epoch in metadata that is as new as the segments. Absent if that is unknown. */
  leaderEpochMax?: number
  /** Another replica can give a batch again. */
  isReplicated?: boolean
  evictFile: EvictFile
  /** Called before bytes are truncated that may have been acknowledged. */
  onDiscarded?: (path: string, position: number, bytes: number) => Promise<void>
  /** The wall-clock time, for producers whose last activity is unknown. */
  nowMs: number
}

/** The state of a log up to `endOffset`. A walk continues from there, and advances it. */
export interface Walked {
  endOffset: number
  readonly segments: Segment[]
  readonly leaderEpochs: LeaderEpochs
  /** The base offset of the last batch, if nothing but that batch says that its leader epoch has begun. */
  loneEpochOffset?: number | undefined
  readonly producers: ProducerState
  /** Null until there is a transaction. */
  transactions: Transactions | null
}

/**
 * Walks the segments that begin at `bases`, in order. The first may be partly known: it is then the last of
 * `walked.segments`, with its indexes loaded, and the walk continues after its drained part.
 */
export async function walkSegments(options: WalkOptions, walked: Walked, bases: readonly number[]): Promise<void> {
  const { disk, identity } = options
  const { segments } = walked
  const isWalked = ({ baseOffset }: Segment) =>
    baseOffset >= (bases[0] ?? Number.POSITIVE_INFINITY) && !isDamaged(options, baseOffset)
  let isIntact = true
  for (const [i, base] of bases.entries()) {
    const isPartlyKnown = segments.at(-1)?.baseOffset === base
    if (isIntact && !isPartlyKnown) {
      if (await followsLoss(options, walked, base)) skipHole(options, walked, base)
      if (canBegin(options, walked, base)) await beginSegment(disk, identity, segments, base)
    }
    if (isIntact && segments.at(-1)?.baseOffset === base) {
      isIntact = await walkSegment(options, walked, bases[i + 1])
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
  forgetFutureEpoch(options, walked)
  const isEndLost = options.damage !== undefined && walked.endOffset < options.syncedOffset
  if (isEndLost) skipHole(options, walked, options.syncedOffset)
  const last = segments.at(-1)
  const isLastClosed = last !== undefined && (isEndLost || isDamaged(options, last.baseOffset))
  if (isLastClosed && last.baseOffset < walked.endOffset) await beginSegment(disk, identity, segments, walked.endOffset)

  const found = new Set(bases)
  const stored = segments.filter((segment) => isWalked(segment) && found.has(segment.baseOffset))
  for (const segment of stored) await storeIndexes(disk, segment)
  if (bases.length === 0) return
  // After a power cut, files that were removed must not come back, and the others must be there.
  await disk.syncDirectory(identity.directory)
  for (const segment of stored) segment.isNameDurable = true
}

async function beginSegment(disk: Disk, identity: LogIdentity, segments: Segment[], base: number): Promise<void> {
  if (segments.at(-1)?.timeIndex) segments.at(-1)!.seal()
  const segment = new Segment(identity, base, 0)
  segments.push(segment)
  await disk.remove(segment.indexPath('index'))
  await disk.remove(segment.indexPath('timeindex'))
  await disk.remove(segmentPath(identity.directory, base, 'txnsum'))
  await disk.remove(segment.indexPath('txnindex'))
  await disk.remove(segmentPath(identity.directory, base, 'checksums'))
}

function isDamaged({ damage }: WalkOptions, baseOffset: number): boolean {
  return damage?.segments.has(baseOffset) === true
}

/** The log has been written without a tear up to this offset, so whatever is bad or missing before it is damage. */
function untornEndOf(options: WalkOptions): number {
  if (options.damage === undefined) return 0
  return options.badBatch === 'damage' ? limitOf(options) : options.syncedOffset
}

/**
 * Whether the offsets between the walk's end and this segment are lost. An empty file may be left over from a
 * truncation.
 */
async function followsLoss(options: WalkOptions, walked: Walked, base: number): Promise<boolean> {
  if (base <= walked.endOffset || base > untornEndOf(options) || canBegin(options, walked, base)) return false
  return (await options.disk.sizeOf(segmentPath(options.identity.directory, base, 'log'))) > 0
}

function skipHole({ damage }: WalkOptions, walked: Walked, offset: number): void {
  const offsets = { from: walked.endOffset, to: offset }
  damage!.apply({ type: 'records-missing', offsets })
  damage!.apply({ type: 'batches-missed', offsets })
  walked.endOffset = offset
}

/**
 * Returns an upper bound for a segment's offsets. No CRC covers them, so in a log with gaps only this detects one that
 * is too large.
 */
function endOf(
  { mayHaveGaps, isSparse, syncedOffset }: WalkOptions,
  base: number,
  nextBase: number | undefined,
): number {
  if (mayHaveGaps) return nextBase ?? (syncedOffset > 0 ? syncedOffset : Number.POSITIVE_INFINITY)
  if (!isSparse) return Number.POSITIVE_INFINITY
  // A power cut may garble the first bytes of a batch and no others, which makes its offset huge.
  return Math.min(nextBase ?? Number.POSITIVE_INFINITY, base + RELATIVE_OFFSET_MAX + 1)
}

/**
 * Throws if the walk ends before the offset that is known to be fsynced. With gaps, offsets cannot prove that nothing
 * is missing.
 */
export function checkEnd(
  { syncedOffset, mayHaveGaps, damage }: WalkOptions,
  { endOffset }: Walked,
  path: string,
): void {
  if (damage !== undefined || syncedOffset === 0 || (endOffset >= syncedOffset && !mayHaveGaps)) return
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

/** Whether batches from this offset on may belong to the log, and be nowhere else. */
function mayLoseFrom(options: WalkOptions, offset: number): boolean {
  return options.badBatch !== 'replayed' && offset < limitOf(options)
}

/** Reports the file's bytes from `position` on, unless they are known not to belong to the log. */
async function reportDiscarded(options: WalkOptions, walked: Walked, path: string, position: number): Promise<void> {
  if (options.onDiscarded === undefined || !mayLoseFrom(options, walked.endOffset)) return
  const file = await options.disk.open(path, 'read')
  try {
    const size = await file.size()
    // Under an intent the batch may also be an acknowledged one with a damaged length.
    const hasIntent = options.committedEndMax !== undefined
    const isHarmless = hasIntent ? size === position : await isUnfinished(options, walked, file, position)
    if (!isHarmless) await options.onDiscarded(path, position, size - position)
  } finally {
    await file.close()
  }
}

/**
 * Whether the file ends with the beginning of a write, which a killed process may leave, and which nobody was told
 * about.
 */
async function isUnfinished(options: WalkOptions, walked: Walked, file: DiskFile, position: number): Promise<boolean> {
  const header = new Uint8Array(BATCH_HEADER_BYTES)
  if ((await readAround(file, header, position)) < BATCH_HEADER_BYTES) return true
  const view = new DataView(header.buffer)
  const size = await file.size()
  if (!canFollow(options, walked, batchBaseOffset(view, 0)) || batchBytes(view, 0) <= size - position) return false
  // No CRC covers the length, so a whole batch may only claim to be longer.
  return !(await hasRightCrc(file, { from: position, to: size }, batchCrc(view, 0), options.crc32c))
}

/**
 * Applies every valid batch of the last of `walked.segments`, and truncates the file after the last. Returns false if
 * the log cannot go on in a later segment.
 */
async function walkSegment(options: WalkOptions, walked: Walked, nextBase: number | undefined): Promise<boolean> {
  const segment = walked.segments.at(-1)!
  // The part that the row knows is damaged, so nothing says where the later batches begin.
  if (isDamaged(options, segment.baseOffset)) return true

  const file = await options.disk.open(segment.path, 'write')
  try {
    const size = await file.size()
    // Up to a reference every fsync has succeeded. Beyond one, the page cache may have bytes that the disk lacks.
    const isUnproven = options.committedEndMax !== options.syncedOffset && size > segment.drainedBytes
    if (isUnproven) await settleFile(file, options.evictFile)
    const readable = new ReadablePart(file)
    const endOffset = endOf(options, segment.baseOffset, nextBase)
    await forEachBatch(readable, segment.drainedBytes, size, {
      mayFollow: (view, at) => {
        const baseOffset = batchBaseOffset(view, at)
        const lastOffset = batchLastOffset(view, at)
        return canFollow(options, walked, baseOffset) && lastOffset >= baseOffset && lastOffset < endOffset
      },
      onBatch: (bytes, view, at) => {
        const isIntact = isBatchIntact(bytes, options.crc32c)
        if (isIntact) take(options, walked, segment, bytes, view, at)
        return isIntact
      },
    })
    const isAtDamage = size > segment.appendedBytes && walked.endOffset < untornEndOf(options)
    if (isAtDamage && (await salvageRest(options, walked, file, nextBase))) return true

    // An unreadable block may be readable again later, so it ends only a log that needs nothing beyond it.
    if (readable.error !== null && !isAtDamage && mayLoseFrom(options, walked.endOffset)) {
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
    return size === segment.appendedBytes || isAtDamage
  } finally {
    await file.close()
  }
}

/**
 * Applies the intact batches after the segment's first bad one, and leaves the file to a repair. Resolves to false if
 * there are none, so that the bad bytes can simply be cut off.
 */
async function salvageRest(
  options: WalkOptions,
  walked: Walked,
  file: DiskFile,
  nextBase: number | undefined,
): Promise<boolean> {
  const damage = options.damage!
  const segment = walked.segments.at(-1)!
  const from = walked.endOffset
  const size = await file.size()
  const to = Math.min(nextBase ?? Number.POSITIVE_INFINITY, limitOf(options))
  const mayLack = () => options.isSparse === true
  let intactBytes = segment.appendedBytes
  let isAtTear = false
  await scanSegment(
    file,
    { crc32c: options.crc32c, position: intactBytes, size, offsets: { from, to }, mayLack },
    {
      onBatch: (batch, view, at, position) => {
        if (isAtTear) return
        take(options, walked, segment, batch, view, at)
        intactBytes = position + batch.length
      },
      onDamage: ({ offsets }) => {
        isAtTear ||= offsets.to > untornEndOf(options)
      },
      isDone: () => isAtTear,
    },
  )

  const hasBadEnd = options.badBatch === 'damage' && nextBase === undefined && walked.endOffset < limitOf(options)
  if (hasBadEnd && !(await isUnfinished(options, walked, file, intactBytes)))
    damage.apply({ type: 'end-in-doubt', requiredEnd: UNKNOWN_END })
  if (walked.endOffset === from) return false

  damage.apply({
    type: 'segment-corrupt',
    baseOffset: segment.baseOffset,
    fault: `the batch at offset ${from} is corrupt`,
  })
  damage.apply({ type: 'batches-missed', offsets: { from, to: walked.endOffset } })
  // The indexes that `take` has built have wrong positions.
  const damaged = new Segment(segment.identity, segment.baseOffset, size)
  damaged.aborted = segment.aborted
  damaged.storedAbortedEntries = segment.storedAbortedEntries
  walked.segments[walked.segments.length - 1] = damaged
  await storeAborted(options.disk, damaged)
  await file.sync()
  return true
}

function take(
  { config, nowMs }: WalkOptions,
  walked: Walked,
  segment: Segment,
  batch: Uint8Array,
  view: DataView,
  at: number,
): void {
  const baseOffset = batchBaseOffset(view, at)
  const lastOffset = batchLastOffset(view, at)
  const maxTimestamp = batchMaxTimestamp(view, at)
  const length = batchBytes(view, at)
  segment.append(
    lastOffset,
    { baseOffset, length, maxTimestamp, crc: batchCrc(view, at) | 0 },
    config.indexIntervalBytes,
  )
  const localFrom = localProducersFrom(config, segment.identity.partition)
  if (walked.endOffset <= localFrom && baseOffset >= localFrom) {
    walked.producers.expire(Number.POSITIVE_INFINITY)
    walked.transactions?.forgetEnded()
  }
  takeEpoch(walked, batchLeaderEpoch(view, at), baseOffset)
  walked.endOffset = lastOffset + 1
  countProducer(walked.producers, view, at, nowMs)
  if (batchIsTransactional(view, at)) takeTransaction(walked, segment, batch)
  walked.producers.makeRoom(walked.transactions)
}

/**
 * No CRC covers a batch's leader epoch. One batch that jumps ahead of both its neighbours is not believed, because the
 * cache would ignore every true epoch after it. An inspection corrects its header from the cache.
 */
function takeEpoch(walked: Walked, epoch: number, baseOffset: number): void {
  const { leaderEpochs, loneEpochOffset } = walked
  if (loneEpochOffset !== undefined && epoch < leaderEpochs.latest() && epoch >= leaderEpochs.at(loneEpochOffset - 1)) {
    leaderEpochs.truncateFrom(loneEpochOffset)
    if (leaderEpochs.count === 0) leaderEpochs.assign(epoch, loneEpochOffset)
  }
  leaderEpochs.endAt(walked.endOffset, epoch)
  walked.loneEpochOffset = leaderEpochs.assign(epoch, baseOffset) ? baseOffset : undefined
}

/** The log's last batch has no later neighbour, but it cannot be of an epoch that has not begun. */
function forgetFutureEpoch(options: WalkOptions, { leaderEpochs, loneEpochOffset }: Walked): void {
  const { leaderEpochMax = Number.POSITIVE_INFINITY, isReplicated, damage } = options
  if (loneEpochOffset === undefined || leaderEpochs.latest() <= leaderEpochMax) return
  leaderEpochs.truncateFrom(loneEpochOffset)
  // The batch may have been the first of its true epoch, so the cache cannot correct it.
  if (isReplicated) damage?.apply({ type: 'state-in-doubt', offset: loneEpochOffset })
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
