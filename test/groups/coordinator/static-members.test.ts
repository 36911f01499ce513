import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { assignmentBytes } from '../../../src/base/wire/consumer-protocol.ts'
import { Bench, bytes, subscription } from './harness.ts'

/** A stable group of a static leader `a-1` and a static follower `b-2`. */
function stableOfTwo(version = 9): Bench {
  const bench = new Bench()
  bench.join({ instance: 'a', version })
  bench.join({ instance: 'b', version })
  bench.pass(6000)
  bench.sync('b-2', 1, {}, { groupInstanceId: 'b' })
  bench.sync('a-1', 1, { 'a-1': bytes(1), 'b-2': bytes(2) }, { groupInstanceId: 'a' })
  return bench
}

test('a static member joins without a member id, and gets one that begins with its instance id', () => {
  const bench = new Bench()
  const token = bench.join({ instance: 'a' })
  bench.pass(3000)
  expect(bench.response(token)).toMatchObject({ errorCode: 0, memberId: 'a-1', generationId: 1 })
  expect(bench.response(token).members[0].groupInstanceId).toBe('a')
})

test('a restarted static member replaces itself without a rebalance, once its new id is durable', () => {
  const bench = stableOfTwo()
  bench.holds = true
  const token = bench.join({ instance: 'b' })
  expect(bench.response(token)).toBeUndefined()
  bench.settle()
  expect(bench.response(token)).toMatchObject({
    errorCode: 0,
    memberId: 'b-3',
    generationId: 1,
    leader: 'a-1',
    members: [],
  })
  expect(bench.heartbeat('b-2', 1, 'b')).toBe(ErrorCode.FencedInstanceId)
  expect(bench.heartbeat('b-2', 1)).toBe(ErrorCode.UnknownMemberId)
  expect(bench.heartbeat('b-3', 1, 'b')).toBe(0)
  const sync = bench.sync('b-3', 1, {}, { groupInstanceId: 'b' })
  expect(bench.response(sync).assignment).toEqual(bytes(2))
  expect(bench.lastGroupRecord().members.map(({ memberId }) => memberId)).toEqual(['a-1', 'b-3'])
})

test('a restarted leader is told to skip the assignment from version 9 on (KIP-814)', () => {
  const bench = stableOfTwo()
  expect(bench.response(bench.join({ instance: 'a' }))).toMatchObject({
    leader: 'a-3',
    skipAssignment: true,
    members: [{ memberId: 'b-2' }, { memberId: 'a-3' }],
  })
  const older = stableOfTwo(8)
  expect(older.response(older.join({ instance: 'a', version: 8 }))).toMatchObject({
    leader: 'a-1',
    memberId: 'a-3',
    skipAssignment: false,
    members: [],
  })
})

test('the old member is restored if the new id cannot be written', () => {
  const bench = stableOfTwo()
  bench.holds = true
  const token = bench.join({ instance: 'b' })
  bench.settle(ErrorCode.NotLeaderOrFollower)
  expect(bench.response(token)).toMatchObject({ errorCode: ErrorCode.NotCoordinator })
  expect(bench.heartbeat('b-2', 1, 'b')).toBe(0)
  expect(bench.response(bench.sync('b-2', 1, {}, { groupInstanceId: 'b' })).assignment).toEqual(bytes(2))
})

test('a rebalance that begins before the new id is durable includes it', () => {
  const bench = stableOfTwo()
  bench.holds = true
  const token = bench.join({ instance: 'b', protocols: { range: bytes(1), sticky: bytes(1) } })
  const leading = bench.join({ instance: 'a', member: 'a-1' })
  expect(bench.response(token)).toMatchObject({ generationId: 2, memberId: 'b-3' })
  expect(bench.response(leading).members.map((each: { memberId: string }) => each.memberId)).toEqual(['a-1', 'b-3'])
  bench.settle(ErrorCode.NotLeaderOrFollower)
  expect(bench.heartbeat('b-3', 2, 'b')).toBe(0)
})

