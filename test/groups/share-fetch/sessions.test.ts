// Share sessions on a broker with two shards.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { acknowledged, allOf, type ShareSession } from '../../kit/share-client.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'
import { errorsOf, newQueue, rangesOf, SETTINGS, WAIT } from './queues.ts'

const { Accept, Renew } = AcknowledgeType

let broker: TestBroker
beforeAll(async () => {
  broker = await TestBroker.start({ ...SETTINGS, 'group.share.max.share.sessions': 4 })
})
afterAll(() => broker.destroy())

const untilSessions = (count: number) => until(async () => (await broker.metric('millrace_share_sessions')) === count)

test('both APIs count a session up, from any connection, and -1 closes it', async () => {
  const { member, first } = await newQueue(broker)
  const a = await member('a')
  expect((await a.fetch([], { epoch: 1 })).errorCode).toBe(ErrorCode.ShareSessionNotFound)
  expect((await a.acknowledge([], { epoch: 0 })).errorCode).toBe(ErrorCode.InvalidShareSessionEpoch)
  expect((await a.fetch([acknowledged(first, 0, 0, Accept)], { epoch: 0 })).errorCode).toBe(ErrorCode.InvalidRequest)
  for (const wrong of [{ groupId: null }, { memberId: '' }, { memberId: 'm'.repeat(37) }, { isRenewAck: true }])
    expect((await a.fetch([first], { epoch: 0, ...wrong })).errorCode).toBe(ErrorCode.InvalidRequest)
  expect(await a.fetch([first])).toMatchObject({ errorCode: 0, lockMs: 30_000 })
  expect((await a.fetch([], { epoch: 2 })).errorCode).toBe(ErrorCode.InvalidShareSessionEpoch)
  // New connections go to the shard with the fewest, so these are on both.
  const others = [await member('a'), await member('a'), await member('a')]
  for (const [i, other] of others.entries()) {
    expect((await other.acknowledge([], { epoch: 2 * i + 1 })).errorCode).toBe(0)
    expect((await other.fetch([], { epoch: 2 * i + 2 })).errorCode).toBe(0)
  }
  expect((await others[0]!.close()).errorCode).toBe(0)
  for (const each of [a, ...others]) expect((await each.close()).errorCode).toBe(ErrorCode.ShareSessionNotFound)
})

test('a new session keeps the locks, and only its own connection ends it', async () => {
  const { member, first, produce } = await newQueue(broker)
  await untilSessions(0)
  await produce(3)
  const older = [await member('a'), await member('a'), await member('a')]
  expect(rangesOf(await older[0]!.fetch([first], WAIT))).toEqual(['0-2'])
  const a = await member('a')
  const b = await member('b')
  for (const each of [...older, a]) expect(rangesOf(await each.fetch([first], { epoch: 0 }))).toEqual([])
  for (const each of older) each.client.close()
  expect(rangesOf(await b.fetch([first], { maxWaitMs: 100 }))).toEqual([])
  expect(errorsOf(await a.acknowledge([acknowledged(first, 0, 0, Accept)], { epoch: 1 }))).toEqual([0])
  await untilSessions(2)
  const waiting = b.fetch([], WAIT)
  a.client.close()
  expect(rangesOf(await waiting)).toEqual(['1-2x2'])
})

test('a forgotten partition can be acknowledged, and closing releases the rest of it', async () => {
  const { member, first, produce } = await newQueue(broker)
  await produce(3)
  const a = await member('a')
  const b = await member('b')
  await a.fetch([first], WAIT)
  await produce(1)
  expect((await a.fetch([], { forgotten: [first] })).partitions).toEqual([])
  expect(errorsOf(await a.close([acknowledged(first, 1, 1, Accept)]))).toEqual([0])
  expect(rangesOf(await b.fetch([first], WAIT))).toEqual(expect.arrayContaining(['0-0x2', '2-2x2', '3-3']))
})

test('a fetch whose connection ends while it waits acquires nothing', async () => {
  const { member, partitions, produce } = await newQueue(broker, { partitions: 2 })
  await untilSessions(0)
  const gone = [await member('one shard'), await member('both shards')]
  for (const [i, each] of gone.entries()) {
    await each.fetch(partitions.slice(0, i + 1))
    each.fetch([], WAIT).catch(() => undefined)
  }
  const a = await member('a')
  await a.fetch(partitions, { maxWaitMs: 50 })
  for (const each of gone) each.client.close()
  await untilSessions(1)
  await produce(2)
  expect(rangesOf(await a.fetch([], WAIT))).toEqual(['0-1'])
})

test('the limit on sessions spans the shards, and is reported after the wait', async () => {
  const { member, first } = await newQueue(broker)
  await untilSessions(0)
  const members: ShareSession[] = []
  for (const id of 'abcde') members.push(await member(id))
  for (const each of members.slice(0, 4)) expect((await each.fetch([first])).errorCode).toBe(0)
  const startMs = performance.now()
  const refused = await members[4]!.fetch([first], { epoch: 0, maxWaitMs: 100 })
  expect(refused.errorCode).toBe(ErrorCode.ShareSessionLimitReached)
  expect(performance.now() - startMs).toBeGreaterThan(95)
  expect((await members[0]!.fetch([first], { epoch: 0 })).errorCode).toBe(0)
  await members[1]!.close()
  expect((await members[4]!.fetch([first])).errorCode).toBe(0)
})

test('a session with very many partitions crosses between shards in pieces', async () => {
  const { member, first } = await newQueue(broker)
  await untilSessions(0)
  const a = await member('a')
  await a.fetch(Array.from({ length: 5000 }, (_, i) => ({ ...first, partition: i + 1 })))
  for (const other of [await member('a'), await member('a'), await member('a')])
    expect((await other.fetch([], { epoch: a.epoch++ })).partitions.length).toBe(5000)
})

test('a renewal must be announced, fetches nothing, and can be switched off', async () => {
  const { member, first, produce, configure } = await newQueue(broker)
  await untilSessions(0)
  await produce(2)
  const a = await member('a')
  const renewals = allOf(await a.fetch([first], WAIT), Renew)
  await produce(2)
  expect(errorsOf(await a.acknowledge(renewals))).toEqual([ErrorCode.InvalidRequest])
  const renewed = await a.fetch(renewals, { isRenewAck: true, minBytes: 0, maxBytes: 0, maxRecords: 0 })
  expect(renewed.partitions).toMatchObject([{ acknowledgeErrorCode: 0, acquired: [] }])
  await configure({ 'share.renew.acknowledge.enable': false })
  expect(errorsOf(await a.acknowledge(renewals, { isRenewAck: true }))).toEqual([ErrorCode.InvalidRecordState])
})

test('a limit of 0 bytes acquires nothing, and one of 1 byte a batch', async () => {
  const { member, first, produce } = await newQueue(broker)
  await untilSessions(0)
  await produce(2)
  const a = await member('a')
  expect(allOf(await a.fetch([first], { maxWaitMs: 200, maxBytes: 0 }), Accept)).toEqual([])
  expect(allOf(await a.fetch([], { ...WAIT, maxBytes: 1 }), Accept)).toHaveLength(1)
})
