// Keeps a mirror from passing the place where the source's cleaner has removed a transaction's marker. Pure.
//
// The log would go on with that transaction open, and the producer's next marker would decide it: aborted records
// would become committed, or committed ones aborted. A removed marker leaves a hole: missing offsets, or a control
// batch without a record. Compaction leaves many harmless holes too, and the cleaner's rule tells them apart: it keeps
// a marker while any batch of its transaction is left, and then for `delete.retention.ms`.
//
// Owner: a `PartitionCopy`.
// Invariant: the log passes a hole only if the source had a batch of each open transaction within that time, or after
//            the hole was seen. For the second, the source is searched from where the transactions began.

import {
  batchBaseOffset,
  batchBytes,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchProducerId,
  batchRecordCount,
} from '../../base/wire/record-batch.ts'
import { isWholeBatch } from './whole-batches.ts'

export interface OpenInLog {
  readonly producerId: number
  readonly firstOffset: number
  /** The timestamp of the transaction's first batch. */
  readonly timestampMs: number
}

export interface WatchedLog {
  readonly endOffset: number
  readonly transactions?: { readonly open: Iterable<OpenInLog> } | null
}

interface Search {
  nextOffset: number
  /** The transactions of which no batch has been found yet, by producer id. */
  readonly missing: Map<number, OpenInLog>
  /** Where the response with the hole had the next marker of each, or else its end. */
  readonly markerOffsets: ReadonlyMap<number, number>
}

export class MarkerWatch {
  readonly #log: WatchedLog
  /** When the source last had a batch of each open transaction, by producer id. */
  readonly #seenMs = new Map<number, number>()
  /** A search has shown that the marker of the producer's transaction is not before this offset. */
  readonly #markerOffsetsMin = new Map<number, number>()
  #search: Search | null = null

  constructor(log: WatchedLog, wallMs: number) {
    this.#log = log
    // It is unknown when an earlier leader copied them, but not before they were written. A future time says nothing.
    for (const { producerId, timestampMs } of log.transactions?.open ?? []) {
      if (timestampMs <= wallMs) this.#seenMs.set(producerId, timestampMs)
    }
  }

  /** The offset that a search wants fetched next, or null if none is running. */
  get searchOffset(): number | null {
    return this.#search?.nextOffset ?? null
  }

  cancelSearch(): void {
    this.#search = null
  }

  /**
   * Returns the position up to which the batches from `from` on may be appended. If the very first follows a hole that
   * may hide a marker, a search begins. `trustedSinceMs` lies `delete.retention.ms` back.
   */
  limitOf(records: DataView, from: number, trustedSinceMs: number): number {
    const unproven = this.#notSeenSince(trustedSinceMs)
    let nextOffset = this.#log.endOffset

    for (let at = from; unproven.size > 0 && isWholeBatch(records, at); at += batchBytes(records, at)) {
      const holeEndOffset = batchBaseOffset(records, at) + (isEmptiedMarker(records, at) ? 1 : 0)
      if (holeEndOffset > nextOffset && this.#mayHaveEndedBefore(unproven, holeEndOffset)) {
        if (at === from) this.#beginSearch(unproven, records, from)
        return at
      }
      // No marker is hidden before it, so this is the transaction's own batch or marker.
      if (batchIsTransactional(records, at) && !isEmptiedMarker(records, at))
        unproven.delete(batchProducerId(records, at))
      nextOffset = batchLastOffset(records, at) + 1
    }
    return records.byteLength
  }

  /** The log has taken the batch at `at`. */
  onAppended(records: DataView, at: number, wallMs: number): void {
    if (!batchIsTransactional(records, at)) return
    const producerId = batchProducerId(records, at)
    if (!batchIsControl(records, at)) this.#seenMs.set(producerId, wallMs)
    else if (!isEmptiedMarker(records, at)) {
      this.#seenMs.delete(producerId)
      this.#markerOffsetsMin.delete(producerId)
    }
  }

  /**
   * Takes the response to a search's fetch at `fetchOffset`. Returns a transaction that the source has no batch of any
   * more, once that is certain. Otherwise it returns null.
   */
  onSearched(records: DataView, fetchOffset: number, wallMs: number): OpenInLog | null {
    const search = this.#search!
    const { endOffset } = this.#log
    search.nextOffset = Math.max(fetchOffset, endOffsetOf(records))

    for (let at = 0; isWholeBatch(records, at); at += batchBytes(records, at)) {
      const transaction = search.missing.get(batchProducerId(records, at))
      const baseOffset = batchBaseOffset(records, at)
      if (transaction === undefined || batchIsControl(records, at)) continue
      if (baseOffset < transaction.firstOffset || baseOffset >= endOffset) continue
      const { producerId } = transaction
      search.missing.delete(producerId)
      this.#seenMs.set(producerId, wallMs)
      this.#markerOffsetsMin.set(producerId, search.markerOffsets.get(producerId)!)
    }

    const [missing] = search.missing.values()
    if (missing !== undefined && search.nextOffset < endOffset) return null
    this.#search = null
    return missing ?? null
  }

  #notSeenSince(sinceMs: number): Map<number, OpenInLog> {
    const found = new Map<number, OpenInLog>()
    for (const transaction of this.#log.transactions?.open ?? []) {
      const seenMs = this.#seenMs.get(transaction.producerId) ?? Number.NEGATIVE_INFINITY
      if (seenMs <= sinceMs) found.set(transaction.producerId, transaction)
    }
    return found
  }

  #mayHaveEndedBefore(transactions: ReadonlyMap<number, OpenInLog>, offset: number): boolean {
    for (const producerId of transactions.keys()) {
      if ((this.#markerOffsetsMin.get(producerId) ?? 0) < offset) return true
    }
    return false
  }

  #beginSearch(missing: Map<number, OpenInLog>, records: DataView, from: number): void {
    const responseEndOffset = endOffsetOf(records)
    const markerOffsets = new Map<number, number>()
    let nextOffset = this.#log.endOffset
    for (const { producerId, firstOffset } of missing.values()) {
      markerOffsets.set(producerId, responseEndOffset)
      nextOffset = Math.min(nextOffset, firstOffset)
    }

    for (let at = from; isWholeBatch(records, at); at += batchBytes(records, at)) {
      const producerId = batchProducerId(records, at)
      const isMarker = batchIsControl(records, at) && !isEmptiedMarker(records, at)
      const isFirst = markerOffsets.get(producerId) === responseEndOffset
      if (isMarker && isFirst) markerOffsets.set(producerId, batchBaseOffset(records, at))
    }
    this.#search = { nextOffset, missing, markerOffsets }
  }
}

function isEmptiedMarker(records: DataView, at: number): boolean {
  return batchIsControl(records, at) && batchRecordCount(records, at) === 0
}

/** Returns the offset after the last whole batch, or 0 if there is none. */
function endOffsetOf(records: DataView): number {
  let endOffset = 0
  for (let at = 0; isWholeBatch(records, at); at += batchBytes(records, at))
    endOffset = batchLastOffset(records, at) + 1
  return endOffset
}
