// Opens a partition's log during recovery: from its checkpoint row if there is one, else by walking its segments.
//
// With a row, the files are trusted up to `drainedOffset`, because everything before it was fsynced. The bytes beyond
// are
//
// - walked for a journaled log up to its last intent or reference, and truncated there, since the journal has the later
//   batches;
// - walked for a direct log, and kept as far as the batches are intact;
// - truncated to where the log was, if the journal has a truncation that is newer than the row. It has the later
//   batches too.
//
// Without a row (a partition newer than the last checkpoint, or another broker's files) all segments are walked. The
// journal is replayed on top afterwards. Its batches begin at or before the end of the fsynced part of the segments.

import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { NO_OFFSET } from '../../../base/model/ids.ts'
import { localProducersFrom } from '../../../base/model/mirror.ts'
import { LeaderEpochs } from '../../../cluster/replication/leader-epochs.ts'
import { recoverSwaps } from '../../cleaner/segment-swap.ts'
import { type PartitionCheckpoint, UNKNOWN_SIZE } from '../../journal/checkpoint-row.ts'
import { Damage, UNKNOWN_END } from '../../log/damage.ts'
import { emptyLogAt } from '../../log/empty-log.ts'
import type { LogIdentity } from '../../log/identity.ts'
import { ProducerState } from '../../log/producers/producer-state.ts'
import { producersAt } from '../../log/read/producers-at.ts'
import { checkEnd, type Walked, type WalkOptions, walkSegments } from '../../log/read/segment-walk.ts'
import type { RecoveredLog } from '../../log/recovered-log.ts'
import { loadIndexes } from '../../log/segment/index-files.ts'
import { removeLaterSnapshots, stateOf } from '../../log/segment/producer-snapshot.ts'
import { Segment, segmentPath } from '../../log/segment/segment.ts'
import { removeAllSegments, removeSegmentFiles } from '../../log/segment/segment-files.ts'
import { loadTier, type StoredTier, seedAt, storeTier, TIER_FILE, unknownTier } from '../../log/tier-state.ts'
import { endBefore } from '../removal/truncations.ts'
import { recoverTransactions } from '../transaction-recovery.ts'
import { openSealedSegments } from './sealed-segments.ts'

export interface RecoveryOptions extends Omit<WalkOptions, 'damage'> {
  leaderEpoch: number
  checkpointRow: PartitionCheckpoint | undefined
  /** Earlier records are deleted, and segments that had only those may be gone. */
  logStartOffset: number
  /** See `JournalEntries`. */
  fullTruncationOffset: number | null
  intendedOffset: number
  /** The caller knows that the log has no directory, which saves the lookup. */
  hasNoDirectory?: boolean
  /** See `JournalEntries`. */
  isTiered?: boolean
  hasFirstBatch?: boolean
  /** It is false if the row is from a clean shutdown or a move, so that even a direct log has no batch after it. */
  mayHaveGrown?: boolean
  /**
   * Another broker has written the files. They may have formats that only look like damage, so recovery fails at any.
   */
  isForeign?: boolean
  /**
   * A lost journal write may have had a reference, or batches that were drained since. So all intact batches are kept.
   */
  mayLackEntries?: boolean
  /** Called for a file that is missing or damaged, and that recovery can do without. */
  onDamagedFile?: (path: string) => void
}

/** The options of one recovery, with the damage that it has found so far. */
type Recovery = RecoveryOptions & { readonly damage: Damage }

export async function recoverLog(options: RecoveryOptions): Promise<RecoveredLog> {
  const damage = storedDamageOf(options)
  const recovered = await recoverDirectory({ ...options, damage })
  const logStartOffset = Math.max(options.logStartOffset, recovered.logStartOffset)
  const first = recovered.segments.findLast(({ baseOffset }) => baseOffset <= logStartOffset)
  // The first segment keeps its gap, although the offsets are deleted.
  if (first !== undefined && damage.hasHoleBetween(first.baseOffset, logStartOffset)) recovered.isSparse = true
  damage.forgetBefore(logStartOffset, first?.baseOffset ?? 0)
  return damage.isEmpty ? recovered : { ...recovered, damage }
}

