import { describe, expect, test } from 'vitest'
import { damagedIdOf } from '../../../src/base/model/directory-ids.ts'
import { ErrorCode, errorName } from '../../../src/base/model/error-codes.ts'
import type { RequestPartition } from '../../../src/base/wire/generated/56-alter-partition.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { configRecord, uuid } from '../metadata/records.ts'
import { ClusterPlay } from './cluster-play.ts'

const threeOf = (settings: ConstructorParameters<typeof ClusterPlay>[0] = {}) =>
  new ClusterPlay(settings).join(1, 2, 3).topic(1, [1, 2, 3])

/** The brokers do a controlled shutdown in this order. */
function stop(play: ClusterPlay, ...brokerIds: number[]): void {
  for (const id of brokerIds) play.beat(id, { wantFence: true })
}

describe('a leader that sends AlterPartition', () => {
  test('gets it without a new leader epoch, whether it shrinks or grows', () => {
    const play = threeOf()
    expect(play.alterIsr([1, 2])).toBe(ErrorCode.None)
    expect([play.state(), play.partition().partitionEpoch]).toEqual(['1@0 [1,2] []', 1])
    expect(play.alterIsr([1, 2, 3])).toBe(ErrorCode.None)
    expect([play.state(), play.partition().partitionEpoch]).toEqual(['1@0 [1,2,3] []', 2])
  })

  test.each<[string, readonly number[], Partial<RequestPartition> & { from?: number }, string]>([
    ['a newer leader epoch than the controller knows', [1], { leaderEpoch: 9 }, 'NOT_CONTROLLER'],
    ['a newer partition epoch than the controller knows', [1], { partitionEpoch: 9 }, 'NOT_CONTROLLER'],
    ['an old leader epoch', [1], { leaderEpoch: -1 }, 'FENCED_LEADER_EPOCH'],
    ['an old partition epoch', [1], { partitionEpoch: -1 }, 'INVALID_UPDATE_VERSION'],
    ['another leader', [2], { from: 2 }, 'INVALID_REQUEST'],
    ['an ISR without the leader', [2, 3], {}, 'INVALID_REQUEST'],
    ['a replica twice', [1, 2, 2], {}, 'INVALID_REQUEST'],
    ['a broker that is no replica', [1, 4], {}, 'INVALID_REQUEST'],
    ['a recovery that never began', [1], { leaderRecoveryState: 1 }, 'INVALID_REQUEST'],
    ['an unknown partition', [1], { partitionIndex: 7 }, 'UNKNOWN_TOPIC_OR_PARTITION'],
  ])('is refused for %s, and nothing changes', (_, isr, change, expected) => {
    const play = threeOf().join(4)
    expect(errorName(play.alterIsr(isr, change))).toBe(expected)
    expect(play.state()).toBe('1@0 [1,2,3] []')
  })

  test('cannot undo a later change with a delayed request', () => {
    const play = threeOf()
    play.alterIsr([1, 2])
    expect(play.alterIsr([1, 2, 3], { partitionEpoch: 0 })).toBe(ErrorCode.InvalidUpdateVersion)
    stop(play, 1)
    expect(play.alterIsr([2, 3], { leaderEpoch: 0 })).toBe(ErrorCode.FencedLeaderEpoch)
    expect(play.state()).toBe('2@1 [2] []')
  })

  test('cannot add a replica that is fenced, is shutting down, or has restarted since', () => {
    const play = threeOf()
    play.alterIsr([1])
    play.beat(2, { wantFence: true })
    expect(play.alterIsr([1, 2])).toBe(ErrorCode.IneligibleReplica)
    play.beat(2)
    const old = [1, 2].map((brokerId) => ({ brokerId, brokerEpoch: brokerId === 2 ? 0 : play.epochOf(1) }))
    expect(play.alterIsr([1, 2], { newIsrWithEpochs: old })).toBe(ErrorCode.IneligibleReplica)
    const anyEpoch = [1, 2].map((brokerId) => ({ brokerId, brokerEpoch: -1 }))
    expect(play.alterIsr([1, 2], { newIsrWithEpochs: anyEpoch })).toBe(ErrorCode.None)
    play.topic(2, [3, 1])
    play.beat(3, { wantShutDown: true })
    expect(play.alterIsr([1, 2, 3])).toBe(ErrorCode.IneligibleReplica)
  })

  test('hands the partition over to a successor in the new ISR, with or without the leader', () => {
    const play = threeOf()
    expect(play.alterIsr([1, 2], { successor: 3 })).toBe(ErrorCode.InvalidRequest)
    expect(play.alterIsr([1, 2, 3], { successor: 3 })).toBe(ErrorCode.NewLeaderElected)
    expect(play.state()).toBe('3@1 [1,2,3] []')
    expect(play.alterIsr([1, 2], { successor: 2 })).toBe(ErrorCode.NewLeaderElected)
    expect(play.state()).toBe('2@2 [1,2] []')
  })

  test('with a stale broker epoch is rejected as a whole', () => {
    const play = threeOf()
    const { result } = play.do('alter-partition', { brokerId: 1, brokerEpoch: 0, topics: [] })
    expect(result.error?.code).toBe(ErrorCode.StaleBrokerEpoch)
  })
})

