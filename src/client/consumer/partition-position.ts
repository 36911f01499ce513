// The position of a reader in one partition. Pure: the reader passes in the leader's responses.
//
// Invariant: every record before `offset` was delivered, was not requested, or was reported to the user as gone.
import type { FetchedBatches } from '../fetched-batches.ts'
import type { FetchedRecord } from '../records.ts'
import type { Notify } from '../routing/retries.ts'
import type { Bounds } from './positions.ts'

/** The reader begins at the start of its range, at the start of a partition that was added since, or at a group's committed offset. */
export type Origin = 'from' | 'added' | { readonly committed: number }

const NO_EPOCH = -1

export class PartitionPosition {
  readonly #origin: Origin
  readonly #untilEnd: boolean
  readonly #notify: Notify
  #first = 0
  /** Records before it are read and not shown: the range starts at an offset that was not there yet. */
  #firstShown = 0
  #end = Number.POSITIVE_INFINITY
  /** The next offset to fetch; null before the first `locate`. */
  offset: number | null = null
  /** The leader epoch of the batch before `offset`. With it the leader detects that records which were read are lost (KIP-320). */
  lastEpoch = NO_EPOCH
  /** It is true at first, and after the leader has found `offset` out of range. */
  needsBounds = true

  constructor(origin: Origin, untilEnd: boolean, notify: Notify) {
    this.#origin = origin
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
    let offset = this.offset ?? this.#firstOffset(bounds)
    if (offset < logStart) {
      this.#notify(`offsets ${offset} to ${logStart - 1} are deleted: resuming at ${logStart}`)
      offset = logStart
    }
    this.offset = offset
    this.lastEpoch = NO_EPOCH
    this.needsBounds = false
    if (offset > highWatermark) this.truncate(highWatermark, NO_EPOCH)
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
  shownOf({ records }: FetchedBatches): FetchedRecord[] {
    const from = Math.max(this.offset!, this.#firstShown)
    return records.filter(({ offset }) => offset >= from && offset < this.#end)
  }

  /** Advances past the batches, including markers and aborted records, but not past a record that was not delivered. */
  advance({ nextOffset, leaderEpoch }: FetchedBatches, firstUnwritten: FetchedRecord | undefined): void {
    this.offset = Math.max(this.offset!, Math.min(firstUnwritten?.offset ?? nextOffset, this.#end))
    this.lastEpoch = this.offset === nextOffset ? leaderEpoch : NO_EPOCH
  }

  #firstOffset({ logStart, highWatermark, start }: Bounds): number {
    const origin = this.#origin
    if (origin === 'added') return logStart
    if (origin !== 'from') {
      if (origin.committed <= highWatermark) return origin.committed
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
