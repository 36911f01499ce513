import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Bench, bytes, subscription } from './harness.ts'

test('a new member is given its id, joins with it, and leads its group after the initial delay', () => {
  const bench = new Bench()
  const first = bench.response(bench.join())
  expect(first).toMatchObject({ errorCode: ErrorCode.MemberIdRequired, memberId: 'client-1', generationId: -1 })
  const token = bench.join({ member: 'client-1' })
  bench.pass(2999)
  expect(bench.response(token)).toBeUndefined()
  bench.pass(1)
  expect(bench.response(token)).toMatchObject({
    errorCode: ErrorCode.None,
    generationId: 1,
    protocolType: 'consumer',
    protocolName: 'range',
    leader: 'client-1',
    memberId: 'client-1',
    skipAssignment: false,
    members: [{ memberId: 'client-1', groupInstanceId: null, metadata: subscription('orders') }],
  })
})

test('before version 4 a new member joins at once', () => {
  const bench = new Bench()
  const token = bench.join({ version: 3 })
  bench.pass(3000)
  expect(bench.response(token)).toMatchObject({ errorCode: ErrorCode.None, memberId: 'client-1', generationId: 1 })
})

test('the initial rebalance is extended while members keep joining, up to the rebalance timeout', () => {
  const bench = new Bench()
  const token = bench.joinDynamic({ rebalanceMs: 7000 }).token
  bench.pass(2000)
  bench.joinDynamic({ rebalanceMs: 7000 })
  bench.pass(3000)
  bench.joinDynamic({ rebalanceMs: 7000 })
  bench.pass(1999)
  expect(bench.response(token)).toBeUndefined()
  bench.pass(1)
  expect(bench.response(token).members).toHaveLength(3)
})

test.each([
  ['no group id', { group: '' }, ErrorCode.InvalidGroupId],
  ['a session timeout below the minimum', { sessionMs: 5999 }, ErrorCode.InvalidSessionTimeout],
  ['a session timeout above the maximum', { sessionMs: 60_001 }, ErrorCode.InvalidSessionTimeout],
  ['a member of an unknown group', { member: 'x' }, ErrorCode.UnknownMemberId],
  ['no protocol type', { type: '' }, ErrorCode.InconsistentGroupProtocol],
  ['no protocol', { protocols: {} }, ErrorCode.InconsistentGroupProtocol],
])('%s is rejected', (_what, options, errorCode) => {
  const bench = new Bench()
  expect(bench.response(bench.join(options))).toMatchObject({ errorCode })
  expect(bench.request(16, 4, { statesFilter: [], typesFilter: [] }).groups).toEqual([])
})

test('a member with another protocol type, or no common protocol, is rejected', () => {
  const bench = new Bench()
  bench.stable()
  expect(bench.response(bench.join({ type: 'connect' })).errorCode).toBe(ErrorCode.InconsistentGroupProtocol)
  const other = bench.response(bench.join({ protocols: { sticky: bytes(1) } }))
  expect(other.errorCode).toBe(ErrorCode.InconsistentGroupProtocol)
})

test('members vote among the protocols that all of them have', () => {
  const bench = new Bench()
  const range = bytes(1)
  const sticky = bytes(2)
  const custom = bytes(3)
  const one = bench.joinDynamic({ protocols: { custom, range, sticky } })
  const two = bench.joinDynamic({ protocols: { sticky, range } })
  const three = bench.joinDynamic({ protocols: { sticky, range } })
  bench.pass(6000)
  expect(bench.response(one.token)).toMatchObject({ protocolName: 'sticky', leader: one.id })
  expect(bench.response(one.token).members.map((each: { metadata: Uint8Array }) => each.metadata[0])).toEqual([2, 2, 2])
  expect(bench.response(two.token).members).toEqual([])
  expect(bench.response(three.token).leader).toBe(one.id)
})

test('a protocol named twice has one vote', () => {
  const bench = new Bench()
  const request = {
    groupId: 'g',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 20_000,
    memberId: '',
    groupInstanceId: null,
  }
  const twice = ['a', 'a', 'b'].map((name) => ({ name, metadata: bytes(1) }))
  bench.send(11, 3, { ...request, protocolType: 'consumer', protocols: twice, reason: null })
  const token = bench.joinDynamic({ protocols: { b: bytes(2), c: bytes(2) } }).token
  bench.pass(6000)
  expect(bench.response(token).protocolName).toBe('b')
})

test('a pending member is forgotten after its session timeout', () => {
  const bench = new Bench()
  const { memberId } = bench.response(bench.join())
  bench.pass(10_000)
  expect(bench.response(bench.join({ member: memberId })).errorCode).toBe(ErrorCode.UnknownMemberId)
})

test('a rebalance waits for a pending member until its session timeout', () => {
  const bench = new Bench()
  const leader = bench.stable()
  bench.join()
  const token = bench.join({ member: leader })
  bench.pass(9999)
  expect(bench.response(token)).toBeUndefined()
  bench.pass(1)
  expect(bench.response(token).generationId).toBe(2)
})