test('heartbeats carry a broken link to the broker that is not reached, and a late follower is told to probe', () => {
  const play = threeOf()
  const beat = (id: number, fields = {}) => play.do('heartbeat', { ...play.heartbeatOf(id), ...fields }).result
  beat(1, { lateFollowers: [3] })
  expect(beat(3, { unreachedBrokers: [1] })).toMatchObject({ waitingLeaders: [1] })
  expect(beat(1)).toMatchObject({ brokenLinks: [{ from: 3, to: 1 }] })
  expect(beat(2)).not.toHaveProperty('brokenLinks')
  stop(play, 3)
  expect(beat(1)).not.toHaveProperty('brokenLinks')
})

describe('without eligible leader replicas', () => {
  test('the last member stays in the ISR, and only it can lead again', () => {
    const play = threeOf()
    stop(play, 1, 2, 3)
    expect(play.state()).toBe('-1@3 [3] []')
    play.beat(1)
    expect(play.state()).toBe('-1@3 [3] []')
    play.beat(3)
    expect(play.state()).toBe('3@4 [3] []')
  })

  test.each([
    ['the topic', (play: ClusterPlay) => play.commit([configRecord('t1', 'unclean.leader.election.enable', 'true')])],
    ['all brokers', (play: ClusterPlay) => play.commit([{ ...unclean, resourceName: '' }])],
  ])('anybody leads if %s allows an unclean election, and recovers first', (_, allow) => {
    const play = threeOf()
    allow(play)
    play.failOver()
    stop(play, 1, 2, 3)
    play.beat(1)
    expect([play.state(), play.partition().leaderRecoveryState]).toEqual(['1@4 [1] []', 1])
    play.beat(2)
    expect(play.alterIsr([1, 2])).toBe(ErrorCode.InvalidRequest)
    expect(play.alterIsr([1, 2], { leaderRecoveryState: 0 })).toBe(ErrorCode.None)
    expect([play.state(), play.partition().leaderRecoveryState]).toEqual(['1@4 [1,2] []', 0])
  })

  const unclean = {
    type: 'ConfigRecord',
    resourceType: 4,
    name: 'unclean.leader.election.enable',
    value: 'true',
  } as const
})

