import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Bench, ORDERS } from './harness.ts'

const OTHER_ID = 'otherAAAAAAAAAAAAAAAAA'

test('a commit is acknowledged and visible once it is durable', () => {
  const bench = new Bench()
  bench.holds = true
  const token = bench.commit({ 0: 42 })
  expect(bench.response(token)).toBeUndefined()
  expect(bench.committed(0)).toBe(-1)
  bench.settle()
  expect(bench.commitErrors(token)).toEqual([0])
  const found = { partitionIndex: 0, committedOffset: 42, committedLeaderEpoch: 5, metadata: 'm', errorCode: 0 }
  expect(bench.fetch([0])).toEqual([found])
  bench.restart()
  expect(bench.fetch([0])).toEqual([found])
})

test('a commit whose append fails has no effect', () => {
  const bench = new Bench()
  bench.commit({ 0: 1 })
  bench.holds = true
  const token = bench.commit({ 0: 2, 1: 2 })
  bench.settle(ErrorCode.NotEnoughReplicas)
  expect(bench.commitErrors(token)).toEqual([ErrorCode.CoordinatorNotAvailable, ErrorCode.CoordinatorNotAvailable])
  expect(bench.committed(0)).toBe(1)
  expect(bench.committed(1)).toBe(-1)
})

test('a commit or a deletion that no batch could hold is refused before it is encoded', () => {
  const bench = new Bench()
  const groupId = 'g'.repeat(32_000)
  expect(bench.commitErrors(bench.commit({ 0: 1 }, { groupId }))).toEqual([0])
  bench.holds = true
  const many = Object.fromEntries(Array.from({ length: 40 }, (_, partition) => [partition, 2]))
  expect(bench.commitErrors(bench.commit(many, { groupId }))).toEqual(Array(40).fill(ErrorCode.InvalidCommitOffsetSize))
  const topics = [{ name: 'orders', partitions: Array(40).fill({ partitionIndex: 0 }) }]
  expect(bench.response(bench.send(47, 0, { groupId, topics })).errorCode).toBe(ErrorCode.InvalidCommitOffsetSize)
  expect(bench.everyCommitted()).toEqual([`${groupId} orders 0: 1`])
})

test('a commit that the log finds too long is refused as a whole, also in a transaction', () => {
  const bench = new Bench()
  bench.commit({ 0: 1 })
  bench.holds = true
  for (const token of [bench.commit({ 0: 2, 1: 2 }), bench.commitPending({ 0: 3, 1: 3 })]) {
    bench.settle(ErrorCode.MessageTooLarge)
    expect(bench.commitErrors(token)).toEqual(Array(2).fill(ErrorCode.InvalidCommitOffsetSize))
  }
  expect([bench.committed(0), bench.committed(1)]).toEqual([1, -1])
})

test('a fetch with requireStable waits for the commits in flight', () => {
  const bench = new Bench()
  bench.holds = true
  bench.commit({ 0: 7 })
  const topics = [{ name: 'orders', topicId: ORDERS, partitionIndexes: [0] }]
  const token = bench.send(9, 7, { groupId: 'g', topics, groups: [], requireStable: true })
  expect(bench.response(token)).toBeUndefined()
  bench.settle()
  expect(bench.response(token).topics[0].partitions[0].committedOffset).toBe(7)
})

test('metrics see the durable offsets of the topic that has the name now', () => {
  const bench = new Bench()
  bench.commit({ 0: 3, 1: 4 })
  bench.commit({ 0: 9 }, { groupId: 'h' })
  bench.holds = true
  bench.commit({ 0: 5 })
  expect(bench.everyCommitted()).toEqual(['g orders 0: 3', 'g orders 1: 4', 'h orders 0: 9'])
  bench.settle()
  expect(bench.everyCommitted()).toEqual(['g orders 0: 5', 'g orders 1: 4', 'h orders 0: 9'])
  bench.topicIds.set('orders', OTHER_ID)
  expect(bench.everyCommitted()).toEqual([])
  bench.topicIds.delete('orders')
  expect(bench.everyCommitted()).toEqual([])
})

