import { describe, expect, test } from 'vitest'
import { ErrorCode, errorName } from '../../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import type { Registration } from '../../../src/cluster/controller/commands.ts'
import { partitionRecord, topicRecord, uuid } from '../metadata/records.ts'
import { ClusterPlay } from './cluster-play.ts'

describe('registration', () => {
  const feature = (name: string, maxSupportedVersion: number) => ({ name, minSupportedVersion: 0, maxSupportedVersion })
  test.each<[string, Partial<Registration>, string]>([
    ['another cluster', { clusterId: 'other' }, 'INCONSISTENT_CLUSTER_ID'],
    ['no log directory', { logDirs: [] }, 'INVALID_REGISTRATION'],
    ['a log directory twice', { logDirs: [uuid(1), uuid(1)] }, 'INVALID_REGISTRATION'],
    ["another broker's log directory", { logDirs: [uuid(5001)] }, 'INVALID_REGISTRATION'],
    ['a reserved id', { logDirs: [ZERO_UUID] }, 'INVALID_REGISTRATION'],
    ['the last reserved id', { logDirs: ['AAAAAAAAAAAAAAAAAAAAYw'] }, 'INVALID_REGISTRATION'],
    ['a migration from ZooKeeper', { isMigratingZkBroker: true }, 'BROKER_ID_NOT_REGISTERED'],
    ['no metadata.version', { features: [] }, 'INVALID_REGISTRATION'],
    ['a feature that it leaves out', { features: [feature('metadata.version', 30)] }, 'UNSUPPORTED_VERSION'],
    ['a level that it does not know', { features: [feature('metadata.version', 29)] }, 'UNSUPPORTED_VERSION'],
  ])('is refused for %s', (_, change, expected) => {
    const { error } = new ClusterPlay().join(1).register(2, change)
    expect(errorName(error!.code)).toBe(expected)
  })

  test('gives an epoch, which the same incarnation keeps when it registers again', () => {
    const play = new ClusterPlay().join(1)
    const epoch = play.epochOf(1)
    expect(play.register(1, { rack: 'r' })).toEqual({ error: null, brokerEpoch: epoch })
    expect(play.controller.image.brokers.get(1)).toMatchObject({ rack: 'r', fenced: false })
    expect(play.controller.image.brokers.isAlive(1)).toBe(true)
  })

  test('of a new incarnation waits until the session of the last one has ended', () => {
    const play = new ClusterPlay().join(1, 2).topic(1, [1, 2])
    play.pass(5000)
    play.beat(1)
    play.beat(2)
    const next = { incarnationId: uuid(7) }
    play.pass(8999)
    expect(play.register(1, next).error?.code).toBe(ErrorCode.DuplicateBrokerRegistration)
    play.pass(1)
    expect(play.register(1, next).error).toBeNull()
    // It has sent no heartbeat, so another one may come at once.
    expect(play.register(1, { incarnationId: uuid(8) }).error).toBeNull()
  })

  test("of the broker in the controller's own process waits for no session: the run before it has ended", () => {
    const play = new ClusterPlay({ incarnationId: uuid(7) }).join(1, 2)
    expect(play.register(2, { incarnationId: uuid(8) }).error?.code).toBe(ErrorCode.DuplicateBrokerRegistration)
    expect(play.register(1, { incarnationId: uuid(7) }).error).toBeNull()
  })

  test('of a new incarnation ends its leaderships with a new epoch', () => {
    const play = new ClusterPlay({ sessionTimeoutMs: 0 }).join(1, 2).topic(1, [1, 2])
    expect(play.register(1, { incarnationId: uuid(7) }).error).toBeNull()
    expect(play.state()).toBe('2@1 [2] []')
    expect(play.controller.image.brokers.isAlive(1)).toBe(false)
  })

  test('after an unclean or unknown shutdown removes the broker from the ELR', () => {
    for (const previousBrokerEpoch of [null, -1, 'last'] as const) {
      const play = new ClusterPlay({ elr: true, sessionTimeoutMs: 0, inSyncMinDefault: 2 }).join(1, 2).topic(1, [1, 2])
      const previous = previousBrokerEpoch === 'last' ? play.epochOf(1) : previousBrokerEpoch
      play.register(1, { incarnationId: uuid(7), previousBrokerEpoch: previous })
      expect(play.state()).toBe(previousBrokerEpoch === 'last' ? '2@1 [2] [1]' : '2@1 [2] []')
    }
  })

  test('after a power cut takes it out of the eligible replicas of the topics that it names, and of no others', () => {
    const register = (incompleteBrokerEpoch: (epoch: number) => number) => {
      const play = new ClusterPlay({ elr: true, sessionTimeoutMs: 0, inSyncMinDefault: 2 }).join(1, 2)
      play.topic(1, [1, 2]).topic(2, [1, 2])
      const incomplete = incompleteBrokerEpoch(play.epochOf(1))
      play.register(1, {
        incarnationId: uuid(7),
        incompleteBrokerEpoch: incomplete,
        unprovenTopics: [play.committed.topics.byName('t2')!.topicId],
      })
      return ['t1', 't2'].map((name) => {
        const { isr, eligibleLeaderReplicas } = play.committed.topics.byName(name)!.partitions[0]!
        return [isr, eligibleLeaderReplicas]
      })
    }
    expect(register((epoch) => epoch)).toEqual([
      [[2], [1]],
      [[2], []],
    ])
    expect(register((epoch) => epoch - 1)).toEqual([
      [[2], []],
      [[2], []],
    ])
  })

  test('after a run that acknowledged nothing leaves it among the eligible replicas', () => {
    const play = new ClusterPlay({ elr: true, sessionTimeoutMs: 0, inSyncMinDefault: 2 }).join(1, 2).topic(1, [1, 2])
    const previousBrokerEpoch = play.epochOf(1)
    play.register(1, { incarnationId: uuid(7), previousBrokerEpoch })
    play.register(1, { incarnationId: uuid(8), previousBrokerEpoch, idleRuns: [uuid(7)] })
    expect(play.state()).toBe('2@1 [2] [1]')
    play.register(1, { incarnationId: uuid(9), previousBrokerEpoch, idleRuns: [uuid(7)] })
    expect(play.state()).toBe('2@1 [2] []')
  })
})

