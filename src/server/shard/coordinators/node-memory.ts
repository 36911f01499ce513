// Gives a kind of coordinator its account on a shard. The shards share the limit through a gauge of their counters.

import { CoordinatorMemory } from '../../../groups/coordinator/memory.ts'
import type { ShardCore } from '../shard-core.ts'

export interface NodeMemoryOptions {
  counters: Pick<ShardCore['counters'], 'add'>
  totals: Pick<ShardCore['totals'], 'get'>
}

export function nodeMemory(
  { counters, totals }: NodeMemoryOptions,
  gauge: number,
  bytesMax: number,
): CoordinatorMemory {
  return new CoordinatorMemory(bytesMax, { add: (bytes) => counters.add(gauge, bytes), total: () => totals.get(gauge) })
}
