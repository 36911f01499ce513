// Share groups (KIP-932) as histories: members, the initialization and deletion of their partitions' state, and the
// log.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { ShareGroupSettings } from '../../../src/groups/coordinator/groups/contract.ts'
import {
  count,
  each,
  NO_PARTITIONS,
  type Partitions,
  partitionsOf,
} from '../../../src/groups/coordinator/groups/modern/partitions.ts'
import { assignShares } from '../../../src/groups/coordinator/groups/share/assignor.ts'
import { Random } from '../../kit/random.ts'
import { Consumer, describeGroup, recordTypes } from './consumer/members.ts'
import { Bench, ORDERS, type Response, SETTINGS, type ShareCall } from './harness.ts'
import { SHARE_SETTINGS } from './topics.ts'

const { CoordinatorNotAvailable, GroupIdNotFound, NonEmptyGroup, UnknownTopicOrPartition } = ErrorCode

/** The topic `orders` has two partitions. */
function benchWith(settings: Partial<ShareGroupSettings> = {}, bytesMax?: number): Bench {
  const bench = new Bench({ shareGroup: () => ({ ...SHARE_SETTINGS, ...settings }) }, bytesMax)
  bench.partitionCounts.set('orders', 2)
  return bench
}

function beat(bench: Bench, memberId: string, memberEpoch: number, fields: object = {}): Response {
  const subscribedTopicNames = memberEpoch === 0 ? ['orders'] : null
  return bench.request(76, 1, { groupId: 'g', memberId, memberEpoch, rackId: null, subscribedTopicNames, ...fields })
}

/** Returns the epoch, and then the partitions unless the response has none. */
const told = ({ memberEpoch, assignment }: Response) =>
  assignment === null
    ? [memberEpoch]
    : [memberEpoch, assignment.topicPartitions.flatMap((each: Response) => each.partitions)]

const shown = (calls: readonly ShareCall[]) =>
  calls.map(({ partition, stateEpoch, startOffset }) =>
    stateEpoch === undefined ? `delete ${partition}` : `initialize ${partition} at ${startOffset}, epoch ${stateEpoch}`,
  )

/** The member `a` has both partitions at epoch 3. */
function working(bench = benchWith()): Bench {
  beat(bench, 'a', 0)
  bench.completeShareCalls()
  beat(bench, 'a', 2)
  return bench
}

function empty(): Bench {
  const bench = working()
  beat(bench, 'a', -1)
  return bench
}

const described = (bench: Bench) => bench.request(77, 1, { groupIds: ['g'] }).groups[0]
const initialized = (bench: Bench) =>
  bench
    .request(90, 1, { groups: [{ groupId: 'g', topics: null }] })
    .groups[0].topics.flatMap(({ partitions }: Response) => partitions.map((each: Response) => each.partitionIndex))
const alter = (bench: Bench, starts: Record<number, number>, topicName = 'orders') =>
  bench.send(91, 0, {
    groupId: 'g',
    topics: [
      {
        topicName,
        partitions: Object.entries(starts).map(([i, startOffset]) => ({ partitionIndex: +i, startOffset })),
      },
    ],
  })
const deleteOffsets = (bench: Bench, ...names: string[]) =>
  bench.send(92, 0, { groupId: 'g', topics: names.map((topicName) => ({ topicName })) })
const deleteGroup = (bench: Bench) => bench.send(42, 2, { groupsNames: ['g'] })

test('the first member has its partitions at its second heartbeat, whatever the assignment interval', () => {
  const bench = benchWith({ assignmentIntervalMs: 1000 })
  const first = beat(bench, 'a', 0)
  expect([told(first), first.heartbeatIntervalMs, recordTypes(bench)]).toEqual([[2, []], 100, [10, 11, 12, 14, 15]])
  expect(shown(bench.completeShareCalls())).toEqual(['initialize 0 at -1, epoch 2', 'initialize 1 at -1, epoch 2'])
  bench.pass(100)
  expect([told(beat(bench, 'a', 2)), recordTypes(bench, 5)]).toEqual([
    [3, [0, 1]],
    [15, 11, 13, 12, 14],
  ])
  expect(describeGroup(bench, true).history).toMatchObject([
    { cause: 'join', epoch: 3, laterCauses: 0, durationMs: 100, movedPartitions: 2, longestUnownedMs: 100 },
  ])
  bench.pass(4000)
  expect(beat(bench, 'a', 3)).toMatchObject({ assignment: null, heartbeatIntervalMs: 5000 })
})

