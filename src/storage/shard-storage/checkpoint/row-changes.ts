// Finds the logs that changed since the last checkpoint, and copies their rows as of one moment while appends continue
// (copy-on-write).
//
// Owner: the shard. `changing` is called before anything in a log's row changes (`PartitionLog.beforeRowChange`). If
// the checkpoint in flight has no row for the log yet, it takes the row then. Appends change no row, because a row ends
// at the drained offset.

import type { ArenaView } from '../../../base/memory/arena.ts'
import { type PartitionCheckpoint, type SealedSegment, UNKNOWN_SIZE } from '../../journal/checkpoint-row.ts'
import type { CheckpointRows } from '../../journal/checkpoint-writer.ts'
import { KEPT } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { storeProducers } from '../../log/producers/stored-producers.ts'
import type { Transactions } from '../../log/producers/transactions.ts'
import type { Segment } from '../../log/segment/segment.ts'

export class RowChanges {
  readonly #arenas: readonly ArenaView[]
  /** Logs that changed since the last checkpoint was begun. */
  #changed = new Set<PartitionLog>()
  #snapshot: RowSnapshot | null = null
  #snapshots = 0

  constructor(arenas: readonly ArenaView[]) {
    this.#arenas = arenas
  }

  /** The number of checkpoints that have begun. */
  get snapshotCount(): number {
    return this.#snapshots
  }

  changing(log: PartitionLog): void {
    this.#snapshot?.keep(log)
    this.#changed.add(log)
  }

  /**
   * Begins a snapshot of the logs that have changed since the last one, or of `all` and the rows of `sleeping` logs.
   * There is one at a time.
   */
  begin(all: Iterable<PartitionLog> | null, sleeping: Iterable<PartitionCheckpoint> = []): RowSnapshot {
    const changed = this.#changed
    this.#changed = new Set()
    this.#snapshot = new RowSnapshot(this.#arenas, ++this.#snapshots, changed, all, sleeping)
    return this.#snapshot
  }

  /** Called when the checkpoint is written. */
  end(): void {
    this.#snapshot = null
  }
}

export class RowSnapshot implements CheckpointRows {
  /** Logs that have changed, closed ones too. */
  readonly changed: ReadonlySet<PartitionLog>
  readonly removed: PartitionLog['identity'][] = []
  /** The logs whose rows are in the snapshot. */
  readonly taken: PartitionLog[] = []
  readonly #arenas: readonly ArenaView[]
  readonly #number: number
  readonly #isWhole: boolean
  readonly #sleeping: Iterator<PartitionCheckpoint>
  readonly #logs: Iterator<PartitionLog>
  /** Rows that were taken early, because their logs were about to change. */
  readonly #kept: PartitionCheckpoint[] = []

  constructor(
    arenas: readonly ArenaView[],
    number: number,
    changed: ReadonlySet<PartitionLog>,
    all: Iterable<PartitionLog> | null,
    sleeping: Iterable<PartitionCheckpoint>,
  ) {
    this.#arenas = arenas
    this.#number = number
    this.changed = changed
    this.#isWhole = all !== null
    this.#sleeping = sleeping[Symbol.iterator]()
    this.#logs = (all ?? changed)[Symbol.iterator]()
    for (const log of changed) if (log.isClosed && all === null) this.removed.push(log.identity)
  }

