// Appends a batch that recovery has found in a journal or a checkpoint. Such a batch is durable already.
//
// Owner: the shard.
import type { Pool } from '../../../base/lib/pool.ts'
import type { Arena } from '../../../base/memory/arena.ts'
import {
  batchBaseOffset,
  batchBytes,
  batchCrc,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  batchProducerId,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { countProducer } from '../../log/read/segment-walk.ts'
import type { Drainer } from '../write/drainer.ts'

export interface ReplayTarget {
  shardIndex: number
  arena: Arena
  batches: Pool<Batch>
  drainer: Pick<Drainer, 'onAppended'>
  /** The wall-clock time of startup. Producers of replayed batches count as last seen then. */
  nowMs: number
}

/** The batch is at `offset` of the arena, and takes its own hold on `block`. */
export function appendReplayed(target: ReplayTarget, log: PartitionLog, offset: number, block: number): Batch {
  const { shardIndex, arena, batches, drainer, nowMs } = target
  const { view } = arena
  const batch = batches.take()
  arena.hold(block)
  batch.arena = shardIndex
  batch.block = block
  batch.offset = offset
  batch.length = batchBytes(view, offset)
  batch.crc = batchCrc(view, offset) | 0
  batch.maxTimestamp = batchMaxTimestamp(view, offset)
  batch.baseOffset = batchBaseOffset(view, offset)
  batch.nextOffset = batchLastOffset(view, offset) + 1
  log.appendAsIs(batch, batchRecordCount(view, offset), batchLeaderEpoch(view, offset))
  log.markLate()
  log.advanceDurable(batch.nextOffset)
  log.commit()
  if (batchIsTransactional(view, offset)) log.trackTransaction(arena.bytes, view, offset)
  if (batchProducerId(view, offset) >= 0) countProducer(log.trackProducers(), view, offset, nowMs)
  drainer.onAppended(batch)
  return batch
}
