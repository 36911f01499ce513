// Transactional offsets are pending until the marker, whatever else happens to the group meanwhile.
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { Consumer } from './consumer/members.ts'
import { Bench, bytes, ORDERS, SETTINGS } from './harness.ts'

const { None, UnstableOffsetCommit } = ErrorCode

/** Returns what a fetch gets with and without `requireStable`. */
function seen(bench: Bench, partition = 0): [stable: string | number, any: number] {
  const [stable] = bench.fetch([partition], 'g', true)
  if (stable.errorCode !== None) expect(stable).toMatchObject({ committedOffset: -1, committedLeaderEpoch: -1 })
  const told = stable.errorCode === UnstableOffsetCommit ? 'unstable' : stable.committedOffset
  return [told, bench.committed(partition)]
}

test.each([
  [true, 20],
  [false, 10],
])('transactional offsets take effect with a commit marker (%s), across restarts too', (isCommit, offset) => {
  const bench = new Bench()
  bench.commit({ 0: 10, 1: 11 })
  expect(bench.commitErrors(bench.commitPending({ 0: 20 }))).toEqual([None])
  expect([seen(bench), seen(bench, 1)]).toEqual([
    ['unstable', 10],
    [11, 11],
  ])
  bench.restart()
  expect(seen(bench)).toEqual(['unstable', 10])
  // This marker ends another producer's transaction.
  bench.end(2, isCommit)
  expect(seen(bench)).toEqual(['unstable', 10])
  expect(bench.response(bench.end(1, isCommit))).toBe(None)
  expect(seen(bench)).toEqual([offset, offset])
  bench.restart()
  expect(seen(bench)).toEqual([offset, offset])
})

describe('the record that is later in the log wins', () => {
  const steps = {
    plain: (bench: Bench) => bench.commit({ 0: 30 }),
    deleted: (bench: Bench) => {
      const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0 }] }]
      expect(bench.request(47, 0, { groupId: 'g', topics })).toMatchObject({ errorCode: None })
    },
    one: (bench: Bench) => bench.commitPending({ 0: 10 }, 1),
    two: (bench: Bench) => bench.commitPending({ 0: 20 }, 2),
    'one ends': (bench: Bench) => bench.end(1, true),
    'two ends': (bench: Bench) => bench.end(2, true),
    'two aborts': (bench: Bench) => bench.end(2, false),
  }

  test.each([
    ['one, plain, one ends', 30],
    ['plain, one, one ends', 10],
    ['one, two, two ends, one ends', 20],
    ['one, two, one ends, two ends', 20],
    ['one, two, two aborts, one ends', 10],
    ['one, two, one, two ends, one ends', 10],
    ['one, deleted, one ends', -1],
    ['plain, one, deleted, one ends', -1],
    ['one, deleted, one, one ends', 10],
  ])('%s: %i', (script, offset) => {
    const names = script.split(', ') as (keyof typeof steps)[]
    // The coordinator moves, or does not, after each step.
    for (let moves = 0; moves <= names.length; moves++) {
      const bench = new Bench()
      for (const [i, name] of names.entries()) {
        steps[name](bench)
        if (moves === i + 1) bench.restart()
      }
      expect(seen(bench), `moved after step ${moves}`).toEqual([offset, offset])
    }
  })

  test('and a superseded offset is unstable until its transaction ends or it is deleted', () => {
    for (const isMoved of [false, true]) {
      const bench = new Bench()
      bench.commitPending({ 0: 10 })
      bench.commit({ 0: 30 })
      if (isMoved) bench.restart()
      expect(seen(bench)).toEqual(['unstable', 30])
      steps.deleted(bench)
      if (isMoved) bench.restart()
      expect(seen(bench)).toEqual([-1, -1])
    }
  })
})

