// Decides how one partition's log continues its source's: where to fetch, what of a response to append, and when to
// stop. Pure.
//
// Owner: the local leader, for one leader epoch.
// Invariants: after `doubt`, nothing is appended and the log start stays, until the source has shown this log's last
//             batch, or has deleted or compacted it.
//             The log moves past a loss only when its finding is stored, because a new leader could not find it again.

import {
  BATCH_MAGIC,
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchMagic,
  batchMaxTimestamp,
} from '../../base/wire/record-batch.ts'
import { fingerprintOf } from '../tier/format/manifest.ts'
import { MarkerWatch, type WatchedLog } from './marker-watch.ts'
import { isWholeBatch, lacksOffsets } from './whole-batches.ts'

/** A replaced leader of the source may respond from a shorter log for a moment. */
const SHORT_RESPONSES_MAX = 3
/** Messages of every format have their magic byte within this many bytes. */
const MAGIC_BYTES = 17

export interface CopiedLog extends WatchedLog {
  readonly logStartOffset: number
  readonly highWatermark: number
}

export interface CopyRules {
  readonly fromMs: number
  readonly skipsDeleted: boolean
  /** It is Infinity unless the topic is compacted. */
  readonly tombstoneMs: number
  /** See `MirrorState`. */
  readonly keptStart: number
  /** The topic's `delete.retention.ms`, whatever its policy, which may have changed in the source. */
  readonly markerMs?: number
  /** The topic's state does not have this partition's `loss` yet. */
  readonly awaitsFinding?: boolean
}

export interface LastBatch {
  /** It is null if there is no batch, or compaction has changed it. */
  readonly fingerprint: number | null
  readonly timestampMs: number
}

/** One partition of a Fetch response without an error. The last of its batches may be partial. */
export interface Fetched {
  readonly records: DataView
  readonly highWatermark: number
  readonly logStartOffset: number
}

/** `append` takes the whole batches between two positions. `restart` empties the log, and starts it at an offset. */
export type CopyStep =
  | { readonly kind: 'append'; readonly at: number; readonly until: number }
  | { readonly kind: 'restart'; readonly offset: number }
  | null

export class PartitionCopy {
  /** `onRange` must come before the next fetch. */
  needsRange = true
  isVerified = false
  /** The last response had nothing but batches to compare. */
  hasOnlyCompared = false
  /** Why nothing is copied any more. */
  stop: string | null = null
  /** What the log lacks, or may lack. */
  loss: string | null = null
  /** The source has been seen to start at offset 0, so a later start is a deletion that this mirror has witnessed. */
  hasSeenZeroStart = false
  readonly #log: CopiedLog
  readonly #markers: MarkerWatch
  readonly #rules: () => CopyRules
  #fingerprint: number | null
  #sourceStart = 0
  #sourceEnd = -1
  /** The offset of `fromMs`. */
  #beginOffset = 0
  #shortResponses = 0
  /** The source ended at `offset` at this time. */
  #goal: { readonly offset: number; readonly atMs: number } | null = null
  /**
   * The log has all that the source had at this time. Until that is observed, the last batch's timestamp stands for it.
   */
  #caughtUpMs: number | null = null
  #timestampMs: number
  /** The source's cleaner may have run since this time without the mirror seeing its tombstones. */
  readonly #beganMs: number

  constructor(log: CopiedLog, rules: () => CopyRules, last: LastBatch, wallMs: number) {
    this.#log = log
    this.#markers = new MarkerWatch(log, wallMs)
    this.#rules = rules
    this.#fingerprint = last.fingerprint
    this.#timestampMs = last.timestampMs
    this.#beganMs = last.timestampMs < 0 ? wallMs : last.timestampMs
  }

  /** The source's log may have changed unseen: its leader or the connection is another, or time has passed. */
  doubt(): void {
    this.isVerified = false
    this.#markers.cancelSearch()
  }

  /** A fetch is of no use until the finding is stored. */
  get isHeldByLoss(): boolean {
    return this.loss !== null && this.#rules().awaitsFinding === true
  }

