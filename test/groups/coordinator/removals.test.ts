// The deletion and expiry of groups and offsets, DescribeGroups and ListGroups.
import { expect, onTestFinished, test, vi } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Groups } from '../../../src/groups/coordinator/groups/groups.ts'
import { Bench, bytes, ORDERS, subscription } from './harness.ts'

const deleteGroup = (bench: Bench, groupId = 'g'): number =>
  bench.request(42, 2, { groupsNames: [groupId] }).results[0].errorCode

test('a group without members is deleted with its offsets', () => {
  const bench = new Bench()
  expect(deleteGroup(bench)).toBe(ErrorCode.GroupIdNotFound)
  const id = bench.stable()
  bench.commit({ 0: 1 }, { memberId: id, generationIdOrMemberEpoch: 1 })
  expect(deleteGroup(bench)).toBe(ErrorCode.NonEmptyGroup)
  bench.leave([id])
  expect(deleteGroup(bench)).toBe(0)
  expect(bench.describe().errorCode).toBe(ErrorCode.GroupIdNotFound)
  bench.restart()
  expect(bench.describe().errorCode).toBe(ErrorCode.GroupIdNotFound)
  expect(bench.committed(0)).toBe(-1)
})

test('a group that is being deleted rejects requests, and is restored if the append fails', () => {
  const bench = new Bench()
  bench.commit({ 0: 1 })
  bench.holds = true
  const token = bench.send(42, 2, { groupsNames: ['g'] })
  expect(bench.describe().groupState).toBe('Dead')
  expect(bench.response(bench.join()).errorCode).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(bench.commitErrors(bench.commit({ 0: 2 }))).toEqual([ErrorCode.CoordinatorNotAvailable])
  expect(bench.heartbeat('x', 1)).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(bench.response(bench.sync('x', 1)).errorCode).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(bench.leave(['x']).errorCode).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(deleteGroup(bench)).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(bench.committed(0)).toBe(1)
  bench.settle(ErrorCode.NotLeaderOrFollower)
  bench.settle(ErrorCode.NotLeaderOrFollower)
  expect(bench.response(token).results[0].errorCode).toBe(ErrorCode.NotCoordinator)
  expect(bench.describe().groupState).toBe('Empty')
  expect(bench.committed(0)).toBe(1)
})

test('a commit in flight is deleted with its group', () => {
  const bench = new Bench()
  bench.holds = true
  bench.commit({ 0: 1 })
  const token = bench.send(42, 2, { groupsNames: ['g'] })
  while (bench.heldCount > 0) bench.settle()
  expect(bench.response(token).results[0].errorCode).toBe(0)
  bench.restart()
  expect(bench.committed(0)).toBe(-1)
})

test('the tombstones of a deletion are split into batches within message.max.bytes', () => {
  const bench = new Bench({ batchBytesMax: 1000 })
  bench.commit(Object.fromEntries(Array.from({ length: 30 }, (_, partition) => [partition, 1])))
  bench.holds = true
  const token = bench.send(42, 2, { groupsNames: ['g'] })
  // Each offset's tombstone takes up to 85 bytes. The group's tombstone is the last batch.
  expect(bench.heldCount).toBe(3 + 1)
  while (bench.heldCount > 0) bench.settle()
  expect(bench.response(token).results[0].errorCode).toBe(0)
  expect(bench.committed(29)).toBe(-1)
})

test('offsets of a group that never had members expire by their commit time', () => {
  const bench = new Bench()
  bench.commit({ 0: 1 })
  bench.pass(60_000)
  bench.commit({ 1: 2 })
  bench.pass(40_000)
  expect(bench.committed(0)).toBe(-1)
  expect(bench.committed(1)).toBe(2)
  bench.pass(60_000)
  expect(bench.describe().errorCode).toBe(ErrorCode.GroupIdNotFound)
})

test('offsets expire by how long their group has been empty, across a restart too', () => {
  const bench = new Bench()
  const id = bench.stable()
  bench.commit({ 0: 1 }, { memberId: id, generationIdOrMemberEpoch: 1 })
  for (let i = 0; i < 30; i++) {
    bench.pass(5000)
    expect(bench.heartbeat(id, 1)).toBe(0)
  }
  expect(bench.committed(0)).toBe(1)
  bench.leave([id])
  bench.pass(50_000)
  bench.restart()
  bench.pass(40_000)
  expect(bench.committed(0)).toBe(1)
  bench.pass(20_000)
  expect(bench.committed(0)).toBe(-1)
  expect(bench.describe().errorCode).toBe(ErrorCode.GroupIdNotFound)
})

test('an active consumer group loses the offsets of topics that it no longer subscribes to', () => {
  const bench = new Bench()
  bench.topicIds.set('other', 'otherAAAAAAAAAAAAAAAAA')
  const id = bench.stable()
  const by = { memberId: id, generationIdOrMemberEpoch: 1 }
  bench.commit({ 0: 1 }, by)
  bench.commit({ 0: 1 }, by, 9, { name: 'other' })
  for (let i = 0; i < 24; i++) {
    bench.pass(5000)
    bench.heartbeat(id, 1)
  }
  const { topics } = bench.request(9, 5, { groupId: 'g', topics: null, groups: [], requireStable: false })
  expect(topics.map((each: { name: string }) => each.name)).toEqual(['orders'])
})

