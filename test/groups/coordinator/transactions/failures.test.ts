// A transaction coordinator with a failing log, failing partitions or a jumping clock.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { Status } from '../../../../src/groups/coordinator/transactions/transaction-state.ts'
import { Bench, type Producer } from './harness.ts'

/** Starts a producer with an open transaction of two partitions. */
function open(bench: Bench, fields = {}): Producer {
  const producer = bench.init(fields)
  bench.addForLeader(producer, [0, 1])
  return producer
}

test('an id is free again after a failed append, and the epoch is not bumped twice', () => {
  const bench = new Bench()
  open(bench)
  bench.holds.add('append')
  const failed = bench.sendInit()
  expect(bench.init().errorCode).toBe(ErrorCode.ConcurrentTransactions)
  bench.release('append', ErrorCode.NotEnoughReplicasAfterAppend)
  expect(bench.response(failed)).toMatchObject({ errorCode: ErrorCode.CoordinatorNotAvailable, producerId: -1 })
  bench.holds.clear()
  expect(bench.init().errorCode).toBe(ErrorCode.ConcurrentTransactions)
  expect(bench.init()).toMatchObject({ errorCode: 0, producerEpoch: 2 })
})

test.each([0, 2])('at level %i the next coordinator knows a repeated bump from a producer that is fenced', (level) => {
  const bench = new Bench()
  bench.level = level
  const { producerId, producerEpoch } = bench.init()
  const bump = () => bench.init({ producerId, producerEpoch })
  expect(bump()).toMatchObject({ errorCode: 0, producerEpoch: 1 })
  bench.restart()
  expect(bump()).toMatchObject({ errorCode: 0, producerEpoch: 1 })

  expect(bench.init()).toMatchObject({ errorCode: 0, producerEpoch: 2 })
  bench.restart()
  expect(bump().errorCode).toBe(ErrorCode.ProducerFenced)
  expect(bench.init({ producerId, producerEpoch: 1 }).errorCode).toBe(ErrorCode.ProducerFenced)
})

test('a failed disk returns NOT_COORDINATOR', () => {
  const bench = new Bench()
  bench.holds.add('append')
  const token = bench.sendInit()
  bench.release('append', ErrorCode.KafkaStorageError)
  expect(bench.response(token).errorCode).toBe(ErrorCode.NotCoordinator)
})

test('the Complete record is retried until its append succeeds', () => {
  const bench = new Bench()
  const producer = open(bench)
  bench.holds.add('append')
  bench.sendEnd(producer)
  bench.release('append')
  for (let tries = 0; tries < 3; tries++) {
    bench.release('append', ErrorCode.NotEnoughReplicas)
    expect(bench.addForLeader({ ...producer, producerEpoch: 1 })).toBe(ErrorCode.ConcurrentTransactions)
    bench.pass(500)
  }
  bench.release('append')
  expect(bench.logged()?.status).toBe(Status.CompleteCommit)
  expect(bench.markers).toHaveLength(1)
})

test('a commit whose partitions cannot be fsynced gets a retriable error, and the transaction times out', () => {
  const bench = new Bench()
  const producer = open(bench)
  bench.holds.add('sync')
  const token = bench.sendEnd(producer)
  bench.release('sync', ErrorCode.RequestTimedOut)
  expect(bench.response(token).errorCode).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(bench.describe().transactionState).toBe('Ongoing')
  bench.pass(70_000)
  expect(bench.describe().transactionState).toBe('CompleteAbort')
})

test.each([8, -8])('the age of a transaction stays right when the clock is set by %i hours', (hours) => {
  const bench = new Bench()
  const producer = open(bench)
  bench.pass(5000)
  bench.jumpMs = hours * 3_600_000
  bench.end(producer)
  expect(bench.wallMs - bench.syncedSinceMs).toBe(5000)
})

test('a transaction that is loaded with a start in the future may be older than any power cut', () => {
  const bench = new Bench()
  const producer = open(bench)
  bench.jumpMs = -20_000
  bench.restart()
  bench.pass(30_000)
  const next = bench.end(producer)
  expect(bench.syncedSinceMs).toBe(0)
  bench.addForLeader(next, [0])
  bench.end(next)
  expect(bench.syncedSinceMs).toBe(bench.wallMs)
})