  /** The time whose offset `onRange` needs, or -1. */
  get wantedTimeMs(): number {
    return this.#log.endOffset === 0 ? this.#rules().fromMs : -1
  }

  get fetchOffset(): number {
    const { searchOffset } = this.#markers
    if (searchOffset !== null) return Math.max(searchOffset, this.#sourceStart)
    const { endOffset, logStartOffset } = this.#log
    const own = this.isVerified || endOffset === logStartOffset ? endOffset : endOffset - 1
    return Math.max(own, this.#sourceStart, this.#beginOffset)
  }

  /** The log may start here. */
  get startOffset(): number {
    const followed = this.#sourceStart > this.#rules().keptStart ? this.#sourceStart : 0
    return this.isVerified ? Math.min(this.#log.highWatermark, Math.max(followed, this.#beginOffset)) : 0
  }

  /** The source's high watermark is before this log's end. A new leader's may be for a moment. */
  get isAhead(): boolean {
    return this.#sourceEnd >= 0 && this.#sourceEnd < this.#log.endOffset
  }

  /** `end` must be read before `atTime`, which is -1 if no record is that late. */
  onRange(start: number, end: number, atTime: number): void {
    if (this.wantedTimeMs >= 0) this.#beginOffset = atTime < 0 ? end : atTime
    this.needsRange = false
    this.hasSeenZeroStart ||= start === 0
    this.#sourceStart = start
    this.#sourceEnd = end
  }

  onOutOfRange(): void {
    this.doubt()
    this.needsRange = true
    if (this.isAhead && ++this.#shortResponses >= SHORT_RESPONSES_MAX)
      this.#halt(`the source ends at offset ${this.#sourceEnd}, before this log's ${this.#log.endOffset}: ${LOST}`)
  }

  /** Takes the response to a fetch at `fetchOffset`. */
  onFetched(fetched: Fetched, wallMs: number): CopyStep {
    const { records } = fetched
    const offset = this.fetchOffset
    this.hasOnlyCompared = false
    this.#shortResponses = 0
    this.#sourceEnd = fetched.highWatermark
    if (fetched.logStartOffset >= 0) this.#sourceStart = fetched.logStartOffset
    if (records.byteLength >= MAGIC_BYTES && batchMagic(records, 0) !== BATCH_MAGIC)
      return this.#halt(`the records at offset ${offset} have a format from before Kafka 0.11`)
    if (this.#markers.searchOffset !== null) return this.#onSearched(records, offset, wallMs)

    const step = isWholeBatch(records, 0) ? this.#onBatches(records, offset, wallMs) : this.#onNoBatch(offset)
    this.#observe()
    if (this.isVerified) this.#goal ??= { offset: this.#sourceEnd, atMs: wallMs }
    return step
  }

  /** The log ended at `fromOffset`, and has taken the batches from `at` on, or some of them. */
  onAppended(records: DataView, at: number, fromOffset: number, wallMs: number): void {
    const { endOffset } = this.#log
    if (endOffset === fromOffset) return
    let last = -1
    for (let next = at; isWholeBatch(records, next); next += batchBytes(records, next)) {
      if (batchLastOffset(records, next) >= endOffset) break
      this.#markers.onAppended(records, next, wallMs)
      last = next
    }
    if (last < 0) return
    this.#fingerprint = fingerprintOf(new DataView(records.buffer, records.byteOffset + last), endOffset - 1)
    this.#timestampMs = batchMaxTimestamp(records, last)
  }

  lag(wallMs: number): { lagRecords: number | null; lagMs: number | null } {
    this.#observe()
    const sinceMs = this.#caughtUpMs ?? Math.min(this.#timestampMs, this.#goal?.atMs ?? wallMs)
    const from = Math.max(this.#log.highWatermark, this.#sourceStart, this.#beginOffset)
    return {
      lagRecords: this.#sourceEnd < 0 || this.stop !== null ? null : Math.max(0, this.#sourceEnd - from),
      lagMs: sinceMs < 0 ? null : Math.max(0, Math.round(wallMs - sinceMs)),
    }
  }

  #observe(): void {
    if (this.#goal === null || this.#log.highWatermark < this.#goal.offset) return
    this.#caughtUpMs = this.#goal.atMs
    this.#goal = null
  }

  #onNoBatch(offset: number): CopyStep {
    const { endOffset } = this.#log
    // With records beyond `offset`, only their first batch tells where the log must start.
    if (offset > endOffset) return this.#sourceEnd === offset ? this.#skipTo(offset) : null
    if (offset === endOffset) this.isVerified = true
    return null
  }

  #onBatches(records: DataView, offset: number, wallMs: number): CopyStep {
    const { endOffset, logStartOffset } = this.#log
    const baseOffset = batchBaseOffset(records, 0)
    if (offset > endOffset && baseOffset > endOffset) return this.#skipTo(Math.min(offset, baseOffset))
    const overlaps = baseOffset < endOffset
    // An empty log starts within the batch, whose later records it needs.
    if (overlaps && endOffset === logStartOffset && baseOffset >= 0) return { kind: 'restart', offset: baseOffset }
    if (overlaps && !this.isLastBatch(records))
      return this.#halt(`the source has another batch at offset ${endOffset - 1}: ${LOST}`)
    this.hasOnlyCompared = overlaps && !isWholeBatch(records, batchBytes(records, 0))
    this.isVerified = true
    return this.#appendFrom(records, overlaps ? batchBytes(records, 0) : 0, wallMs)
  }

  /** The batches from `at` on continue the log, but compaction may have removed something that the log needs. */
  #appendFrom(records: DataView, at: number, wallMs: number): CopyStep {
    const { endOffset, logStartOffset } = this.#log
    const { tombstoneMs, markerMs = tombstoneMs } = this.#rules()
    const until = this.#markers.limitOf(records, at, wallMs - markerMs)
    if (this.#markers.searchOffset !== null) {
      this.hasOnlyCompared = true
      return null
    }

    const isLate = wallMs - (this.#caughtUpMs ?? this.#beganMs) > tombstoneMs
    if (isLate && endOffset > logStartOffset && lacksOffsets(records, at, endOffset))
      this.loss ??= `it was behind for longer than delete.retention.ms, and may lack tombstones from offset ${endOffset} on`
    return this.isHeldByLoss ? null : { kind: 'append', at, until }
  }

  #onSearched(records: DataView, offset: number, wallMs: number): null {
    this.hasOnlyCompared = true
    const gone = this.#markers.onSearched(records, offset, wallMs)
    if (gone === null) return null
    return this.#halt(
      `it was behind for longer than delete.retention.ms, and the source has compacted the transaction of producer ` +
        `${gone.producerId} from offset ${gone.firstOffset} on, so it is unknown whether that was committed`,
    )
  }

  isLastBatch(records: DataView): boolean {
    const lastOffset = this.#log.endOffset - 1
    const theirs = fingerprintOf(records, lastOffset)
    return batchLastOffset(records, 0) === lastOffset && (theirs === null || (this.#fingerprint ?? theirs) === theirs)
  }

  #skipTo(offset: number): CopyStep {
    if (this.#hasMissedRecords) {
      const text = `the source deleted offsets ${this.#log.endOffset} to ${offset - 1} before they were copied`
      if (!this.#rules().skipsDeleted) return this.#halt(text)
      this.loss = text
    }
    return this.isHeldByLoss ? null : { kind: 'restart', offset }
  }

  /** A source that starts after this log's end has lost nothing if it always did, or if `fromMs` is later still. */
  get #hasMissedRecords(): boolean {
    if (this.#log.endOffset > 0) return true
    const firstStart = this.hasSeenZeroStart ? 0 : this.#rules().keptStart
    return firstStart >= 0 && this.#sourceStart > firstStart && this.#sourceStart >= this.#beginOffset
  }

  #halt(reason: string): null {
    this.doubt()
    this.stop ??= reason
    return null
  }
}

const LOST = 'it has lost records, as after an unclean election, or its topic is a new one'
