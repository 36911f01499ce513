// The planner and the controller, with models of brokers. The defaults apply: 15 minutes until a broker is lost, and 5
// for an imbalance.
import { expect, test } from 'vitest'
import { LEAVING_AT_ONCE, LEAVING_FACTOR } from '../../../src/base/config/balance-definitions.ts'
import { ClusterModel, GB, MINUTE } from '../../simulation/balance/model.ts'

const inTurn =
  (brokers: number, factor = 3) =>
  (partition: number) =>
    Array.from({ length: factor }, (_, i) => 1 + ((partition + i) % brokers))
const busy = () => ({ inRate: 1e6, outRate: 1e6, sizeBytes: GB })
const kindsOf = (moves: readonly { kind: string; goal: unknown }[]) => [
  ...new Set(moves.map(({ kind, goal }) => `${kind} ${goal}`)),
]

function expectEven(loads: number[]) {
  const mean = loads.reduce((sum, each) => sum + each) / loads.length
  expect(Math.max(...loads.map((each) => Math.abs(each / mean - 1))), `${loads}`).toBeLessThanOrEqual(0.2)
}

function fourBrokers() {
  const model = new ClusterModel(4)
  model.addTopic(12, inTurn(4), busy)
  return model
}

test('a fourth broker takes its share with the fewest copies, through a controller failover', () => {
  const model = new ClusterModel(3)
  model.addTopic(24, inTurn(3), busy)
  model.addBroker()
  expect(model.run(4 * MINUTE)).toEqual([])
  expect(model.report.moves[0]).toMatchObject({ to: [4], state: expect.stringMatching(/^in \d+ s$/) })
  model.run(3 * MINUTE)
  model.failOver()
  model.run(60 * MINUTE)
  expect([model.replicaCounts(), model.moves.filter(({ kind }) => kind === 'replica').length]).toEqual([
    [18, 18, 18, 18],
    18,
  ])
  expectEven(model.loads())
})

test.each([0, 10])(
  'with even counts all hot leaders on one broker spread, once, with reports %i steps late',
  (delay) => {
    const model = Object.assign(new ClusterModel(3), { delay })
    model.addTopic(18, inTurn(3), (partition) => (partition % 3 === 0 ? busy() : {}))
    const moves = model.run(120 * MINUTE)
    expect(
      moves.filter(({ partition }) => partition.inRate > 0).map(({ kind, sourceIds }) => `${kind} ${sourceIds}`),
    ).toEqual(Array(4).fill('leader 1'))
    expectEven(model.loads())
  },
)

test('a hot partition stays, its neighbours leave, and the notice points to its keys', () => {
  const model = new ClusterModel(3)
  model.addTopic(9, inTurn(3, 1), (partition) => ({ inRate: partition === 0 ? 20e6 : 1e6 }))
  model.run(60 * MINUTE)
  expect([model.replicaCounts(), model.partitions[0]!.state.leader]).toEqual([[1, 4, 4], 1])
  expect(model.report.notices.join()).toContain('millrace topic hot t1')
})

function filling(delay: number, otherBytes: number[]) {
  const model = Object.assign(new ClusterModel(2), { delay })
  model.settings = { ...model.settings, imbalanceMs: Infinity }
  model.addTopic(
    82,
    () => [1],
    () => ({ sizeBytes: 10 * GB }),
  )
  for (const [i, bytes] of otherBytes.entries()) model.brokers.get(i + 1)!.otherBytes = bytes * GB
  return model
}

test.each([0, 30])('relieving a full broker does not empty it, with reports %i steps late', (delay) => {
  const model = filling(delay, [-1])
  model.run(180 * MINUTE)
  expect(model.replicaCounts()).toEqual([70, 12])
})

test('bytes that are still to arrive count against the target', () => {
  const model = filling(30, [50, 715])
  model.run(180 * MINUTE)
  expect([model.replicaCounts(), model.report.obstacles]).toEqual([
    [79, 3],
    ['a disk of broker 1 is 84 % full, and too little of it can move to other brokers'],
  ])
})

test('a disk that hovers at the limit causes one round of moves, and a full broker gets no new partition', () => {
  const model = filling(0, [])
  for (let i = 0; i < 200; i++) {
    model.brokers.get(1)!.otherBytes = (i % 2 === 0 ? -15 : -25) * GB
    model.run(MINUTE)
  }
  expect(model.moves.length).toBeOneOf([10, 11])
  const other = new ClusterModel(4)
  other.brokers.get(2)!.otherBytes = 900 * GB
  other.run(MINUTE)
  other.addTopic(4, null)
  expect(other.replicaCounts()).toEqual([4, 0, 4, 4])
})