describe('heartbeats', () => {
  test('unfence a broker that has applied its own registration', () => {
    const play = new ClusterPlay()
    play.register(1)
    expect(play.beat(1, { currentMetadataOffset: play.committed.offset - 1 })).toBe('fenced')
    expect(play.beat(1, { wantFence: true })).toBe('fenced')
    expect(play.beat(1)).toBe('serve')
    expect(play.beat(1, { brokerEpoch: 0 })).toBe(`error ${ErrorCode.StaleBrokerEpoch}`)
    expect(play.beat(2)).toBe(`error ${ErrorCode.StaleBrokerEpoch}`)
  })

  test('that stop fence a broker in several turns, if there are very many partitions', () => {
    const play = new ClusterPlay().join(1, 2, 3)
    const others = Array.from({ length: 25_000 }, (_, id) =>
      partitionRecord(2, id, { replicas: [3], isr: [3], leader: 3 }),
    )
    play.commit([topicRecord('others', 2), ...others])
    play.topic(1, [1, 2, 3])
    play.pass(4000)
    play.beat(3)
    play.nowMs = 9000
    expect(play.controller.expire(9000)).toEqual([])
    expect(play.controller.nextPart()).toEqual([])
    play.commit(play.controller.nextPart())
    expect(play.controller.isUnfinished).toBe(false)
    expect(play.state()).toBe('2@1 [2,3] []')
  })

  test('that stop fence one broker after the other, each by what the last has left', () => {
    const play = new ClusterPlay().join(1, 2, 3).topic(1, [1, 2, 3])
    play.pass(4000)
    play.beat(3)
    expect(play.controller.nextDeadlineMs()).toBe(9000)
    play.pass(4999)
    expect(play.state()).toBe('1@0 [1,2,3] []')
    play.nowMs = 9000
    play.commit(play.controller.expire(9000))
    expect(play.state()).toBe('2@1 [2,3] []')
    play.commit(play.controller.expire(9000))
    expect(play.state()).toBe('3@2 [3] []')
    expect(play.controller.expire(9000)).toEqual([])
    play.pass(4000)
    expect(play.state()).toBe('-1@3 [3] []')
    play.beat(1)
    expect(play.state()).toBe('-1@3 [3] []')
    play.beat(3)
    expect(play.state()).toBe('3@4 [3] []')
  })

  test('of a new controller begin with a whole session for each broker that is not fenced', () => {
    const play = new ClusterPlay().join(1, 2).topic(1, [1, 2])
    play.pass(8000)
    play.failOver()
    play.beat(2)
    expect(play.controller.nextDeadlineMs()).toBe(17_000)
    play.pass(8999)
    expect(play.state()).toBe('1@0 [1,2] []')
    play.pass(1)
    expect(play.controller.image.brokers.isAlive(1)).toBe(false)
    play.failOver()
    expect(play.register(1, { incarnationId: uuid(7) }).error).toBeNull()
  })

  test('let a broker shut down once it leads nothing and all brokers know that', () => {
    const play = new ClusterPlay().join(1, 2, 3).topic(1, [1, 2, 3])
    for (const id of [1, 2, 3]) play.beat(id)
    expect(play.beat(1, { wantShutDown: true })).toBe('serve')
    expect(play.state()).toBe('2@1 [2,3] []')
    const moved = play.committed.offset
    expect(play.controller.image.brokers.get(1)).toMatchObject({ inControlledShutdown: true, fenced: false })
    play.beat(2)
    expect(play.beat(1, { wantShutDown: true })).toBe('serve')
    play.beat(3, { currentMetadataOffset: moved })
    expect(play.beat(1, { wantShutDown: true })).toBe('end')
    expect(play.controller.image.brokers.isAlive(1)).toBe(false)
    expect(play.beat(3, { wantShutDown: true })).toBe('end')
  })

  test('move the partitions of a failed log directory', () => {
    const play = new ClusterPlay()
    for (const id of [1, 2]) play.register(id, { logDirs: [uuid(5000 + id), uuid(6000 + id)] })
    for (const id of [1, 2]) play.beat(id)
    play.topic(1, [1, 2]).topic(2, [1, 2], { directories: [uuid(6001), uuid(6002)] })
    expect(play.beat(1, { offlineLogDirs: [uuid(5001)] })).toBe('serve')
    expect([play.state(1), play.state(2)]).toEqual(['2@1 [2] []', '1@0 [1,2] []'])
    const before = play.committed.offset
    play.beat(1, { offlineLogDirs: [uuid(5001)] })
    expect(play.committed.offset).toBe(before)
    expect(play.controller.image.brokers.get(1)!.logDirs).toEqual([uuid(6001)])
  })

  test('name the log directories that take no new partitions, once they are known', () => {
    const play = new ClusterPlay().join(1)
    const cordoned = () => play.controller.image.brokers.get(1)!.cordonedLogDirs
    expect(cordoned()).toBeNull()
    play.beat(1, { cordonedLogDirs: [] })
    expect(cordoned()).toEqual([])
    play.beat(1, { cordonedLogDirs: [uuid(5001)] })
    expect(cordoned()).toEqual([uuid(5001)])
  })
})

