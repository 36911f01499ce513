// Opens a partition's segments at a start, as decisions.ts says for its case. The journal is replayed on top later.
// Its batches begin at or before the end of the fsynced part of the segments.
//
// Invariant: every change of a file can be repeated by the next start, which has the same evidence until this one has
//            written its first checkpoint.

import { localProducersFrom } from '../../../base/config/topic-configs.ts'
import { assert } from '../../../base/lib/assert.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { LeaderEpochs } from '../../../cluster/replication/leader-epochs.ts'
import { recoverSwaps } from '../../cleaner/segment-swap.ts'
import { type PartitionCheckpoint, UNKNOWN_SIZE } from '../../journal/checkpoint-row.ts'
import { Damage, UNKNOWN_END } from '../../log/damage.ts'
import { emptyLogAt } from '../../log/empty-log.ts'
import { ProducerState } from '../../log/producers/producer-state.ts'
import { restoreProducers } from '../../log/producers/stored-producers.ts'
import { producersAt } from '../../log/read/producers-at.ts'
import { checkEnd, type Walked, type WalkOptions, walkSegments } from '../../log/read/segment-walk.ts'
import type { RecoveredLog } from '../../log/recovered-log.ts'
import { removeLaterSnapshots, snapshotOf, stateOfSeed } from '../../log/segment/producer-snapshot.ts'
import { Segment, segmentPath } from '../../log/segment/segment.ts'
import { removeAllSegments, removeSegmentFiles } from '../../log/segment/segment-files.ts'
import { loadTier, type StoredTier, seedAt, storeTier, TIER_FILE, unknownTier } from '../../log/tier-state.ts'
import { endBefore } from '../removal/truncations.ts'
import { recoverTransactions } from '../transaction-recovery.ts'
import { caseOf, type FactsOf, LOG_CASES, type LOG_FACTS, type LogCase, type LogPlan } from './decisions.ts'
import { fingerprintOf, openRowSegment, openSealedSegments, type RowSegmentsOptions } from './row-segments.ts'

const SEGMENT_FILE = /^\d{20}\.log$/

export interface RecoveryOptions extends Omit<WalkOptions, 'damage' | 'badBatch' | 'committedEndMax'> {
  leaderEpoch: number
  checkpointRow: PartitionCheckpoint | undefined
  /** Earlier records are deleted, and segments that had only those may be gone. */
  logStartOffset: number
  /** See `JournalEntries`. */
  fullTruncationOffset: number | null
  intendedOffset: number
  isTiered?: boolean
  hasFirstBatch?: boolean
  /** See `LOG_FACTS`. */
  lastStop: LogFacts['lastStop']
  isForeign?: boolean
  hasLostWrites?: boolean
  /** The caller knows that the log has no directory, which saves the lookup. */
  hasNoDirectory?: boolean
  /** Called for a file that is missing or damaged, and that recovery can do without. */
  onDamagedFile?: (path: string) => void
}

export interface OpenedLog extends RecoveredLog {
  readonly found: LogCase
  /** The batches from here on were walked, so only their headers have given their leader epochs. */
  readonly walkedFrom: number
  /** See `Walked`. */
  readonly loneEpochOffset?: number | undefined
}

type LogFacts = FactsOf<typeof LOG_FACTS>
/** The options of one recovery, with its plan and the damage that it has found so far. */
type Recovery = RecoveryOptions & LogPlan & Pick<WalkOptions, 'committedEndMax'> & { readonly damage: Damage }
type Found = RecoveredLog & Pick<Walked, 'loneEpochOffset'>