/** Returns the row's damage, as far as no later truncation has removed it. */
function storedDamageOf({ checkpointRow, truncationOffset, fullTruncationOffset }: RecoveryOptions): Damage {
  if (checkpointRow?.damage === undefined) return new Damage()
  const damage = Damage.of(checkpointRow.damage)
  const keptOffset = fullTruncationOffset === null ? truncationOffset : 0
  damage.forgetFrom(keptOffset)
  const { highWatermark } = checkpointRow
  if (keptOffset < highWatermark) damage.requireEnd(highWatermark)
  return damage
}

async function recoverDirectory(options: Recovery): Promise<RecoveredLog> {
  const { disk, checkpointRow, fullTruncationOffset } = options
  const { directory } = options.identity
  const isThere = !options.hasNoDirectory && (await disk.exists(directory))
  const names = isThere ? await recoverSwaps(disk, directory, await disk.list(directory)) : []
  const tier = await recoverTier(options, names)
  if (fullTruncationOffset !== null) return recoverFullyTruncated(options, names, fullTruncationOffset, tier)
  const recovered = await recoverFiles(checkpointRow?.isSparse ? { ...options, isSparse: true } : options, names)
  await removeLaterSnapshots(disk, directory, names, recovered.endOffset)
  if (tier !== undefined) recovered.tier = tier
  if (tier !== undefined && names.length === 0) recovered.lacksTierFile = true
  return checkpointRow?.isSparse ? { ...recovered, isSparse: true } : recovered
}

/**
 * Without its tier state, a replica would take its local start for the log start, and delete the history as a leader.
 */
async function recoverTier(options: RecoveryOptions, names: readonly string[]): Promise<StoredTier | undefined> {
  const { disk, identity, checkpointRow, fullTruncationOffset } = options
  const hasFile = names.includes(TIER_FILE)
  // A replica that was reassigned away has been truncated to nothing.
  const hadFile = (checkpointRow?.isTiered || options.isTiered) && fullTruncationOffset !== 0
  if (!hasFile && !hadFile) return undefined
  const stored = hasFile ? await loadTier(disk, identity.directory) : null
  if (stored !== null) return stored

  options.onDamagedFile?.(`${identity.directory}/${TIER_FILE}`)
  const tier = unknownTier(options.nowMs)
  if (names.length > 0) await storeTier(disk, identity.directory, tier)
  return tier
}

/**
 * Recovers a log that was truncated fully after its row was taken. Its files are removed, since the journal has all
 * later batches.
 */
async function recoverFullyTruncated(
  { disk, identity, leaderEpoch, nowMs }: RecoveryOptions,
  names: readonly string[],
  offset: number,
  tier: StoredTier | undefined,
): Promise<RecoveredLog> {
  await removeAllSegments(disk, identity.directory, names)
  const empty = { ...emptyLogAt(identity, offset, leaderEpoch), ...(tier && { tier }) }
  const seed = seedAt(tier, offset)
  if (seed === null) return empty
  empty.segments[0]!.producers = [...seed.producers]
  return { ...empty, leaderEpochs: LeaderEpochs.of(seed.epochs), producers: stateOf(seed.producers, nowMs) }
}

async function recoverFiles(options: Recovery, names: readonly string[]): Promise<RecoveredLog> {
  const { disk, checkpointRow } = options
  const bases = names
    .filter((name) => /^\d{20}\.log$/.test(name))
    .map((name) => Number(name.slice(0, 20)))
    .sort((a, b) => a - b)
  if (checkpointRow === undefined) return recoverByWalking(options, bases)
  const wasTruncated =
    options.truncationOffset < checkpointRow.drainedOffset || (await hasLeftRowSegment(options, bases, checkpointRow))
  if (checkpointRow.isWalked && !wasTruncated) return recoverOnward(options, names, bases, checkpointRow)
  // A drain may have left batches in the segments of a journaled log that a truncation in the journal makes void.
  const journaled = { ...options, isUntorn: false }
  if (options.mayLackEntries && !wasTruncated) return recoverOnward(journaled, names, bases, checkpointRow)
  const committedEndMax = Math.max(options.syncedOffset, options.intendedOffset)
  if (committedEndMax > checkpointRow.drainedOffset && !wasTruncated)
    return recoverOnward({ ...journaled, committedEndMax }, names, bases, checkpointRow)
  const found = wasTruncated
    ? await recoverTruncated(options, bases, checkpointRow)
    : await recoverFromRow(options, bases, checkpointRow)
  found.transactions = await recoverTransactions({
    disk,
    names,
    checkpointRow,
    wasTruncated,
    damage: options.damage,
    crc32c: options.crc32c,
    ...promotionOf(options),
    ...found,
  })
  return found
}

