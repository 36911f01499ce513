// The fetch position of one assigned partition: where it begins, where the next fetch goes on, and where it ends.
// Pure: the fetcher sends the requests, and passes in what the leader has responded.
//
// - `locate` sets the position from the partition's bounds. It comes first, and again after OFFSET_OUT_OF_RANGE.
// - `advance` moves it past fetched batches.
// - `truncate` moves it back if the leader's log has lost records that were fetched.
//
// The position runs ahead of the handlers. `PartitionWork` knows which of the fetched records are finished.
//
// Invariants:
// - Every record before `offset` was fetched, was not asked for, or was reported to the user as gone. So the consumer
//   never skips a record silently.
// - A position has a leader epoch from the start, so a truncation is noticed also before its first record.
import { assert } from '../../base/lib/assert.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import type { FinishedRange } from '../commit-metadata.ts'
import type { BatchesEnd } from '../fetched-batches.ts'
import { OffsetOutOfRangeError } from '../log/errors.ts'
import type { OffsetSpec, PartitionBounds } from './positions.ts'

/** With `isLoss`, the log no longer has records that were asked for, or that were read. */
export type PositionNotice = (message: string, isLoss: boolean) => void

/** An origin says where a newly assigned partition begins. */
export type Origin =
  /** It begins at `ReadRange.start`, which users set with the option `from`. */
  | 'from'
  /** It was added while the consumer ran. All of its records are new, so it begins at its log start. */
  | 'added'
  | SeekOrigin
  | CommittedOrigin

/** The partition begins at the place that the program has passed to `seek`. */
interface SeekOrigin {
  readonly seekTarget: OffsetSpec
}

/** The partition resumes at the group's committed offset, or at one that the program has stored itself. */
interface CommittedOrigin {
  readonly committed: number
  /** This is the leader epoch that was committed with the offset. */
  readonly epoch?: number
  /**
   * This is set only if the program has stored the offset, and is the partition's name for the error message. Such an
   * offset is not reset if it is past the end, because only the program can change what it has stored.
   */
  readonly storedFor?: string
  /** These records after the offset are finished already. */
  readonly finished?: readonly FinishedRange[]
}

/** A coordinator of millrace gives a group the offset 0 in an added partition. Unlike a commit, that has no epoch. */
export function isAdded(origin: Origin): boolean {
  if (typeof origin === 'string' || 'seekTarget' in origin) return origin === 'added'
  return origin.committed === 0 && origin.epoch === NO_EPOCH && origin.storedFor === undefined
}

export class PartitionPosition {
  /** If this is set, the fetcher looks it up instead of `ReadRange.start`. It is stage 2 of a seek: see `seeks.ts`. */
  readonly seekTarget: OffsetSpec | undefined
  /** This is the next offset to fetch. It is null until the first `locate`, and never again afterwards. */
  offset: number | null = null
  /**
   * This is the leader epoch of the batch before `offset`, or the one in which the position was located. Each fetch
   * carries it, so that the leader can tell if its log has lost records before the position (KIP-320).
   */
  lastEpoch = NO_EPOCH
  /** While this is true, the fetcher has to call `locate` before it fetches. */
  needsBounds = true
  /** The user has asked to start at this time in the future. Records are dropped until one has it or a later one. */
  awaitedMs: number | null = null
  readonly #origin: Exclude<Origin, SeekOrigin>
  /** This is true if the consumer stops at the end that it first finds, instead of waiting for new records. */
  readonly #untilEnd: boolean
  readonly #notify: PositionNotice
  /** The position is a committed offset that no response to a fetch has confirmed yet. */
  #isUnconfirmed = false
  /** The first `locate` has chosen this offset. Only `progress` needs it. */
  #initialOffset = 0
  /**
   * The user may ask to start at an offset that the log has not reached. A fetch there would be out of range, so the
   * consumer fetches from the high watermark, and drops the records before this offset.
   */
  #skipUntilOffset = 0
  #endOffset = Number.POSITIVE_INFINITY

  constructor(origin: Origin, untilEnd: boolean, notify: PositionNotice) {
    if (typeof origin === 'object' && 'seekTarget' in origin) {
      // The bounds will have the seek's offset as their `start`, so from here on a seek is treated like `from`.
      this.seekTarget = origin.seekTarget
      this.#origin = 'from'
    } else {
      this.seekTarget = undefined
      this.#origin = origin
    }
    this.#untilEnd = untilEnd
    this.#notify = notify
  }

  /** Returns `offset`, for callers that run only after the first `locate`. */
  get locatedOffset(): number {
    assert(this.offset !== null, 'a partition is located before it is fetched')
    return this.offset
  }

