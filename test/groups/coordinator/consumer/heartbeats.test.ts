import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { ORDERS, SETTINGS } from '../harness.ts'
import { benchWith, Consumer, describeGroup, heartbeat, JOINING, owning, recordTypes, settle } from './members.ts'

const ALL = [0, 1, 2, 3, 4, 5]

function pair(bench = benchWith()) {
  const a = new Consumer(bench, 'a')
  const b = new Consumer(bench, 'b')
  settle(a, b)
  return { bench, a, b }
}

test("the first member gets epoch 2 and all partitions, in Kafka's records", () => {
  const bench = benchWith()
  const a = new Consumer(bench, 'a')
  expect([a.epoch, a.partitions, recordTypes(bench)]).toEqual([2, ALL, [5, 3, 7, 6, 8]])
  // Without this tag, which says null, Kafka would take the member for a classic one.
  expect([...bench.log[0]!.value!.slice(-4)]).toEqual([1, 0, 1, 0])
  a.beat({ memberEpoch: -1 })
  expect(recordTypes(bench, 5)).toEqual([-8, -7, -5, 3, 6])
  expect(bench.request(42, 2, { groupsNames: ['g'] }).results[0].errorCode).toBe(0)
  expect([recordTypes(bench, 10), bench.memory.heldBytes]).toEqual([[-6, -4, -3, -2], 0])
})

test('a partition reaches a newcomer only after its owner has confirmed the revocation', () => {
  const bench = benchWith()
  const a = new Consumer(bench, 'a')
  const b = new Consumer(bench, 'b')
  expect([b.epoch, b.partitions]).toEqual([3, []])
  a.beat()
  expect([a.epoch, a.partitions.length]).toEqual([2, 3])
  a.beat()
  a.beat(owning(...ALL))
  b.confirm()
  expect([a.epoch, b.partitions, describeGroup(bench).groupState]).toEqual([2, [], 'Reconciling'])
  a.confirm()
  b.beat()
  expect([a.epoch, [...a.partitions, ...b.partitions].sort(), describeGroup(bench).groupState]).toEqual([
    3,
    ALL,
    'Stable',
  ])
})

test.each([
  [{ rebalanceTimeoutMs: -1 }, ErrorCode.InvalidRequest],
  [{ topicPartitions: null }, ErrorCode.InvalidRequest],
  [owning(1), ErrorCode.InvalidRequest],
  [{ subscribedTopicNames: null }, ErrorCode.InvalidRequest],
  [{ memberId: '' }, ErrorCode.InvalidRequest],
  [{ memberEpoch: -2 }, ErrorCode.InvalidRequest],
  [{ serverAssignor: 'sticky' }, ErrorCode.UnsupportedAssignor],
  [{ subscribedTopicRegex: '(' }, ErrorCode.InvalidRegularExpression],
  [{ memberEpoch: 3 }, ErrorCode.GroupIdNotFound],
])('a join with %j is rejected, and leaves nothing', (fields, errorCode) => {
  const bench = benchWith()
  expect(bench.response(heartbeat(bench, { ...JOINING, ...fields })).errorCode).toBe(errorCode)
  expect([bench.log, bench.memory.heldBytes]).toEqual([[], 0])
})

test('the previous epoch passes only with partitions that are still assigned, and gets the assignment again', () => {
  const { bench, a } = pair()
  const at = (memberEpoch: number, fields = {}) => bench.response(heartbeat(bench, { memberEpoch, ...fields }))
  expect(at(2, owning(...a.partitions))).toMatchObject({
    errorCode: 0,
    memberEpoch: 3,
    assignment: { topicPartitions: a.assignment },
  })
  for (const response of [at(2), at(2, owning(...ALL)), at(1, owning()), at(4)])
    expect(response.errorCode).toBe(ErrorCode.FencedMemberEpoch)
  expect([at(3).assignment, at(3, { memberId: 'x' }).errorCode]).toEqual([null, ErrorCode.UnknownMemberId])
})

test('targets are computed once an interval, and a newcomer meanwhile gets the old epoch and nothing', () => {
  const bench = benchWith({ assignmentIntervalMs: 1000 })
  new Consumer(bench, 'a')
  const b = new Consumer(bench, 'b')
  expect([b.epoch, describeGroup(bench).groupState]).toEqual([2, 'Assigning'])
  bench.pass(1000)
  expect(b.beat().memberEpoch).toBe(3)
})