describe('with eligible leader replicas', () => {
  const elr = { elr: true, inSyncMinDefault: 2 }

  test('a replica that leaves an ISR below its minimum is eligible, until the ISR has enough members again', () => {
    const play = threeOf(elr)
    stop(play, 1)
    expect(play.state()).toBe('2@1 [2,3] []')
    stop(play, 2)
    expect(play.state()).toBe('3@2 [3] [2]')
    stop(play, 3)
    expect(play.state()).toBe('-1@3 [] [2,3]')
    play.beat(1)
    expect(play.state()).toBe('-1@3 [] [2,3]')
    play.beat(2)
    expect([play.state(), play.partition().leaderRecoveryState]).toEqual(['2@4 [2] [3]', 0])
    play.alterIsr([2, 1])
    expect(play.state()).toBe('2@4 [2,1] []')
  })

  test('the last leader leads again when nobody is eligible, and only while it is alive', () => {
    const play = new ClusterPlay({ ...elr, sessionTimeoutMs: 0 }).join(1, 2).topic(1, [1])
    play.register(1, { incarnationId: uuid(7) })
    expect([play.state(), play.partition().lastKnownElr]).toEqual(['-1@1 [] []', [1]])
    play.beat(2)
    expect(play.state()).toBe('-1@1 [] []')
    play.beat(1)
    expect([play.state(), play.partition().leaderRecoveryState]).toEqual(['1@2 [1] []', 1])
    expect(play.partition().lastKnownElr).toEqual([])
  })

  test('they may lead once more when the feature is switched off', () => {
    const play = threeOf(elr)
    stop(play, 1, 2, 3)
    const updates = [{ name: 'eligible.leader.replicas.version', level: 0, direction: 'safe-downgrade' as const }]
    expect(play.do('update-features', { updates, validateOnly: false, voterIds: [] }).result.error).toBeNull()
    play.beat(2)
    expect(play.state()).toBe('2@4 [2] []')
  })

  test('a replica that was reassigned away is no longer eligible', () => {
    const play = new ClusterPlay(elr).join(1, 2, 3).topic(1, [1, 2])
    play.alterIsr([1])
    expect(play.state()).toBe('1@0 [1] [2]')
    move(play, [1, 3])
    expect(play.alterIsr([1, 3])).toBe(ErrorCode.None)
    expect(play.state()).toBe('1@1 [1,3] []')
    play.alterIsr([1])
    move(play, [1])
    expect([play.partition().replicas, play.state()]).toEqual([[1], '1@2 [1] []'])
  })

  test('a change of min.insync.replicas clears the ELR', () => {
    const play = threeOf(elr)
    play.alterIsr([1])
    expect(play.state()).toBe('1@0 [1] [2,3]')
    const changes = [{ name: 'min.insync.replicas', operation: 'set', value: '1' } as const]
    play.do('alter-topic-configs', { topics: [{ name: 't1', changes }], isWhole: false, validateOnly: false })
    expect(play.state()).toBe('1@0 [1] []')
  })

  test('an offline partition keeps them through another min.insync.replicas, until it commits again', () => {
    const play = threeOf(elr)
    stop(play, 1, 2, 3)
    const changes = [{ name: 'min.insync.replicas', operation: 'set', value: '1' } as const]
    play.do('alter-broker-configs', { brokers: [{ name: '', changes }], isWhole: false, validateOnly: false })
    expect([play.state(), play.partition().lastKnownElr]).toEqual(['-1@3 [] [2,3]', [3]])
    play.beat(2)
    expect(play.state()).toBe('2@4 [2] []')
  })

  test('a replica that begins anew in another directory is eligible no more', () => {
    const play = threeOf({ ...elr, sessionTimeoutMs: 0 })
    play.alterIsr([1])
    play.register(2, { incarnationId: uuid(7), logDirs: [uuid(8)], previousBrokerEpoch: play.epochOf(2) })
    expect(play.state()).toBe('1@0 [1] [2,3]')
    const directories = [{ id: uuid(8), topics: [{ topicId: uuid(1), partitions: [{ partitionIndex: 0 }] }] }]
    play.do('assign-directories', { brokerId: 2, brokerEpoch: play.epochOf(2), directories })
    expect(play.state()).toBe('1@0 [1] [3]')
  })

  test('a replica that is marked as damaged leads only when the mark is removed', () => {
    const play = threeOf(elr)
    stop(play, 1, 2, 3)
    const assign = (id: string) => {
      const directories = [{ id, topics: [{ topicId: uuid(1), partitions: [{ partitionIndex: 0 }] }] }]
      play.do('assign-directories', { brokerId: 3, brokerEpoch: play.epochOf(3), directories })
      return play.state()
    }
    assign(damagedIdOf(uuid(5003)))
    play.beat(3)
    expect(assign(damagedIdOf(uuid(5003)))).toBe('-1@3 [] [2,3]')
    expect(assign(uuid(5003))).toBe('3@4 [3] [2]')
  })

  test('an eligible replica leads if only a damaged one is left in the ISR', () => {
    const play = threeOf(elr)
    const directories = [
      { id: damagedIdOf(uuid(5002)), topics: [{ topicId: uuid(1), partitions: [{ partitionIndex: 0 }] }] },
    ]
    play.do('assign-directories', { brokerId: 2, brokerEpoch: play.epochOf(2), directories })
    play.alterIsr([1, 2])
    stop(play, 1)
    expect(play.state()).toBe('-1@1 [2] [1]')
    play.beat(1)
    expect(play.state()).toBe('1@2 [1] []')
  })

  test('another replica leads when the node that stopped last comes back without its disk', () => {
    const play = threeOf({ ...elr, sessionTimeoutMs: 0 })
    stop(play, 1, 2, 3)
    play.register(3, { incarnationId: uuid(7), logDirs: [uuid(8)] })
    play.beat(3)
    expect(play.state()).toBe('-1@3 [] [2]')
    play.register(2, { incarnationId: uuid(9), previousBrokerEpoch: play.epochOf(2) })
    play.beat(2)
    expect([play.state(), play.partition().leaderRecoveryState]).toEqual(['2@4 [2] []', 0])
  })
})

