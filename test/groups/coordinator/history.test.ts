// Each rebalance is caused on purpose, and the history must name its cause and its member.
import { expect, test } from 'vitest'
import { assignmentBytes } from '../../../src/base/wire/consumer-protocol.ts'
import { Random } from '../../kit/random.ts'
import { benchWith, Consumer, describeGroup, settle } from './consumer/members.ts'
import { type Bench, bytes, ORDERS, type Response, subscription } from './harness.ts'

const SEED = 44
const lastOf = (bench: Bench): Response => describeGroup(bench, true).history.at(-1)

test(`100 rebalances of a consumer group have the right cause and member (seed ${SEED})`, () => {
  const random = new Random(SEED)
  const bench = benchWith()
  bench.partitionCounts.set('orders', 60)
  const members = new Map([['first', new Consumer(bench, 'first')]])
  const seen = new Set<string>()
  const pass = (ms: number) => {
    for (let left = ms; left > 0; left -= 5000) {
      settle(...members.values())
      bench.pass(5000)
    }
  }
  for (let i = 0; i < 100; i++) {
    const cause =
      members.size < 3 ? 'join' : random.oneOf(['join', 'leave', 'session-timeout', 'subscription', 'topics'])
    const id = cause === 'join' ? `member-${i}` : random.oneOf([...members.keys()])
    if (cause === 'join') members.set(id, new Consumer(bench, id))
    else if (cause === 'subscription') members.get(id)!.beat({ subscribedTopicNames: ['orders', `other-${i}`] })
    else if (cause === 'topics') {
      bench.partitionCounts.set('orders', 61 + i)
      bench.topicsGrown(ORDERS)
    } else {
      if (cause === 'leave') members.get(id)!.beat({ memberEpoch: -1 })
      members.delete(id)
    }
    pass(55_000)
    expect(lastOf(bench)).toMatchObject({
      cause,
      laterCauses: 0,
      epoch: i + 3,
      member: cause === 'topics' ? null : { memberId: id, clientHost: '/10.0.0.1' },
    })
    seen.add(cause)
  }
  expect([seen.size, describeGroup(bench, true).history.length]).toEqual([5, 32])
})

test('a member that holds on to its partitions is the slowest, and is named when it breaks max.poll.interval.ms', () => {
  const bench = benchWith()
  const a = new Consumer(bench, 'a')
  const b = new Consumer(bench, 'b')
  a.beat()
  bench.pass(7000)
  expect(lastOf(bench)).toMatchObject({ cause: 'join', member: { memberId: 'b' }, epoch: -1, durationMs: 7000 })
  a.confirm()
  bench.pass(200)
  b.beat()
  expect(lastOf(bench)).toMatchObject({
    epoch: 3,
    durationMs: 7200,
    movedPartitions: 3,
    longestUnownedMs: 200,
    slowestMember: { memberId: 'a' },
  })

  const c = new Consumer(bench, 'c')
  settle(b)
  a.beat()
  bench.pass(20_000)
  settle(b, c)
  expect(describeGroup(bench, true).history.slice(-2)).toMatchObject([
    { cause: 'join', member: { memberId: 'c' }, slowestMember: { memberId: 'a' } },
    { cause: 'max-poll-interval', member: { memberId: 'a' }, movedPartitions: 4, epoch: 5 },
  ])
})

test('a crashed member is named although its successor has joined first, and those that crash together share an entry', () => {
  const bench = benchWith()
  settle(new Consumer(bench, 'a'), new Consumer(bench, 'b'))
  bench.pass(3000)
  const successor = new Consumer(bench, 'c')
  for (let i = 0; i < 10; i++) {
    bench.pass(5000)
    settle(successor)
  }
  const crashed = { memberId: expect.stringMatching(/a|b/) }
  expect(describeGroup(bench, true).history.slice(-2)).toMatchObject([
    { cause: 'join', member: { memberId: 'c' }, slowestMember: crashed },
    { cause: 'session-timeout', member: crashed, laterCauses: 1 },
  ])
})

test('the rebalances of a classic group have their causes too', () => {
  const bench = benchWith()
  const owning = (...partitions: number[]) => assignmentBytes([{ topic: 'orders', partitions }], bytes(0, 0))
  const a = bench.stable()
  expect(lastOf(bench)).toMatchObject({ cause: 'join', member: { memberId: a }, durationMs: 3000, movedPartitions: -1 })
  bench.join({ member: a, protocols: { range: subscription('orders', 'refunds') } })
  bench.sync(a, 2, { [a]: owning(0, 1, 2) })
  expect(lastOf(bench)).toMatchObject({ cause: 'subscription', member: { memberId: a }, epoch: 2 })

  const b = bench.joinDynamic().id
  bench.pass(4000)
  bench.join({ member: a })
  bench.sync(a, 3, { [a]: owning(0), [b]: owning(1, 2) })
  expect(lastOf(bench)).toMatchObject({
    cause: 'join',
    member: { memberId: b },
    slowestMember: { memberId: a },
    movedPartitions: 2,
    durationMs: 4000,
  })

  bench.request(13, 5, {
    groupId: 'g',
    members: [{ memberId: b, groupInstanceId: null, reason: 'consumer poll timeout has expired.' }],
  })
  bench.join({ member: a })
  bench.sync(a, 4, { [a]: owning(0, 1, 2) })
  expect(lastOf(bench)).toMatchObject({ cause: 'max-poll-interval', member: { memberId: b } })
  bench.pass(10_000)
  expect(lastOf(bench)).toMatchObject({ cause: 'session-timeout', member: { memberId: a }, epoch: 5 })
})
