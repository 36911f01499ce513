// Counts the records that `millrace mirror reverse` would drop from one partition of this cluster, the former source.
// reverse-plan.ts calls it on the command's main thread. It only reads.
//
// Consumers of the promoted cluster lack two kinds of records:
// - those that were written here after the end of the copy;
// - those that were copied, but belong to a transaction that was open at a failover, and was therefore aborted there.
//
// A difference of offsets would be cheaper than fetching the batches, but it would be wrong. It would count transaction
// markers, offsets that compaction has removed, and the copied batches of other producers that lie between aborted
// ones.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import {
  batchBaseOffset,
  batchIsControl,
  batchLastOffset,
  batchProducerId,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { type Client, RefusedError, throwIfError } from '../../../client/client.ts'
import { nameOf, type TopicPartition } from '../../../client/partitions.ts'
import { fetchRequest } from '../../../client/record-requests.ts'
import { batchesIn } from '../../../client/records.ts'
import { fetchWithinQuota } from '../../../client/within-quota.ts'
import type { MirrorState } from '../model/mirror.ts'

/**
 * A fetch asks only for records that are known to exist, so it normally returns at once. The wait gives a slow read,
 * such as one from tiered storage, time to finish. It was chosen, not measured.
 */
const FETCH_WAIT_MS = 10_000

/** `--json` prints one of these for each partition that loses records. */
export interface PartitionLoss extends TopicPartition {
  /** This many records are lost. Transaction markers do not count. */
  readonly records: number
  /** This many of them were copied, but belong to a transaction that the failover aborted. */
  readonly abortedRecords: number
  /** The lost records lie between these two offsets, both included. Others in that range may be safe. */
  readonly firstOffset: number
  readonly lastOffset: number
}

/** A range includes its start offset, and excludes its end offset. */
interface OffsetRange {
  readonly startOffset: number
  readonly endOffset: number
}

interface BatchHeader {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly producerId: number
  /** It is 0 for a transaction marker. */
  readonly dataRecordCount: number
}

/**
 * Reads the range, and resolves to null if the promoted cluster has every record in it. `promotedState` is the state of
 * the topic in that cluster, which says where the copy ended and which transactions were aborted.
 */
export async function countLoss(
  cluster: Cluster,
  topicPartition: TopicPartition,
  range: OffsetRange,
  promotedState: MirrorState,
): Promise<PartitionLoss | null> {
  if (range.startOffset >= range.endOffset) return null

  const { topic, partition } = topicPartition
  const leaders = await cluster.connectToLeaders(topic)
  const leader = leaders.get(partition)
  if (!leader) throw new RefusedError(ErrorCode.LeaderNotAvailable, unreadableMessage(topicPartition))

  const copiedEnd = promotedState.copiedEnds[partition] ?? 0
  const abortedHere = promotedState.aborted.filter((transaction) => transaction.partition === partition)
  const abortedStartsByProducer = new Map(abortedHere.map(({ producerId, firstOffset }) => [producerId, firstOffset]))

  const loss = { topic, partition, records: 0, abortedRecords: 0, firstOffset: -1, lastOffset: -1 }
  for await (const batch of readBatchHeaders(leader, topicPartition, range)) {
    const wasCopied = batch.lastOffset < copiedEnd
    const abortedStart = abortedStartsByProducer.get(batch.producerId)
    const wasAborted = abortedStart !== undefined && batch.baseOffset >= abortedStart
    const isLost = !wasCopied || wasAborted
    if (!isLost || batch.dataRecordCount === 0) continue

    if (loss.records === 0) loss.firstOffset = batch.baseOffset
    loss.lastOffset = batch.lastOffset
    loss.records += batch.dataRecordCount
    if (wasCopied) loss.abortedRecords += batch.dataRecordCount
  }
  return loss.records > 0 ? loss : null
}

/** The last fetch may return batches beyond the range if producers still write. Those are yielded too. */
async function* readBatchHeaders(
  leader: Client,
  topicPartition: TopicPartition,
  { startOffset, endOffset }: OffsetRange,
): AsyncGenerator<BatchHeader> {
  const { topic, partition } = topicPartition

  let fetchOffset = startOffset
  while (fetchOffset < endOffset) {
    const request = fetchRequest(topic, [[partition, fetchOffset]], { maxWaitMs: FETCH_WAIT_MS })
    const { bytes, data } = await fetchWithinQuota(leader, request)
    throwIfError(data.errorCode, unreadableMessage(topicPartition))
    if (data.recordsLength <= 0) throw new RefusedError(ErrorCode.OffsetNotAvailable, unreadableMessage(topicPartition))

    const records = bytes.subarray(data.recordsOffset, data.recordsOffset + data.recordsLength)
    for (const { view } of batchesIn(records)) {
      const header = headerOf(view)
      fetchOffset = header.lastOffset + 1
      yield header
    }
  }
}

function headerOf(batch: DataView): BatchHeader {
  return {
    baseOffset: batchBaseOffset(batch, 0),
    lastOffset: batchLastOffset(batch, 0),
    producerId: batchProducerId(batch, 0),
    dataRecordCount: batchIsControl(batch, 0) ? 0 : batchRecordCount(batch, 0),
  }
}

function unreadableMessage(topicPartition: TopicPartition): string {
  return `${nameOf(topicPartition)} cannot be read`
}

export function lossLine(loss: PartitionLoss): string {
  const line = `${nameOf(loss)}: ${loss.records} records at offsets ${loss.firstOffset} to ${loss.lastOffset}`
  if (loss.abortedRecords <= 0) return line
  return `${line}, ${loss.abortedRecords} of them in transactions that the failover aborted`
}