test('a dead broker is rebuilt after its time, without any load history, and also if it died while the balancer was off', () => {
  const model = Object.assign(fourBrokers(), { delay: Infinity })
  model.settings = { ...model.settings, mode: 'off' }
  model.setUp(4, false)
  expect(model.run(60 * MINUTE)).toEqual([])
  model.settings = { ...model.settings, mode: 'auto' }
  model.failOver()
  expect(model.run(14 * MINUTE).filter(({ kind }) => kind === 'replica')).toEqual([])
  model.run(10 * MINUTE)
  expect(model.replicaCounts()).toEqual([12, 12, 12, 0])
})

test('the replicas of a failed log directory are rebuilt', () => {
  const model = fourBrokers()
  const { features, logDirs } = model.play.committed.brokers.get(4)!
  model.play.register(4, { features, logDirs: [...logDirs, 'AAAAAAAAAAAAAAAAAAAzzw'] })
  model.brokers.get(4)!.isStalled = true
  model.play.beat(4, { offlineLogDirs: [...logDirs] })
  model.run(19 * MINUTE)
  expect(model.partitions.map(({ state }) => state.isr.length)).toEqual(Array(12).fill(3))
})

test('a failover marks no live broker lost, and nothing moves to a leaving one', () => {
  const model = fourBrokers()
  model.setState(4, '1', LEAVING_AT_ONCE)
  model.setState(4, 'leaving')
  for (let i = 0; i < 60; i++) {
    model.run(MINUTE)
    expect(model.partitions.filter(({ state }) => state.addingReplicas.length > 0).length).toBeLessThan(2)
    model.failOver()
  }
  model.addTopic(3, null)
  expect([kindsOf(model.moves), model.replicaCounts()]).toEqual([
    ['leader avoided', 'replica leaving'],
    [15, 15, 15, 0],
  ])
})

test('a removal lowers the replication factor only if asked, and names a partition whose only replica is dead', () => {
  const model = new ClusterModel(3)
  model.addTopic(2, inTurn(3))
  model.addTopic(1, () => [3])
  model.setUp(3, false)
  model.setState(3, 'leaving')
  expect(model.run(MINUTE)).toEqual([])
  expect(model.report.obstacles).toEqual([
    'broker 3 is leaving, but no other broker can take a replica: t1-0, t1-1',
    'broker 3 is leaving, but there is no leader to copy from: t2-0',
  ])
  expect(model.report.notices.join()).toContain('millrace cluster remove 3 --accept-loss')
  model.lowersFactor = true
  model.setState(3, '2', LEAVING_FACTOR)
  model.run(MINUTE)
  expect(model.replicaCounts()).toEqual([2, 2, 1])
})

test('two dead brokers that leave with a lower replication factor do not wait for each other', () => {
  const model = new ClusterModel(4)
  model.addTopic(1, () => [1, 3, 4])
  model.lowersFactor = true
  for (const id of [3, 4]) {
    model.setUp(id, false)
    model.setState(id, 'leaving')
    model.setState(id, '2', LEAVING_FACTOR)
  }
  model.run(MINUTE)
  expect(model.replicaCounts()).toEqual([1, 1, 0, 0])
})

test('lowering the replication factor copies nothing, so it does not wait for the limits on copies', () => {
  const model = new ClusterModel(3)
  model.addTopic(12, () => [1, 2, 3], busy)
  model.run(MINUTE)
  model.lowersFactor = true
  model.setState(3, '2', LEAVING_FACTOR)
  model.setState(3, 'leaving')
  expect(model.run(1000, 1000).length).toBe(12)
  expect(model.replicaCounts()).toEqual([12, 12, 0])
})

test.each([1, 4])("a removal that changes the replication factor to %i keeps to the operator's limit", (factor) => {
  const model = new ClusterModel(5)
  model.addTopic(12, () => [1, 2, 3])
  model.run(MINUTE)
  model.lowersFactor = true
  model.setState(3, `${factor}`, LEAVING_FACTOR)
  model.setState(3, '5', LEAVING_AT_ONCE)
  model.setState(3, 'leaving')
  expect(model.run(1000, 1000).length).toBe(5)
  model.run(4 * MINUTE)
  expect(model.replicaCounts()[2]).toBe(0)
})