/** Rejects with an error for which `isUnreadable` holds, if the log cannot be opened without risking its records. */
export async function recoverLog(options: RecoveryOptions): Promise<OpenedLog> {
  const { disk, identity, checkpointRow } = options
  const names = await namesInDirectory(options)
  const bases = names.filter((name) => SEGMENT_FILE.test(name)).map((name) => Number(name.slice(0, 20)))
  bases.sort((a, b) => a - b)
  const found = caseOf(LOG_CASES, await factsOf(options, bases))
  const damage = storedDamageOf(options)
  const recovery: Recovery = { ...options, ...found.plan, damage, ...(checkpointRow?.isSparse && { isSparse: true }) }

  const tier = await recoverTier(options, names)
  const log = await followPlan(recovery, names, bases, tier)
  assert(log.segments.length > 0 && log.segments.at(-1)!.baseOffset <= log.endOffset, 'a log ends in its last segment')
  if (tier !== undefined) log.tier = tier
  if (found.plan.trust !== 'empty') {
    await removeLaterSnapshots(disk, identity.directory, names, log.endOffset)
    if (tier !== undefined && names.length === 0) log.lacksTierFile = true
    if (checkpointRow?.isSparse) log.isSparse = true
    if (checkpointRow?.wasCompacted) log.wasCompacted = true
  }

  forgetDeleted(recovery, log)
  const walkedFrom = found.plan.walk === 'no further' ? log.endOffset : (checkpointRow?.drainedOffset ?? 0)
  return { ...log, found, walkedFrom, ...(!damage.isEmpty && { damage }) }
}

/** Completes what a compaction has left, and resolves to the files that remain. */
async function namesInDirectory({ disk, identity, hasNoDirectory }: RecoveryOptions): Promise<readonly string[]> {
  const { directory } = identity
  if (hasNoDirectory || !(await disk.exists(directory))) return []
  // Otherwise the first new file in it would take the whole log directory offline.
  await disk.requireWritable(directory)
  return recoverSwaps(disk, directory, await disk.list(directory))
}

async function factsOf(options: RecoveryOptions, bases: readonly number[]): Promise<LogFacts> {
  const { checkpointRow: row, config, lastStop, syncedOffset, intendedOffset } = options
  const hasIntents = Math.max(syncedOffset, intendedOffset) > (row?.drainedOffset ?? 0)
  return {
    lastBroker: options.isForeign ? 'another' : 'millrace',
    row: row === undefined ? 'none' : row.isWalked ? 'direct' : 'journaled',
    durability: config.durable ? 'durable' : 'os',
    truncation: await truncationOf(options, bases),
    journal: options.hasLostWrites ? 'lost writes' : hasIntents ? 'has intents' : 'has all batches',
    lastStop,
  }
}

async function truncationOf(options: RecoveryOptions, bases: readonly number[]): Promise<LogFacts['truncation']> {
  const { checkpointRow: row, truncationOffset, fullTruncationOffset } = options
  if (fullTruncationOffset !== null) return 'full'
  if (truncationOffset < (row?.drainedOffset ?? Number.POSITIVE_INFINITY)) return 'partial'
  return row !== undefined && (await hasLeftRowSegment(options, bases, row)) ? 'partial' : 'none'
}

async function followPlan(
  recovery: Recovery,
  names: readonly string[],
  bases: number[],
  tier: StoredTier | undefined,
): Promise<Found> {
  const { trust, walk, checkpointRow, syncedOffset, intendedOffset } = recovery
  if (trust === 'empty') return recoverFullyTruncated(recovery, names, recovery.fullTruncationOffset!, tier)
  if (trust === 'nothing') return recoverByWalking(recovery, bases)
  assert(checkpointRow !== undefined, 'only a row is trusted')
  if (walk === 'to the end') return recoverOnward(recovery, names, bases, checkpointRow)
  if (walk === 'to the last intent') {
    const committedEndMax = Math.max(syncedOffset, intendedOffset)
    return recoverOnward({ ...recovery, committedEndMax }, names, bases, checkpointRow)
  }

  const wasTruncated = trust === 'truncation'
  // A clean stop leaves nothing beyond the row's end, so the journal has no copy of what is there.
  const onSurplus = recovery.lastStop === 'clean' ? recovery.onDiscarded : undefined
  const log = wasTruncated
    ? await recoverTruncated(recovery, bases, checkpointRow)
    : await recoverFromRow({ ...recovery, onSurplus }, bases, checkpointRow)
  const { disk, damage, crc32c } = recovery
  const known = { disk, names, checkpointRow, wasTruncated, damage, crc32c, ...promotionOf(recovery) }
  return { ...log, transactions: await recoverTransactions({ ...known, ...log }) }
}