test('no share coordinator is called before the intent is committed, and no member is told before the result is', () => {
  const bench = benchWith()
  bench.holds = true
  beat(bench, 'a', 0)
  bench.settle()
  expect(bench.shareCalls).toEqual([])
  bench.settle()
  bench.completeShareCalls()
  expect(beat(bench, 'a', 2)).toBeUndefined()
})

test('members share partitions at once, and give nothing up first', () => {
  const bench = working()
  expect([beat(bench, 'b', 0), beat(bench, 'a', 3)].map(told)).toEqual([
    [4, [1]],
    [4, [0]],
  ])
  expect(described(bench)).toMatchObject({ groupState: 'Stable', groupEpoch: 4, assignorName: 'simple' })
  expect(describeGroup(bench, true).history.at(-1)).toMatchObject({ movedPartitions: 1, longestUnownedMs: 0 })
  const from = bench.log.length
  expect([told(beat(bench, 'b', -1)), recordTypes(bench, from)]).toEqual([[-1], [-14, -13, -10, 11]])
  expect(told(beat(bench, 'a', 4))).toEqual([5, [0, 1]])
})

test('the previous epoch passes and gets the assignment again; any other is fenced', () => {
  const bench = working()
  expect([told(beat(bench, 'a', 2)), told(beat(bench, 'a', 0))]).toEqual([
    [3, [0, 1]],
    [3, [0, 1]],
  ])
  expect([beat(bench, 'a', 1), beat(bench, 'a', 4), beat(bench, 'b', 3)].map((each) => each.errorCode)).toEqual([
    ErrorCode.FencedMemberEpoch,
    ErrorCode.FencedMemberEpoch,
    ErrorCode.UnknownMemberId,
  ])
})

test.each([
  { memberId: '' },
  { memberId: 'm'.repeat(37) },
  { groupId: ' ' },
  { rackId: '' },
  { memberEpoch: -2 },
  { subscribedTopicNames: [] },
])('a join with %j is invalid', (fields) => {
  expect(beat(benchWith(), 'a', 0, fields).errorCode).toBe(ErrorCode.InvalidRequest)
})

test('a full group and a full coordinator take no new member, and keep nothing of it', () => {
  expect(beat(working(benchWith({ maxSize: 1 })), 'b', 0).errorCode).toBe(ErrorCode.GroupMaxSizeReached)
  const bench = benchWith({}, 3000)
  expect([beat(bench, 'a', 0).errorCode, bench.memory.heldBytes, bench.log]).toEqual([CoordinatorNotAvailable, 0, []])
})

test('a session expires, but the group never does', () => {
  const bench = working()
  bench.pass(10 * SETTINGS.offsetsRetentionMs)
  const listed = bench.request(16, 5, { statesFilter: [], typesFilter: ['Share'] }).groups
  expect(listed).toEqual([{ groupId: 'g', protocolType: 'share', groupState: 'Empty', groupType: 'share' }])
})

test('an id has one kind, even while its group is empty', () => {
  const bench = empty()
  expect([
    bench.response(bench.join()).errorCode,
    new Consumer(bench, 'c').last.errorCode,
    bench.commitErrors(bench.commit({ 0: 5 }))![0],
    bench.describe().errorCode,
  ]).toEqual([ErrorCode.InconsistentGroupProtocol, GroupIdNotFound, GroupIdNotFound, GroupIdNotFound])
  const other = benchWith()
  other.commit({ 0: 5 })
  expect([beat(other, 'a', 0), other.response(alter(other, { 0: 1 }))].map((each) => each.errorCode)).toEqual([
    GroupIdNotFound,
    GroupIdNotFound,
  ])
})

