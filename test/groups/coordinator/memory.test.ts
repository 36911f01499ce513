// Groups account for their memory, and new state is rejected at the limit.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { subscribedTopicsOf } from '../../../src/base/wire/consumer-protocol.ts'
import { rebalanceBytes } from '../../../src/groups/coordinator/groups/history.ts'
import { CoordinatorMemory } from '../../../src/groups/coordinator/memory.ts'
import { Random } from '../../kit/random.ts'
import { Bench, bytes, subscription } from './harness.ts'

const FULL = 1 << 20
/** The limit for new state. */
const NEW_STATE_MAX = (FULL / 8) * 7
/** Each user may take this much more, once. */
const ALLOWANCE = FULL / 128

/** New clients each join a new group until memory runs out. Returns how many were admitted. */
function fillWithNewGroups(bench: Bench, prefix = 'stranger'): number {
  for (let count = 0; ; count++) {
    const response = bench.response(bench.join({ group: `${prefix}-${count}` }))
    expect(bench.memory.heldBytes).toBeLessThanOrEqual(FULL)
    if (response.errorCode === ErrorCode.MemberIdRequired) continue
    expect([ErrorCode.CoordinatorNotAvailable, ErrorCode.GroupMaxSizeReached]).toContain(response.errorCode)
    return count
  }
}

/** Uses up the remaining memory, as other groups of the shard would. Returns how much that was. */
function fill({ memory }: Bench): number {
  const rest = FULL - memory.heldBytes
  memory.add(rest)
  return rest
}

test('new groups are admitted until memory runs out, and free it when their pending members expire', () => {
  const bench = new Bench({}, FULL)
  const count = fillWithNewGroups(bench)
  expect(count).toBeGreaterThan(100)
  bench.pass(10_000)
  expect(bench.memory.heldBytes).toBe(0)
  expect(bench.describe('stranger-0').errorCode).toBe(ErrorCode.GroupIdNotFound)
  expect(fillWithNewGroups(bench)).toBe(count)
})

test('without memory a group rejects new members and keeps serving its current ones', () => {
  const bench = new Bench({}, FULL)
  const id = bench.stable()
  fill(bench)
  expect(bench.response(bench.join()).errorCode).toBe(ErrorCode.GroupMaxSizeReached)
  expect(bench.response(bench.join({ instance: 'static' })).errorCode).toBe(ErrorCode.GroupMaxSizeReached)
  expect(bench.heartbeat(id, 1)).toBe(0)
  const again = bench.join({ member: id })
  expect(bench.response(again)).toMatchObject({ errorCode: 0, generationId: 2 })
  bench.sync(id, 2, { [id]: bytes(1) })
  expect(bench.describe().groupState).toBe('Stable')
})

test('a restarted static member replaces itself even without free memory', () => {
  const bench = new Bench({}, FULL)
  const first = bench.join({ instance: 'one' })
  bench.pass(3000)
  const { memberId } = bench.response(first)
  bench.sync(memberId, 1, { [memberId]: bytes(1) }, { groupInstanceId: 'one' })
  fill(bench)
  expect(bench.response(bench.join({ instance: 'one' })).errorCode).toBe(0)
})

test('a member that rejoins with too much metadata is unchanged and can retry', () => {
  const bench = new Bench({}, FULL)
  const id = bench.stable()
  const more = { member: id, protocols: { range: new Uint8Array(FULL) } }
  expect(bench.response(bench.join(more)).errorCode).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(bench.heartbeat(id, 1)).toBe(0)
  expect(bench.describe().groupState).toBe('Stable')
  expect(bench.response(bench.join({ member: id }))).toMatchObject({ errorCode: 0, generationId: 2 })
})

test('existing state may grow when there is no memory for new state', () => {
  const bench = new Bench({}, FULL)
  const id = bench.stable()
  bench.memory.add(NEW_STATE_MAX - bench.memory.heldBytes)
  bench.memory.actFor(bench.principal)
  expect(bench.memory.hasRoomFor(ALLOWANCE)).toBe(true)
  expect(bench.response(bench.join({ group: 'other' })).errorCode).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(bench.response(bench.join()).errorCode).toBe(ErrorCode.GroupMaxSizeReached)
  const again = bench.join({ member: id, protocols: { range: subscription('orders', 'payments') } })
  expect(bench.response(again)).toMatchObject({ errorCode: 0, generationId: 2 })
  expect(bench.response(bench.sync(id, 2, { [id]: new Uint8Array(1000) })).errorCode).toBe(0)
})

test('without memory an unknown member still gets UNKNOWN_MEMBER_ID', () => {
  const bench = new Bench({}, FULL)
  bench.stable()
  fill(bench)
  expect(bench.response(bench.join({ member: 'nobody' })).errorCode).toBe(ErrorCode.UnknownMemberId)
})