/**
 * Whether a truncation has emptied the row's segment and removed it. A log with gaps then continues in the segment
 * before, whose file no longer ends where the row takes it to end.
 */
async function hasLeftRowSegment(
  options: RecoveryOptions,
  bases: readonly number[],
  { drainedOffset, segmentBaseOffset }: PartitionCheckpoint,
): Promise<boolean> {
  if (options.truncationOffset !== drainedOffset || bases.includes(segmentBaseOffset)) return false
  const base = bases.findLast((each) => each < segmentBaseOffset)
  return base !== undefined && (await endIn(options, base, drainedOffset)).offset === drainedOffset
}

/**
 * Recovers a log that was truncated after its row was taken: from the row, without the state of the truncated records.
 */
async function recoverTruncated(
  options: Recovery,
  bases: number[],
  checkpointRow: PartitionCheckpoint,
): Promise<RecoveredLog> {
  const { truncationOffset, logStartOffset } = options
  const { sealedSegments = [], segmentBaseOffset } = checkpointRow
  const isDeleted = truncationOffset <= Math.max(logStartOffset, checkpointRow.logStartOffset)
  const foundBase = bases.findLast((each) => each <= truncationOffset)
  const end = foundBase === undefined ? null : await endIn(options, foundBase, truncationOffset)
  const isIntact = end === null ? isDeleted : end.offset === truncationOffset

  // If the batches do not reach the truncation, the segment that had it is missing or damaged.
  const knownBases = [...bases, ...sealedSegments.map(({ baseOffset }) => baseOffset), segmentBaseOffset]
  const damagedBase = knownBases.reduce((last, each) => (each < truncationOffset ? Math.max(last, each) : last), -1)
  const base = isIntact || damagedBase < 0 ? foundBase : damagedBase
  const hasDamagedEnd = !isIntact && damagedBase >= 0
  if (!isIntact && !hasDamagedEnd) options.damage.addHole({ from: checkpointRow.logStartOffset, to: truncationOffset })
  if (!isIntact) options.damage.passOver({ from: base ?? 0, to: truncationOffset })

  // The row's timestamps are those of the segment that was active then.
  const times = base === segmentBaseOffset ? {} : { segmentFirstTimestamp: -1, segmentLargestTimestamp: -1 }
  // The truncation may have shortened the last segment before it, and a later segment may begin right there.
  const keptSegments = sealedSegments
    .map((segment, i) => {
      const endOffset = sealedSegments[i + 1]?.baseOffset ?? segmentBaseOffset
      return endOffset > truncationOffset && segment.bytes > 0 ? { ...segment, bytes: UNKNOWN_SIZE } : segment
    })
    .filter(({ baseOffset }) => baseOffset < truncationOffset)
  return recoverFromRow(options, bases, {
    ...checkpointRow,
    ...times,
    sealedSegments: keptSegments,
    drainedOffset: truncationOffset,
    segmentBaseOffset: base ?? truncationOffset,
    // A size that the file cannot have makes it count as damaged. Its repair keeps the batches before the truncation.
    segmentBytes: hasDamagedEnd ? Math.max(0, await sizeOfSegment(options, damagedBase)) + 1 : (end?.position ?? 0),
    leaderEpochs: checkpointRow.leaderEpochs.filter(([, startOffset]) => startOffset < truncationOffset),
  })
}

