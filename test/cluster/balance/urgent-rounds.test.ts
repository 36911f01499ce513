// What keeps repairs independent of full rounds: the urgent scope, the watch for news, and the pace.
import { expect, test } from 'vitest'
import type { LoadReport } from '../../../src/base/wire/generated/63-broker-heartbeat.ts'
import { ClusterWatch } from '../../../src/cluster/balance/cluster-watch.ts'
import type { Outlook, Scope } from '../../../src/cluster/balance/planner.ts'
import { RoundPace } from '../../../src/cluster/balance/round-pace.ts'
import { ClusterModel, GB, MINUTE } from '../../simulation/balance/model.ts'
import { uuid } from '../metadata/records.ts'

function sixBrokers(scope: Scope): ClusterModel {
  const model = new ClusterModel(6)
  model.nextScope = () => scope
  model.addTopic(36, null, () => ({ sizeBytes: 10 * GB }))
  return model
}

test.each<[string, (model: ClusterModel) => void]>([
  ['a dead broker', (model) => model.setUp(2, false)],
  ['a leaving broker', (model) => model.setState(2, 'leaving')],
  ['a drained broker', (model) => model.setState(2, 'drained')],
  ['a full disk', (model) => Object.assign(model.brokers.get(2)!, { otherBytes: 650 * GB })],
])('for %s, urgent rounds make the moves and count the replicas as full rounds do', (_, disturb) => {
  const [full, urgent] = (['full', 'urgent'] as const).map((scope) => {
    const model = sixBrokers(scope)
    model.settings = { ...model.settings, imbalanceMs: Number.POSITIVE_INFINITY }
    model.run(MINUTE)
    disturb(model)
    const moves = model
      .run(30 * MINUTE, MINUTE)
      .map(({ partition, goal, replicas }) => `${partition.name} ${goal} ${replicas}`)
    return { moves, counts: model.report.brokers.map(({ replicaCount, leaderCount }) => [replicaCount, leaderCount]) }
  })
  expect(full!.moves).not.toEqual([])
  expect(urgent).toEqual(full)
})

test('urgent rounds keep the report and the wait of evening out', () => {
  const model = sixBrokers('full')
  model.addBroker()
  model.run(MINUTE)
  const fullReport = model.report

  model.nextScope = () => 'urgent'
  expect([model.run(5 * MINUTE), model.report]).toEqual([[], fullReport])
  model.nextScope = () => 'full'
  expect(model.run(20_000)[0]?.goal).toBe('counts')
})

test('a round says when a broker will count as lost, and whether all is calm', () => {
  const model = sixBrokers('full')
  model.run(2 * MINUTE)
  expect(model.outlook).toMatchObject({ isCalm: true, dueMs: Number.POSITIVE_INFINITY })
  model.setUp(2, false)
  model.run(20_000)
  expect(model.outlook).toMatchObject({ isCalm: false, dueMs: model.play.nowMs + 15 * MINUTE })
})

test('a full disk and the state of a broker are news, and traffic and topics are changes', () => {
  const model = sixBrokers('full')
  const watch = new ClusterWatch(model.play.committed)
  const beat = (usedBytes: number, inRate = 0) => {
    const disks = [{ id: uuid(1), totalBytes: 1000, usedBytes }]
    const report: LoadReport = { fromOffset: 0, toOffset: 0, sizeBytes: 0, inRate, outRate: 0, disks, partitions: [] }
    return watch.onHeartbeat({ brokerId: 1, loads: [report] }, model.settings)
  }

  expect([beat(500), beat(800), beat(800, 5), beat(801), beat(802)]).toEqual([
    'news',
    'nothing',
    'change',
    'news',
    'nothing',
  ])
  expect(watch.onHeartbeat({ brokerId: 1, isLoadRepeated: true }, model.settings)).toBe('nothing')
  model.addTopic(1, null)
  expect(beat(802)).toBe('change')
  model.setUp(2, false)
  expect(beat(802)).toBe('news')
  model.setState(3, 'leaving')
  expect(beat(802)).toBe('news')
})

const CALM: Outlook = { hasUrgentMoves: false, isEveningOut: false, isCalm: true, dueMs: Number.POSITIVE_INFINITY }

/** Runs the next round when it is due, and returns its scope and that time. */
function runNext(pace: RoundPace, planningMs: number, outlook: Partial<Outlook> = {}): string {
  const { scope, atMs } = pace.next
  pace.onBegun()
  pace.onEnded(scope, planningMs, atMs + planningMs, { ...CALM, ...outlook })
  return `${scope} ${atMs}`
}

test('in a large cluster, news, running repairs and a wait that runs out get urgent rounds', () => {
  const pace = new RoundPace(0)
  expect(runNext(pace, 8000)).toBe('full 500')
  pace.onNews()
  expect(runNext(pace, 200, { hasUrgentMoves: true })).toBe('urgent 9000')
  expect(runNext(pace, 200, { dueMs: 15_000 })).toBe('urgent 10000')
  expect([runNext(pace, 200), runNext(pace, 200)]).toEqual(['urgent 15000', 'urgent 35200'])
})

test('a long full round gives way to news, also to news from before it began, and is tried again', () => {
  const pace = new RoundPace(0)
  pace.onBegun()
  expect(pace.shouldAbandon(5000, 5000)).toBe(false)
  pace.onNews()
  pace.onBegun()
  expect([pace.shouldAbandon(50, 5000), pace.shouldAbandon(200, 5000)]).toEqual([false, true])

  pace.onAbandoned(200, 5000)
  pace.onEnded('urgent', 50, 5050, CALM)
  expect([pace.shouldAbandon(200, 6000), pace.next]).toEqual([false, { scope: 'full', atMs: 5800 }])
})

test('a cluster in which nothing changes gets a round a minute, until something does', () => {
  const pace = new RoundPace(0)
  const rounds = Array.from({ length: 4 }, () => runNext(pace, 0))
  expect(rounds).toEqual(['full 500', 'full 2500', 'full 4500', 'full 64500'])
  pace.onChange()
  expect(runNext(pace, 0)).toBe('full 66500')
})