function move(play: ClusterPlay, replicas: number[] | null, allowReplicationFactorChange = true): string {
  const topics = [{ name: 't1', partitions: [{ partition: 0, replicas }] }]
  const { result } = play.do('alter-reassignments', { topics, allowReplicationFactorChange })
  const { error } = result[0]!.partitions[0]!
  return error === null ? 'done' : errorName(error.code)
}

describe('a reassignment', () => {
  test('has both sets of replicas until the new ones are in the ISR; then the leader may get NEW_LEADER_ELECTED', () => {
    const play = new ClusterPlay().join(1, 2, 3, 4).topic(1, [1, 2])
    expect(move(play, [3, 4])).toBe('done')
    const { replicas, addingReplicas, removingReplicas } = play.partition()
    expect([replicas, addingReplicas, removingReplicas]).toEqual([
      [3, 4, 1, 2],
      [3, 4],
      [1, 2],
    ])
    expect(play.alterIsr([1, 2, 3])).toBe(ErrorCode.None)
    expect(play.alterIsr([1, 2, 3, 4])).toBe(ErrorCode.NewLeaderElected)
    expect([play.partition().replicas, play.state()]).toEqual([[3, 4], '3@1 [3,4] []'])
    expect(play.partition().directories).toEqual([uuid(5003), uuid(5004)])
  })

  test('can be cancelled, which restores the old replicas', () => {
    const play = new ClusterPlay().join(1, 2, 3).topic(1, [1, 2])
    expect(move(play, null)).toBe('NO_REASSIGNMENT_IN_PROGRESS')
    move(play, [3])
    expect(move(play, null)).toBe('done')
    expect([play.partition().replicas, play.partition().addingReplicas, play.state()]).toEqual([
      [1, 2],
      [],
      '1@1 [1,2] []',
    ])
  })

  test('keeps the replicas that a later reassignment wants', () => {
    const play = new ClusterPlay().join(1, 2, 3).topic(1, [1, 2])
    move(play, [3])
    move(play, [3, 1, 2])
    expect(play.partition()).toMatchObject({ replicas: [3, 1, 2], addingReplicas: [3], removingReplicas: [] })
    play.alterIsr([1, 2, 3])
    expect(play.partition()).toMatchObject({ replicas: [3, 1, 2], addingReplicas: [], isr: [1, 2, 3] })
  })

  test.each<[string, number[], string]>([
    ['to nowhere', [], 'INVALID_REPLICA_ASSIGNMENT'],
    ['to an unknown broker', [9, 1], 'INVALID_REPLICA_ASSIGNMENT'],
    ['to a broker twice', [1, 1], 'INVALID_REPLICA_ASSIGNMENT'],
    ['to more replicas, when their number is to stay', [1, 2, 3], 'INVALID_REPLICATION_FACTOR'],
  ])('does not move %s', (_, replicas, expected) => {
    const play = new ClusterPlay().join(1, 2, 3).topic(1, [1, 2])
    expect(move(play, replicas, false)).toBe(expected)
  })
})