  /** A fetch returns whole batches, so it may bring records before this offset. No handler gets those. */
  get firstWantedOffset(): number {
    return Math.max(this.locatedOffset, this.#skipUntilOffset)
  }

  /** No handler gets the records from this offset on. It is infinite unless the consumer stops at the end. */
  get endOffset(): number {
    return this.#endOffset
  }

  /** This is true when nothing is left to fetch. */
  get isDone(): boolean {
    return this.offset !== null && !this.#isUnconfirmed && this.firstWantedOffset >= this.#endOffset
  }

  /**
   * This is the offset to commit once all fetched records are finished. It is null while records are being skipped,
   * because a group that resumed there would get records from before the start that the user has asked for.
   */
  get committable(): number | null {
    if (this.offset === null || this.offset < this.#skipUntilOffset || this.awaitedMs !== null) return null
    return this.offset
  }

  /** Both numbers count offsets. There may be fewer records, because of compaction and transaction markers. */
  get progress(): { readonly done: number; readonly total: number } {
    const done = Math.max(0, (this.offset ?? 0) - this.#initialOffset)
    const total = Math.max(0, this.#endOffset - this.#initialOffset)
    return { done, total }
  }

  /** Puts the position within the log. Throws if an offset that the program has stored is past the log's end. */
  locate(bounds: PartitionBounds): void {
    const { logStart, highWatermark } = bounds
    const isFirst = this.offset === null

    const checkable = isFirst ? this.#commitThatLeaderCanCheck(bounds) : null
    let offset = checkable === null ? this.#uncheckedOffset(bounds) : checkable.committed
    if (offset < logStart) {
      this.#notify(`offsets ${offset} to ${logStart - 1} are deleted: resuming at ${logStart}`, true)
      offset = logStart
    }

    this.offset = offset
    this.lastEpoch = checkable?.epoch ?? bounds.epoch
    this.#isUnconfirmed = checkable !== null
    this.needsBounds = false
    if (offset > highWatermark && checkable === null) this.truncate(highWatermark, bounds.epoch)

    if (!isFirst) return
    this.#initialOffset = offset
    if (this.#untilEnd) this.#setEndOffset(bounds)
  }

  /** The leader has responded to a fetch at this position, and has found no truncation. */
  confirm(): void {
    this.#isUnconfirmed = false
  }

  /** The record at this offset is the first with the awaited time. */
  beginAt(offset: number): void {
    this.awaitedMs = null
    this.#skipUntilOffset = offset
  }

  /** Records that the log has lost its records from `offset` on, as after an unclean leader election. */
  truncate(offset: number, epoch: number): void {
    if (offset < this.locatedOffset) {
      this.#notify(
        `the log was truncated to offset ${offset}, after it was read up to ${this.offset}: resuming there`,
        true,
      )
      this.offset = offset
      // The log may never grow back to an end that was found before the truncation.
      if (this.#untilEnd && !this.#isUnconfirmed) this.#endOffset = Math.min(this.#endOffset, offset)
    }
    this.lastEpoch = epoch
  }

  /** Advances past fetched batches, including transaction markers and aborted records, but not past `endOffset`. */
  advance({ nextOffset, leaderEpoch }: BatchesEnd): void {
    this.offset = Math.max(this.locatedOffset, Math.min(nextOffset, this.#endOffset))
    this.lastEpoch = leaderEpoch
  }

  /**
   * Returns the origin if it is a committed offset that the first fetch should try as it is, and otherwise null.
   *
   * A committed offset past the high watermark need not be wrong, because the high watermark of a new leader may lag.
   * Resetting it at once could skip or repeat many records. If it has a leader epoch, the leader can judge it: the
   * fetch succeeds, or says where the log has diverged, or is out of range. Only the last case resets the offset.
   */
  #commitThatLeaderCanCheck({ logStart }: PartitionBounds): CommittedOrigin | null {
    const origin = this.#origin
    if (typeof origin !== 'object') return null

    const { committed, epoch = NO_EPOCH } = origin
    return epoch !== NO_EPOCH && committed >= logStart ? origin : null
  }

  /** Returns the offset to go on at. The caller still has to move it into the log. */
  #uncheckedOffset(bounds: PartitionBounds): number {
    if (this.offset === null) return this.#offsetOfOrigin(bounds)

    // A fetch was out of range. If it was at the committed offset, the rules for committed offsets apply to it.
    const isAtCommitted = typeof this.#origin === 'object' && this.offset === this.#origin.committed
    return isAtCommitted ? this.#offsetOfOrigin(bounds) : this.offset
  }

  #offsetOfOrigin(bounds: PartitionBounds): number {
    const origin = this.#origin
    if (origin === 'added') return bounds.logStart
    if (typeof origin === 'string') return this.#beginAtRangeStart(bounds)
    return this.#resumeAtCommitted(origin, bounds)
  }

  #beginAtRangeStart({ start, highWatermark, awaitedMs }: PartitionBounds): number {
    // A seek has to end in an offset that can be committed.
    if (this.seekTarget === undefined) this.awaitedMs = awaitedMs ?? null
    if (start <= highWatermark) return start

    const consequence = this.#untilEnd ? 'there is no' : 'waiting for'
    this.#notify(`it ends at offset ${highWatermark}: ${consequence} offset ${start}`, false)
    this.#skipUntilOffset = start
    return highWatermark
  }

  #resumeAtCommitted({ committed, storedFor }: CommittedOrigin, { start, highWatermark }: PartitionBounds): number {
    if (committed <= highWatermark) return committed
    if (storedFor !== undefined) {
      throw new OffsetOutOfRangeError(`${storedFor} ends at ${highWatermark}, before its stored offset ${committed}`)
    }

    // The range's start plays the part of `auto.offset.reset` in Kafka's consumers.
    const resetOffset = Math.min(start, highWatermark)
    this.#notify(
      `the committed offset ${committed} is past the end, ${highWatermark}: resuming at ${resetOffset}`,
      true,
    )
    return resetOffset
  }

  #setEndOffset({ highWatermark, end, until = highWatermark }: PartitionBounds): void {
    // Committed records may follow those of an open transaction, so its end is waited for.
    this.#endOffset = Math.min(highWatermark, until)
    if (Math.max(end, this.firstWantedOffset) < this.#endOffset && end < highWatermark)
      this.#notify(`waiting for the transaction that is open at offset ${end}`, false)
  }
}
