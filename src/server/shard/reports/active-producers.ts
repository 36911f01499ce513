// Lists the producers that the partitions of a shard remember, and their open transactions, for DescribeProducers.
//
// Owner: the shard.

import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { isHiddenProducer } from '../../../storage/log/policy-answers.ts'
import { producersIn, snapshotOf } from '../../../storage/log/segment/producer-snapshot.ts'
import type { Routes } from '../../../storage/shard-storage/routes.ts'
import type { ActiveProducer, PartitionName } from '../../api/define-api.ts'

/** Returns one list for each partition, empty if another shard owns the partition. */
export function activeProducers(routes: Routes, partitions: readonly PartitionName[]): ActiveProducer[][] {
  return partitions.map(({ topic, partition }) => {
    const log = routes.logOf(routes.topicByName(topic)?.partitions[partition])
    // The producers of a copy are another cluster's.
    return log && !log.config.isCopy && log.endOffset > log.localProducersFrom ? producersOf(log) : []
  })
}

function producersOf(log: PartitionLog): ActiveProducer[] {
  const rows = producersIn(snapshotOf(log.producers, log.transactions)).filter(
    ({ producerId }) => !isHiddenProducer(log, producerId),
  )
  return Array.from(rows, (row) => ({
    producerId: row.producerId,
    producerEpoch: row.epoch,
    lastSequence: row.lastSequence,
    lastTimestamp: row.timestamp,
    coordinatorEpoch: row.coordinatorEpoch,
    currentTxnStartOffset: row.transactionFirstOffset,
  }))
}
