// Reports the sizes of the partitions that a shard leads, their traffic since the last report, and how far its new
// replicas have been copied. Owner: the shard.

import { nextTurn } from '../../../base/lib/timers.ts'
import type { ReportedCopy } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { bytesFrom } from '../../../storage/log/retention.ts'
import type { Tier } from '../../../storage/log/tier.ts'

const LOGS_PER_TURN = 1000
/** A report names this many of the busiest partitions, as many of the largest, and as many copies. */
const LISTED_MAX = 500

interface Amounts {
  sizeBytes: number
  /** The part of the size that the tier has too, and that is evicted before the disk fills. */
  evictableBytes: number
  inBytes: number
  outBytes: number
}

export class LedTraffic {
  listed: (Amounts & { readonly topicId: string; readonly partition: number })[] = []
  /** The sums over the partitions that are not listed. */
  readonly rest: Amounts = { sizeBytes: 0, evictableBytes: 0, inBytes: 0, outBytes: 0 }
  /** The replicas that reassignments are adding to this broker. */
  copies: ReportedCopy[] = []
  /** The size of all logs, led or followed, and its evictable part. */
  logBytes = 0
  evictableBytes = 0
  /** The number of open logs, which the report has had to visit. */
  logCount = 0
}

export async function ledTraffic(
  logs: Iterable<PartitionLog>,
  tier: () => Tier,
  image: ImageView,
  nodeId: number,
): Promise<LedTraffic> {
  const traffic = new LedTraffic()
  for (const log of logs) {
    const { inBytes, outBytes, isClosed } = log
    const { topicId, partition } = log.identity
    const sizeBytes = isClosed ? 0 : bytesFrom(log, -1)
    const evictableBytes = isClosed || log.tier === null ? 0 : tier().evictableBytesOf(log)
    log.inBytes = log.outBytes = 0
    traffic.logBytes += sizeBytes
    traffic.evictableBytes += evictableBytes

    if (log.partition.isLeader && sizeBytes + outBytes > 0)
      traffic.listed.push({ topicId, partition, sizeBytes, evictableBytes, inBytes, outBytes })
    if (partitionOf(image.topics.byId(topicId), partition)?.addingReplicas.includes(nodeId))
      traffic.copies.push({ topicId, partition, copiedBytes: sizeBytes - evictableBytes })

    if (++traffic.logCount % LOGS_PER_TURN > 0) continue
    shorten(traffic)
    await nextTurn()
  }
  return shorten(traffic)
}

export function joinTraffic(parts: readonly LedTraffic[]): LedTraffic {
  const all = new LedTraffic()
  all.listed = parts.flatMap(({ listed }) => listed)
  all.copies = parts.flatMap(({ copies }) => copies)
  for (const { rest } of parts) add(all.rest, rest)
  return shorten(all)
}

function shorten(traffic: LedTraffic): LedTraffic {
  const { listed, rest, copies } = traffic
  copies.splice(LISTED_MAX)
  if (listed.length <= 2 * LISTED_MAX) return traffic
  const others = listed.sort((a, b) => b.inBytes + b.outBytes - a.inBytes - a.outBytes).splice(LISTED_MAX)
  for (const each of others.sort((a, b) => b.sizeBytes - a.sizeBytes).splice(LISTED_MAX)) add(rest, each)
  listed.push(...others)
  return traffic
}

function add(sum: Amounts, { sizeBytes, evictableBytes, inBytes, outBytes }: Amounts): void {
  sum.sizeBytes += sizeBytes
  sum.evictableBytes += evictableBytes
  sum.inBytes += inBytes
  sum.outBytes += outBytes
}

export interface ShardTraffic extends LedTraffic {
  readonly shardIndex: number
}
