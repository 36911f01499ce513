// What happens around a running move: brokers fail and return, and operators interfere. The planner and the controller
// are real, and the brokers are models.
import { describe, expect, test } from 'vitest'
import { BALANCE_PAUSED } from '../../../src/base/config/balance-definitions.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { avoidanceOf } from '../../../src/cluster/metadata/balance-state.ts'
import { RESOURCE_BROKER } from '../../../src/cluster/metadata/configs.ts'
import { moveNoteOf } from '../../../src/cluster/metadata/move-notes.ts'
import { ClusterModel, GB, MINUTE, type ModelPartition } from '../../simulation/balance/model.ts'
import { hiddenRecord, uuid } from '../metadata/records.ts'

const UNCLEAN = { 'unclean.leader.election.enable': true }
/** At the default rate this takes ten minutes to copy. */
const large = () => ({ sizeBytes: 30 * GB })

function stateOf({ state: { leader, replicas, isr } }: ModelPartition): string {
  return `${leader} of ${replicas} in sync ${isr.toSorted()}`
}

/** The last of the replicas is leaving, and its copy to the next broker has begun. */
function moving(replicas: number[], configs = {}) {
  const model = new ClusterModel(replicas.length + 1)
  const [partition] = model.addTopic(1, () => replicas, large, configs)
  model.setState(replicas.at(-1)!, 'leaving')
  model.run(MINUTE)
  expect(partition!.state.addingReplicas).toEqual([replicas.length + 1])
  return { model, partition: partition! }
}

function setPause(model: ClusterModel, value: string | null): void {
  const changes = [{ name: BALANCE_PAUSED, operation: value === null ? 'delete' : 'set', value: value ?? '' } as const]
  model.play.do('alter-broker-configs', { brokers: [{ name: '', changes }], isWhole: false, validateOnly: false })
}

describe('a partial copy', () => {
  test.each([
    ['keeps it', [2, 3], '-1 of 2,3,1 in sync '],
    ['drops it', [3], '-1 of 3,1 in sync '],
  ])('is not elected after a second reassignment that %s', (_, target, expected) => {
    const model = new ClusterModel(3)
    const [partition] = model.addTopic(1, () => [1], large, UNCLEAN)
    const { name } = [...model.play.committed.topics.all()][0]!
    for (const replicas of [[2], target]) {
      const topics = [{ name, partitions: [{ partition: 0, replicas }] }]
      model.play.do('alter-reassignments', { topics, allowReplicationFactorChange: true })
      model.run(MINUTE)
    }
    model.setUp(1, false)
    model.run(MINUTE)
    expect(stateOf(partition!)).toBe(expected)
  })

  test('is not elected while the whole one may return, whoever asks', () => {
    const { model, partition } = moving([1], UNCLEAN)
    model.setUp(1, false)
    model.play.do('elect-leaders', { election: 'unclean', partitions: null })
    model.run(60 * MINUTE)
    expect(stateOf(partition)).toBe('-1 of 2,1 in sync ')

    model.setUp(1, true)
    expect(stateOf(partition)).toBe('1 of 2,1 in sync 1')
  })

  test('is elected once the whole one has been unregistered', () => {
    const { model, partition } = moving([1], UNCLEAN)
    model.setUp(1, false)
    model.play.do('unregister-broker', { brokerId: 1 })
    model.play.do('elect-leaders', { election: 'unclean', partitions: null })
    expect(partition.state.leader).toBe(2)
  })

  test('is elected in place of a replica that has returned with an empty disk', () => {
    const { model, partition } = moving([1], UNCLEAN)
    const { play } = model
    model.setUp(1, false)
    play.register(1, { incarnationId: uuid(7001), logDirs: [uuid(7002)] })
    expect(partition.state.leader).toBe(-1)

    const topics = [{ topicId: partition.topicId, partitions: [{ partitionIndex: 0 }] }]
    play.do('assign-directories', {
      brokerId: 1,
      brokerEpoch: play.epochOf(1),
      directories: [{ id: uuid(7002), topics }],
    })
    expect(stateOf(partition)).toBe('2 of 2 in sync 2')

    // The empty replica has left, so it cannot take over and undo what the new leader acknowledges.
    model.setUp(1, true)
    model.setUp(2, false)
    expect(partition.state.leader).toBe(-1)
  })
})