test('a stable fetch of all offsets marks those that a transaction may change', () => {
  const bench = new Bench()
  bench.commit({ 0: 10, 1: 11 })
  bench.commitPending({ 0: 20, 2: 22 })
  const groups = [{ groupId: 'g', memberId: null, memberEpoch: -1, topics: null }]
  const { topics } = bench.request(9, 8, { groupId: '', topics: null, groups, requireStable: true }).groups[0]
  expect(topics).toMatchObject([
    {
      partitions: [
        { errorCode: UnstableOffsetCommit, committedOffset: -1 },
        { errorCode: None, committedOffset: 11 },
      ],
    },
  ])
})

test('a marker gets its response only once it is committed, and can be retried after a failed append', () => {
  const bench = new Bench()
  bench.commitPending({ 0: 20 })
  bench.holds = true
  const rejected = bench.end(1, true)
  expect(bench.response(rejected)).toBeUndefined()
  bench.settle(ErrorCode.NotEnoughReplicas)
  expect(bench.response(rejected)).toBe(ErrorCode.NotEnoughReplicas)
  const token = bench.end(1, true)
  expect([bench.committed(0), bench.response(token)]).toEqual([-1, undefined])
  bench.settle()
  expect([bench.committed(0), bench.response(token)]).toEqual([20, None])
})

test('offsets whose append fails are not pending', () => {
  const bench = new Bench()
  bench.holds = true
  const token = bench.commitPending({ 0: 20 })
  bench.settle(ErrorCode.InvalidTxnState)
  expect(bench.commitErrors(token)).toEqual([ErrorCode.InvalidTxnState])
  bench.holds = false
  bench.end(1, true)
  expect(seen(bench)).toEqual([-1, -1])
  expect(bench.memory.heldBytes).toBe(0)
})

test('neither an offset nor its group expires while a transaction may change it', () => {
  const bench = new Bench()
  bench.commit({ 0: 10, 1: 11 })
  bench.commitPending({ 0: 20 })
  bench.commitPending({ 0: 5 }, 1, { groupId: 'other' })
  bench.pass(2 * SETTINGS.offsetsRetentionMs)
  expect([seen(bench), seen(bench, 1)]).toEqual([
    ['unstable', 10],
    [-1, -1],
  ])
  bench.end(1, true)
  expect([bench.committed(0), bench.committed(0, 'other')]).toEqual([20, 5])
  bench.pass(2 * SETTINGS.offsetsRetentionMs)
  expect([bench.committed(0), bench.committed(0, 'other')]).toEqual([-1, -1])
  expect(bench.memory.heldBytes).toBe(0)
})

test('a pending offset is deleted with its group or topic, even if its transaction commits', () => {
  for (const isGroup of [true, false]) {
    const bench = new Bench()
    bench.commitPending({ 0: 20 })
    if (isGroup) expect(bench.request(42, 2, { groupsNames: ['g'] }).results[0].errorCode).toBe(None)
    else bench.topicsDeleted(ORDERS)
    bench.end(1, true)
    expect(bench.memory.heldBytes).toBe(0)
    expect(seen(bench)).toEqual([-1, -1])
    bench.restart()
    expect(seen(bench)).toEqual([-1, -1])
  }
})

describe('a member', () => {
  const member = { memberId: 'client-1', generationId: 1 }

  test.each([
    ['without a member id or generation may always commit', {}, None],
    ['of the current generation may', member, None],
    ['that is unknown may not', { ...member, memberId: 'x' }, ErrorCode.UnknownMemberId],
    ['that is unknown may not, even without a generation', { memberId: 'x' }, ErrorCode.UnknownMemberId],
    ['of another generation may not', { ...member, generationId: 2 }, ErrorCode.IllegalGeneration],
    ['of an unknown group may not', { ...member, groupId: 'none' }, ErrorCode.IllegalGeneration],
    ['with an unknown instance id may not', { ...member, groupInstanceId: 'i' }, ErrorCode.UnknownMemberId],
    ['with an empty group id may not', { groupId: '' }, ErrorCode.InvalidGroupId],
  ])('%s', (_, more, error) => {
    const bench = new Bench()
    expect(bench.stable()).toBe('client-1')
    expect(bench.commitErrors(bench.commitPending({ 0: 1 }, 1, more))).toEqual([error])
  })

  test('gets no error during a rebalance, and its offsets stay pending', () => {
    const bench = new Bench()
    const { id, token } = bench.joinDynamic()
    bench.pass(SETTINGS.groupInitialRebalanceDelayMs)
    expect(bench.describe().groupState).toBe('CompletingRebalance')
    const commit = (generationId: number) =>
      bench.commitErrors(bench.commitPending({ 0: 7 }, 1, { memberId: id, generationId }))
    expect(commit(1)).toEqual([None])
    bench.sync(id, bench.response(token).generationId, { [id]: bytes(1) })
    bench.joinDynamic()
    expect(bench.describe().groupState).toBe('PreparingRebalance')
    expect(commit(1)).toEqual([None])
    bench.end(1, true)
    expect(bench.committed(0)).toBe(7)
  })
})

