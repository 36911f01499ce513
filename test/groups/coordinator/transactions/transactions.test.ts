// A transaction at its coordinator: a producer starts, adds partitions and ends it, and the partitions get their
// markers.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { Status } from '../../../../src/groups/coordinator/transactions/transaction-state.ts'
import { Bench } from './harness.ts'

test('a commit in transaction version 2 bumps the epoch for the next transaction', () => {
  const bench = new Bench()
  const first = bench.init()
  expect(first).toMatchObject({ errorCode: 0, producerId: 1000, producerEpoch: 0 })
  expect(bench.addForLeader(first, [0, 2])).toBe(0)
  expect(bench.describe()).toMatchObject({
    transactionState: 'Ongoing',
    topics: [{ topic: 'orders', partitions: [0, 2] }],
  })
  const next = bench.end(first)
  expect(next).toMatchObject({ errorCode: 0, producerId: 1000, producerEpoch: 1 })
  expect(bench.markers).toEqual([
    {
      ticket: expect.any(Number),
      end: {
        producerId: 1000,
        producerEpoch: 1,
        isCommit: true,
        coordinatorEpoch: 7,
        transactionVersion: 2,
      },
      partitions: [
        { topic: 'orders', partition: 0 },
        { topic: 'orders', partition: 2 },
      ],
    },
  ])
  expect(bench.describe()).toMatchObject({ transactionState: 'CompleteCommit', producerEpoch: 1, topics: [] })
  expect(bench.addForLeader(next)).toBe(0)
})

test('each topic of a transaction gets its markers', () => {
  const bench = new Bench()
  const producer = bench.init({}, 1)
  expect([bench.add(producer, [1], 'orders'), bench.add(producer, [0], 'payments')]).toEqual([0, 0])
  bench.end(producer, true, 1)
  expect(bench.markers.flatMap(({ partitions }) => partitions)).toEqual([
    { topic: 'orders', partition: 1 },
    { topic: 'payments', partition: 0 },
  ])
})

test('an old client keeps its epoch from one transaction to the next', () => {
  const bench = new Bench()
  const producer = bench.init({}, 1)
  expect(bench.add(producer)).toBe(0)
  expect(bench.end(producer, false, 1)).toMatchObject({ errorCode: 0, producerId: -1, producerEpoch: -1 })
  expect(bench.markers[0]!.end).toMatchObject({ producerEpoch: 0, isCommit: false, transactionVersion: 0 })
  expect(bench.add(producer)).toBe(0)
  expect(bench.end(producer, true, 1).errorCode).toBe(0)
  expect(bench.markers[1]!.end).toMatchObject({ producerEpoch: 0, isCommit: true })
})

test('a commit is acknowledged after the fsyncs and the Prepare record, without waiting for the markers', () => {
  const bench = new Bench()
  const producer = bench.init()
  bench.addForLeader(producer)
  for (const kind of ['sync', 'append', 'mark'] as const) bench.holds.add(kind)
  const token = bench.sendEnd(producer)
  expect([bench.heldCount('sync'), bench.heldCount('append')]).toEqual([1, 0])
  bench.release('sync')
  expect([bench.heldCount('append'), bench.heldCount('mark'), bench.response(token)]).toEqual([1, 0, undefined])
  bench.release('append')
  expect([bench.heldCount('mark'), bench.response(token).errorCode]).toEqual([1, 0])
  expect(bench.end(producer).errorCode).toBe(ErrorCode.ConcurrentTransactions)
  expect(bench.describe()).toMatchObject({
    transactionState: 'PrepareCommit',
    topics: [{ topic: 'orders', partitions: [0] }],
  })
  bench.release('mark')
  bench.release('append')
  expect(bench.describe().transactionState).toBe('CompleteCommit')
})

test('an abort waits for no fsync', () => {
  const bench = new Bench()
  const producer = bench.init()
  bench.addForLeader(producer)
  bench.end(producer, false)
  expect(bench.synced).toEqual([])
  expect(bench.logged()?.status).toBe(Status.CompleteAbort)
})

test('after a restart all markers of an ending transaction are sent again', () => {
  const bench = new Bench()
  const producer = bench.init()
  bench.addForLeader(producer, [0, 1])
  bench.holds.add('mark')
  bench.end(producer)
  const [sent] = bench.markers
  bench.step({ type: 'marked', ticket: sent!.ticket, at: sent!.partitions[0]!, error: 0 })
  expect(bench.describe().topics).toEqual([{ topic: 'orders', partitions: [1] }])
  bench.coordinatorEpoch++
  bench.restart()
  expect(bench.markers).toEqual([
    { ticket: expect.any(Number), end: { ...sent!.end, coordinatorEpoch: 8 }, partitions: sent!.partitions },
  ])
  bench.release('mark')
  expect(bench.logged()?.status).toBe(Status.CompleteCommit)
})

test('additions from this broker wait until the previous transaction has ended, and are written together', () => {
  const bench = new Bench()
  const producer = bench.init()
  bench.addForLeader(producer)
  bench.holds.add('mark')
  const next = bench.end(producer)
  const first = bench.addLocally(next, [1])
  const second = bench.addLocally(next, [2, 3])
  const fenced = bench.addLocally({ ...next, producerEpoch: next.producerEpoch - 1 }, [4])
  expect([first(), second(), fenced()]).toEqual([undefined, undefined, undefined])
  bench.holds.delete('mark')
  const before = bench.log.length
  bench.release('mark')
  expect([first(), second()]).toEqual([ErrorCode.None, ErrorCode.None])
  expect(bench.logged()?.partitions).toEqual([{ topic: 'orders', partitionIds: [1, 2, 3] }])
  // The two records complete the previous transaction and begin this one.
  expect(bench.log.length - before).toBe(2)
  expect(fenced()).toBe(ErrorCode.ProducerFenced)
})

test('additions from this broker get CONCURRENT_TRANSACTIONS after 100 ms', () => {
  const bench = new Bench()
  const producer = bench.init()
  bench.addForLeader(producer)
  bench.holds.add('mark')
  const next = bench.end(producer)
  const early = bench.addLocally(next, [1])
  bench.pass(60)
  const other = bench.init({ transactionalId: 'other' })
  bench.addForLeader(other, [0], false, 'other')
  const late = bench.addLocally(bench.end(other, true, 5, 'other'), [1], 'other')
  bench.pass(50)
  expect([early(), late()]).toEqual([ErrorCode.ConcurrentTransactions, undefined])
  bench.pass(50)
  expect(late()).toBe(ErrorCode.ConcurrentTransactions)
})
