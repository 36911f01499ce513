import { expect, test } from 'vitest'
import {
  type Goal,
  type PlacedPartition,
  type PlannedBroker,
  planReassignments,
  type Reassignment,
} from '../../../../src/apps/cli/cluster/plan.ts'
import { seededIntegers } from '../../../kit/random.ts'

const broker = (id: number, rack: string | null = null, isServing = true): PlannedBroker => ({ id, rack, isServing })
const three = [1, 2, 3].map((id) => broker(id))
const partition = (topic: string, partition: number, ...replicas: number[]): PlacedPartition => {
  return { topic, partition, replicas, adding: [] }
}
const spreadTo = (replicationFactor: number | null): Goal => ({ replicationFactor, leaving: null })
const targetsOf = (reassignments: readonly Reassignment[]) => reassignments.map(({ replicas }) => replicas.join())

test('the partitions of a single node are replicated to three nodes, with balanced preferred leaders', () => {
  const partitions = [0, 1, 2].map((i) => partition('orders', i, 1))
  expect(targetsOf(planReassignments(three, partitions, spreadTo(3)))).toEqual(['2,1,3', '3,1,2', '1,2,3'])
})

test('replicas go to other racks first', () => {
  const brokers = [broker(1, 'a'), broker(2, 'a'), broker(3, 'b')]
  expect(targetsOf(planReassignments(brokers, [partition('t', 0, 1)], spreadTo(2)))).toEqual(['1,3'])
  expect(targetsOf(planReassignments(brokers, [partition('t', 0, 1, 2)], spreadTo(null)))).toEqual(['1,3'])
})

test('a broker that leaves, or was lost while it copied, gives its replicas to others', () => {
  const partitions = [partition('t', 0, 1, 2), partition('t', 1, 2, 3), partition('t', 2, 3, 1)]
  expect(planReassignments(three, partitions, { replicationFactor: null, leaving: 3 })).toEqual([
    { topic: 't', partition: 1, replicas: [2, 1] },
    { topic: 't', partition: 2, replicas: [1, 2] },
  ])
  const copying = { ...partition('t', 0, 1, 2), adding: [2] }
  const brokers = [broker(1), broker(2, null, false), broker(3)]
  expect(targetsOf(planReassignments(brokers, [copying], spreadTo(2)))).toEqual(['1,3'])
  expect(planReassignments(brokers, [partition('t', 0, 1, 2)], spreadTo(2)), 'its data may come back').toEqual([])
})

test('a partition loses no replica when there are too few brokers', () => {
  const partitions = [partition('t', 0, 1, 2, 3)]
  expect(planReassignments(three, partitions, { replicationFactor: null, leaving: 3 })).toEqual([])
  expect(targetsOf(planReassignments(three, partitions, { replicationFactor: 2, leaving: 3 }))).toEqual(['1,2'])
})

test('with keepsMore, a partition gains replicas, and loses none', () => {
  const brokers = [1, 2, 3, 4].map((id) => broker(id, null))
  const partitions = [partition('alone', 0, 1), partition('ledger', 0, 1, 2, 3, 4)]
  const plan = planReassignments(brokers, partitions, { replicationFactor: 3, keepsMore: true, leaving: null })
  const countOf = ({ topic, replicas }: (typeof partitions)[number]) =>
    (plan.find((each) => each.topic === topic)?.replicas ?? replicas).length
  expect(partitions.map(countOf)).toEqual([3, 4])
})

test('a plan that was carried out leaves nothing to plan, and replicas and leaders are even', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const below = seededIntegers(seed)
    const brokers = Array.from({ length: 3 + below(4) }, (_, id) => broker(id, seed % 2 ? null : 'abc'[below(3)]!))
    const partitions = Array.from({ length: 1 + below(30) }, (_, i) => {
      const replicas = brokers.map(({ id }) => id).sort(() => below(3) - 1)
      return partition(`t${below(3)}`, i, ...replicas.slice(0, 1 + below(3)))
    })
    const goal = spreadTo(below(2) === 0 ? null : 1 + below(3))
    const targets = new Map(
      planReassignments(brokers, partitions, goal).map((reassignment) => [
        reassignment.partition,
        reassignment.replicas,
      ]),
    )
    const after = partitions.map((each) => ({ ...each, replicas: targets.get(each.partition) ?? each.replicas }))
    expect(planReassignments(brokers, after, goal), `seed ${seed}`).toEqual([])
    if (seed % 2 === 0) continue
    const loads = brokers.map(({ id }) => after.filter(({ replicas }) => replicas.includes(id)).length)
    expect(Math.max(...loads) - Math.min(...loads), `seed ${seed}: ${loads}`).toBeLessThan(3)
  }
})

test.each(['leaving', 'unreachable', 'cordoned', 'drained', 'slow', 'full'])(
  'a broker that is %s gets no replica while another can take it',
  (refusal) => {
    const brokers = [broker(1), broker(2), { ...broker(3), refusal }]
    const partitions = [0, 1, 2, 3, 4, 5].map((i) => partition('orders', i, 1))
    for (const factor of [null, 2]) {
      const targets = targetsOf(planReassignments(brokers, partitions, spreadTo(factor))).join()
      expect([targets.includes('2'), targets.includes('3')]).toEqual([true, false])
    }

    const isLastResort = ['drained', 'slow', 'full'].includes(refusal)
    const widest = targetsOf(planReassignments(brokers, partitions, spreadTo(3)))
    expect(widest.map((replicas) => replicas.includes('3'))).toEqual(Array(6).fill(isLastResort))
    if (refusal === 'drained') expect(widest.some((replicas) => replicas.startsWith('3'))).toBe(false)
  },
)
