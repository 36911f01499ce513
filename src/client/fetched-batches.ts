// The records that a consumer gets from one partition's part of a fetch response. Pure.
//
// A broker sends aborted records too, with a list of their transactions: dropping them is the consumer's job (KIP-98).

import { crc32c } from '../base/lib/crc32c.ts'
import {
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchProducerId,
  ControlType,
  isBatchIntactAt,
} from '../base/wire/record-batch.ts'
import { RecordCursor } from '../base/wire/record-cursor.ts'
import { addRecords, batchesIn, type FetchedRecord } from './records.ts'

export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
}

export interface BatchesEnd {
  /** The offset after the last batch, which may be a marker or aborted. */
  readonly nextOffset: number
  /** The leader epoch of the last batch. */
  readonly leaderEpoch: number
}

export interface FetchedBatches extends BatchesEnd {
  readonly records: readonly FetchedRecord[]
}

/**
 * Passes each batch with a consumer's records to `take`, and with `takesMarkers` the control batches too. Returns null
 * if no batch is complete. It stops before a batch that is corrupt or for which `take` throws, and throws if that is
 * the first.
 */
export function scanBatches(
  bytes: Uint8Array,
  aborted: readonly AbortedTransaction[],
  take: (batch: Uint8Array, view: DataView) => void,
  takesMarkers = false,
): BatchesEnd | null {
  const aborts = new Aborts(aborted)
  let last: DataView | null = null
  try {
    for (const { batch, view } of batchesIn(bytes)) {
      if (!isBatchIntactAt(batch, view, 0, batch.length, crc32c))
        throw new Error('its checksum is wrong, or its format is older than Kafka 0.11')
      if (!aborts.isAborted(batch, view) && (takesMarkers || !batchIsControl(view, 0))) take(batch, view)
      last = view
    }
  } catch (error) {
    if (last === null) throw error
  }
  return last && { nextOffset: batchLastOffset(last, 0) + 1, leaderEpoch: batchLeaderEpoch(last, 0) }
}

/** Works like `scanBatches`, and decodes the records. */
export function readBatches(bytes: Uint8Array, aborted: readonly AbortedTransaction[]): FetchedBatches | null {
  const records: FetchedRecord[] = []
  let wholeCount = 0
  const end = scanBatches(bytes, aborted, (batch) => {
    addRecords(records, batch)
    wholeCount = records.length
  })
  records.length = wholeCount
  return end && { records, ...end }
}

/** Follows the aborted transactions of a fetch response through its batches. */
export class Aborts {
  readonly #ahead: AbortedTransaction[]
  /** These producers are inside an aborted transaction at the present batch. */
  readonly #aborting = new Set<number>()

  constructor(aborted: readonly AbortedTransaction[]) {
    this.#ahead = aborted.toSorted((a, b) => b.firstOffset - a.firstOffset)
  }

  /** It must be called for every batch, in order. */
  isAborted(batch: Uint8Array, view: DataView): boolean {
    const ahead = this.#ahead
    while (ahead.length > 0 && ahead.at(-1)!.firstOffset <= batchLastOffset(view, 0))
      this.#aborting.add(ahead.pop()!.producerId)
    const producerId = batchProducerId(view, 0)
    if (!batchIsControl(view, 0)) return batchIsTransactional(view, 0) && this.#aborting.has(producerId)
    if (isAbortMarker(batch, view)) this.#aborting.delete(producerId)
    return false
  }
}

/** Compaction may have left a control batch without its record. */
export function isAbortMarker(batch: Uint8Array, view: DataView): boolean {
  const cursor = new RecordCursor()
  cursor.reset(batch, view, 0, batch.length)
  return cursor.next() && cursor.controlType === ControlType.Abort
}