describe('a move', () => {
  test('waits to end until the ISR is as large as when it began, also under the next controller', () => {
    const { model, partition } = moving([1, 2, 3])
    model.setUp(2, false)
    model.failOver()
    model.run(12 * MINUTE)
    expect(stateOf(partition)).toBe('1 of 1,2,4,3 in sync 1,3,4')
    expect(model.report.notices).toContain('a move that has been copied ends once broker 2 is in sync again')
    expect(model.report.idleMsMax).toBeGreaterThanOrEqual(2 * MINUTE)

    model.setUp(2, true)
    model.run(MINUTE)
    expect(stateOf(partition)).toBe('1 of 1,2,4 in sync 1,2,4')
  })

  test('becomes the repair of a replica that is lost meanwhile', () => {
    const { model, partition } = moving([1, 2, 3])
    model.setUp(2, false)
    model.run(20 * MINUTE)
    expect(stateOf(partition)).toBe('1 of 1,3,4 in sync 1,3,4')
  })

  test('keeps its copy while the target is marked as slow, or down for less than a minute', () => {
    const { model, partition } = moving([1, 2, 3])
    model.settings = { ...model.settings, lostMs: 1000 }
    model.planner.slow.onReported(4, model.play.nowMs)
    model.play.do('mark-slow', { brokerId: 4 })
    model.run(2 * MINUTE, 1000)
    model.setUp(4, false)
    model.run(50_000, 1000)
    expect(partition.state.addingReplicas).toEqual([4])
  })

  test('shows its progress, its rate and its age, which outlasts the controller', () => {
    const { model } = moving([1, 2, 3])
    model.failOver()
    model.run(MINUTE)
    expect(model.report.moves[0]!.progress).toEqual([
      { copiedBytes: 5 * GB, bytesPerSecond: 50e6, ageMs: 100_000, idleMs: 0 },
    ])

    model.brokers.get(4)!.isStalled = true
    model.run(11 * MINUTE)
    expect(model.report).toMatchObject({ idleMsMax: 11 * MINUTE, remainingBytes: 25 * GB })
    expect(model.report.notices).toContain('the move of t1-0 has stood still for 660 s')
  })

  test('gives the partitions that are added to its topic no replica too many', () => {
    const model = new ClusterModel(4)
    const [partition] = model.addTopic(1, () => [1, 2], large)
    model.reassign(partition!, [1, 3])
    model.play.do('create-partitions', { topics: [{ name: 't1', count: 2, assignments: null }], validateOnly: false })
    expect(model.play.committed.topics.byName('t1')!.partitions[1]!.replicas).toHaveLength(2)
  })

  test('that an earlier release has noted is still known', () => {
    const { model, partition } = moving([1, 2, 3])
    const { topicId, state } = partition
    model.play.commit([
      hiddenRecord(`millrace.balance.move.${topicId}.0`, '1,2,4 counts broker 4 has fewer replicas than broker 3'),
    ])
    expect(moveNoteOf(model.play.committed, topicId, 0, state)).toEqual({
      replicas: [1, 2, 4],
      goal: 'counts',
      reason: 'broker 4 has fewer replicas than broker 3',
      inSyncCount: 3,
      beganWallMs: null,
    })
  })
})

test('a repair ends when the lost replica is in sync again', () => {
  const model = new ClusterModel(['a', 'b', 'c', 'a'])
  const [partition] = model.addTopic(1, () => [1, 2, 3], large)
  model.setUp(3, false)
  model.run(17 * MINUTE)
  expect(partition!.state.addingReplicas).toEqual([4])

  model.setUp(3, true)
  model.run(MINUTE)
  expect(stateOf(partition!)).toBe('1 of 1,2,3 in sync 1,2,3')
})