test('members beat quickly while their group rebalances, and the one that is due first gives up a partition', () => {
  const bench = benchWith()
  bench.partitionCounts.set('orders', 4)
  const members = ['a', 'b'].map((id) => new Consumer(bench, id))
  settle(...members)
  expect(members[0]!.last.heartbeatIntervalMs).toBe(100)
  bench.pass(4000)
  expect(members[1]!.beat().heartbeatIntervalMs).toBe(5000)
  bench.pass(4000)
  members[0]!.beat()
  const c = new Consumer(bench, 'c')
  settle(members[1]!, c)
  expect([...members, c].map(({ partitions }) => partitions.length)).toEqual([2, 1, 1])
})

test('an unsubscribed topic goes at once, even before the next target', () => {
  const bench = benchWith({ assignmentIntervalMs: 1000 })
  const a = new Consumer(bench, 'a')
  a.beat({ subscribedTopicNames: [] })
  expect([a.epoch, a.partitions]).toEqual([2, []])
})

test('more partitions and a recreated topic reach the members', () => {
  const { bench, a, b } = pair()
  bench.partitionCounts.set('orders', 8)
  bench.topicsGrown(ORDERS)
  settle(a, b)
  expect([a.partitions.length, b.partitions.length]).toEqual([4, 4])
  bench.topicIds.set('orders', 'secondAAAAAAAAAAAAAAAA')
  bench.topicsDeleted(ORDERS)
  settle(a, b)
  expect([...a.assignment, ...b.assignment].map(({ topicId }) => topicId)).toEqual([
    'secondAAAAAAAAAAAAAAAA',
    'secondAAAAAAAAAAAAAAAA',
  ])
})

test('a regular expression matches whole names that the caller may describe, and new topics at once', () => {
  const bench = benchWith()
  bench.topicIds.set('my-orders', 'mineAAAAAAAAAAAAAAAAAA').set('orders-secret', 'secretAAAAAAAAAAAAAAAA')
  const a = new Consumer(bench, 'a', { subscribedTopicNames: null, subscribedTopicRegex: 'orders.*' })
  expect([a.epoch, a.last.heartbeatIntervalMs]).toEqual([1, 100])
  bench.pass(1)
  settle(a)
  expect(a.assignment.map(({ topicId }) => topicId)).toEqual([ORDERS])
  bench.topicIds.set('orders-2', 'secondAAAAAAAAAAAAAAAA')
  bench.topicsGrown(ORDERS)
  bench.pass(1)
  settle(a)
  expect(a.partitions).toHaveLength(12)
  const from = bench.log.length
  a.beat({ subscribedTopicRegex: '' })
  expect([a.partitions, recordTypes(bench, from).slice(0, 3)]).toEqual([[], [5, -16, 3]])
})

test('an expression with many topics takes those that are created in a row together, and delays no other', () => {
  const bench = benchWith()
  const create = (name: string) => {
    bench.topicIds.set(name, `${name.padEnd(21, '_')}A`)
    bench.partitionCounts.set(name, 1)
  }
  for (let i = 0; i < 1000; i++) create(`t${i}`)
  const wide = new Consumer(bench, 'a', { subscribedTopicNames: [], subscribedTopicRegex: 't.*' })
  const narrow = new Consumer(bench, 'b', { subscribedTopicNames: [], subscribedTopicRegex: 'u.*' })
  for (let ms = 0; ms < 100; ms++) bench.pass(1)
  const from = bench.log.length

  for (let i = 0; i < 25; i++) {
    create(`t-new${i}`)
    bench.topicsGrown(ORDERS)
    bench.pass(1)
  }
  const resolutions = recordTypes(bench, from).filter((type) => type === 16)
  expect(resolutions).toHaveLength(1)

  create('u')
  bench.topicsGrown(ORDERS)
  for (let ms = 0; ms < 10; ms++) bench.pass(1)
  settle(wide, narrow)
  expect([narrow.partitions.length, wide.partitions.length < 1025]).toEqual([1, true])

  for (let ms = 0; ms < 50; ms++) bench.pass(1)
  settle(wide)
  expect(wide.partitions).toHaveLength(1025)
})

