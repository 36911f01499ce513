// Holds the batches of small logs that recovery has not opened. An open log is dozens of objects, and creating those
// for 100,000 partitions takes seconds. A sleeping log is one object, plus one for each batch that the journal adds.
//
// Owner: the shard. A log falls asleep only during recovery. It wakes on first use, and at the latest at the first
// retention check.
//
// Invariants: a sleeping log has no file. Its batches begin at offset 0, have no gaps, and belong to no transaction.
// Every checkpoint base has them, so no journal file is kept for them.
import { hasHold, type TopicSettings } from '../../../base/config/topic-configs.ts'
import { Pieces } from '../../../base/memory/pieces.ts'
import { batchBytes, batchLastOffset } from '../../../base/wire/record-batch.ts'
import type { PartitionCheckpoint } from '../../journal/checkpoint-row.ts'
import { KEPT } from '../../log/batch.ts'
import type { LogSummary } from '../../log/log-summary.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { PartitionRoute } from '../routes.ts'
import { appendReplayed, type ReplayTarget } from './replayed-batch.ts'

export interface SleepingLogsOptions extends ReplayTarget {
  /** The size limits for one log and for all together. */
  logBytesMax: number
  bytesMax: number
}

/** Contiguous batches in the arena, with one hold on their block. */
interface Piece {
  readonly offset: number
  readonly length: number
  /** The log's end offset and size, including this piece. */
  readonly endOffset: number
  readonly logBytes: number
  readonly before: Piece | null
}

/**
 * A log may sleep if it is durable, and if no coordinator, cleaner, tier or retention hold needs it without a request.
 */
export function maySleep(
  { topic }: PartitionRoute,
  { durable, cleanupPolicy, retentionHold, tiering }: TopicSettings,
): boolean {
  return durable && !tiering.isOn && !topic.isInternal && !cleanupPolicy.compact && !hasHold(retentionHold)
}

export class SleepingLogs {
  readonly #options: SleepingLogsOptions
  readonly #lastPieces = new Map<PartitionRoute, Piece>()
  readonly #pieces: Pieces
  #bytes = 0

  constructor(options: SleepingLogsOptions) {
    this.#options = options
    this.#pieces = new Pieces(options.arena)
  }

  get count(): number {
    return this.#lastPieces.size
  }

  has(route: PartitionRoute): boolean {
    return this.#lastPieces.has(route)
  }

  routes(): Iterable<PartitionRoute> {
    return this.#lastPieces.keys()
  }

  /** Returns 0 if the partition has no sleeping log. */
  endOffsetOf(route: PartitionRoute): number {
    return this.#lastPieces.get(route)?.endOffset ?? 0
  }

  /** Copies batches that continue the log. Returns false if there is no room for them. */
  add(route: PartitionRoute, batches: Uint8Array): boolean {
    const { arena, logBytesMax, bytesMax } = this.#options
    const { length } = batches
    const before = this.#lastPieces.get(route) ?? null
    const logBytes = (before?.logBytes ?? 0) + length
    if (logBytes > logBytesMax || this.#bytes + length > bytesMax) return false
    const offset = this.#pieces.put(batches)
    if (offset < 0) return false
    let endOffset = 0
    for (let at = offset; at < offset + length; at += batchBytes(arena.view, at)) {
      endOffset = batchLastOffset(arena.view, at) + 1
    }
    this.#lastPieces.set(route, { offset, length, endOffset, logBytes, before })
    this.#bytes += length
    return true
  }

  /** Replay has ended, so no batch is added any more. */
  endReplay(): void {
    this.#pieces.close()
  }

  /** If the partition sleeps, its batches go to `log`, which was just opened and is empty. */
  wake(route: PartitionRoute, log: PartitionLog): void {
    const last = this.#lastPieces.get(route)
    if (last === undefined) return
    const { arena } = this.#options
    for (const { offset, length } of piecesUpTo(last)) {
      for (let at = offset; at < offset + length; at += batchBytes(arena.view, at)) {
        appendReplayed(this.#options, log, at, arena.blockOf(offset)).sequence = KEPT
      }
    }
    log.tail!.timesCarried = 1
    this.#forget(route, last)
  }

  /**
   * Recovery only. Gives up a log that has files after all. It is then opened like the others, from the returned row.
   */
  giveUp(route: PartitionRoute): PartitionCheckpoint {
    const last = this.#lastPieces.get(route)!
    const row = this.#rowOf(route, last)
    this.#forget(route, last)
    return row
  }

  *rows(): Generator<PartitionCheckpoint> {
    for (const [route, last] of this.#lastPieces) yield this.#rowOf(route, last)
  }

  *summaries(): Generator<LogSummary> {
    for (const [{ topic, partition }, { endOffset, logBytes }] of this.#lastPieces) {
      yield {
        identity: { topic: topic.image.name, partition },
        segments: [{ appendedBytes: logBytes }],
        logStartOffset: 0,
        endOffset,
        durableOffset: endOffset,
        highWatermark: endOffset,
        partition: null,
        isClosed: false,
      }
    }
  }

  /** The next recovery learns leader epochs, timestamps and producers from the batches. */
  #rowOf({ topic, partition }: PartitionRoute, last: Piece): PartitionCheckpoint {
    const { bytes } = this.#options.arena
    // The log may wake and be drained before its row is encoded, so the row gets a copy.
    const kept = Buffer.allocUnsafe(last.logBytes)
    for (let piece: Piece | null = last; piece !== null; piece = piece.before) {
      kept.set(bytes.subarray(piece.offset, piece.offset + piece.length), piece.logBytes - piece.length)
    }
    return {
      topicId: topic.image.topicId,
      partition,
      logStartOffset: 0,
      drainedOffset: 0,
      highWatermark: last.endOffset,
      segmentBaseOffset: 0,
      segmentBytes: 0,
      segmentFirstTimestamp: -1,
      segmentLargestTimestamp: -1,
      segmentLargestTimestampOffset: 0,
      leaderEpochs: [],
      followsTransactions: true,
      kept,
    }
  }

  #forget(route: PartitionRoute, last: Piece): void {
    const { arena } = this.#options
    for (const { offset } of piecesUpTo(last)) arena.release(arena.blockOf(offset))
    this.#lastPieces.delete(route)
    this.#bytes -= last.logBytes
  }
}

/** Returns the pieces, oldest first. */
function piecesUpTo(last: Piece): Piece[] {
  const pieces = [last]
  for (let piece = last.before; piece !== null; piece = piece.before) pieces.push(piece)
  return pieces.reverse()
}
