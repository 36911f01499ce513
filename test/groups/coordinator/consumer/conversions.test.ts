import { expect, test } from 'vitest'
import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { assignmentBytes, readAssignment } from '../../../../src/base/wire/consumer-protocol.ts'
import { type Bench, bytes, SETTINGS } from '../harness.ts'
import { benchWith, Consumer, classicSubscription, describeGroup, recordTypes, settle } from './members.ts'

const ALL = [0, 1, 2, 3, 4, 5]
const protocolsOf = (owned: number[] = []) => ({ range: classicSubscription(['orders'], owned) })

/** Returns the id of a classic group's only member, in generation 1. */
function classic(
  bench: Bench,
  assignment = assignmentBytes([{ topic: 'orders', partitions: ALL }], bytes(0, 3)),
  type = 'consumer',
) {
  const { id, token } = bench.joinDynamic({ protocols: protocolsOf(), type })
  bench.pass(SETTINGS.groupInitialRebalanceDelayMs)
  bench.sync(id, bench.response(token).generationId, { [id]: assignment }, { protocolType: type })
  return id
}

function rejoin(bench: Bench, member: string, owned: number[]) {
  const { generationId, leader } = bench.response(bench.join({ member, protocols: protocolsOf(owned) }))
  const { assignment } = bench.response(bench.sync(member, generationId))
  return { generationId, leader, partitions: readAssignment(assignment)!.assignedPartitions[0]!.partitions }
}

test('a live classic group takes a new member, hands over partitions, and is classic again when that has left', () => {
  const bench = benchWith()
  const old = classic(bench)
  bench.commit({ 0: 5 }, { memberId: old, generationIdOrMemberEpoch: 1 })
  const from = bench.log.length
  const a = new Consumer(bench, 'a')
  expect(recordTypes(bench, from).slice(0, 6)).toEqual([-2, 5, 3, 7, 6, 8])
  expect([a.partitions, bench.heartbeat(old, 1), bench.describe().errorCode]).toEqual([
    [],
    ErrorCode.RebalanceInProgress,
    ErrorCode.GroupIdNotFound,
  ])

  const revoking = rejoin(bench, old, ALL)
  expect([revoking.generationId, revoking.leader, revoking.partitions.length, a.beat().assignment]).toEqual([
    1,
    '',
    3,
    null,
  ])
  expect(rejoin(bench, old, revoking.partitions).generationId).toBe(2)
  settle(a)
  expect([[...a.partitions, ...revoking.partitions].sort(), bench.heartbeat(old, 2)]).toEqual([ALL, 0])

  a.beat({ memberEpoch: -1 })
  expect(recordTypes(bench).slice(-7)).toEqual([-8, -7, -6, -5, -4, -3, 2])
  expect([bench.describe().groupState, bench.committed(0)]).toEqual(['PreparingRebalance', 5])
  bench.restart()
  expect([bench.describe().members.length, describeGroup(bench).errorCode]).toEqual([1, ErrorCode.GroupIdNotFound])
})

test.each([
  ['', () => undefined],
  [', also after a restart', (bench: Bench) => bench.restart()],
  [', also after another conversion', (bench: Bench) => new Consumer(bench, 'b')],
])('a classic member keeps its generation until it has rejoined%s', (_, meanwhile) => {
  const bench = benchWith()
  const memberId = classic(bench)
  const commit = (generationIdOrMemberEpoch: number) =>
    bench.response(bench.commit({ 0: 5 }, { memberId, generationIdOrMemberEpoch })).topics[0].partitions[0].errorCode
  new Consumer(bench, 'a').beat({ memberEpoch: -1 })
  meanwhile(bench)
  expect([bench.heartbeat(memberId, 1), commit(1), commit(0)]).toEqual([
    ErrorCode.RebalanceInProgress,
    ErrorCode.None,
    ErrorCode.IllegalGeneration,
  ])
  const { generationId } = bench.response(bench.join({ member: memberId, protocols: protocolsOf() }))
  bench.sync(memberId, generationId)
  bench.restart()
  expect([bench.heartbeat(memberId, 1), bench.heartbeat(memberId, generationId)]).toEqual([
    ErrorCode.IllegalGeneration,
    ErrorCode.None,
  ])
})

