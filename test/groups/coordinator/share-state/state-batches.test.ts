import { expect, test } from 'vitest'
import type { StateBatch } from '../../../../src/groups/share/contract.ts'
import { StateBatches } from '../../../../src/groups/share/state-batches.ts'
import { Random } from '../../../kit/random.ts'
import { range } from './harness.ts'

test('the higher delivery count wins, then the higher state, whichever came later', () => {
  const batches = new StateBatches()
  batches.merge([range(0, 9, 0, 2), range(20, 29, 0, 1)], -1)
  batches.merge([range(5, 24, 2, 1), range(7, 7, 4, 2)], 3)
  expect(batches.all()).toEqual([
    ...[range(3, 6, 0, 2), range(7, 7, 4, 2), range(8, 9, 0, 2)],
    ...[range(10, 24, 2, 1), range(25, 29, 0, 1)],
  ])
})

test.each([1, 2, 3])('random writes over many pages give what merging each offset gives, seed %i', (seed) => {
  const random = new Random(seed)
  const batches = new StateBatches()
  const ranks = new Int16Array(8000).fill(-1)
  let start = 0
  let countMax = 0
  for (let round = 1; round <= 4000; round++) {
    if (random.chance(200)) start += random.below(200)
    const first = random.below(7000)
    const length = random.chance(300) ? random.below(1000) : random.below(3)
    const batch = range(first, first + length, random.oneOf([0, 2, 4]), random.below(4))
    batches.merge([batch], start)
    for (let at = first; at <= batch.lastOffset; at++)
      ranks[at] = Math.max(ranks[at]!, 8 * batch.deliveryCount + batch.deliveryState)
    countMax = Math.max(countMax, batches.count)
    if (round % 500 !== 0) continue
    const expected: StateBatch[] = []
    for (let at = start; at < ranks.length; at++) {
      const rank = ranks[at]!
      const first = rank >= 0 && at > start && ranks[at - 1] === rank ? expected.pop()!.firstOffset : at
      if (rank >= 0) expected.push(range(first, at, rank % 8, rank >> 3))
    }
    expect([batches.count, batches.all()]).toEqual([expected.length, expected])
    expect(batches.settledCount).toBe(ranks.subarray(start).filter((rank) => rank % 8 > 0).length)
  }
  expect(countMax).toBeGreaterThan(800)
})
