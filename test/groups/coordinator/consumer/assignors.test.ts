import { expect, test } from 'vitest'
import { ASSIGNORS, type Candidate } from '../../../../src/groups/coordinator/groups/consumer/assignors.ts'
import {
  count,
  each,
  filter,
  has,
  NO_PARTITIONS,
  toList,
} from '../../../../src/groups/coordinator/groups/modern/partitions.ts'
import { Random } from '../../../kit/random.ts'

const uniform = ASSIGNORS.get('uniform')!
const range = ASSIGNORS.get('range')!
const SEED = 848
const newcomer = (id: number, topics: Candidate['topics']): Candidate => ({
  id: `${id}`,
  instanceId: null,
  topics,
  target: NO_PARTITIONS,
})

test(`uniform is even with the fewest moves while members come and go (seed ${SEED})`, () => {
  const random = new Random(SEED)
  const topics = [7, 40, 13].map((partitionCount, i) => ({ id: `${i}`, partitionCount }))
  let members: Candidate[] = []
  for (let round = 0; round < 300; round++) {
    members = members
      .filter(() => !random.chance(6))
      .concat(Array.from({ length: 1 + random.below(5) }, (_, i) => newcomer(round * 9 + i, topics)))
    const targets = uniform(members)
    const counts = targets.map(count)
    expect([
      new Set(targets.flatMap((target) => [...each(target)].map(String))).size,
      counts.reduce((a, b) => a + b),
    ]).toEqual([60, 60])
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1)
    const kept = targets.reduce(
      (sum, target, i) => sum + count(filter(target, (...partition) => has(members[i]!.target, ...partition))),
      0,
    )
    const before = members.map(({ target }) => count(target)).sort((a, b) => b - a)
    const keepable = before.reduce(
      (sum, held, i) => sum + Math.min(held, Math.floor(60 / members.length) + (i < 60 % members.length ? 1 : 0)),
      0,
    )
    expect(kept).toBe(keepable)
    members = members.map((member, i) => ({ ...member, target: targets[i]! }))
  }
})

test(`with unequal subscriptions no partition could go to a subscriber that has two fewer (seed ${SEED})`, () => {
  const random = new Random(SEED)
  for (let round = 0; round < 200; round++) {
    const topics = Array.from({ length: 5 }, (_, i) => ({ id: `${i}`, partitionCount: 1 + random.below(20) }))
    const members = Array.from({ length: 1 + random.below(8) }, (_, i) =>
      newcomer(
        i,
        topics.filter(() => random.chance(2)),
      ),
    )
    const targets = uniform(members)
    for (const topic of topics) {
      const subscribers = targets.filter((_, i) => members[i]!.topics.includes(topic))
      const holders = targets.filter((target) => target.has(topic.id))
      expect(
        holders.every(
          (target) => subscribers.includes(target) && subscribers.every((other) => count(target) - count(other) < 2),
        ),
      ).toBe(true)
      expect(holders.flatMap((target) => [...target.get(topic.id)!.keys()])).toHaveLength(
        subscribers.length === 0 ? 0 : topic.partitionCount,
      )
    }
  }
})

test('range keeps equal partition numbers together, and orders static members first', () => {
  const topics = ['x', 'y'].map((id) => ({ id, partitionCount: 5 }))
  const targets = range([newcomer(1, topics), { ...newcomer(2, topics), instanceId: 'z' }])
  expect(targets.map((target) => toList(target).map(({ partitions }) => partitions.join('')))).toEqual([
    ['34', '34'],
    ['012', '012'],
  ])
})