test('a restarted member that changes the selected protocol starts a rebalance', () => {
  const bench = new Bench()
  bench.join({ instance: 'a', protocols: { range: bytes(1), sticky: bytes(1) } })
  bench.pass(3000)
  bench.sync('a-1', 1, {}, { groupInstanceId: 'a' })
  const token = bench.join({ instance: 'a', protocols: { sticky: bytes(1), range: bytes(1) } })
  expect(bench.response(token)).toMatchObject({ generationId: 2, protocolName: 'sticky' })
})

test('a member that is replaced while its JoinGroup waits is fenced', () => {
  const bench = new Bench()
  const first = bench.join({ instance: 'a' })
  const second = bench.join({ instance: 'a' })
  expect(bench.response(first)).toMatchObject({ errorCode: ErrorCode.FencedInstanceId, memberId: 'a-1' })
  bench.pass(3000)
  expect(bench.response(second)).toMatchObject({ errorCode: 0, memberId: 'a-2' })
})

test('a replacement during CompletingRebalance starts a rebalance', () => {
  const bench = new Bench()
  bench.join({ instance: 'a' })
  const other = bench.join({ instance: 'b' })
  bench.pass(6000)
  const waiting = bench.sync('b-2', 1, {}, { groupInstanceId: 'b' })
  bench.join({ instance: 'a' })
  expect(bench.response(other).generationId).toBe(1)
  expect(bench.response(waiting).errorCode).toBe(ErrorCode.RebalanceInProgress)
  const again = bench.join({ instance: 'b', member: 'b-2' })
  expect(bench.response(again)).toMatchObject({ generationId: 2, leader: 'a-3' })
})

test('a rebalance does not remove a static member before its session expires', () => {
  const bench = stableOfTwo()
  bench.join({ member: 'a-1', instance: 'a', rebalanceMs: 2000 })
  bench.pass(9_999)
  expect(bench.describe().members).toHaveLength(2)
  bench.pass(1)
  expect(bench.describe().members).toHaveLength(1)
})

test('an operator removes a static member by its instance id', () => {
  const bench = stableOfTwo()
  expect(bench.leave(['', 'b'], ['', 'c'], ['a-9', 'a']).members).toMatchObject([
    { groupInstanceId: 'b', errorCode: 0 },
    { groupInstanceId: 'c', errorCode: ErrorCode.UnknownMemberId },
    { groupInstanceId: 'a', errorCode: ErrorCode.FencedInstanceId },
  ])
  expect(bench.describe().members).toHaveLength(1)
})

test('commits of a replaced member are rejected', () => {
  const bench = stableOfTwo()
  bench.join({ instance: 'b' })
  const more = { memberId: 'b-2', groupInstanceId: 'b', generationIdOrMemberEpoch: 1 }
  expect(bench.commitErrors(bench.commit({ 0: 1 }, more))).toEqual([ErrorCode.FencedInstanceId])
})

test('a restarted member gets its predecessor’s assignment, even during a cooperative handover', () => {
  const bench = stableOfTwo()
  const again = bench.join({ instance: 'a', member: 'a-1' })
  bench.join({ instance: 'b', member: 'b-2' })
  expect(bench.response(again)).toMatchObject({ generationId: 2, leader: 'a-1' })
  // The leader gives up partition 2, which b is to get in the next rebalance.
  bench.sync('a-1', 2, { 'a-1': bytes(1), 'b-2': bytes() }, { groupInstanceId: 'a' })
  expect(bench.response(bench.join({ instance: 'a', version: 8 }))).toMatchObject({
    memberId: 'a-3',
    generationId: 2,
    leader: 'a-1',
  })
  expect(bench.response(bench.sync('a-3', 2, {}, { groupInstanceId: 'a' })).assignment).toEqual(bytes(1))
  bench.pass(5000)
  expect(bench.heartbeat('a-3', 2, 'a')).toBe(0)
  expect(bench.heartbeat('b-2', 2, 'b')).toBe(0)
  // It is still the leader, so its JoinGroup starts a rebalance.
  bench.join({ instance: 'a', member: 'a-3' })
  expect(bench.heartbeat('b-2', 2, 'b')).toBe(ErrorCode.RebalanceInProgress)
})

