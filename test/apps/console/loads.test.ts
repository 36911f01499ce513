import { expect, test } from 'vitest'
import { latencyOf, lineOf, rateOf, shareOf } from '../../../src/apps/console/page/cluster/loads.ts'
import { topicRates } from '../../../src/apps/console/page/cluster/topic-rates.ts'
import { Samples } from '../../../src/apps/console/page/samples.ts'
import type { ClusterLoad, ClusterTraffic, Load } from '../../../src/apps/console/responses.ts'
import type { TrafficReport } from '../../../src/base/model/private-calls.ts'

function load(second: number, writtenRecords: number, produces = [0, 0], startedAtMs = 1): Load {
  const others = { connections: 0, writtenBytes: 0, readBytes: 0, syncs: [], bucketEndsMs: [10, 20] }
  return { ...others, startedAtMs, atMs: second * 1000, writtenRecords, produces }
}

function samplesOf(...history: (Load | null)[][]): Samples<ClusterLoad> {
  const samples = new Samples<ClusterLoad>()
  for (const [atMs, loads] of history.entries())
    samples.add({ atMs, nodes: loads.map((load, i) => ({ node: i + 1, load, problem: null })) })
  return samples
}

test('a sum has a gap while a broker is dead or has just restarted, and the other lines go on', () => {
  const samples = samplesOf(
    [load(0, 0), load(0, 0)],
    [load(1, 10), load(1, 5)],
    [load(2, 20), load(2, 900, [0, 0], 2)],
    [load(3, 30), null],
    [load(4, 40), load(4, 0, [0, 0], 3)],
    [load(5, 50), load(5, 1, [0, 0], 3)],
  )
  const line = (node: number | null) =>
    lineOf(
      samples,
      '',
      node,
      rateOf(({ writtenRecords }) => writtenRecords),
    )
  expect(samples.timesMs.map(line(null).valueAt)).toEqual([null, 15, null, null, null, 11])
  expect(samples.timesMs.filter(line(null).isUnknownAt)).toEqual([3])
  expect(samples.timesMs.map(line(1).valueAt)).toEqual([null, 10, 10, 10, 10, 10])
})

test("the cluster's quantile is that of all requests, not a mean of the brokers' quantiles", () => {
  const samples = samplesOf([load(0, 0), load(0, 0)], [load(1, 0, [80, 0]), load(1, 0, [0, 20])])
  expect(
    lineOf(
      samples,
      '',
      null,
      latencyOf(0.5, ({ produces }) => produces),
    ).valueAt(1),
  ).toBe(6.25)
})

function report(second: number, bytes: Record<string, number>, change: Partial<TrafficReport> = {}): TrafficReport {
  const topics = Object.entries(bytes).map(([topic, inBytes]) => ({ topic, inBytes, inRecords: 0, outBytes: 0 }))
  return { startedAtMs: 1, atMs: second * 1000, topics, isComplete: true, ...change }
}

function ratesOf(...samples: [(TrafficReport | null)[], (TrafficReport | null)[]]): string[] {
  const [earlier, later] = samples.map(
    (reports): ClusterTraffic => ({ nodes: reports.map((traffic, i) => ({ node: i + 1, traffic, problem: null })) }),
  )
  return topicRates(earlier!, later!).map(({ topic, inBytes }) => `${topic} ${inBytes}`)
}

test("a topic's rate is the sum of its brokers', each over its own interval", () => {
  const earlier = [report(0, { idle: 900, a: 10, b: 0 }), report(5, { b: 0 })]
  const later = [report(2, { idle: 900, a: 30, b: 12, new: 4 }), report(6, { b: 5 })]
  expect(ratesOf(earlier, later)).toEqual(['b 11', 'a 10', 'new 2'])
})

test('old traffic is no rate: not after a gap, a restart, or an entry into a shortened list', () => {
  const later = [report(1, { a: 500 })]
  expect(ratesOf([null], later)).toEqual([])
  expect(ratesOf([report(0, {}, { startedAtMs: 0 })], later)).toEqual([])
  expect(ratesOf([report(0, { b: 1 }, { isComplete: false })], later)).toEqual([])
})

test("a shard's busy share is unknown across a restart of the broker or of its thread", () => {
  const report = (atMs: number, ranMs: number, startedAtMs = 1) => ({
    startedAtMs,
    atMs,
    threads: [{ shard: 1, thread: 'shard', ranMs, waitedMs: 0 }],
  })
  const since = (now: ReturnType<typeof report>) => shareOf(report(1000, 800), now, now.threads[0]!, 'ranMs')
  expect([report(3000, 1300), report(3000, 100), report(3000, 1300, 2)].map(since)).toEqual([0.25, null, null])
})