describe('elections', () => {
  const elect = (play: ClusterPlay, election: 'preferred' | 'unclean') => {
    const { result } = play.do('elect-leaders', { election, partitions: [{ topic: 't1', partitions: [0] }] })
    const { error } = result[0]!.partitions[0]!
    return error === null ? play.state() : errorName(error.code)
  }

  test('bring the preferred leader back when it is in sync', () => {
    const play = threeOf()
    expect(elect(play, 'preferred')).toBe('ELECTION_NOT_NEEDED')
    stop(play, 1)
    play.beat(1)
    expect(elect(play, 'preferred')).toBe('PREFERRED_LEADER_NOT_AVAILABLE')
    play.alterIsr([2, 3, 1])
    expect(elect(play, 'preferred')).toBe('1@2 [2,3,1] []')
  })

  test('are unclean on demand only where there is no leader', () => {
    const play = threeOf()
    expect(elect(play, 'unclean')).toBe('ELECTION_NOT_NEEDED')
    stop(play, 1, 2, 3)
    expect(elect(play, 'unclean')).toBe('ELIGIBLE_LEADERS_NOT_AVAILABLE')
    play.beat(1)
    expect(elect(play, 'unclean')).toBe('1@4 [1] []')
  })

  test('restore the preferred leaders periodically', () => {
    const play = threeOf({ balanceIntervalMs: 5000 })
    stop(play, 1)
    play.beat(1)
    play.alterIsr([2, 3, 1])
    play.pass(4999)
    expect(play.state()).toBe('2@1 [2,3,1] []')
    play.pass(1)
    expect(play.state()).toBe('1@2 [2,3,1] []')
  })
})

test('AssignReplicasToDirs moves a replica off a failed directory', () => {
  const play = threeOf()
  const assign = (brokerId: number, id: string) => {
    const topics = [{ topicId: uuid(1), partitions: [{ partitionIndex: 0 }] }]
    const directories = [{ id, topics }]
    play.do('assign-directories', { brokerId, brokerEpoch: play.epochOf(brokerId), directories })
    return play.partition().directories[brokerId - 1]
  }
  expect(assign(2, uuid(5002))).toBe(uuid(5002))
  expect(play.state()).toBe('1@0 [1,2,3] []')
  expect(assign(1, uuid(99))).toBe(uuid(99))
  expect(play.state()).toBe('2@1 [2,3] []')
})

