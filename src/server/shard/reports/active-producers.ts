// Lists the producers that the partitions of a shard remember, and their open transactions, for DescribeProducers.
//
// Owner: the shard.

import { isCopiedProducer } from '../../../features/growth/model/key-moves.ts'
import { isReadOnly } from '../../../features/mirror/model/mirror.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { snapshotOf } from '../../../storage/log/segment/producer-snapshot.ts'
import type { Routes } from '../../../storage/shard-storage/routes.ts'
import type { ActiveProducer, PartitionName } from '../../api/define-api.ts'

/** Returns one list for each partition, empty if another shard owns the partition. */
export function activeProducers(routes: Routes, partitions: readonly PartitionName[]): ActiveProducer[][] {
  return partitions.map(({ topic, partition }) => {
    const log = routes.logOf(routes.topicByName(topic)?.partitions[partition])
    // Mirrored producers are another cluster's.
    return log && !isReadOnly(log.config.mirror) && log.endOffset > log.localProducersFrom ? producersOf(log) : []
  })
}

function producersOf({ producers, transactions, config }: PartitionLog): ActiveProducer[] {
  const rows = snapshotOf(producers, transactions).filter(({ producerId }) => !isCopiedProducer(config, producerId))
  return rows.map((row) => ({
    producerId: row.producerId,
    producerEpoch: row.epoch,
    lastSequence: row.lastSequence,
    lastTimestamp: row.timestamp,
    coordinatorEpoch: row.coordinatorEpoch,
    currentTxnStartOffset: row.transactionFirstOffset,
  }))
}