function sizeOfSegment({ disk, identity }: RecoveryOptions, base: number): Promise<number> {
  return disk.sizeOf(segmentPath(identity.directory, base, 'log'))
}

/** The end of the segment's last batch before `offset`. */
async function endIn({ disk, identity }: RecoveryOptions, base: number, offset: number) {
  const file = await disk.open(segmentPath(identity.directory, base, 'log'), 'read')
  try {
    return await endBefore(file, base, await file.size(), offset)
  } finally {
    await file.close()
  }
}

async function recoverFromRow(
  options: Recovery,
  bases: number[],
  checkpointRow: PartitionCheckpoint,
): Promise<RecoveredLog> {
  const { disk, identity, leaderEpoch } = options
  const { directory } = identity
  const beyond = bases.filter((base) => base > checkpointRow.segmentBaseOffset)
  for (const base of beyond) await removeSegmentFiles(disk, directory, base)
  // A power cut must not bring the removed files back among later segments.
  if (beyond.length > 0) await disk.syncDirectory(directory)
  const segments = await openSealedSegments(options, bases, checkpointRow, checkpointRow.segmentBaseOffset)
  if (await lacksRowBytes(options, checkpointRow)) {
    // The row has all state up to its end, and the journal has what follows. So only this segment needs a repair.
    options.damage.segments.add(checkpointRow.segmentBaseOffset)
    segments.push(segmentOf(identity, checkpointRow), new Segment(identity, checkpointRow.drainedOffset, 0))
  } else segments.push(await recoverActive(options, bases, checkpointRow))
  return {
    leaderEpoch,
    logStartOffset: checkpointRow.logStartOffset,
    endOffset: checkpointRow.drainedOffset,
    segments,
    leaderEpochs: epochsOf(checkpointRow),
    producers: await producersOf(options, bases, checkpointRow),
    transactions: null,
  }
}

/** Whether the segment in which the row ends is short, or is missing although its records are not deleted. */
async function lacksRowBytes(
  options: RecoveryOptions,
  { segmentBaseOffset, segmentBytes, drainedOffset }: PartitionCheckpoint,
): Promise<boolean> {
  if (segmentBytes === 0) return false
  const size = await sizeOfSegment(options, segmentBaseOffset)
  return size < 0 ? options.logStartOffset < drainedOffset : size < segmentBytes
}

/** Recovers the segment that contains `checkpointRow.drainedOffset`, as it was at the checkpoint. */
async function recoverActive(
  options: RecoveryOptions,
  bases: number[],
  checkpointRow: PartitionCheckpoint,
): Promise<Segment> {
  const { disk, identity, config, logStartOffset } = options
  const isThere = bases.includes(checkpointRow.segmentBaseOffset)
  // The segment was deleted later, with all its records.
  if (!isThere && logStartOffset >= checkpointRow.drainedOffset)
    return new Segment(identity, checkpointRow.drainedOffset, 0)
  const active = segmentOf(identity, checkpointRow)
  if (checkpointRow.segmentBytes > 0 || isThere)
    await openActive(disk, active, checkpointRow.drainedOffset, config, true)
  return active
}

function segmentOf(identity: LogIdentity, checkpointRow: PartitionCheckpoint): Segment {
  const segment = new Segment(identity, checkpointRow.segmentBaseOffset, checkpointRow.segmentBytes)
  segment.firstTimestamp = checkpointRow.segmentFirstTimestamp
  // The largest timestamp may belong to a batch that was not drained yet, and may be lost.
  if (checkpointRow.segmentBaseOffset + checkpointRow.segmentLargestTimestampOffset < checkpointRow.drainedOffset) {
    segment.largestTimestamp = checkpointRow.segmentLargestTimestamp
    segment.largestTimestampOffset = checkpointRow.segmentLargestTimestampOffset
  }
  return segment
}

