// A shard's fill says how much it uses of the limits that each shard has by itself. A node whose shard is half filled
// needs another one, however little CPU time that takes.
//
// Owner: the shard. The control thread reads the result from the counters, which wakes nobody.

import { COUNTER } from '../../../base/observe/counters.ts'
import type { ShardCore } from '../shard-core.ts'
import type { ShardPart } from '../shard-part.ts'

/** The manual's largest figures are of a shard with 100,000 partitions, so that many are half of its fill. */
export const PARTITION_FILL = 1 / 200_000

/** The part may rest, since no Produce or Fetch changes the fill. */
export function fillGauge({ shardIndex, routes, counters }: ShardCore): ShardPart {
  return { run: () => counters.set(COUNTER.fill, routes.placement.partitionCountOf(shardIndex) * PARTITION_FILL) }
}
