// Decides how the local log of one mirror partition continues the log in the source cluster: which offset to fetch,
// which batches of a response to append, and when to stop copying. It also computes the partition's lag.
//
// A mirror fetches as a consumer does, and gives the batches local leader epochs. So it cannot find a divergence by
// epochs, as a follower would. Instead it verifies: whenever the source's log may have changed unseen, it fetches its
// own last batch again and compares the two. If they differ, it stops and reports that. It never truncates by itself.
//
// Pure. The partition's local leader (features/mirror/shard/mirrored-log.ts) owns one `PartitionCopy` for its leader
// epoch, and source-fetcher.ts makes the requests. The calls come in this order:
// 1. `onRange`, with the results of ListOffsets, if `needsRange` is set.
// 2. `onFetched` or `onOutOfRange`, with the response to a fetch at `fetchOffset`.
// 3. `onAppended`, if `onFetched` has returned an `append` step and the owner has carried it out.
//
// Invariants:
// - After `requireVerification`, nothing is appended and the log start offset stays, until the source has shown this
//   log's last batch, or has deleted or compacted it. Otherwise the log could mix two histories of the source.
// - The log moves past lost records only after the loss is stored in the topic's state as a finding. A new leader could
//   not detect the loss again, and nobody would learn of it.

import { fingerprintOf } from '../../../base/wire/batch-fingerprint.ts'
import {
  BATCH_MAGIC,
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchMagic,
  batchMaxTimestamp,
} from '../../../base/wire/record-batch.ts'
import { isWholeBatch, lacksOffsets } from '../../../base/wire/whole-batches.ts'
import { MarkerWatch, type WatchedLog } from './marker-watch.ts'

/**
 * The copy stops at this many OFFSET_OUT_OF_RANGE errors from a source that ends before the local log, without a good
 * response between them. One is not enough, because a replaced leader of the source may respond from a shorter log for
 * a moment. The count was chosen, not measured: a higher one only delays the report of a real loss.
 */
const SHORT_RESPONSES_MAX = 3
/** Every message format of Kafka has its magic byte at position 16, so this many bytes tell the format. */
const BYTES_THROUGH_MAGIC = 17
const DIVERGENCE_CAUSES = 'it has lost records, as after an unclean election, or its topic is a new one'

/** The part of the local log that the copy reads. It is the live log, which only the copy's owner changes. */
export interface CopiedLog extends WatchedLog {
  readonly logStartOffset: number
  readonly highWatermark: number
}

/** The settings and the stored state that a copy depends on. They can change, so it reads them at each decision. */
export interface CopyRules {
  /** The time at which the mirror begins (`mirror start --from`), or -1 to copy all records. */
  readonly fromMs: number
  /** The copy goes on if the source has deleted records before they were copied (`--skip-deleted`). */
  readonly skipsDeleted: boolean
  /** How long the source keeps tombstones: `delete.retention.ms`, or Infinity if the topic is not compacted. */
  readonly tombstoneMs: number
  /**
   * The source's log start offset when this copy began, or -1 if that is not stored. It is this partition's entry of
   * `MirrorState.keptStarts`.
   */
  readonly keptStart: number
  /**
   * How long the source keeps transaction markers. It is `delete.retention.ms` even if the topic is not compacted,
   * because the source may have changed its cleanup policy. The default is `tombstoneMs`.
   */
  readonly markerMs?: number
  /** The topic's stored state has no finding of a loss for this partition yet. */
  readonly awaitsFinding?: boolean
}

/** The owner reads these fields from the local log's last batch. */
export interface LastBatch {
  /** The batch's CRC. It is null if there is no batch, or if compaction has changed the batch. */
  readonly fingerprint: number | null
  /** The batch's largest timestamp, or -1 if that is unknown. */
  readonly timestampMs: number
}

/** One partition of a Fetch response without an error. The last of its batches may be partial. */
export interface FetchedPartition {
  readonly records: DataView
  readonly highWatermark: number
  /** It is -1 if the response does not tell. */
  readonly logStartOffset: number
}