test.each([
  ['a generation for an unknown group', { groupId: 'x', generationIdOrMemberEpoch: 1 }, 8, ErrorCode.IllegalGeneration],
  ['the same from version 9 on', { groupId: 'x', generationIdOrMemberEpoch: 1 }, 9, ErrorCode.GroupIdNotFound],
  ['no member id for a group with members', {}, 9, ErrorCode.UnknownMemberId],
  ['an unknown member', { memberId: 'x', generationIdOrMemberEpoch: 1 }, 9, ErrorCode.UnknownMemberId],
  ['another generation', { memberId: 'client-1', generationIdOrMemberEpoch: 2 }, 9, ErrorCode.IllegalGeneration],
  ['valid fields', { memberId: 'client-1', generationIdOrMemberEpoch: 1 }, 9, ErrorCode.None],
])('a commit with %s', (_what, more, version, errorCode) => {
  const bench = new Bench()
  bench.stable()
  expect(bench.commitErrors(bench.commit({ 0: 1 }, more, version))).toEqual([errorCode])
})

test('a commit is rejected during CompletingRebalance, but not during PreparingRebalance', () => {
  const bench = new Bench()
  const { id } = bench.joinDynamic()
  bench.pass(3000)
  const commit = (): number[] | undefined =>
    bench.commitErrors(bench.commit({ 0: 1 }, { memberId: id, generationIdOrMemberEpoch: 1 }))
  expect(commit()).toEqual([ErrorCode.RebalanceInProgress])
  bench.sync(id, 1)
  expect(commit()).toEqual([0])
  bench.joinDynamic()
  expect(bench.describe().groupState).toBe('PreparingRebalance')
  expect(commit()).toEqual([0])
})

test('only the partition whose metadata is too long is rejected', () => {
  const bench = new Bench()
  const partition = { committedOffset: 1, committedLeaderEpoch: -1 }
  const partitions = [
    { ...partition, partitionIndex: 0, committedMetadata: 'x'.repeat(11) },
    { ...partition, partitionIndex: 1, committedMetadata: null },
    { ...partition, partitionIndex: 2, committedMetadata: 'x'.repeat(10) },
  ]
  const token = bench.commit({}, {}, 9, { partitions })
  expect(bench.commitErrors(token)).toEqual([ErrorCode.OffsetMetadataTooLarge, 0, 0])
  expect(bench.fetch([0, 1])).toMatchObject([{ committedOffset: -1 }, { committedOffset: 1, metadata: '' }])
})

test('an unknown topic is rejected, by name or by id', () => {
  const bench = new Bench()
  expect(bench.commitErrors(bench.commit({ 0: 1 }, {}, 9, { name: 'none' }))).toEqual([
    ErrorCode.UnknownTopicOrPartition,
  ])
  expect(bench.commitErrors(bench.commit({ 0: 1 }, {}, 10, { topicId: OTHER_ID }))).toEqual([ErrorCode.UnknownTopicId])
  expect(bench.commitErrors(bench.commit({ 0: 1 }, {}, 10, { name: '' }))).toEqual([0])
  expect(bench.committed(0)).toBe(1)
})

test('all offsets of a group can be fetched in each of the three response formats', () => {
  const bench = new Bench()
  bench.commit({ 0: 10, 3: 13 })
  const fetchAll = (version: number, groupId = 'g') =>
    bench.request(9, version, {
      groupId,
      topics: null,
      groups: [{ groupId, memberId: null, memberEpoch: -1, topics: null }],
      requireStable: false,
    })
  const partitions = [{ committedOffset: 10 }, { committedOffset: 13 }]
  expect(fetchAll(5).topics).toMatchObject([{ name: 'orders', partitions }])
  expect(fetchAll(9).groups).toMatchObject([{ groupId: 'g', topics: [{ name: 'orders', partitions }] }])
  expect(fetchAll(10).groups).toMatchObject([{ groupId: 'g', topics: [{ topicId: ORDERS, partitions }] }])
  expect(fetchAll(9, 'none').groups).toMatchObject([{ groupId: 'none', topics: [], errorCode: 0 }])
})