test('a member that drops its regular expression begins an epoch, in which others get its partitions (KAFKA-19891)', () => {
  const bench = benchWith()
  const byRegex = { subscribedTopicNames: [], subscribedTopicRegex: 'orders.*' }
  const a = new Consumer(bench, 'a', byRegex)
  // The expression stays in use, so its removal is no other cause of an epoch.
  const b = new Consumer(bench, 'b', byRegex)
  bench.pass(1)
  settle(a, b)
  expect([a.partitions.length, b.partitions.length]).toEqual([3, 3])
  a.beat({ subscribedTopicRegex: '' })
  settle(a, b)
  expect([a.partitions, b.partitions.toSorted()]).toEqual([[], ALL])
})

test('the new partitions of a topic that only a regular expression matches are assigned (KAFKA-18916)', () => {
  const bench = benchWith()
  const a = new Consumer(bench, 'a', { subscribedTopicNames: null, subscribedTopicRegex: 'orders.*' })
  bench.pass(1)
  settle(a)
  expect(a.partitions).toEqual(ALL)
  bench.partitionCounts.set('orders', ALL.length + 1)
  bench.topicsGrown(ORDERS)
  bench.pass(1)
  settle(a)
  expect(a.partitions).toEqual([...ALL, ALL.length])
})

test("a static member's successor takes its partitions without a new epoch, but only after it has left", () => {
  const bench = benchWith()
  const a = new Consumer(bench, 'a', { instanceId: 'one' })
  expect(new Consumer(bench, 'b', { instanceId: 'one' }).last.errorCode).toBe(ErrorCode.UnreleasedInstanceId)
  a.beat({ memberEpoch: -2 })
  const b = new Consumer(bench, 'b', { instanceId: 'one' })
  expect([b.epoch, b.partitions, a.beat({ memberEpoch: 2 }).errorCode]).toEqual([2, ALL, ErrorCode.FencedInstanceId])
  expect(bench.leave(['', 'one']).members[0].errorCode).toBe(0)
  expect(describeGroup(bench).groupState).toBe('Empty')
})

test('static members that restart with another assignor are assigned by it', () => {
  const bench = benchWith()
  bench.topicIds.set('payments', 'paymentsAAAAAAAAAAAAAA')
  for (const topic of ['orders', 'payments']) bench.partitionCounts.set(topic, 1)
  const join = (id: string, instanceId: string, serverAssignor: string) =>
    new Consumer(bench, id, { instanceId, serverAssignor, subscribedTopicNames: ['orders', 'payments'] })
  const a = join('a', 'one', 'uniform')
  const b = join('b', 'two', 'uniform')
  settle(a, b)
  expect([a.partitions, b.partitions]).toEqual([[0], [0]])
  a.beat({ memberEpoch: -2 })
  const c = join('c', 'one', 'range')
  b.beat({ memberEpoch: -2 })
  const d = join('d', 'two', 'range')
  settle(c, d)
  expect([c.partitions, d.partitions]).toEqual([[0, 0], []])
})

test('a new topic is matched with the rights of the next member that is heard, if they are different users', () => {
  const bench = benchWith()
  const byRegex = { subscribedTopicNames: [], subscribedTopicRegex: 'orders.*' }
  bench.principal = 'User:admin'
  const a = new Consumer(bench, 'a', byRegex)
  bench.pass(1)
  bench.principal = 'User:guest'
  const b = new Consumer(bench, 'b', byRegex)
  bench.topicIds.set('orders-secret', 'secretAAAAAAAAAAAAAAAA')
  bench.topicsGrown(ORDERS)
  bench.pass(1)
  bench.principal = 'User:admin'
  a.beat()
  bench.pass(1)
  settle(a, b)
  expect(a.partitions.length + b.partitions.length).toBe(12)
})

test('an older epoch may commit the partitions that the member has held since then', () => {
  const { bench, a, b } = pair()
  const commit = (partition: number, epoch: number, version = 9) =>
    bench.commitErrors(
      bench.commit({ [partition]: 1 }, { memberId: 'a', generationIdOrMemberEpoch: epoch }, version),
    )![0]
  const own = a.partitions[0]!
  const other = b.partitions[0]!
  const stale = ErrorCode.StaleMemberEpoch
  expect([commit(other, 3), commit(own, 2), commit(other, 2), commit(own, 1), commit(own, 4)]).toEqual([
    0,
    0,
    stale,
    stale,
    stale,
  ])
  expect([commit(own, 3, 8), bench.commitErrors(bench.commit({ 0: 1 }))![0]]).toEqual([
    ErrorCode.UnsupportedVersion,
    ErrorCode.UnknownMemberId,
  ])
  expect(bench.commitErrors(bench.commitPending({ [other]: 1 }, 1, { memberId: 'a', generationId: 2 }))).toEqual([
    ErrorCode.IllegalGeneration,
  ])
  const fetch = (memberEpoch: number) =>
    bench.request(9, 9, { groups: [{ groupId: 'g', memberId: 'a', memberEpoch, topics: null }], topics: null })
      .groups[0].errorCode
  expect([fetch(3), fetch(2)]).toEqual([0, stale])
})

