// SyncGroup, Heartbeat and LeaveGroup.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Bench, bytes } from './harness.ts'

function twoThatJoined(): { bench: Bench; leader: string; follower: string } {
  const bench = new Bench()
  const leader = bench.joinDynamic().id
  const follower = bench.joinDynamic().id
  bench.pass(6000)
  return { bench, leader, follower }
}

test('members receive their assignment once it is durable', () => {
  const { bench, leader, follower } = twoThatJoined()
  bench.holds = true
  const early = bench.sync(follower, 1)
  const leaders = bench.sync(leader, 1, { [leader]: bytes(1), [follower]: bytes(2), stranger: bytes(3) })
  expect(bench.response(early)).toBeUndefined()
  bench.settle()
  expect(bench.response(early)).toMatchObject({ errorCode: 0, protocolName: 'range', assignment: bytes(2) })
  expect(bench.response(leaders)).toMatchObject({ errorCode: 0, assignment: bytes(1) })
  expect(bench.response(bench.sync(follower, 1)).assignment).toEqual(bytes(2))
  expect(bench.lastGroupRecord()).toMatchObject({ generation: 1, leader, protocol: 'range', protocolType: 'consumer' })
})

test.each([
  [ErrorCode.NotEnoughReplicas, ErrorCode.CoordinatorNotAvailable],
  [ErrorCode.NotLeaderOrFollower, ErrorCode.NotCoordinator],
  [ErrorCode.KafkaStorageError, ErrorCode.NotCoordinator],
  [ErrorCode.MessageTooLarge, ErrorCode.UnknownServerError],
  [ErrorCode.CoordinatorLoadInProgress, ErrorCode.CoordinatorLoadInProgress],
])('an assignment whose append fails with %d returns %d, and the group rebalances', (error, returned) => {
  const { bench, leader, follower } = twoThatJoined()
  bench.holds = true
  const early = bench.sync(follower, 1)
  const leaders = bench.sync(leader, 1)
  bench.settle(error)
  expect(bench.response(early).errorCode).toBe(returned)
  expect(bench.response(leaders)).toMatchObject({ errorCode: returned, assignment: bytes() })
  expect(bench.describe().groupState).toBe('PreparingRebalance')
})

test('an assignment for an old generation changes nothing', () => {
  const { bench, leader, follower } = twoThatJoined()
  bench.holds = true
  const leaders = bench.sync(leader, 1, { [leader]: bytes(1) })
  bench.join({ member: follower, protocols: { range: bytes(7) } })
  expect(bench.response(leaders).errorCode).toBe(ErrorCode.RebalanceInProgress)
  bench.settle()
  expect(bench.describe().groupState).toBe('PreparingRebalance')
  const second = bench.join({ member: leader })
  expect(bench.response(second).generationId).toBe(2)
  expect(
    bench.describe().members.map((each: { memberAssignment: Uint8Array }) => each.memberAssignment.length),
  ).toEqual([0, 0])
})

test('a leader’s repeated SyncGroup is written once', () => {
  const { bench, leader } = twoThatJoined()
  bench.holds = true
  const first = bench.sync(leader, 1, { [leader]: bytes(1) })
  const second = bench.sync(leader, 1, { [leader]: bytes(2) })
  expect(bench.heldCount).toBe(1)
  expect(bench.response(first).errorCode).toBe(ErrorCode.RebalanceInProgress)
  bench.settle()
  expect(bench.response(second).assignment).toEqual(bytes(1))
})

test.each([
  ['no group id', { groupId: '' }, ErrorCode.InvalidGroupId],
  ['an unknown group', { groupId: 'other' }, ErrorCode.UnknownMemberId],
  ['an unknown member', { memberId: 'x' }, ErrorCode.UnknownMemberId],
  ['an unknown instance', { groupInstanceId: 'x' }, ErrorCode.UnknownMemberId],
  ['another generation', { generationId: 7 }, ErrorCode.IllegalGeneration],
  ['another protocol', { protocolName: 'sticky' }, ErrorCode.InconsistentGroupProtocol],
  ['another protocol type', { protocolType: 'connect' }, ErrorCode.InconsistentGroupProtocol],
  ['no protocol in version 5', { protocolName: null }, ErrorCode.InconsistentGroupProtocol],
])('SyncGroup with %s is rejected', (_what, more, errorCode) => {
  const bench = new Bench()
  const id = bench.stable()
  expect(bench.response(bench.sync(id, 1, {}, more)).errorCode).toBe(errorCode)
})