test('a fetch by an unknown topic id returns UNKNOWN_TOPIC_ID', () => {
  const bench = new Bench()
  const topics = [{ name: '', topicId: OTHER_ID, partitionIndexes: [0] }]
  const groups = [{ groupId: 'g', memberId: null, memberEpoch: -1, topics }]
  const response = bench.request(9, 10, { groupId: '', topics: null, groups, requireStable: false })
  expect(response.groups[0].topics[0].partitions).toMatchObject([
    { committedOffset: -1, errorCode: ErrorCode.UnknownTopicId },
  ])
})

test('a recreated topic inherits no offsets, with or without the metadata event', () => {
  const bench = new Bench()
  bench.commit({ 0: 1 })
  bench.topicIds.set('orders', OTHER_ID)
  expect(bench.committed(0)).toBe(-1)
  bench.commit({ 0: 5 })
  expect(bench.committed(0)).toBe(5)
  bench.topicsDeleted(ORDERS)
  expect(bench.committed(0)).toBe(5)
  bench.topicsDeleted(OTHER_ID)
  bench.topicIds.set('orders', OTHER_ID)
  bench.restart()
  expect(bench.committed(0)).toBe(-1)
})

test('a commit in flight is deleted with its topic', () => {
  const bench = new Bench()
  bench.holds = true
  bench.commit({ 0: 1 })
  bench.topicsDeleted(ORDERS)
  bench.settle()
  bench.settle()
  bench.restart()
  expect(bench.committed(0)).toBe(-1)
})

const deleteOffset = (bench: Bench, name = 'orders', groupId = 'g') =>
  bench.request(47, 0, { groupId, topics: [{ name, partitions: [{ partitionIndex: 0 }] }] })

test('OffsetDelete deletes the offsets of topics that the group does not consume', () => {
  const bench = new Bench()
  expect(deleteOffset(bench).errorCode).toBe(ErrorCode.GroupIdNotFound)
  expect(deleteOffset(bench, 'orders', '').errorCode).toBe(ErrorCode.InvalidGroupId)
  bench.commit({ 0: 1 })
  expect(deleteOffset(bench, 'none').topics[0].partitions[0].errorCode).toBe(ErrorCode.UnknownTopicOrPartition)
  expect(deleteOffset(bench)).toMatchObject({ errorCode: 0, topics: [{ partitions: [{ errorCode: 0 }] }] })
  bench.restart()
  expect(bench.committed(0)).toBe(-1)
})

test('OffsetDelete is rejected for a subscribed topic', () => {
  const bench = new Bench()
  const id = bench.stable()
  bench.commit({ 0: 1 }, { memberId: id, generationIdOrMemberEpoch: 1 })
  expect(deleteOffset(bench).topics[0].partitions[0].errorCode).toBe(ErrorCode.GroupSubscribedToTopic)
  bench.leave([id])
  expect(deleteOffset(bench).topics[0].partitions[0].errorCode).toBe(0)
})

test('OffsetDelete is rejected for an active group of another protocol type', () => {
  const bench = new Bench()
  bench.stable({ type: 'connect' })
  expect(deleteOffset(bench).errorCode).toBe(ErrorCode.NonEmptyGroup)
})

test('a commit of version 2 to 4 can set its retention time', () => {
  const bench = new Bench()
  bench.commit({ 0: 1 }, { retentionTimeMs: 25_000 }, 4)
  bench.restart()
  bench.pass(20_000)
  expect(bench.committed(0)).toBe(1)
  bench.pass(10_000)
  expect(bench.committed(0)).toBe(-1)
})

test('a clock that jumps expires nothing', () => {
  const bench = new Bench()
  bench.commit({ 0: 1 })
  bench.jumpMs = 30 * 86_400_000
  bench.pass(20_000)
  expect(bench.committed(0)).toBe(1)
  bench.jumpMs = 0
  bench.pass(100_000)
  expect(bench.committed(0)).toBe(-1)
})
