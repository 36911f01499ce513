// Weighs a shard's partitions, so that the control thread can choose those that move.
//
// Owner: the shard. It visits all logs, which is cheap because it is rare.

import { LIMITS } from '../../../base/config/limits.ts'
import { bulkOf } from '../../../storage/log/moved-log.ts'
import { READ_COUNT_MASK } from '../../../storage/log/write-state.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { ShardParts } from '../shard-parts.ts'
import type { WeighedPartition } from './changing-shard.ts'
import { PARTITION_FILL } from './fill.ts'

const SAMPLE_MS = 250

/** A read counts like a record, so that the partitions of a backlog move too. */
export async function weighByUse({ logs, core, routes }: ShardParts, countMax: number): Promise<WeighedPartition[]> {
  const before = Array.from(logs.manager.logs, (log) => ({ log, offset: log.endOffset, reads: log.writes.readCount }))
  await core.clock.sleep(SAMPLE_MS)
  const weighed = before.flatMap(({ log: { identity, endOffset, writes, isClosed }, offset, reads }) => {
    const weight = endOffset - offset + ((writes.readCount - reads) & READ_COUNT_MASK)
    if (weight <= 0 || isClosed) return []
    return weigh(routes.topicById(identity.topicId)!.partitions[identity.partition]!, weight)
  })
  return weighed.sort((a, b) => b.weight - a.weight).slice(0, countMax)
}

export function weighByFill({ logs }: ShardParts): WeighedPartition[] {
  return logs.manager.localRoutes().map((route) => weigh(route, PARTITION_FILL))
}

function weigh({ topic, partition, log }: PartitionRoute, weight: number): WeighedPartition {
  const bulk = Math.max(1 / LIMITS.partitionsMovedMax, log === null ? 0 : bulkOf(log))
  return { topicId: topic.image.topicId, partition, isInternal: topic.isInternal, weight, bulk }
}