test("replacing all of a broker's configs does not end its removal", () => {
  const { model } = moving([1, 2, 3])
  const changes = [{ name: 'log.cleaner.backoff.ms', operation: 'set', value: '1000' } as const]
  model.play.do('alter-broker-configs', { brokers: [{ name: '3', changes }], isWhole: true, validateOnly: false })
  expect(model.play.committed.configs.of(RESOURCE_BROKER, '3')?.get('log.cleaner.backoff.ms')).toBe('1000')
  expect(avoidanceOf(model.play.committed, 3)).toBe('leaving')
})

test('the moves of a removal end with it', () => {
  const { model, partition } = moving([1, 2, 3])
  model.setState(3, null)
  model.run(MINUTE)
  expect(stateOf(partition)).toBe('1 of 1,2,3 in sync 1,2,3')
})

test('a leadership moves only after its broker has given its lease back', () => {
  const model = new ClusterModel(2)
  const [partition] = model.addTopic(1, () => [1, 2])
  model.brokers.get(1)!.needsLease = true
  model.run(MINUTE)

  model.play.do('mark-slow', { brokerId: 1 })
  expect(partition!.state.leader).toBe(1)
  model.run(2000, 1000)
  expect(partition!.state.leader).toBe(2)
})

test('a broker that its peers cannot reach gets nothing until they can', () => {
  const model = new ClusterModel(3)
  model.addTopic(12, (partition) => [1 + (partition % 3)])
  const added = model.brokers.get(model.addBroker())!
  added.isUnreachable = true
  model.run(30 * MINUTE)
  model.addTopic(4, null)
  expect(model.replicaCounts()[3]).toBe(0)
  expect(model.report.brokers[3]).toMatchObject({ state: 'unreachable', refusal: 'unreachable' })
  expect(model.report.obstacles).toEqual([expect.stringContaining('brokers 1, 2, 3 cannot reach it')])

  added.isUnreachable = false
  model.run(30 * MINUTE)
  expect(model.replicaCounts()).toEqual([6, 6, 6, 6])
})

test('a replica on a broker that its peers cannot reach is elected last', () => {
  const model = new ClusterModel(3)
  const [partition] = model.addTopic(1, () => [1, 2, 3])
  model.brokers.get(2)!.isUnreachable = true
  model.run(MINUTE)
  model.setUp(1, false)
  expect(partition!.state.leader).toBe(3)
})

test('a new broker relieves brokers that have had themselves fenced with full disks', () => {
  const model = new ClusterModel(3)
  model.addTopic(
    100,
    () => [1, 2, 3],
    () => ({ sizeBytes: 10 * GB }),
  )
  for (const id of [2, 3]) {
    model.brokers.get(id)!.isStalled = true
    model.play.beat(id, { wantFence: true })
  }
  model.brokers.get(model.addBroker())!.totalBytes = 5000 * GB
  model.run(2 * MINUTE)
  expect(model.moves.map(({ goal, targetIds }) => `${goal} ${targetIds}`)).toContain('disk 4')
  expect(model.report.obstacles).toEqual([])
})