test('a transaction with many commits takes memory only for its latest offsets, after a load too', () => {
  const bench = new Bench()
  for (let i = 0; i <= 1000; i++) bench.commitPending({ 0: i })
  const { heldBytes } = bench.memory
  bench.restart()
  expect(bench.memory.heldBytes).toBe(heldBytes)
  bench.end(1, true)
  expect(bench.committed(0)).toBe(1000)
})

test('pending offsets without a topic id belong to the topic that has the name after the load', () => {
  const bench = new Bench()
  bench.topicIds.set('orders', ZERO_UUID)
  bench.commitPending({ 0: 20 })
  bench.topicIds.set('orders', ORDERS)
  bench.restart()
  bench.end(1, true)
  expect(bench.committed(0)).toBe(20)
  bench.topicsDeleted(ORDERS)
  expect(bench.committed(0)).toBe(-1)
})

test('only the partitions with too much metadata or an unknown topic are rejected', () => {
  const bench = new Bench()
  const partition = { partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: -1 }
  const topics = [
    { name: 'orders', partitions: [{ ...partition, committedMetadata: 'x'.repeat(11) }] },
    { name: 'none', partitions: [{ ...partition, committedMetadata: null }] },
    { name: 'orders', partitions: [{ ...partition, committedMetadata: null, partitionIndex: 1 }] },
  ]
  const response = bench.response(bench.commitPending({}, 1, { topics }))
  expect(
    response.topics.map(({ partitions }: { partitions: { errorCode: number }[] }) => partitions[0]!.errorCode),
  ).toEqual([ErrorCode.OffsetMetadataTooLarge, ErrorCode.UnknownTopicOrPartition, None])
})

test('pending offsets take memory, are rejected without it, and free it when their transaction ends', () => {
  const bench = new Bench({}, 1 << 20)
  const errors: number[] = []
  for (let partition = 0; errors.length === 0; partition++) {
    const [error] = bench.commitErrors(bench.commitPending({ [partition]: 1 }))!
    if (error !== None) errors.push(error!)
    expect(bench.memory.heldBytes).toBeLessThanOrEqual(1 << 20)
  }
  expect(errors).toEqual([ErrorCode.CoordinatorNotAvailable])
  const { heldBytes } = bench.memory
  // The same offsets again take no more.
  for (let i = 0; i < 100; i++) bench.commitPending({ 0: i })
  expect(bench.memory.heldBytes).toBe(heldBytes)
  bench.end(1, false)
  expect(bench.memory.heldBytes).toBe(0)
})

test.each([
  [5, ErrorCode.IllegalGeneration, ErrorCode.IllegalGeneration],
  [6, ErrorCode.GroupIdNotFound, ErrorCode.StaleMemberEpoch],
])('version %i has its errors for a missing group and a stale member', (version, missing, stale) => {
  const bench = new Bench()
  const commit = (generationId: number) =>
    bench.commitErrors(bench.commitPending({ 0: 20 }, 1, { memberId: 'a', generationId }, version))![0]
  expect(commit(1)).toBe(missing)
  const { epoch } = new Consumer(bench, 'a')
  expect([commit(epoch + 1), commit(epoch)]).toEqual([stale, None])
  bench.end(1, true)
  expect(seen(bench)).toEqual([20, 20])
})