test('a reassignment may keep a replica on a cordoned broker, but not add one', () => {
  const play = new ClusterPlay().join(1, 2, 3).topic(1, [1, 2]).topic(2, [2, 3])
  play.beat(1, { cordonedLogDirs: [...play.controller.image.brokers.get(1)!.logDirs] })
  const topics = [...play.controller.image.topics.all()].map(({ name }) => ({
    name,
    partitions: [{ partition: 0, replicas: [1, 3] }],
  }))
  const { result } = play.do('alter-reassignments', { topics, allowReplicationFactorChange: true })
  expect(result.map(({ partitions }) => partitions[0]!.error?.message)).toEqual([
    undefined,
    expect.stringMatching('cordoned'),
  ])
})

test('a broker whose process is gone is fenced at once, and its next incarnation need not wait', () => {
  const play = new ClusterPlay().join(1, 2).topic(1, [1, 2])
  const died = (brokerEpoch: number) => play.do('broker-died', { brokerId: 1, brokerEpoch }).result.error
  expect(died(0)?.code).toBe(ErrorCode.StaleBrokerEpoch)
  expect(play.state()).toBe('1@0 [1,2] []')
  expect(died(play.epochOf(1))).toBeNull()
  expect(play.state()).toBe('2@1 [2] []')
  expect(play.register(1, { incarnationId: uuid(7) }).error).toBeNull()
})

test('a broker that is unregistered leads nothing, and is gone', () => {
  const play = new ClusterPlay().join(1, 2).topic(1, [1, 2])
  expect(play.do('unregister-broker', { brokerId: 1 }).result.error).toBeNull()
  expect(play.state()).toBe('2@1 [2] []')
  expect(play.do('unregister-broker', { brokerId: 1 }).result.error?.code).toBe(ErrorCode.BrokerIdNotRegistered)
})

test('a new controller finishes what the last one began with many partitions', () => {
  const play = new ClusterPlay().join(1, 2)
  const topic = { topicId: uuid(1), partitionCount: 1200, replicationFactor: 1, assignments: [], configs: [] }
  play.do('create-topics', { topics: [{ name: 'many', ...topic }], validateOnly: false })
  expect([play.ledBy(1), play.ledBy(2)]).toEqual([600, 600])

  // The broker is not fenced yet, so the next controller counts it as alive until its session expires.
  play.cutShort('broker-died', { brokerId: 1, brokerEpoch: play.epochOf(1) })
  expect(play.ledBy(1)).toBe(600)
  play.pass(5000)
  play.beat(2)
  play.pass(4000)
  expect([play.ledBy(1), play.ledBy(2), play.ledBy(-1)]).toEqual([0, 600, 600])

  play.register(1, { incarnationId: uuid(7) })
  play.cutShort('heartbeat', play.heartbeatOf(1))
  expect([play.ledBy(1), play.ledBy(2)]).toEqual([600, 600])

  play.cutShort('heartbeat', { ...play.heartbeatOf(1), wantShutDown: true })
  expect(play.ledBy(1)).toBeGreaterThan(0)
  expect(play.beat(1, { wantShutDown: true })).toBe('serve')
  expect(play.ledBy(1)).toBe(0)
})
