import { expect, test } from 'vitest'
import { latencyOf, lineOf, rateOf } from '../../../src/apps/console/page/cluster/loads.ts'
import { Samples } from '../../../src/apps/console/page/samples.ts'
import type { ClusterLoad, Load } from '../../../src/apps/console/responses.ts'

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
