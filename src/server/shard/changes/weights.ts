// Weighs a shard's partitions, so that the control thread can choose those that move.
//
// Owner: the shard. It visits all logs, which is cheap because it is rare.

import { LIMITS } from '../../../base/config/limits.ts'
import { TRANSACTIONS_TOPIC } from '../../../base/model/ids.ts'
import { bulkOf } from '../../../storage/log/moved-log.ts'
import { READ_COUNT_MASK } from '../../../storage/log/write-state.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { ShardParts } from '../shard-parts.ts'
import type { WeighedPartition } from './changing-shard.ts'
import { PARTITION_FILL } from './fill.ts'

const SAMPLE_MS = 250
/** About so many transactional ids are copied to another shard in the time that a move may take. */
const IDS_MAX = 10_000

/** A read counts like a record, so that the partitions of a backlog move too. */
export async function weighByUse(shard: ShardParts, countMax: number): Promise<WeighedPartition[]> {
  const { logs, core, routes } = shard
  const before = Array.from(logs.manager.logs, (log) => ({ log, offset: log.endOffset, reads: log.writes.readCount }))
  await core.clock.sleep(SAMPLE_MS)
  const weighed = before.flatMap(({ log: { identity, endOffset, writes, isClosed }, offset, reads }) => {
    const weight = endOffset - offset + ((writes.readCount - reads) & READ_COUNT_MASK)
    if (weight <= 0 || isClosed) return []
    return weigh(shard, routes.topicById(identity.topicId)!.partitions[identity.partition]!, weight)
  })
  return weighed.sort((a, b) => b.weight - a.weight).slice(0, countMax)
}

export function weighByFill(shard: ShardParts): WeighedPartition[] {
  return shard.logs.manager.localRoutes().map((route) => weigh(shard, route, PARTITION_FILL))
}

/** Only a transaction coordinator can take its state along. */
function weigh({ coordination }: ShardParts, route: PartitionRoute, weight: number): WeighedPartition {
  const { topic, partition, log } = route
  const { isInternal, image } = topic
  const hasTransactions = image.name === TRANSACTIONS_TOPIC
  const idBulk = hasTransactions ? coordination.transactions.coordinators.idCountOf(route) / IDS_MAX : 0
  const bulk = Math.max(1 / LIMITS.partitionsMovedMax, idBulk + (log === null ? 0 : bulkOf(log)))
  const isFixed = isInternal && (!hasTransactions || idBulk > 1)
  return { topicId: image.topicId, partition, isInternal, isFixed, weight, bulk }
}
