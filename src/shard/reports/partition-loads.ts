// Says which partitions of a shard are written at present, and how much. Owner: the shard.
import type { PartitionLog } from '../../log/partition-log.ts'

export interface PartitionLoad {
  readonly topicId: string
  readonly partition: number
  readonly records: number
}

/** Looks at all logs twice, which costs little as long as it is done seldom. At most `countMax`, those with most records. */
export async function partitionLoads(
  logs: ReadonlySet<PartitionLog>,
  countMax: number,
  pause: () => Promise<void>,
): Promise<PartitionLoad[]> {
  const before = new Map(Array.from(logs, (log) => [log, log.endOffset]))
  await pause()
  const loads: PartitionLoad[] = []
  for (const [{ identity, endOffset, isClosed }, offset] of before) {
    const { topicId, partition } = identity
    if (endOffset > offset && !isClosed) loads.push({ topicId, partition, records: endOffset - offset })
  }
  return loads.sort((a, b) => b.records - a.records).slice(0, countMax)
}