test('a failed initialization is retried with backoff and a higher epoch, while the other partitions are in use', () => {
  const bench = benchWith()
  beat(bench, 'a', 0)
  bench.completeShareCalls(({ partition }) => partition * CoordinatorNotAvailable)
  expect(told(beat(bench, 'a', 2))).toEqual([3, [0]])
  bench.pass(250)
  expect(shown(bench.completeShareCalls(() => CoordinatorNotAvailable))).toEqual(['initialize 1 at -1, epoch 4'])
  bench.pass(499)
  expect(bench.shareCalls).toEqual([])
  bench.pass(1)
  expect([shown(bench.completeShareCalls()), told(beat(bench, 'a', 3))]).toEqual([
    ['initialize 1 at -1, epoch 5'],
    [5, [0, 1]],
  ])
})

test('a new coordinator finishes an initialization, assigns its result, and repeats none', () => {
  const bench = benchWith()
  beat(bench, 'a', 0)
  bench.restart()
  expect(told(beat(bench, 'a', 2))).toEqual([3])
  expect(shown(bench.completeShareCalls())).toEqual(['initialize 0 at -1, epoch 3', 'initialize 1 at -1, epoch 3'])
  bench.restart()
  expect([told(beat(bench, 'a', 3)), bench.shareCalls]).toEqual([[4, [0, 1]], []])
})

test('new partitions are initialized at once, and a topic made anew inherits nothing', () => {
  const bench = working()
  bench.partitionCounts.set('orders', 3)
  bench.topicsGrown(ORDERS)
  expect([shown(bench.completeShareCalls()), told(beat(bench, 'a', 3))]).toEqual([
    ['initialize 2 at 0, epoch 3'],
    [4, [0, 1, 2]],
  ])
  const topicId = 'anewAAAAAAAAAAAAAAAAAA'
  bench.topicIds.set('orders', topicId)
  bench.topicsDeleted(ORDERS)
  expect(bench.completeShareCalls().map((call) => [call.topicId, call.startOffset])).toEqual(
    Array(3).fill([topicId, 0]),
  )
  expect(beat(bench, 'a', 4).assignment.topicPartitions).toEqual([{ topicId, partitions: [0, 1, 2] }])
})

test('only an added partition begins at 0, also without members and under a new coordinator', () => {
  const bench = benchWith()
  alter(bench, { 0: 7 })
  bench.completeShareCalls()
  bench.restart()
  bench.partitionCounts.set('orders', 3)
  bench.topicsGrown(ORDERS)
  bench.completeShareCalls(() => CoordinatorNotAvailable)
  bench.restart()
  expect(shown(bench.completeShareCalls())).toEqual(['initialize 2 at 0, epoch 3'])
  beat(bench, 'a', 0)
  expect(shown(bench.shareCalls)).toEqual(['initialize 1 at -1, epoch 4'])
})

test('a topic that is created under a waiting member begins at 0', () => {
  const bench = benchWith()
  bench.topicIds.clear()
  beat(bench, 'a', 0)
  bench.topicIds.set('orders', ORDERS)
  bench.topicsGrown(ORDERS)
  expect(bench.shareCalls.map(({ startOffset }) => startOffset)).toEqual([0, 0])
})

test('a topic that was deleted while no coordinator ran is dropped at the next check', () => {
  const bench = empty()
  bench.topicIds.clear()
  bench.restart()
  const from = bench.log.length
  bench.pass(3 * SETTINGS.offsetsRetentionCheckIntervalMs)
  expect(recordTypes(bench, from)).toEqual([15])
})

test('altering offsets creates the group, raises the epoch each time, and keeps members out meanwhile', () => {
  const bench = benchWith()
  const first = alter(bench, { 0: 7, 9: 7 })
  const second = alter(bench, { 0: 8 })
  expect(beat(bench, 'a', 0).errorCode).toBe(CoordinatorNotAvailable)
  expect([shown(bench.completeShareCalls()), shown(bench.completeShareCalls(() => 124))]).toEqual([
    ['initialize 0 at 7, epoch 2'],
    ['initialize 0 at 8, epoch 3'],
  ])
  const errorsOf = (token: number) =>
    bench.response(token).responses[0].partitions.map((each: Response) => each.errorCode)
  expect([errorsOf(first), errorsOf(second)]).toEqual([[0, UnknownTopicOrPartition], [124]])
  expect([told(beat(bench, 'a', 0)), shown(bench.shareCalls)]).toEqual([[4, [0]], ['initialize 1 at -1, epoch 4']])
})