test('subscriptions are unknown if one member, or all together, name too many topics', () => {
  const named = (letter: string, count: number) => {
    const metadata = Buffer.alloc(10 + 10 * count, 0xff)
    metadata.writeInt16BE(0, 0)
    metadata.writeInt32BE(count, 2)
    for (let index = 0; index < count; index++) {
      metadata.writeInt16BE(8, 6 + 10 * index)
      metadata.write(`${letter}${index}`.padEnd(8, '.'), 8 + 10 * index)
    }
    return metadata
  }
  expect(subscribedTopicsOf(named('a', 100_000))).toHaveLength(100_000)
  expect(subscribedTopicsOf(named('a', 100_001))).toBeNull()
  const bench = new Bench()
  const one = bench.joinDynamic({ protocols: { range: named('a', 60_000) } })
  bench.joinDynamic({ protocols: { range: named('b', 60_000) } })
  const heldBytes = bench.memory.heldBytes
  bench.pass(6000)
  expect(bench.response(one.token).generationId).toBe(1)
  expect(bench.memory.heldBytes).toBe(heldBytes)
})

test('an assignment that does not fit into memory starts another rebalance', () => {
  const bench = new Bench({}, FULL)
  const { id, token } = bench.joinDynamic()
  bench.pass(3000)
  expect(bench.response(token).generationId).toBe(1)
  const sync = bench.sync(id, 1, { [id]: new Uint8Array(FULL) })
  expect(bench.response(sync).errorCode).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(bench.describe().groupState).toBe('PreparingRebalance')
})

test('without memory existing offsets can be updated, and new ones are rejected', () => {
  const bench = new Bench({}, FULL)
  bench.commit({ 0: 1 })
  const rest = fill(bench)
  expect(bench.commitErrors(bench.commit({ 7: 1, 0: 2, 8: 1 }))).toEqual([
    0,
    ErrorCode.CoordinatorNotAvailable,
    ErrorCode.CoordinatorNotAvailable,
  ])
  expect([bench.committed(0), bench.committed(7)]).toEqual([2, -1])
  const other = bench.commit({ 0: 1 }, { groupId: 'other' })
  expect(bench.commitErrors(other)).toEqual([ErrorCode.CoordinatorNotAvailable])
  bench.memory.add(-rest)
  expect(bench.commitErrors(bench.commit({ 7: 1 }))).toEqual([0])
})

test('the whole log is loaded even if it exceeds the memory limit', () => {
  const bench = new Bench({}, FULL)
  const partitions = Array.from({ length: 5000 }, (_, partition) => partition)
  bench.memory.add(-2 * FULL)
  for (const partition of partitions) expect(bench.commitErrors(bench.commit({ [partition]: 1 }))).toEqual([0])
  bench.restart()
  expect(bench.memory.heldBytes).toBeGreaterThan(FULL)
  expect(bench.fetch(partitions).every((each: { committedOffset: number }) => each.committedOffset === 1)).toBe(true)
  expect(bench.commitErrors(bench.commit({ 5000: 1 }))).toEqual([ErrorCode.CoordinatorNotAvailable])
})

test('an OffsetFetch for a million partitions is rejected', () => {
  const bench = new Bench()
  const topics = [{ name: 'orders', topicId: '', partitionIndexes: Array.from({ length: 1e6 }, (_, index) => index) }]
  const groups = [{ groupId: 'g', memberId: null, memberEpoch: -1, topics }]
  const response = bench.request(9, 8, { groupId: '', topics: null, groups, requireStable: false })
  expect(response.groups).toEqual([{ groupId: 'g', topics: [], errorCode: ErrorCode.InvalidRequest }])
})

test('a group’s memory returns to its earlier size after members and offsets have come and gone, but for its history', () => {
  const bench = new Bench()
  const options = { sessionMs: 60_000, protocols: { range: subscription('payments') } }
  const stays = bench.stable(options)
  const commit = (partition: number, generationIdOrMemberEpoch: number) =>
    bench.commitErrors(bench.commit({ [partition]: 1 }, { memberId: stays, generationIdOrMemberEpoch }))
  expect(commit(0, 1)).toEqual([0])
  const heldBytes = bench.memory.heldBytes

  const { id } = bench.joinDynamic({
    sessionMs: 60_000,
    protocols: { range: subscription('refunds'), other: bytes(1) },
  })
  bench.join({ ...options, member: stays })
  bench.sync(stays, 2, { [stays]: bytes(1), [id]: bytes(1, 2, 3) })
  expect(commit(1, 2)).toEqual([0])
  bench.join({ sessionMs: 6000 })
  expect(bench.memory.heldBytes).toBeGreaterThan(heldBytes)

  bench.leave([id])
  bench.join({ ...options, member: stays })
  bench.pass(6000)
  bench.sync(stays, 3, { [stays]: bytes(1) })
  expect(bench.describe().groupState).toBe('Stable')
  bench.request(47, 0, { groupId: 'g', topics: [{ name: 'orders', partitions: [{ partitionIndex: 1 }] }] })
  expect(bench.committed(1)).toBe(-1)
  const { history } = bench.request(69, 1, { groupIds: ['g'], onlyHistory: true, onlyForecasts: false }).groups[0]
  expect(bench.memory.heldBytes).toBe(heldBytes + rebalanceBytes(history[1]) + rebalanceBytes(history[2]))
})