describe("an operator's word", () => {
  test('a cancelled move that evens out stays cancelled, and lost replicas are still rebuilt', () => {
    const model = new ClusterModel(3)
    const partitions = model.addTopic(4, () => [1, 2, 3], large)
    model.addBroker()
    model.run(7 * MINUTE)
    for (const each of partitions.filter(({ state }) => state.addingReplicas.length > 0)) model.reassign(each, null)
    model.failOver()
    expect([model.run(60 * MINUTE), model.report.paused]).toEqual([[], 'evening-out'])

    model.setUp(3, false)
    model.run(90 * MINUTE)
    expect(model.replicaCounts()).toEqual([4, 4, 0, 4])
  })

  test('a cancelled repair stays cancelled, and is an obstacle until the balancer resumes', () => {
    const model = new ClusterModel(4)
    const [partition] = model.addTopic(1, () => [1, 2, 3], large)
    model.setUp(3, false)
    model.run(17 * MINUTE)
    model.reassign(partition!, null)
    expect(model.run(60 * MINUTE)).toEqual([])
    expect(model.report.obstacles).toEqual(['broker 3 is lost, but the balancer is paused: t1-0'])

    setPause(model, null)
    model.run(15 * MINUTE)
    expect(stateOf(partition!)).toBe('1 of 1,2,4 in sync 1,2,4')
  })

  test('a reassignment overrules the move that was being planned for its partition', () => {
    const model = new ClusterModel(2)
    const [partition] = model.addTopic(1, () => [1], large)
    model.addBroker()
    model.setState(1, 'leaving')
    let chosen = -1
    model.beforeCommand = (begun) => {
      if (begun.length === 0 || chosen >= 0) return
      chosen = begun[0]!.replicas.includes(2) ? 3 : 2
      model.reassign(partition!, [chosen])
    }
    model.run(MINUTE)
    expect(chosen).toBeGreaterThan(1)
    expect(partition!.state.addingReplicas).toEqual([chosen])
  })

  test('a pause holds back a move that was being planned', () => {
    const model = new ClusterModel(1)
    model.addTopic(2, () => [1])
    model.addBroker()
    model.beforeCommand = (begun) => begun.length > 0 && setPause(model, 'all')
    expect([model.run(30 * MINUTE), model.report.moves[0]!.state]).toEqual([[], 'paused'])
  })

  test('a cancelled removal leaves the broker drained', () => {
    const { model, partition } = moving([1, 2, 3])
    model.reassign(partition, null)
    expect([model.run(60 * MINUTE), avoidanceOf(model.play.committed, 3)]).toEqual([[], 'drained'])
  })

  test('a cancellation does not drop the only copy that is in sync', () => {
    const { model, partition } = moving([1, 2], UNCLEAN)
    model.setUp(1, false)
    model.run(12 * MINUTE)
    model.setUp(2, false)
    model.reassign(partition, null)
    expect(stateOf(partition)).toBe('3 of 1,3,2 in sync 3')
  })

  test('a removal goes on in mode plan, although a repair of the same partition is planned', () => {
    const model = new ClusterModel(5)
    model.settings = { ...model.settings, mode: 'plan' }
    const [partition] = model.addTopic(1, () => [1, 2, 3])
    model.setUp(2, false)
    model.run(20 * MINUTE)
    model.setState(3, 'leaving')
    model.run(MINUTE)
    expect(partition!.state.replicas).toEqual([1, 2, 4])
  })

  test.each([
    ['its old disk is still leaving', 5003, 'leaving'],
    ['a new disk is a new broker', 7002, null],
  ])('a removed broker that registers with %s', (_, directory, state) => {
    const model = new ClusterModel(3)
    model.setState(3, 'leaving')
    model.play.do('unregister-broker', { brokerId: 3 })
    model.play.register(3, { incarnationId: uuid(7001), logDirs: [uuid(directory)] })
    expect(avoidanceOf(model.play.committed, 3)).toBe(state)
  })

  test('a leaving broker gets no replica of a new topic, or of a reassignment', () => {
    const model = new ClusterModel(3)
    model.addTopic(1, () => [1])
    model.setState(3, 'leaving')
    expect([model.addTopic(1, null), model.addTopic(1, () => [3])]).toEqual([[], []])

    const topics = [{ name: 't1', partitions: [{ partition: 0, replicas: [3] }] }]
    const { result } = model.play.do('alter-reassignments', { topics, allowReplicationFactorChange: true })
    expect(result[0]!.partitions[0]!.error).toEqual({
      code: ErrorCode.InvalidReplicaAssignment,
      message: expect.stringContaining('millrace cluster undrain 3'),
    })
  })
})