  next(): PartitionCheckpoint | null {
    // Sleeping logs come first. One that wakes meanwhile joins the open logs, so it may get two equal rows, but never
    // none.
    const sleeping = this.#sleeping.next()
    if (sleeping.done !== true) return sleeping.value
    for (let next = this.#logs.next(); next.done !== true; next = this.#logs.next()) {
      if (this.#mark(next.value)) return rowOf(next.value, this.#arenas)
    }
    return this.#kept.pop() ?? null
  }

  /** Takes the log's row now if it was not taken yet. */
  keep(log: PartitionLog): void {
    if ((this.#isWhole || this.changed.has(log)) && this.#mark(log)) this.#kept.push(rowOf(log, this.#arenas))
  }

  /** Returns false if the snapshot already has the log's row, or needs none because the log is closed. */
  #mark(log: PartitionLog): boolean {
    if (log.isClosed || log.checkpoint.isIn(this.#number)) return false
    log.checkpoint.onRowTaken(this.#number, firstUndrained(log).baseOffset, isWalked(log))
    this.taken.push(log)
    return true
  }
}

/**
 * Whether recovery must keep all intact batches of the log's segments. It must if the log is direct or may become so
 * (storage/shard-storage/write/direct-writes.ts). A truncation in flight rules that out, because the files may still
 * have the truncated records.
 */
function isWalked(log: PartitionLog): boolean {
  return log.isDirect || log.wantsDirect
}

/** The segment that the next drained batch goes to. */
function firstUndrained({ tail, active }: PartitionLog): Segment {
  return tail !== null && tail.count > 0 ? tail.at(0).segment : active
}

/** Builds the log's row as of its drained offset. The row is valid once the segments are fsynced. */
function rowOf(log: PartitionLog, arenas: readonly ArenaView[]): PartitionCheckpoint {
  const { drainedOffset, localStartOffset: logStartOffset } = log
  const oldest = log.tail !== null && log.tail.count > 0 ? log.tail.at(0) : null
  const segment = firstUndrained(log)
  const isKept = oldest?.sequence === KEPT
  const knownOffset = isKept ? keptEndOf(log) : drainedOffset
  const checkpointRow: PartitionCheckpoint = {
    topicId: log.identity.topicId,
    partition: log.identity.partition,
    logStartOffset,
    drainedOffset,
    highWatermark: log.highWatermark,
    // The segment may begin after a gap, with a batch that a crash loses.
    segmentBaseOffset: Math.min(segment.baseOffset, drainedOffset),
    segmentBytes: oldest?.position ?? segment.appendedBytes,
    segmentFirstTimestamp: segment.firstTimestamp,
    segmentLargestTimestamp: segment.largestTimestamp,
    segmentLargestTimestampOffset: segment.largestTimestampOffset,
    // The last epoch may have no record yet. In an empty log it begins at the log start.
    leaderEpochs: log.leaderEpochs
      .pairs()
      .filter(([, startOffset]) => startOffset <= knownOffset || startOffset <= logStartOffset),
    followsTransactions: true,
  }
  if (log.producers?.isEmpty === false) checkpointRow.producers = storeProducers(log.producers, drainedOffset)
  if (segment !== log.segments[0]) checkpointRow.sealedSegments = listSegmentsBefore(log, segment)
  if (segment !== log.segments[0] || checkpointRow.segmentBytes > 0)
    checkpointRow.fingerprints = fingerprintsOf(log, segment, checkpointRow.segmentBytes)
  if (log.damage !== null && !log.damage.isEmpty) checkpointRow.damage = log.damage.stored
  if (log.checkpoint.moveCount > 0) checkpointRow.moveCount = log.checkpoint.moveCount
  if (log.wasCompacted) checkpointRow.wasCompacted = true
  if (isWalked(log)) checkpointRow.isWalked = true
  if (log.isSparse) checkpointRow.isSparse = true
  if (log.tier?.stored) checkpointRow.isTiered = true
  if (log.transactions !== null) checkpointRow.transactions = transactionsOf(log, log.transactions)
  // A truncation has removed a marker that was settled, and has not rebuilt the transactions yet.
  if (log.isTruncating && (log.transactions?.settledOffset ?? 0) > log.endOffset)
    checkpointRow.hasStaleTransactions = true
  if (isKept) checkpointRow.kept = keptOf(log, arenas)
  return checkpointRow
}

function listSegmentsBefore({ segments, checkpoint }: PartitionLog, last: Segment): SealedSegment[] {
  return segments
    .filter(({ baseOffset }) => baseOffset < last.baseOffset)
    .map(({ baseOffset, appendedBytes }) => ({
      baseOffset,
      bytes: baseOffset < checkpoint.listedFrom ? Math.min(appendedBytes, UNKNOWN_SIZE) : appendedBytes,
    }))
}

function fingerprintsOf({ segments, checkpoint }: PartitionLog, last: Segment, lastBytes: number): (number | null)[] {
  const sealed = segments.filter(({ baseOffset }) => baseOffset < last.baseOffset)
  const known = sealed.map(({ baseOffset, fingerprint }) => (baseOffset < checkpoint.listedFrom ? null : fingerprint))
  return [...known, lastBytes > 0 ? last.fingerprint : null]
}

function keptEndOf({ tail, drainedOffset }: PartitionLog): number {
  let end = drainedOffset
  for (let i = 0; i < tail!.count && tail!.at(i).sequence === KEPT; i++) end = tail!.at(i).nextOffset
  return end
}

function transactionsOf({ drainedOffset, segments }: PartitionLog, transactions: Transactions) {
  // The `.txnindex` entries of drained batches are stored before the row is durable.
  const isStored = ({ aborted }: Segment) =>
    aborted === null || (aborted[0]?.lastOffset ?? drainedOffset) < drainedOffset
  const abortedSegments = segments.filter(isStored).map(({ baseOffset }) => baseOffset)
  return { producers: transactions.asOf(drainedOffset), abortedSegments }
}

/** The batches that recovery kept in memory, and that have not been journaled since. */
function keptOf({ tail }: PartitionLog, arenas: readonly ArenaView[]): Uint8Array {
  const batches: Uint8Array[] = []
  for (let i = 0; i < tail!.count && tail!.at(i).sequence === KEPT; i++) {
    const { arena, offset, length } = tail!.at(i)
    batches.push(arenas[arena]!.bytes.subarray(offset, offset + length))
  }
  return Buffer.concat(batches)
}
