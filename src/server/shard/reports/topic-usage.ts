// Reports the traffic and the size of each topic on a shard, for metrics. Owner: the shard.

import { nextTurn } from '../../../base/lib/timers.ts'
import type { Traffic } from '../../../base/model/private-calls.ts'
import type { LogSummary } from '../../../storage/log/log-summary.ts'
import type { TopicRoute } from '../../../storage/shard-storage/routes.ts'
import { sizeOf } from './log-sizes.ts'

const LOGS_PER_TURN = 1000

/** Returns the traffic since the last call. A topic without any is left out. */
export function takeTraffic(topics: Iterable<TopicRoute>): Traffic[] {
  const taken: Traffic[] = []
  for (const { image, traffic } of topics) {
    if (traffic === null || traffic.inBytes + traffic.outBytes === 0) continue
    const { inBytes, inRecords, outBytes } = traffic
    taken.push({ topic: image.name, inBytes, inRecords, outBytes })
    traffic.inBytes = 0
    traffic.inRecords = 0
    traffic.outBytes = 0
  }
  return taken
}

/** Resolves to the bytes of the open logs by topic, led or followed. A topic without any is left out. */
export async function topicSizes(logs: Iterable<LogSummary>): Promise<Map<string, number>> {
  const sizes = new Map<string, number>()
  // The list is fixed first, because a log that wakes between two turns would be missed.
  for (const [i, log] of [...logs].entries()) {
    const { topic } = log.identity
    const bytes = sizeOf(log)
    if (bytes > 0) sizes.set(topic, (sizes.get(topic) ?? 0) + bytes)
    if ((i + 1) % LOGS_PER_TURN === 0) await nextTurn()
  }
  return sizes
}
