// Appends batches that keep the offsets of another log to a log that this broker leads. Features fill logs in this way.
//
// Owner: the shard of the log.

import type { Pieces } from '../../../base/memory/pieces.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { batchBytes, batchLastOffset, setBatchLeaderEpoch } from '../../../base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../base/wire/record-batch-builder.ts'
import { isWholeBatch } from '../../../base/wire/whole-batches.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { markerBatch } from '../../../storage/log/producers/transaction-marker.ts'
import type { TransactionalProducer } from '../../../storage/log/producers/transactions.ts'
import type { LocalLogs } from '../local-logs.ts'
import type { ShardCore } from '../shard-core.ts'

/** Shared memory is copied by words only between addresses of the same alignment. */
const ALIGNMENT_BYTES = 8

export interface CopyHost {
  readonly core: ShardCore
  readonly logs: LocalLogs
  readonly pieces: Pieces
}

/**
 * Appends as many batches from the position `from` on as one block takes, with this leader's epoch. `end` is the
 * position after those that the log has taken. If it has taken none and there is no error, it will in a moment.
 */
export function appendCopies(
  { core, logs, pieces }: CopyHost,
  log: PartitionLog,
  records: DataView,
  from: number,
): { end: number; error: ErrorCode } {
  const skew = (records.byteOffset + from) % ALIGNMENT_BYTES
  let end = from
  do {
    setBatchLeaderEpoch(records, end, log.partition.leaderEpoch)
    end += batchBytes(records, end)
  } while (isWholeBatch(records, end) && skew + end + batchBytes(records, end) - from <= core.arena.blockBytes)

  const offset = pieces.put(new Uint8Array(records.buffer, records.byteOffset + from - skew, skew + end - from))
  core.wakeAgain()
  if (offset < 0) {
    logs.storage.drainer.startAll()
    return { end: from, error: ErrorCode.None }
  }
  const block = core.arena.blockOf(offset)
  const { endOffset } = log
  const error = logs.followed.followerAppends.append(log, offset + skew, end - from, block)
  core.arena.release(block)
  if (error === ErrorCode.None) return { end, error }
  if (log.endOffset > endOffset) return { end: positionAfter(records, from, log.endOffset), error }
  // The log changes its way to the disk.
  return { end: from, error: error === ErrorCode.NotLeaderOrFollower ? ErrorCode.None : error }
}

/** Builds the marker that aborts a copied transaction whose own marker will never come. It has no offset yet. */
export function abortMarkerOf(producer: TransactionalProducer, { clock, crc32c }: ShardCore): DataView {
  const { producerId, epoch: producerEpoch } = producer
  const coordinatorEpoch = Math.max(0, producer.coordinatorEpoch)
  const marker = { producerId, producerEpoch, coordinatorEpoch, isCommit: false, timestampMs: clock.wallMs() }
  return new DataView(Uint8Array.from(markerBatch(new RecordBatchBuilder(crc32c), marker)).buffer)
}

/** Calls back when all that the log has now is committed, or when this broker no longer leads it. */
export function onCommitted(log: PartitionLog, callback: () => void): void {
  log.waits.commits.add({
    requiredOffset: log.endOffset,
    deadlineMs: Number.POSITIVE_INFINITY,
    next: null,
    onReached: callback,
    onGone: callback,
  })
}

function positionAfter(records: DataView, from: number, endOffset: number): number {
  let at = from
  while (batchLastOffset(records, at) + 1 !== endOffset) at += batchBytes(records, at)
  return at + batchBytes(records, at)
}