test('a rebalance in progress goes on, although the member that converts the group subscribes to nothing', () => {
  const bench = benchWith()
  const old = classic(bench)
  bench.joinDynamic({ protocols: protocolsOf() })
  new Consumer(bench, 'a', { subscribedTopicNames: [] })
  expect([bench.heartbeat(old, 1), rejoin(bench, old, []).partitions.length]).toEqual([
    ErrorCode.RebalanceInProgress,
    3,
  ])
})

test('a JoinGroup that waits is told to join again, and partitions in a cooperative handover stay with their owner', () => {
  const bench = benchWith()
  const old = classic(bench, assignmentBytes([], bytes(0, 3)))
  const { token } = bench.joinDynamic({ protocols: protocolsOf([4, 5]) })
  const a = new Consumer(bench, 'a')
  expect(bench.response(token).errorCode).toBe(ErrorCode.RebalanceInProgress)
  const owners = describeGroup(bench).members.filter(
    ({ memberId }: { memberId: string }) => memberId !== old && memberId !== 'a',
  )
  expect([owners[0].assignment.topicPartitions[0].partitions, a.partitions.filter((each) => each > 3)]).toEqual([
    [4, 5],
    [],
  ])
})

test.each([
  ['has user data in an assignment', {}, (bench: Bench) => classic(bench, bytes(0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 7))],
  ['is no group of consumers', {}, (bench: Bench) => classic(bench, undefined, 'connect')],
  ['may not be upgraded', { allowsUpgrade: false }, classic],
])('a classic group that %s stays as it is', (_, settings, make) => {
  const bench = benchWith(settings)
  const old = make(bench)
  const before = [bench.log.length, bench.memory.heldBytes]
  expect(new Consumer(bench, 'a').last.errorCode).toBe(ErrorCode.GroupIdNotFound)
  expect([bench.log.length, bench.memory.heldBytes, bench.heartbeat(old, 1)]).toEqual([...before, 0])
})

test('a classic static member that replaces the last new one makes the group classic, and learns in a rebalance that it leads', () => {
  const bench = benchWith()
  new Consumer(bench, 'a', { instanceId: 'one' })
  const { memberId, generationId } = bench.response(bench.join({ instance: 'one', protocols: protocolsOf() }))
  const { errorCode } = bench.response(bench.sync(memberId, generationId, {}, { groupInstanceId: 'one' }))
  const { leader } = bench.response(bench.join({ member: memberId, instance: 'one', protocols: protocolsOf() }))
  expect([errorCode, leader]).toEqual([27, memberId])
})

test('a classic static member does not inherit the regular expression of its predecessor (KAFKA-19720)', () => {
  const bench = benchWith()
  new Consumer(bench, 'a', { instanceId: 'one', subscribedTopicNames: [], subscribedTopicRegex: 'pay.*' })
  new Consumer(bench, 'b')
  bench.pass(1)
  const regexOf = () =>
    describeGroup(bench).members.find(({ instanceId }: { instanceId: string }) => instanceId === 'one')
      .subscribedTopicRegex
  expect(regexOf()).toBe('pay.*')
  bench.join({ instance: 'one', protocols: protocolsOf() })
  expect(regexOf()).toBe('')
})

test('an empty group takes either protocol, and keeps its offsets', () => {
  const bench = benchWith()
  bench.commit({ 0: 5 })
  const types = () =>
    bench
      .request(16, 5, { statesFilter: [], typesFilter: [] })
      .groups.map(({ groupType }: { groupType: string }) => groupType)
  new Consumer(bench, 'a').beat({ memberEpoch: -1 })
  expect(types()).toEqual(['consumer'])
  bench.leave([classic(bench)])
  expect(types()).toEqual(['classic'])
  new Consumer(bench, 'b')
  bench.restart()
  expect([types(), bench.committed(0)]).toEqual([['consumer'], 5])
})

test('of two kinds in the log the later stays, and the other is deleted', () => {
  const ofConsumers = benchWith()
  const ofClassic = benchWith()
  new Consumer(ofConsumers, 'a')
  classic(ofClassic)
  for (const [first, second, tombstone] of [
    [ofConsumers, ofClassic, -3],
    [ofClassic, ofConsumers, -2],
  ] as const) {
    const bench = benchWith()
    bench.log.push(...first.log, ...second.log)
    bench.restart()
    expect([recordTypes(bench).at(-1), describeGroup(bench).members.length]).toEqual([
      tombstone,
      second === ofConsumers ? 1 : 0,
    ])
  }
})