test('an unchanged follower that rejoins a stable group gets the current generation, but the leader starts a rebalance', () => {
  const bench = new Bench()
  const leader = bench.joinDynamic()
  const follower = bench.joinDynamic()
  bench.pass(6000)
  bench.sync(follower.id, 1)
  bench.sync(leader.id, 1)
  expect(bench.response(bench.join({ member: follower.id }))).toMatchObject({
    errorCode: 0,
    generationId: 1,
    members: [],
  })
  expect(bench.describe().groupState).toBe('Stable')
  const again = bench.join({ member: leader.id })
  expect(bench.describe().groupState).toBe('PreparingRebalance')
  expect(bench.heartbeat(follower.id, 1)).toBe(ErrorCode.RebalanceInProgress)
  const joined = bench.join({ member: follower.id })
  expect(bench.response(again)).toMatchObject({ generationId: 2, leader: leader.id })
  expect(bench.response(joined)).toMatchObject({ generationId: 2, leader: leader.id, members: [] })
})

test('a follower with changed metadata rebalances a stable group', () => {
  const bench = new Bench()
  const leader = bench.joinDynamic()
  const follower = bench.joinDynamic()
  bench.pass(6000)
  bench.sync(follower.id, 1)
  bench.sync(leader.id, 1)
  const token = bench.join({ member: follower.id, protocols: { range: subscription('other') } })
  expect(bench.response(token)).toBeUndefined()
  bench.join({ member: leader.id })
  expect(bench.response(token).generationId).toBe(2)
})

test('during CompletingRebalance an unchanged member gets the same response again, and a changed one starts a rebalance', () => {
  const bench = new Bench()
  const { id, token } = bench.joinDynamic()
  bench.pass(3000)
  expect(bench.response(bench.join({ member: id }))).toEqual(bench.response(token))
  const changed = bench.join({ member: id, protocols: { range: subscription('other') } })
  expect(bench.response(changed).generationId).toBe(2)
})

test('a leader that does not rejoin in time is removed, and another member leads', () => {
  const bench = new Bench()
  const leader = bench.joinDynamic({ sessionMs: 60_000 })
  const follower = bench.joinDynamic({ sessionMs: 60_000 })
  bench.pass(6000)
  bench.sync(follower.id, 1)
  bench.sync(leader.id, 1)
  const token = bench.join({ member: follower.id, protocols: { range: subscription('other') } })
  bench.pass(19_999)
  expect(bench.response(token)).toBeUndefined()
  bench.pass(1)
  expect(bench.response(token)).toMatchObject({ generationId: 2, leader: follower.id })
  expect(bench.heartbeat(leader.id, 1)).toBe(ErrorCode.UnknownMemberId)
})

test('a retried JoinGroup replaces the first', () => {
  const bench = new Bench()
  const { id, token } = bench.joinDynamic()
  bench.gone(token)
  const again = bench.join({ member: id })
  expect(bench.response(token).errorCode).toBe(ErrorCode.RebalanceInProgress)
  bench.pass(3000)
  expect(bench.response(again)).toMatchObject({ errorCode: 0, generationId: 1 })
})

test('a group admits no more than group.max.size members', () => {
  const bench = new Bench({ groupMaxSize: 1 })
  const id = bench.stable()
  expect(bench.response(bench.join())).toMatchObject({ errorCode: ErrorCode.GroupMaxSizeReached, memberId: '' })
  expect(bench.response(bench.join({ member: id, protocols: { range: bytes(9) } })).generationId).toBe(2)
})

test('when a loaded group exceeds group.max.size, the last members to rejoin are rejected', () => {
  const bench = new Bench()
  const leader = bench.joinDynamic()
  const follower = bench.joinDynamic()
  bench.pass(6000)
  bench.sync(follower.id, 1)
  bench.sync(leader.id, 1)
  const smaller = new Bench({ groupMaxSize: 1 })
  smaller.log.push(...bench.log)
  smaller.restart()
  expect(smaller.describe().groupState).toBe('PreparingRebalance')
  const token = smaller.join({ member: follower.id })
  expect(smaller.response(smaller.join({ member: leader.id })).errorCode).toBe(ErrorCode.GroupMaxSizeReached)
  expect(smaller.response(token)).toMatchObject({ generationId: 2, leader: follower.id })
})

test('before version 7 an error response has an empty protocol name in place of null', () => {
  const bench = new Bench()
  expect(bench.response(bench.join({ version: 6, member: 'x' })).protocolName).toBe('')
  expect(bench.response(bench.join({ version: 7, member: 'x' })).protocolName).toBeNull()
})

test('version 0 uses the session timeout as the rebalance timeout', () => {
  const bench = new Bench()
  const first = bench.join({ version: 0, rebalanceMs: -1 })
  bench.pass(3000)
  const { memberId } = bench.response(first)
  bench.pass(9999)
  expect(bench.describe().members).toHaveLength(1)
  expect(bench.heartbeat(memberId, 1)).toBe(0)
  bench.pass(1)
  expect(bench.describe()).toMatchObject({ groupState: 'Empty', members: [] })
})
