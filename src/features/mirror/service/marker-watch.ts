// Keeps a mirror from copying past the place where the source's log cleaner has removed a transaction's commit or abort
// marker. That can happen when the mirror has copied a transaction's records, and then falls far behind.
//
// The local log would go on with that transaction open, and the marker of the producer's next transaction would decide
// it. Aborted records could become committed, or committed ones aborted.
//
// A removed marker leaves a compaction gap: a range of missing offsets, or a control batch without a record. The
// mirror cannot stop at every gap, because compaction leaves many harmless ones. The cleaner's rule tells them apart:
// it keeps a marker while any batch of its transaction is left, and then for `delete.retention.ms` more.
//
// Invariant: the local log passes a gap only if, for each transaction that is open in it, one of these is true:
// - The source had a batch of the transaction within the last `delete.retention.ms`.
// - The source had a batch of it after the gap was seen. To find that out, a search fetches the source again from the
//   first offset of the open transactions, and appends nothing.
// If a search finds no batch of a transaction, its outcome is unknown, and the partition stops copying.
//
// Pure. Each `PartitionCopy` (partition-copy.ts) owns one watch, and shows it each appended batch and the responses of
// a search and every appended batch. A position is a byte index in a response's records.

import { assert } from '../../../base/lib/assert.ts'
import {
  batchBaseOffset,
  batchBytes,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchProducerId,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import { isWholeBatch } from '../../../base/wire/whole-batches.ts'

/** A transaction that has records in the local log, and no marker yet. */
export interface OpenLogTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** The timestamp of the transaction's first batch. */
  readonly timestampMs: number
}

/** The part of the local log that the watch reads. It is the live log, so its values change with each append. */
export interface WatchedLog {
  readonly endOffset: number
  readonly transactions?: { readonly open: Iterable<OpenLogTransaction> } | null
}

/** A second reading of offsets that are already copied, to see whether the source still has open transactions. */
interface TransactionSearch {
  /** The offset to fetch next. The search ends when this reaches the local log end offset. */
  nextOffset: number
  /** The transactions of which no batch has been found yet, by producer id. */
  readonly missing: Map<number, OpenLogTransaction>
  /**
   * By producer id: the offset of the producer's first marker in the response that had the gap, or the end offset of
   * that response if it had no such marker.
   */
  readonly markerOffsets: ReadonlyMap<number, number>
}

export class MarkerWatch {
  readonly #log: WatchedLog
  /** By producer id: the last wall-clock time at which the source is known to have had a batch of its transaction. */
  readonly #lastSeenMs = new Map<number, number>()
  /**
   * By producer id: a search has shown that the marker of its open transaction is not before this offset. This lets the
   * copy advance even if `delete.retention.ms` is so short that the search itself is too old by the next response.
   */
  readonly #markerOffsetsMin = new Map<number, number>()
  #search: TransactionSearch | null = null

  constructor(log: WatchedLog, wallMs: number) {
    this.#log = log

    // An earlier leader has copied these transactions at an unknown time, but not before they were written. So their
    // timestamps are a safe estimate. A timestamp in the future comes from a wrong clock, and proves nothing.
    for (const { producerId, timestampMs } of log.transactions?.open ?? []) {
      if (timestampMs <= wallMs) this.#lastSeenMs.set(producerId, timestampMs)
    }
  }

  /** The offset that the running search needs fetched next, or null if no search is running. */
  get searchOffset(): number | null {
    return this.#search?.nextOffset ?? null
  }

  cancelSearch(): void {
    this.#search = null
  }

  /**
   * Returns the position up to which the batches from `startPosition` on may be appended: that of the first batch after
   * a gap that may hide a marker, or else the end of the records. If the very first batch follows such a gap, this
   * begins a search. For a later one, the batches before it are appended first, and the next response begins with it.
   *
   * `trustedSinceMs` is the present time minus `delete.retention.ms`.
   */
  appendLimit(records: DataView, startPosition: number, trustedSinceMs: number): number {
    const atRisk = this.#transactionsNotSeenSince(trustedSinceMs)
    let expectedOffset = this.#log.endOffset
    let position = startPosition

    while (atRisk.size > 0 && isWholeBatch(records, position)) {
      // The offset of an emptied marker is itself part of the gap.
      const isEmptied = isEmptiedMarker(records, position)
      const gapEndOffset = batchBaseOffset(records, position) + (isEmptied ? 1 : 0)
      const hasGap = gapEndOffset > expectedOffset
      if (hasGap && this.#mayHaveMarkerBefore(atRisk, gapEndOffset)) {
        if (position === startPosition) this.#beginSearch(atRisk, records, startPosition)
        return position
      }

      // No marker is hidden before this batch, so it belongs to the transaction that its producer has open in the log.
      // The source evidently still has that transaction or its marker.
      if (batchIsTransactional(records, position) && !isEmptied) atRisk.delete(batchProducerId(records, position))

      expectedOffset = batchLastOffset(records, position) + 1
      position += batchBytes(records, position)
    }
    return records.byteLength
  }

