// Tells a shard what the other shards of its log directory ask of their disk, from the counters that they share.

import { COUNTER, Counters } from '../../base/observe/counters.ts'
import { directoryOfShard, firstShards, shardsIn } from '../../storage/shard-storage/placement.ts'
import type { DiskWork } from '../../storage/shard-storage/write/once-threshold.ts'
import type { SharedMemory } from './shared-memory.ts'

/** Shards that have ended count too, so that the totals never fall. */
export function workOfOthers(shared: SharedMemory, shardIndex: number, directories: number): () => DiskWork {
  const others = shardsIn(firstShards(shared.shards).running, directoryOfShard(shardIndex, directories), directories)
    .filter((shard) => shard !== shardIndex)
    .map((shard) => new Counters(shared.counters, shard))
  const total = (counter: number) => others.reduce((sum, counters) => sum + counters.get(counter), 0)
  return () => ({
    writtenBytes: total(COUNTER.journalBytes) + total(COUNTER.drainedBytes) + total(COUNTER.directBytes),
    onceWrites: total(COUNTER.streamSyncs),
  })
}