/** Deleted records are not missed. */
function forgetDeleted({ damage, logStartOffset }: Recovery, log: RecoveredLog): void {
  const offset = Math.max(logStartOffset, log.logStartOffset)
  const first = log.segments.findLast(({ baseOffset }) => baseOffset <= offset)
  // The first segment keeps its gap, although the offsets are deleted.
  if (first !== undefined && damage.hasHoleBetween(first.baseOffset, offset)) log.isSparse = true
  damage.apply({ type: 'deleted', offset, firstBaseOffset: first?.baseOffset ?? 0 })
}

/** Returns the row's damage, as far as no later truncation has removed it. */
function storedDamageOf({ checkpointRow, truncationOffset, fullTruncationOffset }: RecoveryOptions): Damage {
  if (checkpointRow?.damage === undefined) return new Damage()
  const damage = Damage.of(checkpointRow.damage)
  const keptOffset = fullTruncationOffset === null ? truncationOffset : 0
  damage.apply({ type: 'truncated', offset: keptOffset })
  const { highWatermark } = checkpointRow
  if (keptOffset < highWatermark) damage.apply({ type: 'end-in-doubt', requiredEnd: highWatermark })
  return damage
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
  const empty = emptyLogAt(identity, offset, leaderEpoch)
  const seed = seedAt(tier, offset)
  if (seed === null) return empty
  const producers = stateOfSeed(seed, nowMs)
  empty.segments[0]!.producers = snapshotOf(producers, null)
  return { ...empty, leaderEpochs: LeaderEpochs.of(seed.epochs), producers }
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
  const { damage } = options
  if (hasDamagedEnd) {
    const fault = `its batches do not reach offset ${truncationOffset}`
    damage.apply({ type: 'segment-corrupt', baseOffset: damagedBase, fault })
  } else if (!isIntact) {
    damage.apply({ type: 'records-missing', offsets: { from: checkpointRow.logStartOffset, to: truncationOffset } })
  }
  if (!isIntact) damage.apply({ type: 'batches-missed', offsets: { from: base ?? 0, to: truncationOffset } })

  // The row's timestamps are those of the segment that was active then.
  const times = base === segmentBaseOffset ? {} : { segmentFirstTimestamp: -1, segmentLargestTimestamp: -1 }
  // The truncation may have shortened the last segment before it, and a later segment may begin right there.
  const keptSegments = sealedSegments
    .map((segment, i) => {
      const endOffset = sealedSegments[i + 1]?.baseOffset ?? segmentBaseOffset
      return endOffset > truncationOffset && segment.bytes > 0 ? { ...segment, bytes: UNKNOWN_SIZE } : segment
    })
    .filter(({ baseOffset }) => baseOffset < truncationOffset)
  // A segment keeps its first batch if the truncation came after its base offset.
  const fingerprintAt = (each = truncationOffset) =>
    each < truncationOffset ? fingerprintOf(checkpointRow, each) : null
  return recoverFromRow(options, bases, {
    ...checkpointRow,
    ...times,
    sealedSegments: keptSegments,
    fingerprints: [...keptSegments.map(({ baseOffset }) => baseOffset), base].map(fingerprintAt),
    drainedOffset: truncationOffset,
    segmentBaseOffset: base ?? truncationOffset,
    // The repair of a damaged segment reads all of its file, and keeps the batches before the truncation.
    segmentBytes: hasDamagedEnd
      ? Math.max(UNKNOWN_SIZE, await sizeOfSegment(options, damagedBase))
      : (end?.position ?? 0),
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
  options: Recovery & Pick<RowSegmentsOptions, 'onSurplus'>,
  bases: number[],
  checkpointRow: PartitionCheckpoint,
): Promise<RecoveredLog> {
  const { disk, identity, leaderEpoch } = options
  const { directory } = identity
  const beyond = bases.filter((base) => base > checkpointRow.segmentBaseOffset)
  for (const base of beyond) {
    const path = segmentPath(directory, base, 'log')
    const surplusBytes = options.onSurplus === undefined ? 0 : await disk.sizeOf(path)
    if (surplusBytes > 0) await options.onSurplus?.(path, 0, surplusBytes)
    await removeSegmentFiles(disk, directory, base)
  }
  // A power cut must not bring the removed files back among later segments.
  if (beyond.length > 0) await disk.syncDirectory(directory)
  const { segmentBaseOffset, drainedOffset } = checkpointRow
  const segments = await openSealedSegments(options, bases, checkpointRow, segmentBaseOffset)
  // The segment was deleted later, with all its records.
  const isDeleted = !bases.includes(segmentBaseOffset) && options.logStartOffset >= drainedOffset
  if (isDeleted) segments.push(new Segment(identity, drainedOffset, 0))
  else {
    const { segment, isClosed, noteFault } = await openRowSegment(options, checkpointRow, bases)
    segments.push(segment)
    // The row has all state up to its end, and the journal has what follows. So only this segment needs a repair.
    if (isClosed) segments.push(new Segment(identity, drainedOffset, 0))
    noteFault()
  }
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

/** Recovers the part of a log that its row says is fsynced, and walks the batches after it. */
async function recoverOnward(
  options: Recovery,
  names: readonly string[],
  bases: number[],
  checkpointRow: PartitionCheckpoint,
): Promise<Found> {
  const { disk, identity, leaderEpoch, logStartOffset } = options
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
  const last =
    segmentBytes > 0 && from === segmentBaseOffset ? await openRowSegment(options, checkpointRow, bases) : null
  if (last !== null) walked.segments.push(last.segment)
  if (last?.isClosed) doubtEnd(options, bases, segmentBaseOffset)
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
  last?.noteFault()
  await leaveLostSegment(options, walked)
  checkEnd(options, walked, identity.directory)
  if (walked.segments.length === sealedCount) walked.segments.push(new Segment(identity, walked.endOffset, 0))
  return recovered(leaderEpoch, checkpointRow.logStartOffset, walked)
}

/** The file of the row's segment may have had later batches, and only a later segment or an intent tells how many. */
function doubtEnd({ damage, endWithoutFile, intendedOffset }: Recovery, bases: readonly number[], base: number): void {
  if (endWithoutFile === 'last intent' && intendedOffset > 0) {
    damage.apply({ type: 'end-in-doubt', requiredEnd: intendedOffset })
  } else if (endWithoutFile === 'unknown' && bases.every((each) => each <= base)) {
    damage.apply({ type: 'end-in-doubt', requiredEnd: UNKNOWN_END })
  }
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

async function recoverByWalking(recovery: Recovery, bases: number[]): Promise<Found> {
  const { damage: _, ...withoutDamage } = recovery
  const options = recovery.onDamage === 'refuse to start' ? withoutDamage : recovery
  const { identity, leaderEpoch, truncationOffset } = options
  // If the log's start is known, the walk notices that its first segment is missing.
  const isStartKnown = options.badBatch === 'damage' || (options.badBatch === 'replayed' && options.hasFirstBatch)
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

function recovered(leaderEpoch: number, logStartOffset: number, walked: Walked): Found {
  const { endOffset, segments, leaderEpochs, producers, transactions, loneEpochOffset } = walked
  return {
    loneEpochOffset,
    leaderEpoch,
    logStartOffset,
    endOffset,
    segments,
    leaderEpochs,
    producers: producers.isEmpty ? null : producers,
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
  const known = checkpointRow.producers === undefined ? null : restoreProducers(checkpointRow.producers)
  if (truncationOffset === Number.POSITIVE_INFINITY || bases.length === 0) return known
  return producersAt(
    { disk, directory: identity.directory, crc32c, nowMs, ...promotionOf(options) },
    checkpointRow.drainedOffset,
    known,
  )
}

function promotionOf({ config, identity }: RecoveryOptions) {
  return { localProducersFrom: localProducersFrom(config, identity.partition) }
}

/** A checkpoint stores Kafka's file of leader epochs before it writes the row. */
function epochsOf({ leaderEpochs, drainedOffset }: PartitionCheckpoint): LeaderEpochs {
  const epochs = LeaderEpochs.of(leaderEpochs)
  epochs.inheritedEndOffset = drainedOffset
  return epochs
}
