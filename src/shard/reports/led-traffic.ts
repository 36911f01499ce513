// Reports the sizes of the partitions that a shard leads, and their traffic since the last report. Owner: the shard.
import { nextTurn } from '../../lib/timers.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

const LOGS_PER_TURN = 1000
/** A report names this many of the busiest partitions, and as many of the largest. */
const LISTED_MAX = 500

interface Amounts {
  sizeBytes: number
  inBytes: number
  outBytes: number
}

export class LedTraffic {
  listed: (Amounts & { readonly topicId: string; readonly partition: number })[] = []
  /** The sums over the partitions that are not listed. */
  readonly rest: Amounts = { sizeBytes: 0, inBytes: 0, outBytes: 0 }
  /** The size of all logs, led or followed. */
  logBytes = 0
}

export async function ledTraffic(logs: Iterable<PartitionLog>): Promise<LedTraffic> {
  const traffic = new LedTraffic()
  let count = 0
  for (const log of logs) {
    const { identity, inBytes, outBytes, isClosed, segments } = log
    const sizeBytes = isClosed ? 0 : segments.reduce((sum, { appendedBytes }) => sum + appendedBytes, 0)
    log.inBytes = log.outBytes = 0
    traffic.logBytes += sizeBytes
    if (log.partition.isLeader && sizeBytes + outBytes > 0)
      traffic.listed.push({ topicId: identity.topicId, partition: identity.partition, sizeBytes, inBytes, outBytes })
    if (++count % LOGS_PER_TURN > 0) continue
    shorten(traffic)
    await nextTurn()
  }
  return shorten(traffic)
}

export function joinTraffic(parts: readonly LedTraffic[]): LedTraffic {
  const all = new LedTraffic()
  all.listed = parts.flatMap(({ listed }) => listed)
  for (const { rest } of parts) add(all.rest, rest)
  return shorten(all)
}

function shorten(traffic: LedTraffic): LedTraffic {
  const { listed, rest } = traffic
  if (listed.length <= 2 * LISTED_MAX) return traffic
  const others = listed.sort((a, b) => b.inBytes + b.outBytes - a.inBytes - a.outBytes).splice(LISTED_MAX)
  for (const each of others.sort((a, b) => b.sizeBytes - a.sizeBytes).splice(LISTED_MAX)) add(rest, each)
  listed.push(...others)
  return traffic
}

function add(sum: Amounts, { sizeBytes, inBytes, outBytes }: Amounts): void {
  sum.sizeBytes += sizeBytes
  sum.inBytes += inBytes
  sum.outBytes += outBytes
}
