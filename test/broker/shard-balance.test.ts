// When partitions gather on one shard, and when they spread: measurements in, shifts out.
import { expect, test } from 'vitest'
import { partitionsToMove, ShardBalance, type ShardTime } from '../../src/broker/threads/shard-balance.ts'

const LIGHT_MS = 10_000

/** The shards run without waiting for a core. */
const alone = (...ran: number[]) => ran.map((share) => ({ ran: share, waited: 0 }))
const loadsOf = (...records: number[]) =>
  records.map((count, partition) => ({ topicId: 't', partition, records: count }))

/** Measures once a second, and returns the first shifts with their time. */
function firstShifts(balance: ShardBalance, fromMs: number, times: readonly ShardTime[], seconds = 60) {
  for (let nowMs = fromMs; nowMs <= fromMs + seconds * 1000; nowMs += 1000) {
    const shifts = balance.measured(nowMs, times)
    if (shifts.length > 0) return { afterMs: nowMs - fromMs, shifts }
  }
  return null
}

test('a light load gathers on the shard that has most of it, once it has been light for long enough', () => {
  const shifts = [0, 3].map((from) => ({ kind: 'gather', from, to: 1 }))
  expect(firstShifts(new ShardBalance(LIGHT_MS), 0, alone(0.1, 0.2, 0, 0.1))).toEqual({ afterMs: LIGHT_MS, shifts })
})

test('a load that is light only now and then stays where it is', () => {
  const balance = new ShardBalance(LIGHT_MS)
  for (let second = 0; second < 100; second++) {
    expect(balance.measured(second * 1000, second % 9 === 0 ? alone(0.5, 0.4) : alone(0.1, 0.1))).toEqual([])
  }
})

test('a shard that is full in two measurements spreads its load', () => {
  const shifts = [{ kind: 'spread', from: 0, wanted: [0.95, 0.2, 0.1] }]
  expect(firstShifts(new ShardBalance(LIGHT_MS), 0, alone(0.95, 0.2, 0.1))).toEqual({ afterMs: 1000, shifts })
})

test('a shard that waits for a core counts as full, unless its load is light', () => {
  const shifts = [{ kind: 'spread', from: 1, wanted: [0, 0.75] }]
  const [idle] = alone(0)
  expect(firstShifts(new ShardBalance(LIGHT_MS), 0, [idle!, { ran: 0.5, waited: 0.25 }])).toEqual({
    afterMs: 1000,
    shifts,
  })
  expect(firstShifts(new ShardBalance(LIGHT_MS), 0, [idle!, { ran: 0.2, waited: 0.8 }])).toBeNull()
})

test('a shard from which nothing can move gets a backoff', () => {
  const balance = new ShardBalance(LIGHT_MS)
  const times = alone(0.1, 0.2)
  const { afterMs, shifts } = firstShifts(balance, 0, times)!
  balance.stayed(afterMs, shifts[0]!)
  expect(firstShifts(balance, afterMs, times, 59)).toBeNull()
  expect(firstShifts(balance, afterMs + 59_000, times)).toEqual({ afterMs: 1000, shifts })
})

test('an intermittent load moves a few times, and ends on one shard', () => {
  const balance = new ShardBalance(LIGHT_MS)
  // Each partition's share of a core, and its shard.
  const shards = [0, 1, 2, 3, 0, 1, 2, 3]
  let moves = 0
  for (let second = 0; second < 1000; second++) {
    const share = second >= 300 && second < 600 ? 0.3 : 0.03
    const busy = [0, 0, 0, 0]
    for (const shard of shards) busy[shard] = Math.min(1, busy[shard]! + share)
    for (const shift of balance.measured(second * 1000, alone(...busy))) {
      const loads = loadsOf(...shards.map(() => 100)).filter(({ partition }) => shards[partition] === shift.from)
      for (const { load, to } of partitionsToMove(shift, loads)) {
        shards[load.partition] = to
        moves++
      }
    }
    if (second === 299 || second === 999) expect(new Set(shards).size).toBe(1)
    if (second === 302) expect(busy).toEqual([0.6, 0.6, 0.6, 0.6])
  }
  expect(moves).toBeLessThan(20)
})

test('a spread divides the load between all shards, and counts the load that they already have', () => {
  const moved = (wanted: number[], ...records: number[]) =>
    partitionsToMove({ kind: 'spread', from: 0, wanted }, loadsOf(...records)).map(({ load, to }) => [load.records, to])
  expect(moved([0.9, 0, 0], 5, 4, 3, 2, 1)).toEqual([
    [4, 1],
    [3, 2],
    [2, 2],
    [1, 1],
  ])
  expect(moved([0.9, 0.5], 5, 5)).toEqual([])
  expect(moved([0.9, 0.1], 5, 5)).toEqual([[5, 1]])
  expect(moved([1, 0], 7)).toEqual([])
})