describe('features', () => {
  const update = (play: ClusterPlay, name: string, level: number, change = {}) => {
    const updates = [{ name, level, direction: 'upgrade' as const, ...change }]
    const { records, result } = play.do('update-features', { updates, validateOnly: false, voterIds: [100] })
    return result.error?.message.replace(/^.*feature [^ ]+\. /, '') ?? records.length
  }

  test('are upgraded as far as every broker and controller supports', () => {
    const play = new ClusterPlay().join(1)
    expect(update(play, 'metadata.version', 34)).toBe('Local controller 100 only supports versions 25-33')
    expect(update(play, 'unheard.of', 1)).toBe('Feature unheard.of not found.')
    play.do('register-controller', {
      controllerId: 101,
      incarnationId: uuid(3),
      zkMigrationReady: false,
      listeners: [],
      features: [],
    })
    expect(update(play, 'group.version', 1)).toBe('Controller 101 does not support this feature.')
  })

  test('are downgraded only on request, and never below what the metadata needs', () => {
    const play = new ClusterPlay().join(1)
    expect(update(play, 'group.version', 0)).toMatch(/^Can't downgrade the version/)
    expect(update(play, 'group.version', 0, { direction: 'safe-downgrade' })).toBe(1)
    expect(update(play, 'metadata.version', 29, { direction: 'safe-downgrade' })).toMatch(/might delete metadata/)
  })

  test('of a new cluster with eligible leader replicas come with a min.insync.replicas for all brokers', () => {
    const { settings } = new ClusterPlay({ inSyncMinDefault: 2 }).controller
    const controller = new Controller(settings, 1, new MetadataImage().copy(), 0, 0)
    const level = (name: string, featureLevel: number) => ({ type: 'FeatureLevelRecord', name, featureLevel }) as const
    const records = [level('metadata.version', 30), level('eligible.leader.replicas.version', 1)]
    expect(controller.execute('bootstrap', { records }, 0).records).toEqual([
      ...records,
      { type: 'ConfigRecord', resourceType: 4, resourceName: '', name: 'min.insync.replicas', value: '2' },
    ])
  })

  test('with eligible leader replicas all brokers go by one min.insync.replicas', () => {
    const play = new ClusterPlay({ inSyncMinDefault: 2 }).join(1)
    const own = { type: 'ConfigRecord', resourceType: 4, resourceName: '1', name: 'min.insync.replicas', value: '3' }
    play.commit([own as never])
    play.failOver()
    expect(update(play, 'eligible.leader.replicas.version', 1)).toBe(3)
    const { configs } = play.controller.image
    expect([configs.of(4, '')?.get('min.insync.replicas'), configs.of(4, '1')]).toEqual(['2', undefined])
    const brokers = [{ name: '', changes: [{ name: 'min.insync.replicas', operation: 'delete', value: '' } as const] }]
    const { result } = play.do('alter-broker-configs', { brokers, isWhole: false, validateOnly: false })
    expect(result[0]!.error?.code).toBe(ErrorCode.InvalidConfig)
  })
})

test('partitions share their states after many restarts as at first', () => {
  const play = new ClusterPlay({ elr: true, inSyncMinDefault: 2, sessionTimeoutMs: 0 }).join(1, 2, 3)
  const defaults = { partitionCount: 20, replicationFactor: 3, assignments: [], configs: [] }
  const topics = [1, 2, 3].map((id) => ({ ...defaults, name: `t${id}`, topicId: uuid(id) }))
  play.do('create-topics', { topics, validateOnly: false })
  const all = [...play.controller.image.topics.all()]
  const states = () => new Set(all.flatMap(({ partitions }) => partitions)).size
  const fresh = states()
  for (let round = 0; round < 9; round++) {
    const brokerId = 1 + (round % 3)
    play.beat(brokerId, { wantShutDown: true })
    play.beat(brokerId, { wantFence: true })
    play.register(brokerId, { incarnationId: uuid(9000 + round), previousBrokerEpoch: play.epochOf(brokerId) })
    play.beat(brokerId)
    // They catch up in an order of their own: every seventh first.
    const places = all.flatMap((topic) => topic.partitions.map((_, partitionIndex) => ({ topic, partitionIndex })))
    for (let n = 0; n < places.length; n++) {
      const { topic, partitionIndex } = places[(n * 7) % places.length]!
      const { leader, leaderEpoch, partitionEpoch, isr } = topic.partitions[partitionIndex]!
      const newIsrWithEpochs = [...isr, brokerId].map((id) => ({ brokerId: id, brokerEpoch: -1 }))
      const asked = {
        partitionIndex,
        leaderEpoch,
        partitionEpoch,
        newIsr: [],
        newIsrWithEpochs,
        leaderRecoveryState: 0,
      }
      const partitions = { topicId: topic.topicId, partitions: [asked] }
      play.do('alter-partition', { brokerId: leader, brokerEpoch: play.epochOf(leader), topics: [partitions] })
    }
    play.do('elect-leaders', { election: 'preferred', partitions: null })
  }
  expect(all[0]!.partitions[0]!.partitionEpoch).toBeGreaterThan(20)
  expect(states()).toBe(fresh)
})
