// The metrics of the topics that have a replica on this broker. Pure.

import type { Traffic } from '../../../base/model/private-calls.ts'
import { counter, type Family, gauge } from '../../../base/observe/prometheus.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'

export interface TopicMetricsOptions {
  readonly image: MetadataImage
  readonly nodeId: number
  /** The limit on the topics that are shown. */
  readonly topicsShownMax: number
}

/**
 * `traffic` has the busiest topic first. `shardSizes` has null for a shard that has not responded, and then no size is
 * shown, because any topic may lack a part.
 */
export function topicMetrics(
  traffic: readonly Traffic[],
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
  traffic: readonly Traffic[],
  sizes: ReadonlyMap<string, number>,
  countMax: number,
): TopicImage[] {
  const busiest = new Set(traffic.slice(0, Math.floor(countMax / 2)).map(({ topic }) => topic))
  return topics
    .map((topic) => ({ topic, rank: busiest.has(topic.name) ? Number.MAX_VALUE : (sizes.get(topic.name) ?? 0) }))
    .sort((a, b) => b.rank - a.rank)
    .slice(0, countMax)
    .map(({ topic }) => topic)
}

function sumOf(shardSizes: readonly ReadonlyMap<string, number>[]): Map<string, number> {
  const sums = new Map<string, number>()
  for (const sizes of shardSizes) for (const [topic, bytes] of sizes) sums.set(topic, (sums.get(topic) ?? 0) + bytes)
  return sums
}
