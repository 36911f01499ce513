// Reports which partitions of a shard are being written, and how much. Owner: the shard.
import type { PartitionLog } from '../../../storage/log/partition-log.ts'

export interface PartitionLoad {
  readonly topicId: string
  readonly partition: number
  readonly records: number
}

/**
 * Resolves to the `countMax` partitions that grow most during `wait`. It visits all logs twice, which is cheap if it is
 * rare.
 */
export async function partitionLoads(
  logs: ReadonlySet<PartitionLog>,
  countMax: number,
  wait: () => Promise<void>,
): Promise<PartitionLoad[]> {
  const before = new Map(Array.from(logs, (log) => [log, log.endOffset]))
  await wait()
  const loads: PartitionLoad[] = []
  for (const [{ identity, endOffset, isClosed }, offset] of before) {
    const { topicId, partition } = identity
    if (endOffset > offset && !isClosed) loads.push({ topicId, partition, records: endOffset - offset })
  }
  return loads.sort((a, b) => b.records - a.records).slice(0, countMax)
}