test('a rejected marker is reported, and blocks the id until an operator has ended the transaction in that partition', () => {
  const bench = new Bench()
  const producer = open(bench)
  bench.holds.add('mark')
  const next = bench.end(producer)
  const { ticket, partitions } = bench.markers[0]!
  const rejected = { transactionalId: 'id', at: partitions[1]!, error: ErrorCode.TransactionCoordinatorFenced }
  bench.step({ type: 'marked', ticket, at: partitions[0]!, error: 0 })
  for (let again = 0; again < 2; again++) bench.step({ type: 'marked', ticket, at: rejected.at, error: rejected.error })
  expect(bench.rejected).toEqual([rejected])
  const listed: unknown[] = []
  bench.machine.forEachRejectedMarker((each) => listed.push(each))
  expect(listed).toEqual([rejected])
  expect(bench.describe()).toMatchObject({
    transactionState: 'PrepareCommit',
    topics: [{ topic: 'orders', partitions: [1] }],
  })
  expect(bench.addForLeader(next)).toBe(ErrorCode.ConcurrentTransactions)

  bench.step({ type: 'marked', ticket, at: rejected.at, error: 0 })
  expect(bench.addForLeader(next)).toBe(0)
  bench.machine.forEachRejectedMarker((each) => expect(each).toBeUndefined())
})

test('clients retry when no producer id is available, and the id is not blocked', () => {
  const bench = new Bench()
  bench.holds.add('producer-id')
  const token = bench.sendInit()
  expect(bench.init().errorCode).toBe(ErrorCode.ConcurrentTransactions)
  bench.release('producer-id', 1)
  expect(bench.response(token).errorCode).toBe(ErrorCode.CoordinatorLoadInProgress)
  bench.holds.clear()
  expect(bench.init().errorCode).toBe(0)
})

test('at level 0 a request of version 2 is rejected, and the id stays free', () => {
  const bench = new Bench()
  bench.level = 0
  const producer = bench.init({}, 4)
  expect(bench.add(producer)).toBe(0)
  expect(bench.end(producer, true, 5).errorCode).toBe(ErrorCode.UnsupportedVersion)
  expect(bench.end(producer, true, 4).errorCode).toBe(0)
})

test('requests and markers wait until the loaded records are committed', () => {
  const bench = new Bench()
  const producer = open(bench)
  bench.holds.add('mark')
  bench.end(producer)
  bench.holds.add('append')
  bench.restart(false)
  const token = bench.sendInit()
  bench.release('append', ErrorCode.RequestTimedOut)
  expect([bench.markers.length, bench.response(token)]).toEqual([0, undefined])
  bench.release('append')
  expect([bench.markers.length, bench.response(token).errorCode]).toEqual([1, ErrorCode.ConcurrentTransactions])
})

test('a transaction is aborted after its timeout, by the monotonic clock and across restarts', () => {
  const bench = new Bench()
  open(bench, { transactionTimeoutMs: 30_000 })
  bench.jumpMs = 3_600_000
  bench.pass(20_000)
  expect(bench.describe().transactionState).toBe('Ongoing')
  bench.jumpMs = 0
  bench.restart()
  bench.pass(10_000)
  expect(bench.describe().transactionState).toBe('Ongoing')
  bench.pass(10_000)
  expect(bench.describe()).toMatchObject({ transactionState: 'CompleteAbort', producerEpoch: 1 })
})

test('a two-phase commit transaction never times out', () => {
  const bench = new Bench({ isTwoPhaseCommitEnabled: true, timeoutIntervalMs: 86_400_000 })
  const producer = bench.init({ enable2Pc: true, transactionTimeoutMs: 1 }, 6)
  bench.addForLeader(producer)
  bench.pass(2 ** 31)
  expect(bench.describe()).toMatchObject({ transactionState: 'Ongoing', transactionTimeoutMs: 2_147_483_647 })
})

test('a producer that an older client has fenced stays fenced after that client’s transaction', () => {
  const bench = new Bench()
  const old = bench.init()
  const next = bench.init({}, 3)
  expect(bench.add(next)).toBe(0)
  expect(bench.end(next, false, 3).errorCode).toBe(0)
  expect(bench.end(old, false, 5)).toMatchObject({ errorCode: ErrorCode.ProducerFenced, producerEpoch: -1 })
})