test('an active group of another protocol type loses no offsets', () => {
  const bench = new Bench()
  const id = bench.stable({ type: 'connect' })
  bench.commit({ 0: 1 }, { memberId: id, generationIdOrMemberEpoch: 1 })
  for (let i = 0; i < 24; i++) {
    bench.pass(5000)
    bench.heartbeat(id, 1)
  }
  expect(bench.committed(0)).toBe(1)
})

test('nothing expires where the subscriptions cannot be read', () => {
  const bench = new Bench()
  const id = bench.stable({ protocols: { range: bytes(0) } })
  bench.commit({ 0: 1 }, { memberId: id, generationIdOrMemberEpoch: 1 })
  for (let i = 0; i < 24; i++) {
    bench.pass(5000)
    bench.heartbeat(id, 1)
  }
  expect(bench.committed(0)).toBe(1)
})

test('a group is described in each of its states', () => {
  const bench = new Bench()
  expect(bench.describe('g', 5)).toMatchObject({ errorCode: 0, errorMessage: null, groupState: 'Dead' })
  expect(bench.describe('g', 6)).toMatchObject({
    errorCode: ErrorCode.GroupIdNotFound,
    errorMessage: 'Group g not found.',
  })
  // With the longest id, a message that quoted it in full would exceed the limit of a string.
  expect(bench.describe('g'.repeat(32_767), 6).errorMessage!.length).toBeLessThan(32_767)
  const { id } = bench.joinDynamic()
  expect(bench.describe().groupState).toBe('PreparingRebalance')
  bench.pass(3000)
  expect(bench.describe().groupState).toBe('CompletingRebalance')
  bench.sync(id, 1, { [id]: bytes(4) })
  expect(bench.describe()).toMatchObject({
    errorCode: 0,
    groupState: 'Stable',
    protocolType: 'consumer',
    protocolData: 'range',
    members: [
      {
        memberId: id,
        groupInstanceId: null,
        clientId: 'client',
        clientHost: '/10.0.0.1',
        memberMetadata: subscription('orders'),
        memberAssignment: bytes(4),
      },
    ],
  })
})

test('groups are filtered by state and type, ignoring case', () => {
  const bench = new Bench()
  bench.stable()
  bench.commit({ 0: 1 }, { groupId: 'simple' })
  const list = (statesFilter: string[], typesFilter: string[]): string[] =>
    bench.request(16, 5, { statesFilter, typesFilter }).groups.map((each: { groupId: string }) => each.groupId)
  expect(list([], [])).toEqual(['g', 'simple'])
  expect(list(['stable'], [])).toEqual(['g'])
  expect(list(['EMPTY', 'Dead'], [])).toEqual(['simple'])
  expect(list([], ['Classic'])).toEqual(['g', 'simple'])
  expect(list([], ['consumer'])).toEqual([])
  expect(bench.request(16, 5, { statesFilter: [], typesFilter: [] }).groups[0]).toEqual({
    groupId: 'g',
    protocolType: 'consumer',
    groupState: 'Stable',
    groupType: 'classic',
  })
})

test('an offset of millrace’s own client stays until retention has passed it, also after a load', () => {
  const bench = new Bench()
  bench.isMillrace = true
  bench.commit({ 0: 7 })
  bench.restart()
  const checkWith = (logStartOffset: number) => {
    for (const onResult of bench.logStartCalls.splice(0)) onResult(logStartOffset)
    bench.pass(10_000)
    return bench.committed(0)
  }
  bench.pass(1_000_000)
  // The leader is silent at first.
  expect([-1, 0, 7, 8].map(checkWith)).toEqual([7, 7, 7, -1])
})

test('a deleted topic costs only the groups that have offsets in it, also after a load', () => {
  const bench = new Bench()
  bench.topicIds.set('other', 'otherAAAAAAAAAAAAAAAAA')
  for (let i = 0; i < 20; i++) bench.commit({ 0: 1 }, { groupId: `idle${i}` }, 9, { name: 'other' })
  bench.commit({ 0: 1 }, { groupId: 'loaded' })
  bench.restart()
  bench.commit({ 0: 1 })
  const walks = vi.spyOn(Groups.prototype, 'all')
  onTestFinished(() => walks.mockRestore())
  const recordCount = bench.log.length

  bench.topicsDeleted(ORDERS)
  expect(walks).not.toHaveBeenCalled()
  expect(bench.log.length).toBe(recordCount + 2)
  expect(bench.everyCommitted()).toEqual(Array.from({ length: 20 }, (_, i) => `idle${i} other 0: 1`))
})

test('the offsets of two topics that had one name go each with its own topic', () => {
  const bench = new Bench()
  const successor = 'secondAAAAAAAAAAAAAAAA'
  bench.commit({ 0: 1, 1: 1 })
  bench.topicIds.set('orders', successor)
  bench.commit({ 1: 2 })
  bench.topicsDeleted(ORDERS)
  expect([bench.committed(0), bench.committed(1)]).toEqual([-1, 2])
  bench.topicsDeleted(successor)
  expect(bench.describe().errorCode).toBe(ErrorCode.GroupIdNotFound)
})
