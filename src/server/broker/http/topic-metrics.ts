// The metrics of the topics that have a replica on this broker. Pure.

import { largestOf } from '../../../base/lib/largest.ts'
import type { RankedTraffic } from '../../../base/model/private-calls.ts'
import { counter, type Family, gauge } from '../../../base/observe/prometheus.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'

export interface TopicMetricsOptions {
  readonly image: MetadataImage
  readonly nodeId: number
  /** The limit on the topics that are shown. */
  readonly topicsShownMax: number
}

/** `shardSizes` has null for a shard that has not responded. No size is shown then, as any may lack a part. */
export function topicMetrics(
  traffic: readonly RankedTraffic[],
  shardSizes: readonly (ReadonlyMap<string, number> | null)[],
  { image, nodeId, topicsShownMax }: TopicMetricsOptions,
): Family[] {
  const sizes = sumOf(shardSizes.filter((each) => each !== null))
  const here = [...image.topics.all()].filter(({ partitions }) =>
    partitions.some(({ replicas }) => replicas.includes(nodeId)),
  )
  const shown = here.length <= topicsShownMax ? here : busiestAndLargest(here, traffic, sizes, topicsShownMax)
  const names = new Set(shown.map(({ name }) => name))
  const totals = new Map(traffic.filter(({ topic }) => names.has(topic)).map((total) => [total.topic, total]))
  // An idle topic has counters of 0, because a rate misses the first value of a series.
  const each = (shownOf: (topic: TopicImage) => number | undefined) =>
    shown.map((topic) => ({ labels: { topic: topic.name }, value: shownOf(topic) ?? 0 }))
  return [
    counter(
      'topic_appended_bytes_total',
      'Bytes of batches appended as leader.',
      each(({ name }) => totals.get(name)?.inBytes),
    ),
    counter(
      'topic_appended_records_total',
      'Records appended as leader.',
      each(({ name }) => totals.get(name)?.inRecords),
    ),
    counter(
      'topic_consumed_bytes_total',
      'Bytes of batches sent to consumers.',
      each(({ name }) => totals.get(name)?.outBytes),
    ),
    gauge(
      'topic_size_bytes',
      "Local size of this broker's replicas.",
      shardSizes.includes(null) ? [] : each(({ name }) => sizes.get(name)),
    ),
    gauge(
      'topic_partitions',
      'Partitions on all brokers.',
      each(({ partitions }) => partitions.length),
    ),
    gauge('topics_left_out', 'Topics without series.', [{ value: here.length - shown.length }]),
  ]
}

/** The busiest get up to half of the places, and the largest of the others get the rest. */
function busiestAndLargest(
  topics: readonly TopicImage[],
  traffic: readonly RankedTraffic[],
  sizes: ReadonlyMap<string, number>,
  countMax: number,
): TopicImage[] {
  const busiest = new Set(largestOf(traffic, Math.floor(countMax / 2), ({ rate }) => rate).map(({ topic }) => topic))
  return largestOf(topics, countMax, ({ name }) => (busiest.has(name) ? Number.MAX_VALUE : (sizes.get(name) ?? 0)))
}

function sumOf(shardSizes: readonly ReadonlyMap<string, number>[]): Map<string, number> {
  const sums = new Map<string, number>()
  for (const sizes of shardSizes) for (const [topic, bytes] of sizes) sums.set(topic, (sums.get(topic) ?? 0) + bytes)
  return sums
}
