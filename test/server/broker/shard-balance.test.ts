// When shards begin and end, and when partitions spread: measurements in, plans out.
import { expect, test } from 'vitest'
import {
  countAhead,
  homesAmong,
  NO_LOAD,
  partitionsToMove,
  roundsOf,
  ShardBalance,
  type ShardLoad,
} from '../../../src/server/broker/scaling/shard-balance.ts'

const LIGHT_MS = 10_000

/** The shards run without waiting for a core. */
const alone = (...ran: number[]) => ran.map((share) => ({ ...NO_LOAD, ran: share }))
const filled = (...fills: number[]) => fills.map((fill) => ({ ...NO_LOAD, fill }))
const weighed = (...weights: number[]) =>
  weights.map((weight, partition) => ({ topicId: 't', partition, isInternal: false, isFixed: false, weight, bulk: 0 }))

/** Measures once a second, and returns the first plan that changes something, with its time. */
function firstPlan(loads: readonly ShardLoad[], countMax = 8, balance = new ShardBalance(LIGHT_MS), fromMs = 0) {
  for (let afterMs = 0; afterMs < 59_000; afterMs += 1000) {
    const plan = balance.measured(fromMs + afterMs, loads, countMax)
    if (plan.count !== loads.length || plan.spreads.length > 0) return { afterMs, ...plan }
  }
  return null
}

test('a light load needs one shard, once it has been light for long enough', () => {
  expect(firstPlan(alone(0.1, 0.2, 0, 0.1))).toEqual({ afterMs: LIGHT_MS, count: 1, spreads: [] })
})

test('a load that is light only now and then keeps its shards', () => {
  const balance = new ShardBalance(LIGHT_MS)
  for (let second = 0; second < 100; second++) {
    const loads = second % 9 === 0 ? alone(0.5, 0.4) : alone(0.1, 0.1)
    expect(balance.measured(second * 1000, loads, 8)).toEqual({ count: 2, spreads: [] })
  }
})

test('a shard that is full in two measurements shares its load with the lightest, and only else with a new one', () => {
  const spread = (from: number, to: number) => ({ from, to, by: 'ran' })
  expect(firstPlan(alone(0.95, 0.2, 0.1))).toEqual({ afterMs: 1000, count: 3, spreads: [spread(0, 2)] })
  expect(firstPlan(alone(0.7, 0.9, 0.1))).toEqual({ afterMs: 1000, count: 4, spreads: [spread(1, 2), spread(0, 3)] })
  expect(firstPlan(alone(0.7, 0.9), 3)).toEqual({ afterMs: 1000, count: 3, spreads: [spread(1, 2)] })
  expect(firstPlan(alone(0.7, 0.9), 2)).toBeNull()
})

test('after a spread both shards spread again at once if the giver is still full, and a cold taker alone does not', () => {
  const planAfterSpread = (loads: readonly ShardLoad[]) => {
    const balance = new ShardBalance(LIGHT_MS)
    const { afterMs } = firstPlan(alone(1), 8, balance)!
    return balance.measured(afterMs + 1000, loads, 8)
  }
  expect(planAfterSpread(alone(1, 1)).count).toBe(4)
  expect(planAfterSpread(alone(0.5, 1)).count).toBe(2)
})

test('a shard that always runs or waits for a core counts as full, unless its load is light', () => {
  expect(firstPlan([{ ran: 0.5, waited: 0.45, fill: 0 }])).toMatchObject({ afterMs: 1000, count: 2 })
  expect(firstPlan([{ ran: 0.2, waited: 0.8, fill: 0 }])).toBeNull()
  expect(firstPlan([{ ran: 0.5, waited: 0.2, fill: 0 }])).toBeNull()
})

test('an idle shard that has used half of a limit gets a partner, and they gather only when they fit one', () => {
  expect(firstPlan(filled(0.5))).toEqual({ afterMs: 1000, count: 2, spreads: [{ from: 0, to: 1, by: 'fill' }] })
  expect(firstPlan(filled(0.25, 0.25))).toBeNull()
  expect(firstPlan(filled(0.15, 0.2))).toMatchObject({ afterMs: LIGHT_MS, count: 1 })
})

test('a shard from which nothing can move gets a backoff, and keeps one partner', () => {
  const balance = new ShardBalance(LIGHT_MS)
  const { afterMs, spreads } = firstPlan(alone(0.9, 0), 8, balance)!
  balance.stayed(afterMs, spreads[0]!)
  expect(firstPlan(alone(0.9, 0), 8, balance, afterMs)).toEqual({ afterMs: 10_000, count: 2, spreads })
})

