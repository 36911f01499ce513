// Turns the notices of share partitions into a metric. Pure.
import { type Family, gauge } from '../../../base/observe/prometheus.ts'
import type { QueueNotice } from '../../../groups/share/contract.ts'

/** Clients choose the ids of groups. */
const GROUP_LENGTH_MAX = 255

/** Two shards have the same notice after its partition has moved. */
export function queueMetrics(notices: readonly QueueNotice[]): Family {
  const all = notices.map(({ group, topic, partition, cause }) => ({
    group: group.slice(0, GROUP_LENGTH_MAX),
    topic,
    partition,
    cause,
  }))
  const distinct = new Map(all.map((labels) => [JSON.stringify(labels), { labels, value: 1 }]))
  return gauge('share_notice', '1 while a share group is held up in a partition, or has lately lost records there.', [
    ...distinct.values(),
  ])
}