  /** Records that the log has appended the batch at `position`. */
  onAppended(records: DataView, position: number, wallMs: number): void {
    if (!batchIsTransactional(records, position)) return

    const producerId = batchProducerId(records, position)
    if (!batchIsControl(records, position)) {
      this.#lastSeenMs.set(producerId, wallMs)
    } else if (!isEmptiedMarker(records, position)) {
      this.#lastSeenMs.delete(producerId)
      this.#markerOffsetsMin.delete(producerId)
    }
  }

  /**
   * Takes the response to the search's fetch at `fetchOffset`.
   *
   * Returns a transaction of which the source has no batch left, once the search has reached the log end offset without
   * finding one. Returns null while the search goes on, and when it has found every transaction.
   */
  onSearched(records: DataView, fetchOffset: number, wallMs: number): OpenLogTransaction | null {
    const search = this.#search
    assert(search !== null, 'a response is searched only while a search is running')

    const { endOffset } = this.#log
    search.nextOffset = Math.max(fetchOffset, endOffsetOf(records))

    for (let position = 0; isWholeBatch(records, position); position += batchBytes(records, position)) {
      const transaction = search.missing.get(batchProducerId(records, position))
      if (transaction === undefined || batchIsControl(records, position)) continue

      // Outside this range, the batch may belong to an earlier or a later transaction of the same producer.
      const baseOffset = batchBaseOffset(records, position)
      if (baseOffset < transaction.firstOffset || baseOffset >= endOffset) continue

      // The source still has a batch of the transaction, so it had not removed the marker when it sent the gap.
      const { producerId } = transaction
      search.missing.delete(producerId)
      this.#lastSeenMs.set(producerId, wallMs)
      this.#markerOffsetsMin.set(producerId, search.markerOffsets.get(producerId)!)
    }

    const [firstMissing] = search.missing.values()
    const mustGoOn = firstMissing !== undefined && search.nextOffset < endOffset
    if (mustGoOn) return null

    this.#search = null
    return firstMissing ?? null
  }

  /** Returns the open transactions whose markers the cleaner may have removed by now, by producer id. */
  #transactionsNotSeenSince(sinceMs: number): Map<number, OpenLogTransaction> {
    const transactions = new Map<number, OpenLogTransaction>()
    for (const transaction of this.#log.transactions?.open ?? []) {
      const lastSeenMs = this.#lastSeenMs.get(transaction.producerId) ?? Number.NEGATIVE_INFINITY
      if (lastSeenMs <= sinceMs) transactions.set(transaction.producerId, transaction)
    }
    return transactions
  }

  #mayHaveMarkerBefore(transactions: ReadonlyMap<number, OpenLogTransaction>, offset: number): boolean {
    for (const producerId of transactions.keys()) {
      const markerOffsetMin = this.#markerOffsetsMin.get(producerId) ?? 0
      if (markerOffsetMin < offset) return true
    }
    return false
  }

  /** `records` is the response that has the gap. The search takes over the map `missing`, and empties it. */
  #beginSearch(missing: Map<number, OpenLogTransaction>, records: DataView, startPosition: number): void {
    const responseEndOffset = endOffsetOf(records)
    const markerOffsets = new Map<number, number>()
    let nextOffset = this.#log.endOffset
    for (const { producerId, firstOffset } of missing.values()) {
      markerOffsets.set(producerId, responseEndOffset)
      nextOffset = Math.min(nextOffset, firstOffset)
    }

    for (let position = startPosition; isWholeBatch(records, position); position += batchBytes(records, position)) {
      const producerId = batchProducerId(records, position)
      const isMarker = batchIsControl(records, position) && !isEmptiedMarker(records, position)
      const hasNoMarkerYet = markerOffsets.get(producerId) === responseEndOffset
      if (isMarker && hasNoMarkerYet) markerOffsets.set(producerId, batchBaseOffset(records, position))
    }

    this.#search = { nextOffset, missing, markerOffsets }
  }
}

/** The cleaner may keep a marker's batch without its record. Such a batch no longer says commit or abort. */
function isEmptiedMarker(records: DataView, position: number): boolean {
  return batchIsControl(records, position) && batchRecordCount(records, position) === 0
}

/** Returns the offset after the last whole batch, or 0 if there is none. */
function endOffsetOf(records: DataView): number {
  let endOffset = 0
  for (let position = 0; isWholeBatch(records, position); position += batchBytes(records, position)) {
    endOffset = batchLastOffset(records, position) + 1
  }
  return endOffset
}