/**
 * After a response, the owner must do one of these to the log:
 * - `append`: append the whole batches between two byte positions of the response's records. There may be none.
 * - `restart`: delete all records, and start the log anew at `offset`.
 * - null: nothing.
 */
export type CopyStep =
  | { readonly kind: 'append'; readonly startPosition: number; readonly endPosition: number }
  | { readonly kind: 'restart'; readonly offset: number }
  | null

/** The source's high watermark was `offset` at the wall-clock time `observedMs`. */
interface SourceEndSample {
  readonly offset: number
  readonly observedMs: number
}

export class PartitionCopy {
  /** The caller must list the source's offsets and call `onRange` before the next fetch. */
  needsRange = true
  /** The local log is known to be continued by the source's, as far as the source still has batches to compare. */
  isVerified = false
  /** The last response served only to verify the log or to search for a transaction, and had nothing to append. */
  hasOnlyCompared = false
  /** Why the partition has stopped copying, or null. The owner fetches no more, and reports this as a finding. */
  stopReason: string | null = null
  /** Describes records that the log lacks or may lack, or is null. This finding does not stop the copy. */
  loss: string | null = null
  /** The source has been seen to start at offset 0. If it starts later now, it has deleted records since. */
  hasSeenZeroStart = false
  /** The rate limit holds the next fetch back for so long that the source's last known end says little. */
  isHeldBack = false

  readonly #log: CopiedLog
  readonly #markerWatch: MarkerWatch
  readonly #rules: () => CopyRules
  #lastBatchFingerprint: number | null
  #lastBatchTimestampMs: number

  /** The source's log start offset, as last reported. */
  #sourceStartOffset = 0
  /** The source's high watermark, as last reported, or -1 before the first report. */
  #sourceEndOffset = -1
  /**
   * The source's offset for the time `fromMs`. It is looked up only while the log ends at 0, and is 0 until it is
   * looked up.
   */
  #fromTimeOffset = 0
  #shortResponseCount = 0

  // The lag in time comes from sampling the source's end, and noting when the local high watermark reaches the sample.
  // Record timestamps would not do: producers set them freely, and an idle partition would seem to fall behind.
  #pendingSample: SourceEndSample | null = null
  /** The log has committed all that the source had at this time. It is null until the first sample is reached. */
  #caughtUpMs: number | null = null
  /** Stands in for `#caughtUpMs` in the check for missed tombstones, until that is known. */
  readonly #assumedCaughtUpMs: number

  constructor(log: CopiedLog, rules: () => CopyRules, lastBatch: LastBatch, wallMs: number) {
    this.#log = log
    this.#markerWatch = new MarkerWatch(log, wallMs)
    this.#rules = rules
    this.#lastBatchFingerprint = lastBatch.fingerprint
    this.#lastBatchTimestampMs = lastBatch.timestampMs
    this.#assumedCaughtUpMs = lastBatch.timestampMs < 0 ? wallMs : lastBatch.timestampMs
  }

  /**
   * Makes the next fetch compare the log's last batch with the source's. It is called whenever the source's log may
   * have changed unseen: after an error, a new leader, a new connection, or a long time without a response.
   */
  requireVerification(): void {
    this.isVerified = false
    this.#markerWatch.cancelSearch()
  }

  /** A loss was detected and is not stored yet. The log must not change until it is, so a fetch would be of no use. */
  get isHeldByLoss(): boolean {
    return this.loss !== null && this.#rules().awaitsFinding === true
  }

  /** The timestamp whose offset `onRange` needs from ListOffsets, or -1 if it needs none. */
  get wantedTimeMs(): number {
    return this.#log.endOffset === 0 ? this.#rules().fromMs : -1
  }

