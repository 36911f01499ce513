// Fetches the batches of a partition up to its high watermark, each with the state of its transaction.
//
// A broker lists aborted transactions only for read_committed, which stops at the last stable offset. Beyond that
// offset the state comes from a marker in the same response, or else from the partition's producers (KIP-664).

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { READ_COMMITTED, READ_UNCOMMITTED } from '../../../base/model/protocol-values.ts'
import { describeProducersApi } from '../../../base/wire/generated/61-describe-producers.ts'
import {
  batchBaseOffset,
  batchIsControl,
  batchIsTransactional,
  batchProducerId,
} from '../../../base/wire/record-batch.ts'
import { type Client, throwIfError } from '../../../client/client.ts'
import { Aborts, isAbortMarker } from '../../../client/fetched-batches.ts'
import { fetchRequest } from '../../../client/record-requests.ts'
import { batchesIn } from '../../../client/records.ts'
import { fetchWithinQuota } from '../../../client/within-quota.ts'
import type { RegistryLink } from '../registry-link.ts'
import type { Uncommitted } from './responses.ts'

export interface BatchSource {
  readonly topic: string
  readonly partition: number
  readonly leader: Client
  /** With it, keys and values that have a schema id are decoded. */
  readonly registry?: RegistryLink | undefined
}

export interface StoredBatch {
  readonly batch: Uint8Array
  readonly view: DataView
  transaction: Uncommitted | null
}

export interface Fetched {
  readonly batches: readonly StoredBatch[]
  /** The batches are views of these bytes. */
  readonly response: Uint8Array
}

/** The first batch comes whole, also if it is larger than `maxBytes`. */
export async function fetchBatches(source: BatchSource, offset: number, maxBytes: number): Promise<Fetched> {
  const stable = await fetchOnce(source, offset, maxBytes, READ_COMMITTED)
  if (stable.batches.length > 0 || offset >= stable.highWatermark) return stable
  const { batches, response } = await fetchOnce(source, offset, maxBytes, READ_UNCOMMITTED)
  const outcomes = new Map<number, Uncommitted | null>()
  for (const each of batches.toReversed()) {
    const { batch, view } = each
    const producerId = batchProducerId(view, 0)
    if (batchIsControl(view, 0)) outcomes.set(producerId, isAbortMarker(batch, view) ? 'aborted' : null)
    else if (batchIsTransactional(view, 0))
      each.transaction = outcomes.has(producerId) ? outcomes.get(producerId)! : 'unknown'
  }
  const undecided = batches.filter(({ transaction }) => transaction === 'unknown')
  if (undecided.length > 0) await markOpen(source, undecided)
  return { batches, response }
}

async function fetchOnce(
  { topic, partition, leader }: BatchSource,
  offset: number,
  maxBytes: number,
  isolation: number,
) {
  const request = fetchRequest(topic, [[partition, offset]], { maxBytes })
  request.isolationLevel = isolation
  const { bytes, data } = await fetchWithinQuota(leader, request)
  const { errorCode, recordsOffset, recordsLength, highWatermark, abortedTransactions: aborted } = data
  throwIfError(errorCode, errorCode === ErrorCode.TopicAuthorizationFailed ? `this user may not read ${topic}` : null)
  const aborts = new Aborts(Array.from({ length: Math.max(0, aborted?.count ?? 0) }, (_, row) => aborted!.at(row)))
  const batches = Array.from(
    batchesIn(bytes.subarray(recordsOffset, recordsOffset + Math.max(0, recordsLength))),
    ({ batch, view }): StoredBatch => ({ batch, view, transaction: aborts.isAborted(batch, view) ? 'aborted' : null }),
  )
  return { batches, response: bytes, highWatermark }
}

async function markOpen({ topic, partition, leader }: BatchSource, batches: readonly StoredBatch[]): Promise<void> {
  const request = { topics: [{ name: topic, partitionIndexes: [partition] }] }
  const { topics } = await leader.request(describeProducersApi, request)
  const { activeProducers } = topics[0]!.partitions[0]!
  const starts = new Map(activeProducers.map((each) => [each.producerId, each.currentTxnStartOffset]))
  for (const each of batches) {
    const start = starts.get(batchProducerId(each.view, 0)) ?? -1
    if (start >= 0 && start <= batchBaseOffset(each.view, 0)) each.transaction = 'open'
  }
}