async function openActive(
  disk: Disk,
  segment: Segment,
  endOffset: number,
  config: TopicSettings,
  mustTruncate: boolean,
): Promise<void> {
  const file = await disk.open(segment.path, 'write')
  try {
    const size = await file.size()
    if (size < segment.drainedBytes) {
      throw new Error(`${segment.path}: ${size} bytes, but ${segment.drainedBytes} were fsynced`)
    }
    if (mustTruncate) {
      if (size > segment.drainedBytes) await file.truncate(segment.drainedBytes)
      // A sealed segment ends where its file does. An earlier recovery may have truncated the file, and been killed
      // before the fsync.
      await file.sync()
    }
    await loadIndexes(disk, segment, file, config.indexIntervalBytes, endOffset)
  } finally {
    await file.close()
  }
}

/** Recovers the part of a log that its row says is fsynced, and walks the batches after it. */
async function recoverOnward(
  options: Recovery,
  names: readonly string[],
  bases: number[],
  checkpointRow: PartitionCheckpoint,
): Promise<RecoveredLog> {
  const { disk, identity, config, leaderEpoch, logStartOffset } = options
  const { segmentBaseOffset, segmentBytes, drainedOffset } = checkpointRow
  const isThere = bases.includes(segmentBaseOffset)
  const producers = (await producersOf(options, bases, checkpointRow)) ?? new ProducerState()
  const leaderEpochs = epochsOf(checkpointRow)
  const walked: Walked = { endOffset: drainedOffset, segments: [], leaderEpochs, producers, transactions: null }
  let from = segmentBaseOffset
  if (logStartOffset >= drainedOffset) {
    // The segment was deleted later, with all its records, and perhaps later segments too. A power cut may have brought
    // back one of them and not the next.
    const later = bases.findLast((base) => base > segmentBaseOffset && base <= logStartOffset)
    if (later !== undefined) from = later
    else if (!isThere) from = logStartOffset
    if (from !== segmentBaseOffset) walked.endOffset = from
  }
  for (const segment of await openSealedSegments(options, bases, checkpointRow, from)) walked.segments.push(segment)
  const sealedCount = walked.segments.length
  if (segmentBytes > 0 && from === segmentBaseOffset) {
    const active = segmentOf(identity, checkpointRow)
    if (await lacksRowBytes(options, checkpointRow)) loseRowSegment(options, bases, checkpointRow)
    else await openActive(disk, active, drainedOffset, config, false)
    walked.segments.push(active)
  }
  walked.transactions = await recoverTransactions({
    disk,
    names,
    checkpointRow,
    wasTruncated: false,
    damage: options.damage,
    crc32c: options.crc32c,
    ...promotionOf(options),
    ...walked,
  })
  const onward = bases.filter((base) => base >= from)
  await walkSegments(options, walked, onward)
  await leaveLostSegment(options, walked)
  checkEnd(options, walked, identity.directory)
  if (walked.segments.length === sealedCount) walked.segments.push(new Segment(identity, walked.endOffset, 0))
  return recovered(leaderEpoch, checkpointRow.logStartOffset, walked)
}

/** The file may have had batches after the row, and only a later segment or a reference can tell how many. */
function loseRowSegment(
  options: Recovery,
  bases: readonly number[],
  { segmentBaseOffset, isWalked }: PartitionCheckpoint,
): void {
  const { damage, intendedOffset, mayHaveGrown = true } = options
  damage.segments.add(segmentBaseOffset)
  if (!isWalked) damage.requireEnd(intendedOffset > 0 ? intendedOffset : NO_OFFSET)
  else if (mayHaveGrown && bases.every((base) => base <= segmentBaseOffset)) damage.requireEnd(UNKNOWN_END)
}

/**
 * Removes the last segment if it began after a large gap and a power cut took its batches. The log continues at its end
 * offset.
 */
async function leaveLostSegment({ disk, identity }: RecoveryOptions, { segments, endOffset }: Walked): Promise<void> {
  const last = segments.at(-1)
  if (last === undefined || last.baseOffset <= endOffset) return
  await removeSegmentFiles(disk, identity.directory, last.baseOffset)
  await disk.syncDirectory(identity.directory)
  segments.pop()
  if (segments.at(-1)?.baseOffset === endOffset) segments.pop()
  segments.push(new Segment(identity, endOffset, 0))
}