  /** The offset of the next fetch. It lies beyond the log end offset if the source or `fromMs` begins later. */
  get fetchOffset(): number {
    const { searchOffset } = this.#markerWatch
    if (searchOffset !== null) return Math.max(searchOffset, this.#sourceStartOffset)

    // A fetch at the log's last offset returns the batch to compare, followed by the new ones.
    const { endOffset, logStartOffset } = this.#log
    const mustCompare = !this.isVerified && endOffset !== logStartOffset
    const localOffset = mustCompare ? endOffset - 1 : endOffset
    return Math.max(localOffset, this.#sourceStartOffset, this.#fromTimeOffset)
  }

  /**
   * The offset to which the owner may advance the local log start, so that the mirror follows the source's retention
   * and DeleteRecords. It is 0 if nothing may be deleted.
   */
  get startOffset(): number {
    // After a reversal, this log may have older records than the source ever had. They stay until the source deletes
    // records of its own.
    const hasSourceDeleted = this.#sourceStartOffset > this.#rules().keptStart
    const followedOffset = hasSourceDeleted ? this.#sourceStartOffset : 0
    if (!this.isVerified) return 0

    return Math.min(this.#log.highWatermark, Math.max(followedOffset, this.#fromTimeOffset))
  }

  /**
   * The local log ends after the source's high watermark. That alone proves no loss, because the high watermark of a
   * newly elected leader may lag for a moment.
   */
  get isAhead(): boolean {
    return this.#sourceEndOffset >= 0 && this.#sourceEndOffset < this.#log.endOffset
  }

  /**
   * Takes the source's offsets from ListOffsets. `offsetAtTime` is the one for `wantedTimeMs`, or -1 if no record is
   * that late, in which case the copy begins at `endOffset`. So `endOffset` must have been read first, or a record that
   * arrives between the two requests would be skipped.
   */
  onRange(startOffset: number, endOffset: number, offsetAtTime: number): void {
    if (this.wantedTimeMs >= 0) this.#fromTimeOffset = offsetAtTime < 0 ? endOffset : offsetAtTime

    this.needsRange = false
    if (startOffset === 0) this.hasSeenZeroStart = true
    this.#sourceStartOffset = startOffset
    this.#sourceEndOffset = endOffset
  }

  /** Takes an OFFSET_OUT_OF_RANGE error. The source has either deleted the offset, or ends before it. */
  onOutOfRange(): void {
    this.requireVerification()
    this.needsRange = true
    if (!this.isAhead) return

    this.#shortResponseCount++
    if (this.#shortResponseCount >= SHORT_RESPONSES_MAX) {
      this.#stop(
        `the source ends at offset ${this.#sourceEndOffset}, before this log's ${this.#log.endOffset}: ` +
          DIVERGENCE_CAUSES,
      )
    }
  }

  /** Takes the response to a fetch at `fetchOffset`, and returns what the owner must do to the log. */
  onFetched(fetched: FetchedPartition, wallMs: number): CopyStep {
    const { records } = fetched
    // The updates below can change the getter's value, so the offset of the request is read first.
    const { fetchOffset } = this

    this.hasOnlyCompared = false
    this.#shortResponseCount = 0
    this.#sourceEndOffset = fetched.highWatermark
    if (fetched.logStartOffset >= 0) this.#sourceStartOffset = fetched.logStartOffset

    const hasOldFormat = records.byteLength >= BYTES_THROUGH_MAGIC && batchMagic(records, 0) !== BATCH_MAGIC
    if (hasOldFormat) return this.#stop(`the records at offset ${fetchOffset} have a format from before Kafka 0.11`)
    if (this.#markerWatch.searchOffset !== null) return this.#onSearched(records, fetchOffset, wallMs)

    const hasBatch = isWholeBatch(records, 0)
    const step = hasBatch ? this.#onBatches(records, fetchOffset, wallMs) : this.#onNoBatch(fetchOffset)

    this.#updateCaughtUpTime()
    if (this.isVerified && this.#pendingSample === null) {
      this.#pendingSample = { offset: this.#sourceEndOffset, observedMs: wallMs }
    }
    return step
  }

  /**
   * Records an append of the batches from `startPosition` on, before which the log ended at `previousEndOffset`. The
   * log may have had room for only some of them, or for none. Its end offset tells how many it took.
   */
  onAppended(records: DataView, startPosition: number, previousEndOffset: number, wallMs: number): void {
    const { endOffset } = this.#log
    if (endOffset === previousEndOffset) return

    let lastPosition = -1
    for (let position = startPosition; isWholeBatch(records, position); position += batchBytes(records, position)) {
      if (batchLastOffset(records, position) >= endOffset) break
      this.#markerWatch.onAppended(records, position, wallMs)
      lastPosition = position
    }
    if (lastPosition < 0) return

    const lastBatch = new DataView(records.buffer, records.byteOffset + lastPosition)
    this.#lastBatchFingerprint = fingerprintOf(lastBatch, endOffset - 1)
    this.#lastBatchTimestampMs = batchMaxTimestamp(records, lastPosition)
  }

  /** Returns how far the local high watermark is behind the source's. A figure is null if it is unknown. */
  lag(wallMs: number): { lagRecords: number | null; lagMs: number | null } {
    this.#updateCaughtUpTime()

    // Until a sample is reached, the timestamp of the last batch estimates how old the copy is.
    const estimatedMs = Math.min(this.#lastBatchTimestampMs, this.#pendingSample?.observedMs ?? wallMs)
    const caughtUpMs = this.#caughtUpMs ?? estimatedMs

    // Records that the source has deleted, or that are older than `fromMs`, will never be copied and do not count.
    const firstLackingOffset = Math.max(this.#log.highWatermark, this.#sourceStartOffset, this.#fromTimeOffset)
    const isSourceEndUnknown = this.#sourceEndOffset < 0 || this.stopReason !== null || this.isHeldBack

    return {
      lagRecords: isSourceEndUnknown ? null : Math.max(0, this.#sourceEndOffset - firstLackingOffset),
      lagMs: caughtUpMs < 0 ? null : Math.max(0, Math.round(wallMs - caughtUpMs)),
    }
  }

  /**
   * Returns whether the first batch of `records` is the local log's last one. Compaction on either side changes a
   * batch's CRC, and then only the last offsets can be compared.
   */
  isLastBatch(records: DataView): boolean {
    const lastOffset = this.#log.endOffset - 1
    const sourceFingerprint = fingerprintOf(records, lastOffset)
    if (batchLastOffset(records, 0) !== lastOffset) return false

    const isComparable = sourceFingerprint !== null && this.#lastBatchFingerprint !== null
    return !isComparable || sourceFingerprint === this.#lastBatchFingerprint
  }

  #updateCaughtUpTime(): void {
    const sample = this.#pendingSample
    if (sample === null || this.#log.highWatermark < sample.offset) return

    this.#caughtUpMs = sample.observedMs
    this.#pendingSample = null
  }

  #onNoBatch(fetchOffset: number): CopyStep {
    const { endOffset } = this.#log
    if (fetchOffset > endOffset) {
      // If the source has records from `fetchOffset` on, their first batch may begin earlier. Only that batch tells
      // where the log must start, so the copy waits for it.
      const hasSourceNoRecords = this.#sourceEndOffset === fetchOffset
      return hasSourceNoRecords ? this.#skipTo(fetchOffset) : null
    }

    // A fetch at the log end offset means that the log was verified already, or that one side has no batch to compare.
    if (fetchOffset === endOffset) this.isVerified = true
    return null
  }

  #onBatches(records: DataView, fetchOffset: number, wallMs: number): CopyStep {
    const { endOffset, logStartOffset } = this.#log
    const baseOffset = batchBaseOffset(records, 0)

    const beginsAfterLog = fetchOffset > endOffset && baseOffset > endOffset
    if (beginsAfterLog) return this.#skipTo(Math.min(fetchOffset, baseOffset))

    // An empty log may start in the middle of a batch. It needs the later records of that batch, and a batch cannot be
    // split, so the log starts anew at the batch's base offset.
    const overlapsLog = baseOffset < endOffset
    const isLogEmpty = endOffset === logStartOffset
    if (overlapsLog && isLogEmpty && baseOffset >= 0) return { kind: 'restart', offset: baseOffset }

    if (overlapsLog && !this.isLastBatch(records)) {
      return this.#stop(`the source has another batch at offset ${endOffset - 1}: ${DIVERGENCE_CAUSES}`)
    }

    // The first batch is now either the log's last one, which is skipped, or a new one.
    const startPosition = overlapsLog ? batchBytes(records, 0) : 0
    this.hasOnlyCompared = overlapsLog && !isWholeBatch(records, startPosition)
    this.isVerified = true
    return this.#appendFrom(records, startPosition, wallMs)
  }

  /**
   * The batches from `startPosition` on continue the log. Before they are appended, this checks whether the source's
   * cleaner may have removed a transaction marker or a tombstone that the log needs.
   */
  #appendFrom(records: DataView, startPosition: number, wallMs: number): CopyStep {
    const { endOffset, logStartOffset } = this.#log
    const { tombstoneMs, markerMs = tombstoneMs } = this.#rules()

    const endPosition = this.#markerWatch.appendLimit(records, startPosition, wallMs - markerMs)
    const hasBegunSearch = this.#markerWatch.searchOffset !== null
    if (hasBegunSearch) {
      this.hasOnlyCompared = true
      return null
    }

    // A missed tombstone leaves its key's old value here for ever. An empty log has no old values to keep.
    const behindMs = wallMs - (this.#caughtUpMs ?? this.#assumedCaughtUpMs)
    const hasRecords = endOffset > logStartOffset
    if (behindMs > tombstoneMs && hasRecords && lacksOffsets(records, startPosition, endOffset)) {
      this.loss ??= `it was behind for longer than delete.retention.ms, and may lack tombstones from offset ${endOffset} on`
    }

    return this.isHeldByLoss ? null : { kind: 'append', startPosition, endPosition }
  }

  /** Takes a response that belongs to the marker watch's search. Nothing of it is appended. */
  #onSearched(records: DataView, fetchOffset: number, wallMs: number): null {
    this.hasOnlyCompared = true
    const compacted = this.#markerWatch.onSearched(records, fetchOffset, wallMs)
    if (compacted === null) return null

    return this.#stop(
      `it was behind for longer than delete.retention.ms, and the source has compacted the transaction of producer ` +
        `${compacted.producerId} from offset ${compacted.firstOffset} on, so it is unknown whether that was committed`,
    )
  }

  /** The copy can go on only at `offset`, which is beyond the log's end. That is normal for a new mirror. */
  #skipTo(offset: number): CopyStep {
    if (this.#hasMissedRecords) {
      const text = `the source deleted offsets ${this.#log.endOffset} to ${offset - 1} before they were copied`
      if (!this.#rules().skipsDeleted) return this.#stop(text)
      this.loss = text
    }
    return this.isHeldByLoss ? null : { kind: 'restart', offset }
  }

  /** Tells whether the offsets that `#skipTo` is about to skip had records that the mirror should have copied. */
  get #hasMissedRecords(): boolean {
    if (this.#log.endOffset > 0) return true

    // A log that has copied nothing has missed records only if the source is known to have started earlier than it does
    // now. Even then it has missed none if `fromMs` begins the copy after the source's present start.
    const firstStartOffset = this.hasSeenZeroStart ? 0 : this.#rules().keptStart
    const hasSourceDeleted = firstStartOffset >= 0 && this.#sourceStartOffset > firstStartOffset
    return hasSourceDeleted && this.#sourceStartOffset >= this.#fromTimeOffset
  }

  /** Keeps the first reason, and returns the step that does nothing. */
  #stop(reason: string): null {
    this.requireVerification()
    this.stopReason ??= reason
    return null
  }
}