test('SyncGroup during PreparingRebalance returns REBALANCE_IN_PROGRESS', () => {
  const { bench, leader, follower } = twoThatJoined()
  bench.join({ member: follower, protocols: { range: bytes(7) } })
  expect(bench.response(bench.sync(leader, 1)).errorCode).toBe(ErrorCode.RebalanceInProgress)
})

test('members that join but send no SyncGroup are removed after the rebalance timeout', () => {
  const { bench, leader, follower } = twoThatJoined()
  bench.sync(leader, 1, {})
  for (let i = 0; i < 3; i++) {
    expect(bench.heartbeat(follower, 1)).toBe(0)
    expect(bench.heartbeat(leader, 1)).toBe(0)
    bench.pass(5000)
  }
  expect(bench.heartbeat(follower, 1)).toBe(0)
  expect(bench.heartbeat(leader, 1)).toBe(0)
  bench.pass(5000)
  expect(bench.heartbeat(follower, 1)).toBe(ErrorCode.UnknownMemberId)
  expect(bench.heartbeat(leader, 1)).toBe(ErrorCode.RebalanceInProgress)
})

test.each([
  ['no group id', '', 'x', 1, ErrorCode.InvalidGroupId],
  ['an unknown group', 'other', 'x', 1, ErrorCode.UnknownMemberId],
  ['an unknown member', 'g', 'x', 1, ErrorCode.UnknownMemberId],
  ['another generation', 'g', 'client-1', 2, ErrorCode.IllegalGeneration],
  ['valid fields', 'g', 'client-1', 1, ErrorCode.None],
])('a heartbeat with %s', (_what, group, member, generation, errorCode) => {
  const bench = new Bench()
  bench.stable()
  expect(bench.heartbeat(member, generation, null, group)).toBe(errorCode)
})

test('a member is removed when its session expires, and the others rebalance', () => {
  const { bench, leader, follower } = twoThatJoined()
  bench.sync(follower, 1)
  bench.sync(leader, 1)
  bench.pass(9000)
  expect(bench.heartbeat(follower, 1)).toBe(0)
  bench.pass(1000)
  expect(bench.heartbeat(follower, 1)).toBe(ErrorCode.RebalanceInProgress)
  expect(bench.describe().members.map((each: { memberId: string }) => each.memberId)).toEqual([follower])
})

test('a commit counts as a heartbeat', () => {
  const bench = new Bench()
  const id = bench.stable()
  bench.pass(9000)
  bench.commit({ 0: 1 }, { memberId: id, generationIdOrMemberEpoch: 1 })
  bench.pass(9000)
  expect(bench.heartbeat(id, 1)).toBe(0)
})

test('the group becomes Empty in a new generation when its last member leaves', () => {
  const bench = new Bench()
  const id = bench.stable()
  expect(bench.leave([id])).toMatchObject({ errorCode: 0, members: [{ memberId: id, errorCode: 0 }] })
  expect(bench.describe()).toMatchObject({ groupState: 'Empty', protocolType: 'consumer', members: [] })
  expect(bench.lastGroupRecord()).toMatchObject({ generation: 2, protocol: null, leader: null, members: [] })
  expect(bench.heartbeat(id, 2)).toBe(ErrorCode.UnknownMemberId)
  expect(bench.response(bench.sync(id, 2)).errorCode).toBe(ErrorCode.UnknownMemberId)
})