test('the backoff ends with the load that caused it', () => {
  const balance = new ShardBalance(LIGHT_MS)
  const { afterMs, spreads } = firstPlan(alone(0.9, 0), 8, balance)!
  balance.stayed(afterMs, spreads[0]!)
  balance.measured(afterMs + 1000, alone(0.1, 0), 8)
  expect(firstPlan(alone(0.9, 0), 8, balance, afterMs + 2000)).toEqual({ afterMs: 1000, count: 2, spreads })
})

test('the shards that end go to the least loaded ones, and idle ones are dealt out in turn', () => {
  expect(homesAmong(2, alone(0.3, 0.1, 0.05, 0.25))).toEqual([0, 1, 0, 1])
  expect(homesAmong(2, alone(0, 0, 0, 0, 0, 0))).toEqual([0, 1, 0, 1, 0, 1])
})

test('a load takes as many of 63 shards as it needs, as it grows and as it falls, and then stays', () => {
  const balance = new ShardBalance(LIGHT_MS)
  let shardOf = new Array<number>(256).fill(0)
  let count = 1
  let nowMs = 0
  const play = (cores: number, seconds: number) => {
    let changes = 0
    for (const endMs = nowMs + seconds * 1000; nowMs < endMs; nowMs += 1000) {
      const on = (shard: number) =>
        weighed(...shardOf.map(() => 1)).filter(({ partition }) => shardOf[partition] === shard)
      const loads = alone(...Array.from({ length: count }, (_, shard) => Math.min(1, (on(shard).length * cores) / 256)))
      const plan = balance.measured(nowMs, loads, 63)
      for (const { from, to } of plan.spreads) {
        for (const { partition } of partitionsToMove(loads[from]!.ran, loads[to]?.ran ?? 0, on(from)))
          shardOf[partition] = to
      }
      if (plan.count < count) shardOf = shardOf.map((shard) => homesAmong(plan.count, loads)[shard]!)
      changes += plan.spreads.length + Math.abs(plan.count - count)
      count = plan.count
    }
    return changes
  }
  const counts = [0.9, 8, 60, 1.8, 0.3].map((cores) => {
    play(cores, 24)
    expect(play(cores, 60)).toBe(0)
    return count
  })
  expect(counts).toEqual([2, 16, 63, 4, 1])
})

test('a spread evens out two shards, and counts the load that the other already has', () => {
  const moved = (from: number, to: number, ...weights: number[]) =>
    partitionsToMove(from, to, weighed(...weights)).map(({ weight }) => weight)
  expect(moved(0.9, 0, 6, 4, 3, 2)).toEqual([4, 3])
  expect(moved(0.9, 0.5, 5, 5)).toEqual([])
  expect(moved(0.9, 0.1, 5, 5)).toEqual([5])
  expect(moved(1, 0, 7)).toEqual([])
})

test("a coordinator's partition stays, and the others make room for its load", () => {
  const [coordinated, ...others] = weighed(6, 3, 2, 1)
  const moved = partitionsToMove(0.9, 0, [{ ...coordinated!, isFixed: true }, ...others])
  expect(moved).toEqual(others)
})

test('the shards of the next doublings are launched only for a load that may need them', () => {
  const after = (loads: readonly ShardLoad[], countMax = 16) => countAhead(firstPlan(loads)!, loads, countMax)
  expect([
    after(filled(0.5)),
    after(alone(1)),
    after(alone(0.7, 0.7)),
    after(alone(1, 1)),
    after(alone(1, 1), 5),
  ]).toEqual([2, 4, 8, 16, 5])
  expect(after(alone(1, 0.1))).toBe(2)
})

test('a round gives each taker as many partitions as their bulk allows, and has coordinators or others', () => {
  const move = (bulk: number, to = 1, isInternal = false) => ({
    topicId: 't',
    partition: 0,
    from: 0,
    to,
    bulk,
    isInternal,
  })
  const moves = [...[0.5, 0.5, 0.1, 3, 0.2].map((bulk) => move(bulk)), move(0.3, 1, true), move(0.9, 2), move(0.8, 2)]
  const bulks = roundsOf(moves).map((round) => round.map(({ bulk }) => bulk))
  expect(bulks).toEqual([[0.5, 0.5, 0.9], [0.1, 0.8], [3], [0.2], [0.3]])
})
