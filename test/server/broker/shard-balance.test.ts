// When partitions gather on one shard, and when they spread: measurements in, shifts out.
import { expect, test } from 'vitest'
import { partitionsToMove, ShardBalance, type ShardTime } from '../../../src/server/broker/threads/shard-balance.ts'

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
  const shifts = [0, 3].map((from) => ({ kind: 'gather', from, to: 1, needed: [1] }))
  expect(firstShifts(new ShardBalance(LIGHT_MS), 0, alone(0.1, 0.2, 0, 0.1))).toEqual({ afterMs: LIGHT_MS, shifts })
})

test('a load that is light only now and then stays where it is', () => {
  const balance = new ShardBalance(LIGHT_MS)
  for (let second = 0; second < 100; second++) {
    expect(balance.measured(second * 1000, second % 9 === 0 ? alone(0.5, 0.4) : alone(0.1, 0.1))).toEqual([])
  }
})

test('a shard that is full in two measurements shares its load with one other that is in use', () => {
  const shifts = [{ kind: 'spread', from: 0, to: 1, needed: [0, 1] }]
  expect(firstShifts(new ShardBalance(LIGHT_MS), 0, alone(0.95, 0.2, 0.1))).toEqual({ afterMs: 1000, shifts })
})

test('a shard that always runs or waits for a core counts as full, unless its load is light', () => {
  const shifts = [{ kind: 'spread', from: 1, to: 0, needed: [1, 0] }]
  const [idle] = alone(0)
  expect(firstShifts(new ShardBalance(LIGHT_MS), 0, [idle!, { ran: 0.5, waited: 0.45 }])).toEqual({
    afterMs: 1000,
    shifts,
  })
  expect(firstShifts(new ShardBalance(LIGHT_MS), 0, [idle!, { ran: 0.2, waited: 0.8 }])).toBeNull()
  expect(firstShifts(new ShardBalance(LIGHT_MS), 0, [idle!, { ran: 0.5, waited: 0.2 }])).toBeNull()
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
      for (const load of partitionsToMove(shift, alone(...busy), loads)) {
        shards[load.partition] = shift.to
        moves++
      }
    }
    if (second === 299 || second === 999) expect(new Set(shards).size).toBe(1)
    if (second === 304) expect(busy).toEqual([0.6, 0.6, 0.6, 0.6])
  }
  expect(moves).toBe(6 + 8 + 6)
})

test('a load takes as many of 31 shards as it needs, as it grows and as it falls, and then stays', () => {
  const balance = new ShardBalance(LIGHT_MS)
  const shards = new Array<number>(64).fill(0)
  let nowMs = 0
  const play = (cores: number, seconds: number) => {
    let moves = 0
    for (const endMs = nowMs + seconds * 1000; nowMs < endMs; nowMs += 1000) {
      const on = (shard: number) =>
        loadsOf(...shards.map(() => 1)).filter(({ partition }) => shards[partition] === shard)
      const times = alone(...Array.from({ length: 31 }, (_, shard) => Math.min(1, (on(shard).length * cores) / 64)))
      for (const shift of balance.measured(nowMs, times)) {
        const moved = partitionsToMove(shift, times, on(shift.from))
        for (const { partition } of moved) shards[partition] = shift.to
        moves += moved.length
      }
    }
    return moves
  }
  for (const [cores, count] of [
    [0.9, 2],
    [8, 16],
    [1.8, 4],
    [0.3, 1],
  ] as const) {
    play(cores, 12)
    expect([new Set(shards).size, play(cores, 30)]).toEqual([count, 0])
  }
})

test('a spread evens out two shards, and counts the load that the other already has', () => {
  const shift = { kind: 'spread', from: 0, to: 1, needed: [0, 1] } as const
  const moved = (ran: number[], ...records: number[]) =>
    partitionsToMove(shift, alone(...ran), loadsOf(...records)).map((load) => load.records)
  expect(moved([0.9, 0], 6, 4, 3, 2)).toEqual([4, 3])
  expect(moved([0.9, 0.5], 5, 5)).toEqual([])
  expect(moved([0.9, 0.1], 5, 5)).toEqual([5])
  expect(moved([1, 0], 7)).toEqual([])
})
