// Turns samples of the brokers' counters into the lines of plots. A value that includes an unknown broker is unknown.
// Pure.
import type { ShardsReport, ShardTime } from '../../../../base/model/private-calls.ts'
import type { ClusterLoad, Load } from '../../responses.ts'
import type { Samples } from '../samples.ts'
import { quantileOf } from './quantiles.ts'

/** Two successive samples of one run of a broker. */
type Interval = readonly [before: Load, now: Load]

export type Measure = (intervals: readonly Interval[]) => number | null

export function rateOf(countOf: (load: Load) => number): Measure {
  return (intervals) =>
    sumOf(intervals, ([before, now]) => ((countOf(now) - countOf(before)) * 1000) / (now.atMs - before.atMs))
}

export function levelOf(countOf: (load: Load) => number): Measure {
  return (intervals) => sumOf(intervals, ([, now]) => countOf(now))
}

export function latencyOf(part: number, countsOf: (load: Load) => readonly number[]): Measure {
  return (intervals) => {
    const { bucketEndsMs } = intervals[0]![1]
    const merged = (side: 0 | 1) =>
      bucketEndsMs.map((_, bucket) => sumOf(intervals, (each) => countsOf(each[side])[bucket]!))
    return quantileOf(part, merged(0), merged(1), bucketEndsMs)
  }
}

/** A null `node` stands for all brokers together. */
export function lineOf(loads: Samples<ClusterLoad>, name: string, node: number | null, measure: Measure) {
  const nodesAt = (sample: number) => loads.at(sample)?.nodes.filter((each) => (node ?? each.node) === each.node) ?? []
  return {
    name,
    isUnknownAt: (sample: number) => nodesAt(sample).some(({ load }) => load === null),
    valueAt(sample: number): number | null {
      const earlier = nodesAt(sample - 1)
      const intervals: Interval[] = []
      for (const { node, load: now } of nodesAt(sample)) {
        const before = earlier.find((each) => each.node === node)?.load
        if (!now || before?.startedAtMs !== now.startedAtMs || before.atMs >= now.atMs) return null
        intervals.push([before, now])
      }
      return intervals.length === 0 ? null : measure(intervals)
    },
  }
}

/** Returns which share of the time between two reports a thread has spent so, or null if it has begun since. */
export function shareOf(before: ShardsReport | null, now: ShardsReport, of: ShardTime, time: 'ranMs' | 'waitedMs') {
  if (before?.startedAtMs !== now.startedAtMs || before.atMs >= now.atMs) return null
  const earlier = before.threads.find(({ shard, thread }) => shard === of.shard && thread === of.thread)
  if (earlier === undefined || earlier.ranMs > of.ranMs || earlier.waitedMs > of.waitedMs) return null
  return Math.min(1, (of[time] - earlier[time]) / (now.atMs - before.atMs))
}

function sumOf(intervals: readonly Interval[], countOf: (interval: Interval) => number): number {
  return intervals.reduce((sum, interval) => sum + countOf(interval), 0)
}
