// Reports the size of each log of a shard, for DescribeLogDirs. Owner: the shard.

import type { LogSummary } from '../../../storage/log/log-summary.ts'
import type { LogSize } from '../../api/define-api.ts'

/** Closed logs are left out. */
export function logSizes(logs: Iterable<LogSummary>): LogSize[] {
  const sizes: LogSize[] = []
  for (const log of logs) {
    const { topic, partition } = log.identity
    if (!log.isClosed) sizes.push({ topic, partition, bytes: sizeOf(log) })
  }
  return sizes
}

/** The size includes the batches that are not drained yet, and none that only the tier has. A closed log has 0. */
export function sizeOf({ segments, isClosed }: LogSummary): number {
  return isClosed ? 0 : segments.reduce((sum, { appendedBytes }) => sum + appendedBytes, 0)
}