test.each([1, 2, 3, 4, 5])('no memory is held once all groups are gone: seed %d', (seed) => {
  const random = new Random(seed)
  const bench = new Bench({ offsetsRetentionMs: 50_000 })
  const known: { group: string; id: string }[] = []
  const oneOf = () => known[random.below(known.length)] ?? { group: 'g', id: '' }
  const actions: (() => void)[] = [
    () => known.push({ group: 'g', id: bench.joinDynamic({ protocols: { range: subscription('orders') } }).id }),
    () => bench.join({ group: `g${random.below(3)}` }),
    () => bench.join({ instance: `static-${random.below(3)}` }),
    () => bench.join({ member: oneOf().id, protocols: { range: new Uint8Array(random.below(100)) } }),
    () => bench.sync(oneOf().id, 1 + random.below(6), { [oneOf().id]: new Uint8Array(random.below(50)) }),
    () => bench.commit({ [random.below(5)]: 1 }, { groupId: `g${random.below(3)}` }),
    () => bench.leave([oneOf().id]),
    () => void bench.request(42, 2, { groupsNames: [`g${random.below(3)}`] }),
    () => bench.pass(random.below(15_000)),
    () => {
      bench.holds = !bench.holds
      while (bench.heldCount > 0) bench.settle(random.below(4) === 0 ? ErrorCode.NotEnoughReplicas : 0)
    },
    () => bench.heldCount === 0 && bench.restart(),
  ]
  let peakBytes = 0
  for (let step = 0; step < 3000; step++) {
    actions[random.below(actions.length)]!()
    peakBytes = Math.max(peakBytes, bench.memory.heldBytes)
  }
  bench.holds = false
  while (bench.heldCount > 0) bench.settle()
  bench.pass(600_000)
  expect(peakBytes).toBeGreaterThan(10_000)
  expect(bench.memory.heldBytes).toBe(0)
})

test('a user who has filled the memory leaves room for the groups of others', () => {
  const bench = new Bench({}, FULL)
  const refused: string[] = []
  bench.memory.onShortage = (user) => refused.push(user)
  bench.principal = 'User:greedy'
  const id = bench.stable()
  const rejoin = (size: number) =>
    bench.response(bench.join({ member: id, protocols: { range: new Uint8Array(size) } }))
  fillWithNewGroups(bench)
  for (let size = 0; rejoin(size).errorCode === ErrorCode.None; size += 1000);
  expect(refused).toEqual(['User:greedy'])

  for (const user of ['bob', 'carol']) {
    bench.principal = `User:${user}`
    expect(bench.commitErrors(bench.commit({ 0: 1 }, { groupId: user }))).toEqual([ErrorCode.None])
    expect(fillWithNewGroups(bench, user)).toBeGreaterThan(0)
  }
})

test('a commit of many partitions takes from the allowance only what it adds', () => {
  const bench = new Bench({}, FULL)
  bench.memory.add(NEW_STATE_MAX)
  const offsets = Object.fromEntries(Array.from({ length: 5 }, (_, partition) => [partition, 1]))
  expect(bench.commitErrors(bench.commit(offsets))).toEqual(Array(5).fill(ErrorCode.None))
  expect(bench.memory.heldBytes).toBeLessThanOrEqual(NEW_STATE_MAX + ALLOWANCE)
})

test('the shards of a node share one limit', () => {
  const node = new CoordinatorMemory(FULL)
  const [one, other] = [0, 1].map(() =>
    new CoordinatorMemory(FULL, { add: (bytes) => node.add(bytes), total: () => node.heldBytes }).part(),
  )
  one!.add(NEW_STATE_MAX - 100)
  expect([other!.hasRoomFor(100), other!.hasRoomFor(101)]).toEqual([true, false])
  one!.end()
  expect(other!.hasRoomFor(NEW_STATE_MAX)).toBe(true)
})