async function recoverByWalking(recovery: Recovery, bases: number[]): Promise<RecoveredLog> {
  const { damage: _, ...withoutDamage } = recovery
  const options = recovery.isForeign ? withoutDamage : recovery
  const { identity, leaderEpoch, truncationOffset } = options
  // If the log's start is known, the walk notices that its first segment is missing.
  const isStartKnown = options.isUntorn || (options.isRestJournaled && options.hasFirstBatch)
  const firstOffset = Math.min(bases[0] ?? 0, isStartKnown ? options.logStartOffset : Number.POSITIVE_INFINITY)
  // An earlier recovery may have removed only some of the truncated segments.
  const logStartOffset = Math.min(firstOffset, truncationOffset)
  const leaderEpochs = new LeaderEpochs()
  const producers = new ProducerState()
  const walked: Walked = { endOffset: logStartOffset, segments: [], leaderEpochs, producers, transactions: null }
  await walkSegments(options, walked, bases)
  if (walked.segments.length === 0) walked.segments.push(new Segment(identity, walked.endOffset, 0))
  // Only the name of an empty segment says at which offset the log continues.
  const isNamedOnly = walked.endOffset === logStartOffset && logStartOffset > options.logStartOffset
  if (isNamedOnly) await keepName(options.disk, identity.directory, logStartOffset)
  return recovered(leaderEpoch, logStartOffset, walked)
}

/**
 * Creates the empty segment durably, because the batches that are journaled from now on must not outlive the name that
 * gives their offset.
 */
async function keepName(disk: Disk, directory: string, baseOffset: number): Promise<void> {
  const file = await disk.open(segmentPath(directory, baseOffset, 'log'), 'write')
  await file.close()
  await disk.syncDirectory(directory)
  await disk.syncDirectory(dirname(directory))
}

function recovered(leaderEpoch: number, logStartOffset: number, walked: Walked): RecoveredLog {
  const { endOffset, segments, leaderEpochs, producers, transactions } = walked
  return {
    leaderEpoch,
    logStartOffset,
    endOffset,
    segments,
    leaderEpochs,
    producers: producers.size > 0 ? producers : null,
    transactions,
  }
}

/**
 * The producer state as of `checkpointRow.drainedOffset`. The row lacks producers whose remembered batches were all
 * later. Replay or a walk brings those batches back, but not all of them after a truncation, so in that case the log's
 * files are read.
 */
async function producersOf(
  options: RecoveryOptions,
  bases: readonly number[],
  checkpointRow: PartitionCheckpoint,
): Promise<ProducerState | null> {
  const { disk, identity, truncationOffset, crc32c, nowMs } = options
  const known = restoreProducers(checkpointRow)
  if (truncationOffset === Number.POSITIVE_INFINITY || bases.length === 0) return known
  return producersAt(
    { disk, directory: identity.directory, crc32c, nowMs, ...promotionOf(options) },
    checkpointRow.drainedOffset,
    known,
  )
}

function promotionOf({ config, identity }: RecoveryOptions) {
  return { localProducersFrom: localProducersFrom(config.mirror, identity.partition) }
}

function restoreProducers(checkpointRow: PartitionCheckpoint): ProducerState | null {
  if (checkpointRow.producers.length === 0) return null
  const producers = new ProducerState()
  for (const { producerId, epoch, lastTimestamp, batches } of checkpointRow.producers) {
    producers.resume(producerId, epoch, lastTimestamp)
    for (const { baseSequence, lastSequence, baseOffset, maxTimestamp } of batches) {
      const recordCount = ((lastSequence - baseSequence + 2 ** 31) % 2 ** 31) + 1
      producers.record(producerId, epoch, baseSequence, recordCount, baseOffset, maxTimestamp, lastTimestamp)
    }
  }
  return producers
}

/** A checkpoint stores Kafka's file of leader epochs before it writes the row. */
function epochsOf({ leaderEpochs, drainedOffset }: PartitionCheckpoint): LeaderEpochs {
  const epochs = LeaderEpochs.of(leaderEpochs)
  epochs.inheritedEndOffset = drainedOffset
  return epochs
}
