// Reports the size of each log of a shard, for DescribeLogDirs. Owner: the shard.

import type { LogSummary } from '../../../storage/log/log-summary.ts'
import type { LogSize } from '../../api/define-api.ts'

/** Closed logs are left out. */
export function logSizes(logs: Iterable<LogSummary>): LogSize[] {
  const sizes: LogSize[] = []
  for (const { identity, segments, isClosed } of logs) {
    const { topic, partition } = identity
    const bytes = segments.reduce((sum, { appendedBytes }) => sum + appendedBytes, 0)
    if (!isClosed) sizes.push({ topic, partition, bytes })
  }
  return sizes
}