test('offsets expire by their commit time once their topic is unsubscribed, and then the group', () => {
  const bench = benchWith({ sessionTimeoutMs: 2 * SETTINGS.offsetsRetentionMs })
  bench.commit({ 0: 5 })
  new Consumer(bench, 'a')
  bench.pass(1.5 * SETTINGS.offsetsRetentionMs)
  expect(bench.committed(0)).toBe(5)
  bench.pass(SETTINGS.offsetsRetentionMs)
  expect([bench.committed(0), bench.memory.heldBytes]).toEqual([-1, 0])
})

describe('the log', () => {
  test('must have a change before any member hears of it, and changes wait behind one batch', () => {
    const bench = benchWith()
    bench.holds = true
    const tokens = ['a', 'b', 'c'].map((memberId) => heartbeat(bench, { ...JOINING, memberId }))
    const responded = () => tokens.filter((token) => bench.response(token) !== undefined).length
    expect([responded(), bench.heldCount]).toEqual([0, 1])
    bench.settle()
    expect([responded(), bench.heldCount]).toEqual([1, 1])
    bench.settle()
    expect(responded()).toBe(3)
  })

  test.each(['fails', 'times out'])(
    'gets a batch once if its append %s, and members are told to retry meanwhile',
    (how) => {
      const bench = benchWith()
      bench.holds = true
      const token = heartbeat(bench, JOINING)
      if (how === 'fails') bench.settle(ErrorCode.NotEnoughReplicas)
      else bench.timeOut()
      const errors = [token, heartbeat(bench, { ...JOINING, memberId: 'b' })].map(
        (each) => bench.response(each).errorCode,
      )
      expect(errors).toEqual([ErrorCode.CoordinatorNotAvailable, ErrorCode.CoordinatorNotAvailable])
      bench.holds = false
      bench.pass(1000)
      expect([recordTypes(bench), new Consumer(bench, 'a').partitions]).toEqual([[5, 3, 7, 6, 8], ALL])
    },
  )

  test('takes no change that is too large for a batch or for the memory, and the group stays as it was', () => {
    for (const [bench, errorCode] of [
      [benchWith({}, undefined, 2000), ErrorCode.UnknownServerError],
      [benchWith({}, 40_000), ErrorCode.CoordinatorNotAvailable],
    ] as const) {
      new Consumer(bench, 'a')
      const before = [describeGroup(bench), bench.memory.heldBytes]
      const subscribedTopicNames = Array.from({ length: 1000 }, (_, i) => `topic-${i}`)
      expect(new Consumer(bench, 'b', { subscribedTopicNames }).last.errorCode).toBe(errorCode)
      expect([describeGroup(bench), bench.memory.heldBytes]).toEqual(before)
    }
  })

  test('gives the same group in any order, and a session and a revocation begin anew', () => {
    const bench = benchWith()
    const a = new Consumer(bench, 'a')
    const b = new Consumer(bench, 'b')
    a.beat()
    const before = describeGroup(bench)
    const last = new Map(bench.log.map((record) => [`${record.key}`, record]))
    bench.log.splice(0, bench.log.length, ...[...last.values()].reverse())
    bench.pass(15_000)
    bench.restart()
    const after = describeGroup(bench)
    expect({ ...after, members: after.members.reverse() }).toEqual(before)
    bench.pass(19_999)
    expect(a.beat().errorCode).toBe(0)
    bench.pass(1)
    settle(b)
    expect([a.beat().errorCode, b.partitions]).toEqual([ErrorCode.UnknownMemberId, ALL])
  })
})

test('a change whose record could not be loaded again is undone', () => {
  const bench = benchWith()
  const a = new Consumer(bench, 'a')
  const logged = bench.log.length
  expect(new Consumer(bench, 'b', { rackId: 'x'.repeat(32_768) }).last.errorCode).toBe(ErrorCode.InvalidRequest)
  expect([bench.log.length, a.beat().errorCode, a.partitions]).toEqual([logged, 0, ALL])
})
