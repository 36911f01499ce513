// Turns two samples of the brokers' counters into the rates of topics. Pure.
import type { ClusterTraffic } from '../../responses.ts'

/** The numbers are per second. */
export interface TopicRates {
  readonly topic: string
  inBytes: number
  inRecords: number
  outBytes: number
}

const COUNTS = ['inBytes', 'inRecords', 'outBytes'] as const

/** Returns the topics with traffic, the busiest first. A broker that lacks two samples of one run is left out. */
export function topicRates(earlier: ClusterTraffic, later: ClusterTraffic): TopicRates[] {
  const sums = new Map<string, TopicRates>()
  for (const { node, traffic: now } of later.nodes) {
    const before = earlier.nodes.find((each) => each.node === node)?.traffic
    if (!now || before?.startedAtMs !== now.startedAtMs || before.atMs >= now.atMs) continue

    const seconds = (now.atMs - before.atMs) / 1000
    const totals = new Map(before.topics.map((total) => [total.topic, total]))
    for (const total of now.topics) {
      const { topic } = total
      const from = totals.get(topic)
      // A topic that has only just got into a shortened list may have had its traffic long ago.
      if (from === undefined && !before.isComplete) continue
      const sum = sums.get(topic) ?? { topic, inBytes: 0, inRecords: 0, outBytes: 0 }
      sums.set(topic, sum)
      for (const count of COUNTS) sum[count] += Math.max(0, total[count] - (from?.[count] ?? 0)) / seconds
    }
  }
  return [...sums.values()].filter((rates) => bytesOf(rates) > 0).sort((a, b) => bytesOf(b) - bytesOf(a))
}

function bytesOf({ inBytes, outBytes }: TopicRates): number {
  return inBytes + outBytes
}
