// The position of a reader in one partition. Pure: the reader passes in the leader's responses.
//
// Invariant: every record before `offset` was fetched, was not requested, or was reported to the user as gone.

import { NO_EPOCH } from '../../base/model/ids.ts'
import type { BatchesEnd } from '../fetched-batches.ts'
import { OffsetOutOfRangeError } from '../log/errors.ts'
import type { Notify } from '../routing/retries.ts'
import type { Bounds, Start } from './positions.ts'

/**
 * The reader begins at the start of its range, at the start of a partition that was added since, at a place that the
 * program has sought, or at a group's committed offset.
 */
export type Origin =
  | 'from'
  | 'added'
  | { readonly sought: Start }
  | {
      readonly committed: number
      readonly epoch?: number
      /** The partition's name, if the program has stored the offset. Such an offset is never reset. */
      readonly storedFor?: string
    }

export class PartitionPosition {
  /** It takes the place of the range's start. */
  readonly sought: Start | undefined
  readonly #origin: Exclude<Origin, { sought: Start }>
  readonly #untilEnd: boolean
  readonly #notify: Notify
  #first = 0
  /** Records before it are read and not shown: the range starts at an offset that was not there yet. */
  #firstShown = 0
  #end = Number.POSITIVE_INFINITY
  /** The next offset to fetch; null before the first `locate`. */
  offset: number | null = null
  /**
   * The leader epoch of the batch before `offset`. With it the leader detects that records which were read are lost
   * (KIP-320).
   */
  lastEpoch = NO_EPOCH
  /** It is true at first, and after the leader has found `offset` out of range. */
  needsBounds = true

  constructor(origin: Origin, untilEnd: boolean, notify: Notify) {
    const isSought = typeof origin === 'object' && 'sought' in origin
    this.sought = isSought ? origin.sought : undefined
    this.#origin = isSought ? 'from' : origin
    this.#untilEnd = untilEnd
    this.#notify = notify
  }

  get isDone(): boolean {
    return this.offset !== null && Math.max(this.offset, this.#firstShown) >= this.#end
  }

  /** A group that resumes at this offset misses nothing, and gets nothing from before the range. */
  get committable(): number | null {
    return this.offset !== null && this.offset >= this.#firstShown ? this.offset : null
  }

  /** Both count offsets, and not each offset has a record. */
  get progress(): { readonly done: number; readonly total: number } {
    const total = Math.max(0, this.#end - this.#first)
    return { done: Math.max(0, (this.offset ?? 0) - this.#first), total }
  }

  locate(bounds: Bounds): void {
    const { logStart, highWatermark, end, until = end } = bounds
    const isFirst = this.offset === null
    const { committed = null, epoch = NO_EPOCH } = typeof this.#origin === 'object' ? this.#origin : {}
    // With its epoch the leader checks a committed offset. Only one that it finds out of range is reset.
    const isChecked =
      isFirst && epoch !== NO_EPOCH && committed! >= logStart && (committed! <= highWatermark || !this.#untilEnd)
    let offset = isChecked
      ? committed!
      : isFirst || this.offset === committed
        ? this.#firstOffset(bounds)
        : this.offset!
    if (offset < logStart) {
      this.#notify(`offsets ${offset} to ${logStart - 1} are deleted: resuming at ${logStart}`)
      offset = logStart
    }
    this.offset = offset
    this.lastEpoch = isChecked ? epoch : NO_EPOCH
    this.needsBounds = false
    if (offset > highWatermark && !isChecked) this.truncate(highWatermark, NO_EPOCH)
    if (!isFirst) return
    this.#first = offset
    if (!this.#untilEnd) return
    this.#end = Math.min(end, until)
    if (end < highWatermark && end <= until)
      this.#notify(`a transaction is open: reading ends before it, at offset ${end}`)
  }

  /** The log has lost its records from `offset` on, as after an unclean election. */
  truncate(offset: number, epoch: number): void {
    if (offset < this.offset!) {
      this.#notify(`the log was truncated to offset ${offset}, after it was read up to ${this.offset}: resuming there`)
      this.offset = offset
      // The end that was found before may never be reached again.
      if (this.#untilEnd) this.#end = Math.min(this.#end, offset)
    }
    this.lastEpoch = epoch
  }

  /** A batch may begin before the position, and extend past the end. */
  get wanted(): { readonly from: number; readonly to: number } {
    return { from: Math.max(this.offset!, this.#firstShown), to: this.#end }
  }

  /** Advances past the batches, including markers and aborted records. */
  advance({ nextOffset, leaderEpoch }: BatchesEnd): void {
    this.offset = Math.max(this.offset!, Math.min(nextOffset, this.#end))
    this.lastEpoch = this.offset === nextOffset ? leaderEpoch : NO_EPOCH
  }

  #firstOffset({ logStart, highWatermark, start }: Bounds): number {
    const origin = this.#origin
    if (origin === 'added') return logStart
    if (origin !== 'from') {
      if (origin.committed <= highWatermark) return origin.committed
      if (origin.storedFor !== undefined)
        throw new OffsetOutOfRangeError(
          `${origin.storedFor} ends at ${highWatermark}, before its stored offset ${origin.committed}`,
        )
      // Kafka's consumers apply auto.offset.reset here.
      const reset = Math.min(start, highWatermark)
      this.#notify(`the committed offset ${origin.committed} is past the end, ${highWatermark}: resuming at ${reset}`)
      return reset
    }
    if (start <= highWatermark) return start
    this.#notify(
      `it ends at offset ${highWatermark}: ${this.#untilEnd ? 'there is no' : 'waiting for'} offset ${start}`,
    )
    this.#firstShown = start
    return highWatermark
  }
}