test('a dead broker is no spare capacity, and the others still balance', () => {
  const model = new ClusterModel(3)
  model.addTopic(12, () => [1, 2, 3], busy)
  model.setUp(3, false)
  model.run(30 * MINUTE)
  expect(model.leaderCounts()).toEqual([6, 6, 0])
})

test('with over a third of the brokers fenced nothing is rebuilt, and a drained broker is never lost', () => {
  const model = new ClusterModel(5)
  model.addTopic(10, inTurn(5))
  for (const id of [4, 5]) model.setUp(id, false)
  expect([model.run(60 * MINUTE), model.report.obstacles]).toEqual([
    [],
    [expect.stringContaining('2 of 5 brokers are fenced')],
  ])
  model.setState(5, 'drained')
  model.run(60 * MINUTE)
  expect(model.replicaCounts().slice(3)).toEqual([0, 6])
})

test('a restarted broker gets no leaders until it has recovered', () => {
  const model = fourBrokers()
  model.setUp(4, false)
  model.run(MINUTE)
  model.partitions.at(-2)!.sizeBytes = 40 * GB
  model.setUp(4, true)
  model.run(12 * MINUTE)
  expect([model.partitions[3]!.state.isr.includes(4), model.leaderCounts()[3]]).toEqual([true, 0])
  model.run(10 * MINUTE)
  expect(model.leaderCounts()).toEqual([3, 3, 3, 3])
})

test('a drained broker leads only what no other can, in any mode, and gets its leaderships back', () => {
  const model = fourBrokers()
  model.settings = { ...model.settings, mode: 'off' }
  model.addTopic(1, () => [4])
  model.setState(4, 'drained')
  model.run(11 * MINUTE)
  expect([model.leaderCounts()[3], model.report.obstacles]).toEqual([
    1,
    ['broker 4 is drained, but no other replica can lead: t2-0'],
  ])
  model.setState(4, null)
  model.run(MINUTE)
  expect(model.leaderCounts()).toEqual([3, 3, 3, 4])
})

test("deleting a topic, a dead target and an operator's stalled reassignment stop no other move", () => {
  const model = new ClusterModel(7)
  const add = () =>
    model.addTopic(
      2,
      () => [1, 2],
      () => ({ sizeBytes: 10 * GB }),
    )[0]!
  const first = add()
  const second = add()
  const third = add()
  model.settings = { ...model.settings, imbalanceMs: Infinity }
  model.setUp(7, false)
  model.reassign(third, [1, 7])
  model.setState(2, 'leaving')
  model.run(MINUTE)
  model.deleteTopic(first.topicId)
  model.run(MINUTE)
  model.setUp(second.state.addingReplicas[0]!, false)
  model.failOver()
  expect(kindsOf(model.run(30 * MINUTE))).toContain('cancel cancelled')
  expect([model.replicaCounts()[1], third.state.addingReplicas]).toEqual([1, [7]])
})

test('replicas in one rack are moved apart, unless their topic is excluded', () => {
  const model = new ClusterModel(['a', 'a', 'b'])
  model.addTopic(1, () => [1, 2])
  model.addTopic(1, () => [1, 2], undefined, { 'millrace.balance.exclude': true })
  model.run(8 * MINUTE)
  expect(model.partitions.map(({ state }) => state.replicas)).toEqual([
    [1, 3],
    [1, 2],
  ])
})

test.each(['millrace.balance.mode is plan', 'broker 9 is Apache Kafka'])('it only plans while %s', (why) => {
  const model = new ClusterModel(3)
  model.addTopic(12, () => [1, 2, 3], busy)
  if (why.includes('Kafka')) model.play.register(9)
  else model.settings = { ...model.settings, mode: 'plan' }
  expect([model.run(60 * MINUTE), model.report.moves[0]!.state, model.report.restraint]).toEqual([
    [],
    'planned',
    expect.stringContaining(why),
  ])
})

test('ten thousand leaders are rebalanced in a few rounds', () => {
  const model = new ClusterModel(3)
  for (let i = 0; i < 3; i++) model.addTopic(5000, () => [1, 2, 3])
  model.run(6 * MINUTE, MINUTE)
  model.run(MINUTE, MINUTE)
  model.run(10_000, 1000)
  expect(model.leaderCounts()).toEqual([5000, 5000, 5000])
})