test('a member that missed a generation cannot commit with the old one, and resumes from its position in the next', () => {
  const bench = stableOfTwo()
  const leading = bench.join({ instance: 'a', member: 'a-1', rebalanceMs: 2000, sessionMs: 30_000 })
  bench.heartbeat('b-2', 1, 'b')
  bench.pass(9000)
  bench.heartbeat('b-2', 1, 'b')
  bench.pass(9000)
  bench.heartbeat('b-2', 1, 'b')
  bench.pass(2000)
  // The leader knows only the metadata of b's last JoinGroup.
  expect(bench.response(leading)).toMatchObject({
    generationId: 2,
    members: [{ memberId: 'a-1' }, { memberId: 'b-2' }],
  })
  bench.sync('a-1', 2, { 'a-1': bytes(1, 2), 'b-2': bytes() }, { groupInstanceId: 'a' })
  const asA = { memberId: 'a-1', groupInstanceId: 'a', generationIdOrMemberEpoch: 2 }
  expect(bench.commitErrors(bench.commit({ 0: 5 }, asA))).toEqual([0])
  const asB = (generation: number) => ({
    ...asA,
    memberId: 'b-2',
    groupInstanceId: 'b',
    generationIdOrMemberEpoch: generation,
  })
  expect(bench.commitErrors(bench.commit({ 0: 1 }, asB(1)))).toEqual([ErrorCode.IllegalGeneration])
  const joined = bench.join({ instance: 'b', member: 'b-2', protocols: { range: bytes(7) } })
  bench.join({ instance: 'a', member: 'a-1' })
  expect(bench.response(joined)).toMatchObject({ errorCode: 0, generationId: 3, memberId: 'b-2' })
  bench.sync('a-1', 3, { 'a-1': bytes(1), 'b-2': bytes(2) }, { groupInstanceId: 'a' })
  expect(bench.commitErrors(bench.commit({ 0: 4 }, asB(3)))).toEqual([0])
  expect(bench.committed(0)).toBe(4)
})

test('a static consumer that returns with other topics causes a rebalance', () => {
  const bench = new Bench()
  const join = (...topics: string[]) => bench.join({ instance: 'one', protocols: { range: subscription(...topics) } })
  const first = join('orders', 'refunds')
  bench.pass(3000)
  const { memberId, generationId } = bench.response(first)
  const all = ['orders', 'refunds'].map((topic) => ({ topic, partitions: [0] }))
  for (const { topic } of all) bench.partitionCounts.set(topic, 1)
  bench.sync(memberId, generationId, { [memberId]: assignmentBytes(all, subscription()) }, { groupInstanceId: 'one' })
  const generations = [join('refunds', 'orders'), join('orders')].map((token) => bench.response(token).generationId)
  expect(generations).toEqual([generationId, generationId + 1])
})

test('a static leader that returns to a topic with more partitions causes a rebalance', () => {
  const bench = new Bench()
  const join = () => bench.join({ instance: 'one', protocols: { range: subscription('orders') } })
  bench.partitionCounts.set('orders', 2)
  const first = join()
  bench.pass(3000)
  const { memberId, generationId } = bench.response(first)
  const assignment = assignmentBytes([{ topic: 'orders', partitions: [0, 1] }], subscription('orders'))
  bench.sync(memberId, generationId, { [memberId]: assignment }, { groupInstanceId: 'one' })
  expect(bench.response(join())).toMatchObject({ generationId, skipAssignment: true })
  bench.partitionCounts.set('orders', 3)
  expect(bench.response(join())).toMatchObject({ generationId: generationId + 1, skipAssignment: false })
})