test('before version 3 LeaveGroup names one member, whose error is the top-level error', () => {
  const bench = new Bench()
  const id = bench.stable()
  const leave = (memberId: string): number => bench.request(13, 2, { groupId: 'g', memberId, members: [] }).errorCode
  expect(leave('x')).toBe(ErrorCode.UnknownMemberId)
  expect(leave(id)).toBe(0)
  expect(bench.request(13, 2, { groupId: '', memberId: 'x', members: [] }).errorCode).toBe(ErrorCode.InvalidGroupId)
})

test('a member with a waiting JoinGroup can leave, and so can a pending member', () => {
  const bench = new Bench()
  const { id, token } = bench.joinDynamic()
  const pending = bench.response(bench.join()).memberId
  expect(bench.leave([id], [pending]).members.map((each: { errorCode: number }) => each.errorCode)).toEqual([0, 0])
  expect(bench.response(token).errorCode).toBe(ErrorCode.UnknownMemberId)
  bench.pass(3000)
  expect(bench.describe().groupState).toBe('Empty')
})

test('LeaveGroup for an unknown group returns UNKNOWN_MEMBER_ID for every member', () => {
  const bench = new Bench()
  expect(bench.leave(['x'])).toMatchObject({ errorCode: 0, members: [{ errorCode: ErrorCode.UnknownMemberId }] })
})

test('a restart loads the group from the log and starts new sessions', () => {
  const bench = new Bench()
  const id = bench.stable()
  bench.restart()
  expect(bench.describe()).toMatchObject({ groupState: 'Stable', protocolData: 'range', members: [{ memberId: id }] })
  expect(bench.heartbeat(id, 1)).toBe(0)
  expect(bench.response(bench.sync(id, 1)).assignment).toEqual(bytes(1))
  bench.pass(9999)
  expect(bench.describe().groupState).toBe('Stable')
  bench.pass(1)
  expect(bench.heartbeat(id, 1)).toBe(ErrorCode.UnknownMemberId)
})

test('a member that is removed before it reads its assignment is a zombie and cannot commit', () => {
  const { bench, leader, follower } = twoThatJoined()
  bench.sync(leader, 1, { [leader]: bytes(1), [follower]: bytes(2) })
  const unread = bench.sync(follower, 1)
  expect(bench.response(unread)).toMatchObject({ errorCode: 0, assignment: bytes(2) })
  bench.pass(9000)
  bench.heartbeat(leader, 1)
  bench.pass(9000)
  const token = bench.join({ member: leader })
  expect(bench.response(token)).toMatchObject({ generationId: 2, members: [{ memberId: leader }] })
  bench.sync(leader, 2, { [leader]: bytes(1, 2) })
  const more = { memberId: follower, generationIdOrMemberEpoch: 1 }
  expect(bench.commitErrors(bench.commit({ 0: 1 }, more))).toEqual([ErrorCode.UnknownMemberId])
  expect(bench.heartbeat(follower, 1)).toBe(ErrorCode.UnknownMemberId)
})

test('a generation without a stored assignment is reused after the coordinator restarts', () => {
  const bench = new Bench()
  const first = bench.join({ instance: 'a' })
  bench.pass(3000)
  bench.sync('a-1', 1, { 'a-1': bytes(1, 2) }, { groupInstanceId: 'a' })
  bench.join({ instance: 'b' })
  const again = bench.join({ instance: 'a', member: 'a-1' })
  expect(bench.response(first).generationId).toBe(1)
  expect(bench.response(again)).toMatchObject({ generationId: 2, members: [{ memberId: 'a-1' }, { memberId: 'b-2' }] })
  bench.restart()
  expect(bench.describe().members).toMatchObject([{ memberId: 'a-1' }])
  // A member that saw the lost generation has no assignment from it, and is told to rejoin.
  expect(bench.heartbeat('a-1', 2, 'a')).toBe(ErrorCode.IllegalGeneration)
  const other = bench.join({ instance: 'b' })
  const joined = bench.join({ instance: 'a', member: 'a-1', protocols: { range: bytes(7) } })
  expect(bench.response(joined)).toMatchObject({ generationId: 2, leader: 'a-1' })
  expect(bench.response(other)).toMatchObject({ generationId: 2, memberId: 'b-3' })
})
