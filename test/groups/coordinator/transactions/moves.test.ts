// A transaction coordinator goes to another shard with its partition.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { Bench } from './harness.ts'

test('it is not idle until the markers and the last record of a transaction are written', () => {
  const bench = new Bench()
  const producer = bench.init()
  bench.addForLeader(producer)
  const kinds = ['sync', 'append', 'mark', 'append'] as const
  for (const kind of kinds) bench.holds.add(kind)
  bench.sendEnd(producer)
  for (const kind of kinds) {
    expect(bench.machine.isIdle).toBe(false)
    bench.release(kind)
  }
  expect(bench.machine.isIdle).toBe(true)
})

test('an open transaction goes on, and takes the same memory', () => {
  const bench = new Bench()
  const producer = bench.init()
  bench.addForLeader(producer, [0, 1])
  const { heldBytes } = bench.memory
  bench.move()
  expect(bench.memory.heldBytes).toBe(heldBytes)
  expect(bench.end(producer).errorCode).toBe(ErrorCode.None)
  expect(bench.markers.flatMap(({ partitions }) => partitions)).toHaveLength(2)
})

test('moves that come sooner than its checks, and a jump of the clock, delay no timeout and no expiry', () => {
  const bench = new Bench({ expirationMs: 100_000, expirationIntervalMs: 20_000 })
  bench.addForLeader(bench.init())
  const passRestlessly = (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      bench.pass(1000)
      bench.move()
    }
  }
  bench.jumpMs = 3_600_000
  passRestlessly(59)
  bench.jumpMs = 0
  expect(bench.describe().transactionState).toBe('Ongoing')
  passRestlessly(12)
  expect(bench.describe().transactionState).toBe('CompleteAbort')
  passRestlessly(120)
  expect(bench.describe().errorCode).toBe(ErrorCode.TransactionalIdNotFound)
})
