// Many transactional ids at one coordinator: their memory, their expiry and ListTransactions.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { callerNamed } from '../../../base/model/callers.ts'
import { Bench, type Response } from './harness.ts'

const DAY_MS = 86_400_000
/** An hourly check for timeouts is enough for tests in which days pass. */
const SLOWLY = { timeoutIntervalMs: 3_600_000 }
const ALL = { stateFilters: [], producerIdFilters: [], durationFilter: -1 }

/** Uses `count` new ids once each. */
function use(bench: Bench, count: number, prefix = 'id-'): void {
  for (let i = 0; i < count; i++) expect(bench.init({ transactionalId: `${prefix}${i}` }).errorCode).toBe(0)
}

const idsOf = ({ transactionStates }: Response): string[] =>
  transactionStates.map((each: Response) => each.transactionalId)

test('new ids are rejected when memory runs out, and existing ones keep working', () => {
  const bench = new Bench({}, 100_000)
  let count = 0
  while (bench.init({ transactionalId: `id-${count}` }).errorCode === 0) count++
  expect(count).toBeGreaterThan(350)
  expect(bench.init({ transactionalId: 'another' }).errorCode).toBe(ErrorCode.CoordinatorNotAvailable)
  const again = bench.init({ transactionalId: 'id-0' })
  expect(again).toMatchObject({ errorCode: 0, producerEpoch: 1 })
  expect(bench.addForLeader(again, [0], false, 'id-0')).toBe(0)
  expect(bench.memory.heldBytes).toBeLessThanOrEqual(100_000)
  const many = Array.from({ length: 400 }, (_, partition) => partition)
  expect(bench.addForLeader(again, many, false, 'id-0')).toBe(ErrorCode.CoordinatorNotAvailable)
  bench.machine.close()
  expect(bench.memory.heldBytes).toBe(0)
})

test('ids that are unused for a week expire in batches within message.max.bytes, unless a transaction is open', () => {
  const bench = new Bench({ ...SLOWLY, batchBytesMax: 4096 })
  const open = bench.init()
  bench.addForLeader(open)
  use(bench, 2500)
  const before = bench.log.length
  bench.holds.add('mark')
  bench.pass(7 * DAY_MS - 3_600_000)
  expect(bench.log.slice(before).filter(({ value }) => value === null)).toEqual([])
  bench.init({ transactionalId: 'id-7' })
  bench.pass(2 * 3_600_000)
  expect(idsOf(bench.list()).sort()).toEqual(['id', 'id-7'])
  expect(bench.batches.every((bytes) => bytes <= 4096)).toBe(true)
  expect(bench.end({ producerId: 1001, producerEpoch: 0 }, true, 5, 'id-0').errorCode).toBe(
    ErrorCode.InvalidProducerIdMapping,
  )
  const { heldBytes } = bench.memory
  bench.restart()
  expect(idsOf(bench.list()).sort()).toEqual(['id', 'id-7'])
  expect(bench.memory.heldBytes).toBe(heldBytes)
})

test('a clock jump expires no id, and a failed tombstone is retried in the next pass', () => {
  const bench = new Bench(SLOWLY)
  use(bench, 1)
  bench.jumpMs = 30 * DAY_MS
  bench.pass(DAY_MS)
  expect(idsOf(bench.list())).toEqual(['id-0'])
  bench.jumpMs = 0
  bench.holds.add('append')
  bench.pass(7 * DAY_MS)
  expect(bench.init({ transactionalId: 'id-0' }).errorCode).toBe(ErrorCode.ConcurrentTransactions)
  bench.release('append', ErrorCode.NotEnoughReplicas)
  expect(idsOf(bench.list())).toEqual(['id-0'])
  bench.pass(3_600_000)
  bench.release('append')
  expect(idsOf(bench.list())).toEqual([])
})

test('a list of many ids is built in slices, and is abandoned when its connection closes', () => {
  const bench = new Bench()
  use(bench, 2000, 'a producer with a long name of its own ')
  const pattern = { transactionalIdPattern: '.*(name|own){1,100} .*7' }
  const request = { ...ALL, ...pattern }
  const first = bench.send(66, 2, request)
  const second = bench.send(66, 2, request)
  expect(bench.response(first)).toBeUndefined()
  bench.step({ type: 'gone', token: first })
  bench.pass(1000)
  expect(idsOf(bench.response(second))).toHaveLength(200)
  expect(bench.response(first)).toBeUndefined()
})

test('a large pattern is rejected for a very long id', () => {
  const bench = new Bench()
  use(bench, 1, 'x'.repeat(30_000))
  const token = bench.send(66, 2, { ...ALL, transactionalIdPattern: 'x*[0-9]{1,3}' })
  bench.pass(1)
  expect(idsOf(bench.response(token))).toHaveLength(1)
  expect(bench.list({ transactionalIdPattern: '(x?){300}' }).errorCode).toBe(ErrorCode.InvalidRegularExpression)
})

const OF_EITHER_CASE = '(?i)'.padEnd(400, '[a-ÿ]')
const REJECTED = ['(', '(?=a)', 'a{2000}', '(x{100}){100}', 'x{1000}'.repeat(20), 'x'.repeat(1000), OF_EITHER_CASE]

test.each(REJECTED)('the pattern %.20s is rejected', (transactionalIdPattern) => {
  const bench = new Bench()
  use(bench, 1)
  expect(bench.list({ transactionalIdPattern })).toMatchObject({
    errorCode: ErrorCode.InvalidRegularExpression,
    transactionStates: [],
  })
})

test("a user whose ids fill the memory leaves room for another's", () => {
  const bench = new Bench({}, 100_000)
  for (let count = 0; bench.init({ transactionalId: `id-${count}` }).errorCode === 0; count++);
  const request = { transactionalId: 'bobs', transactionTimeoutMs: 60_000, producerId: -1, producerEpoch: -1 }
  const bob = { ...callerNamed('client'), principal: 'User:bob' }
  expect(bench.init(request).errorCode).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(bench.response(bench.send(22, 5, request, bob)).errorCode).toBe(ErrorCode.None)
})