test('altering only unknown topics creates no group', () => {
  const bench = benchWith()
  expect(bench.response(alter(bench, { 0: 1 }, 'missing')).responses[0].partitions[0].errorCode).toBe(
    UnknownTopicOrPartition,
  )
  expect([bench.log, bench.memory.heldBytes]).toEqual([[], 0])
})

test('offsets and the group itself stay while it has members', () => {
  const bench = working()
  const [altered, deleted, removed] = [alter(bench, { 0: 1 }), deleteOffsets(bench, 'orders'), deleteGroup(bench)].map(
    (token) => bench.response(token),
  )
  expect([altered, deleted, removed.results[0]].map((each) => each.errorCode)).toEqual(Array(3).fill(NonEmptyGroup))
})

test('a deletion of offsets that fails is finished later, also by a new coordinator', () => {
  const bench = empty()
  const token = deleteOffsets(bench, 'orders', 'missing')
  bench.completeShareCalls(({ partition }) => partition * CoordinatorNotAvailable)
  expect(bench.response(token).responses.map((each: Response) => each.errorCode)).toEqual([
    CoordinatorNotAvailable,
    UnknownTopicOrPartition,
  ])
  bench.restart()
  expect([initialized(bench), shown(bench.completeShareCalls())]).toEqual([[], ['delete 0', 'delete 1']])
  expect(bench.response(deleteOffsets(bench, 'orders')).responses[0].errorMessage).toMatch('no offset information')
})

test('a group is deleted after its state, with tombstones in the order that Kafka needs', () => {
  const bench = empty()
  const from = bench.log.length
  const token = deleteGroup(bench)
  expect([bench.response(token), shown(bench.completeShareCalls())]).toEqual([undefined, ['delete 0', 'delete 1']])
  expect([bench.response(token).results[0].errorCode, recordTypes(bench, from)]).toEqual([
    0,
    [15, 15, -12, -15, -11, -2],
  ])
  expect(bench.memory.heldBytes).toBe(0)
  bench.restart()
  expect(described(bench).errorCode).toBe(GroupIdNotFound)
})

test('the log holds the group in any order', () => {
  const bench = working()
  const before = described(bench)
  const last = new Map(bench.log.map((record) => [`${record.key}`, record]))
  bench.log.splice(0, bench.log.length, ...[...last.values()].reverse())
  bench.restart()
  expect([described(bench), initialized(bench), told(beat(bench, 'a', 3))]).toEqual([before, [0, 1], [3]])
})

test('the assignor gives each partition its share of the members, evenly, and moves nothing without need', () => {
  const random = new Random(1)
  let targets: Partitions[] = []
  for (let round = 0; round < 300; round++) {
    const members = 1 + random.below(12)
    const partitions = 1 + random.below(12)
    const all = partitionsOf(Array.from({ length: partitions }, (_, i) => [i % 2 ? 'odd' : 'even', i, 0] as const))
    const assign = () =>
      assignShares(
        Array.from({ length: members }, (_, i) => ({ topics: ['even', 'odd'], target: targets[i] ?? NO_PARTITIONS })),
        all,
      )
    targets = assign()
    const sharers = Array.from(each(all), ([topic, i]) => targets.filter((target) => target.get(topic)?.has(i)).length)
    expect(new Set(sharers)).toEqual(new Set([Math.ceil(members / partitions)]))
    const loads = targets.map(count)
    expect(Math.min(...loads)).toBeGreaterThanOrEqual(Math.max(1, Math.max(...loads) - 1))
    expect(assign()).toEqual(targets)
  }
})

test('a group initializes many partitions with few calls at a time, and a failed one holds back no other', () => {
  const bench = benchWith()
  bench.partitionCounts.set('orders', 1000)
  beat(bench, 'a', 0)
  const rounds = []
  while (bench.shareCalls.length > 0)
    rounds.push(bench.completeShareCalls(({ partition }) => (partition === 3 ? CoordinatorNotAvailable : 0)).length)
  expect(rounds).toEqual([256, 256, 256, 232])
  expect(told(beat(bench, 'a', 2))[1]).toHaveLength(999)
})
