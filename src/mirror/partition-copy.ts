// Decides how one partition's log continues its source's: where to fetch, what of a response to append, and when to stop. Pure.
//
// Owner: the local leader, for one leader epoch.
// Invariant: after `doubt`, nothing is appended and the log start stays, until the source has shown this log's last batch, or has
//            deleted or compacted it.
import { fingerprintOf } from '../tier/format/manifest.ts'
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchMagic,
  batchMaxTimestamp,
  batchRecordCount,
} from '../wire/record-batch.ts'

/** A replaced leader of the source may respond from a shorter log for a moment. */
const SHORT_RESPONSES_MAX = 3
/** Messages of every format have their magic byte within this many bytes. */
const MAGIC_BYTES = 17

export interface CopiedLog {
  readonly logStartOffset: number
  readonly endOffset: number
  readonly highWatermark: number
}

export interface CopyRules {
  readonly fromMs: number
  readonly skipsDeleted: boolean
  /** It is Infinity unless the topic is compacted. */
  readonly tombstoneMs: number
  /** See `MirrorState`. */
  readonly keptStart: number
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

/** `append` takes the whole batches from a position on. `restart` empties the log, and starts it at an offset. */
export type CopyStep =
  | { readonly kind: 'append'; readonly at: number }
  | { readonly kind: 'restart'; readonly offset: number }
  | null

export class PartitionCopy {
  /** `onRange` must come before the next fetch. */
  needsRange = true
  isVerified = false
  /** The last response had nothing but the batch to compare. */
  hasOnlyCompared = false
  /** Why nothing is copied any more. */
  stop: string | null = null
  /** What the log lacks, or may lack. */
  loss: string | null = null
  readonly #log: CopiedLog
  readonly #rules: () => CopyRules
  #fingerprint: number | null
  #sourceStart = 0
  #sourceEnd = -1
  /** The offset of `fromMs`. */
  #beginOffset = 0
  #shortResponses = 0
  /** The source ended at `offset` at this time. */
  #goal: { readonly offset: number; readonly atMs: number } | null = null
  /** The log has all that the source had at this time. Until that is observed, the last batch's timestamp stands for it. */
  #caughtUpMs: number | null = null
  #timestampMs: number
  /** The source's cleaner may have run since this time without the mirror seeing its tombstones. */
  readonly #beganMs: number

  constructor(log: CopiedLog, rules: () => CopyRules, last: LastBatch, wallMs: number) {
    this.#log = log
    this.#rules = rules
    this.#fingerprint = last.fingerprint
    this.#timestampMs = last.timestampMs
    this.#beganMs = last.timestampMs < 0 ? wallMs : last.timestampMs
  }

  /** The source's log may have changed unseen: its leader or the connection is another, or time has passed. */
  doubt(): void {
    this.isVerified = false
  }

  /** The time whose offset `onRange` needs, or -1. */
  get wantedTimeMs(): number {
    return this.#log.endOffset === 0 ? this.#rules().fromMs : -1
  }

  get fetchOffset(): number {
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
    const [{ records }, offset] = [fetched, this.fetchOffset]
    this.hasOnlyCompared = false
    this.#shortResponses = 0
    this.#sourceEnd = fetched.highWatermark
    if (fetched.logStartOffset >= 0) this.#sourceStart = fetched.logStartOffset
    if (records.byteLength >= MAGIC_BYTES && batchMagic(records, 0) !== BATCH_MAGIC)
      return this.#halt(`the records at offset ${offset} have a format from before Kafka 0.11`)
    const step = isWholeBatch(records, 0) ? this.#onBatches(records, offset) : this.#onNoBatch(offset)
    this.#observe()
    if (this.isVerified) this.#goal ??= { offset: this.#sourceEnd, atMs: wallMs }
    return step
  }

  /** The log ended at `fromOffset`, and has taken the batches from `at` on, or some of them. */
  onAppended(records: DataView, at: number, fromOffset: number, wallMs: number): void {
    const { endOffset } = this.#log
    let [last, count] = [-1, 0]
    for (let next = at; isWholeBatch(records, next); next += batchBytes(records, next)) {
      if (batchLastOffset(records, next) >= endOffset) break
      count += batchRecordCount(records, next)
      last = next
    }
    if (last < 0) return
    this.#fingerprint = fingerprintOf(new DataView(records.buffer, records.byteOffset + last), endOffset - 1)
    this.#timestampMs = batchMaxTimestamp(records, last)
    const isLate = wallMs - (this.#caughtUpMs ?? this.#beganMs) > this.#rules().tombstoneMs
    if (isLate && count < endOffset - fromOffset && fromOffset > this.#log.logStartOffset)
      this.loss ??= `it was behind for longer than delete.retention.ms, and may lack tombstones from offset ${fromOffset} on`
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

  #onBatches(records: DataView, offset: number): CopyStep {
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
    return { kind: 'append', at: overlaps ? batchBytes(records, 0) : 0 }
  }

  isLastBatch(records: DataView): boolean {
    const lastOffset = this.#log.endOffset - 1
    const theirs = fingerprintOf(records, lastOffset)
    return batchLastOffset(records, 0) === lastOffset && (theirs === null || (this.#fingerprint ?? theirs) === theirs)
  }

  #skipTo(offset: number): CopyStep {
    const { endOffset } = this.#log
    const text = `the source deleted offsets ${endOffset} to ${offset - 1} before they were copied`
    if (endOffset > 0 && !this.#rules().skipsDeleted) return this.#halt(text)
    if (endOffset > 0) this.loss = text
    return { kind: 'restart', offset }
  }

  #halt(reason: string): null {
    this.doubt()
    this.stop ??= reason
    return null
  }
}

const LOST = 'it has lost records, as after an unclean election, or its topic is a new one'

export function isWholeBatch(records: DataView, at: number): boolean {
  const left = records.byteLength - at
  return left >= BATCH_HEADER_BYTES && batchBytes(records, at) >= BATCH_HEADER_BYTES && batchBytes(records, at) <= left
}
