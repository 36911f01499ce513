// How records are acquired and acknowledged, on a broker with two shards.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { batchesIn } from '../../../src/client/records.ts'
import { deleteTopic } from '../../kit/admin.ts'
import { deleteRecords } from '../../kit/client.ts'
import { setQuotas } from '../../kit/security.ts'
import { acknowledged, allOf, recordsOf, ShareSession } from '../../kit/share-client.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { endTransaction, initProducer, type Producer, write } from '../../kit/transaction-client.ts'
import { until } from '../../kit/until.ts'
import { errorsOf, newQueue, rangesOf, SETTINGS, WAIT } from './queues.ts'

const { Gap, Accept, Release, Reject } = AcknowledgeType

let broker: TestBroker
beforeAll(async () => {
  broker = await TestBroker.start(SETTINGS)
})
afterAll(() => broker.destroy())

test('members get whole batches or exact counts, and only batches with something acquired', async () => {
  const { member, first, produce, storedStart } = await newQueue(broker)
  for (let i = 0; i < 3; i++) await produce(4)
  const a = await member('a')
  const b = await member('b')
  const whole = await a.fetch([first], { ...WAIT, maxRecords: 5 })
  expect(rangesOf(whole)).toEqual(['0-7'])
  expect(await broker.metric('millrace_topic_consumed_bytes_total')).toBe(whole.partitions[0]!.batches.length)
  const exact = await b.fetch([first], { maxRecords: 1, isExact: true })
  expect(recordsOf(exact)).toMatchObject([{ offset: 8, deliveryCount: 1 }])
  expect(errorsOf(await b.acknowledge([acknowledged(first, 0, 0, Accept)]))).toEqual([ErrorCode.InvalidRecordState])
  expect(errorsOf(await b.acknowledge([acknowledged(first, 50, 50, Accept)]))).toEqual([ErrorCode.InvalidRequest])
  const types = [Accept, Release, Reject, Gap, Accept, Accept, Accept, Accept]
  expect(errorsOf(await a.acknowledge([acknowledged(first, 0, 7, ...types)]))).toEqual([0])
  expect(await storedStart()).toBe(1)
  const again = await b.fetch(allOf(exact, Accept))
  expect(rangesOf(again)).toEqual(['1-1x2', '9-11'])
  expect([...batchesIn(again.partitions[0]!.batches)].length).toBe(2)
  expect(await a.counts([first])).toMatchObject([{ inFlightCount: 4, waitingCount: 0, redeliveryCount: 1 }])
  expect(await broker.metrics('millrace_share_acknowledgements_total')).toEqual([1, 6, 1, 1, 0])
  expect(await broker.metric('millrace_share_acquired_records_total')).toBe(13)
})

test('the limits span the partitions of both shards, which take turns', async () => {
  const { member, partitions, produce } = await newQueue(broker, { partitions: 4 })
  const a = await member('a')
  await a.fetch(partitions, { maxWaitMs: 200 })
  const waiting = a.fetch([], WAIT)
  await produce(1, 3)
  expect(recordsOf(await waiting)).toMatchObject([{ partition: 3, offset: 0 }])
  for (const { partition } of partitions) for (let i = 0; i < 4; i++) await produce(5, partition)
  const served = new Set<number>()
  for (const limit of [{ maxRecords: 5 }, { maxRecords: 2 }, { maxBytes: 1 }, { maxBytes: 150 }]) {
    const records = recordsOf(await a.fetch([], limit))
    expect(records.length).toBe(5)
    served.add(records[0]!.partition)
  }
  expect(served.size).toBe(4)
  expect(recordsOf(await a.fetch([], { maxRecords: 47, isExact: true })).length).toBe(47)
})

test('partitions with a backlog take turns, although a request with acknowledgements follows each fetch', async () => {
  const { member, partitions, produce } = await newQueue(broker, { partitions: 2 })
  for (const { partition } of partitions) await produce(20, partition)
  const a = await member('a')
  const served: number[] = []
  for (let i = 0; i < 12; i++) {
    const fetched = await a.fetch(partitions, { ...WAIT, maxRecords: 1, isExact: true })
    served.push(recordsOf(fetched)[0]!.partition)
    await a.acknowledge(allOf(fetched, Accept))
  }
  expect(served.slice(-4).sort()).toEqual([0, 0, 1, 1])
})

test('a fetch waits for minBytes', async () => {
  const { member, first, produce } = await newQueue(broker)
  await produce(1)
  const waiting = (await member('a')).fetch([first], { ...WAIT, minBytes: 1000 })
  await produce(1)
  await produce(1, 0, 'x'.repeat(1000))
  expect(rangesOf(await waiting)).toEqual(['0-2'])
})

test('a full window opens with an acknowledgement, the end of a lock, or a deletion of records', async () => {
  const group = { 'share.partition.max.record.locks': 100, 'share.record.lock.duration.ms': 1000 }
  const { member, first, produce, name } = await newQueue(broker, { group })
  for (let i = 0; i < 3; i++) await produce(100)
  const a = await member('a')
  const b = await member('b')
  const held = await a.fetch([first], WAIT)
  let waiting = b.fetch([first], WAIT)
  await a.acknowledge(allOf(held, Accept))
  expect(rangesOf(await waiting)).toEqual(['100-199'])
  expect(rangesOf(await a.fetch([], WAIT))).toEqual(['100-199x2'])
  expect(await broker.metric('millrace_share_lock_timeouts_total')).toBe(100)
  waiting = b.fetch([], WAIT)
  await deleteRecords(await broker.connect(), name, [[0, 200]])
  expect(rangesOf(await waiting)).toEqual(['200-299'])
})

test('the start is stored at the first fetch, so that nothing between two idle sessions is skipped', async () => {
  const { member, first, produce, storedStart } = await newQueue(broker, { startOffset: -1 })
  await produce(2)
  const a = await member('a')
  await a.fetch([first])
  await until(async () => (await storedStart()) === 2)
  await a.close()
  await produce(1)
  expect(rangesOf(await a.fetch([first], WAIT))).toEqual(['2-2'])
})

test.each(['earliest', 'by_duration:PT1H'])('share.auto.offset.reset=%s', async (reset) => {
  const group = { 'share.auto.offset.reset': reset }
  const { member, first, produce } = await newQueue(broker, { startOffset: -1, group })
  await produce(2)
  expect(rangesOf(await (await member('a')).fetch([first], WAIT))).toEqual(['0-1'])
})

test('altered offsets fence a share partition in use, and the next session loads them', async () => {
  const { member, first, produce, initialize } = await newQueue(broker)
  await produce(4)
  const a = await member('a')
  const held = await a.fetch([first], WAIT)
  await initialize(2, 1)
  const fenced = await a.acknowledge(allOf(held, Accept))
  expect(fenced.partitions).toMatchObject([
    { errorCode: ErrorCode.NotLeaderOrFollower, currentLeader: { leaderId: 1 } },
  ])
  const again = await a.fetch([], WAIT)
  expect(rangesOf(again)).toEqual(['1-3'])
  await a.close(allOf(again, Accept))
  await initialize(3, 2)
  expect(rangesOf(await a.fetch([first], WAIT))).toEqual(['2-3'])
})

test('read_committed skips aborted batches, and stops at an open transaction', async () => {
  const { member, first, name } = await newQueue(broker, { group: { 'share.isolation.level': 'read_committed' } })
  const client = await broker.connect()
  let producer: Producer = await initProducer(client, name)
  await write(client, producer, name, [[0, 'aborted']])
  producer = await endTransaction(client, producer, false)
  await write(client, producer, name, [[0, 'committed']])
  const a = await member('a')
  const marker = await a.fetch([first], WAIT)
  expect([rangesOf(marker), recordsOf(marker)]).toEqual([['1-1'], []])
  const waiting = a.fetch(allOf(marker, Gap), WAIT)
  await endTransaction(client, producer, true)
  expect(recordsOf(await waiting).map(({ value }) => Buffer.from(value!).toString())).toEqual(['committed'])
})

test('a deleted topic ends a waiting fetch, and unknown partitions get their errors', async () => {
  const { member, first, name, client } = await newQueue(broker)
  const a = await member('a')
  const opened = await a.fetch([first, { ...first, partition: 7 }], { maxWaitMs: 100 })
  expect(errorsOf(opened)).toEqual([0, ErrorCode.UnknownTopicOrPartition])
  const stranger = await ShareSession.connect(broker.port, 'never joined', 'a')
  expect(errorsOf(await stranger.fetch([first], WAIT))).toEqual([ErrorCode.UnknownServerError])
  stranger.client.close()
  const waiting = a.fetch([], { ...WAIT, forgotten: [{ ...first, partition: 7 }] })
  await deleteTopic(client, name)
  expect([ErrorCode.UnknownTopicOrPartition, ErrorCode.UnknownTopicId]).toContain(errorsOf(await waiting)[0])
  const gone = { errorCode: ErrorCode.UnknownTopicId, currentLeader: { leaderId: -1, leaderEpoch: -1 } }
  expect((await a.fetch()).partitions).toMatchObject([gone])
})

test('a member over its quota acquires nothing, and still acknowledges', async () => {
  const { member, first, produce, name } = await newQueue(broker)
  await setQuotas(await broker.connect(), { 'client-id': 'slow' }, { consumer_byte_rate: 1000 })
  for (let i = 0; i < 2; i++) await produce(1, 0, 'x'.repeat(100_000))
  const slow = await ShareSession.connect(broker.port, name, 'a', { clientId: 'slow' })
  const held = await slow.fetch([first], WAIT)
  expect([rangesOf(held), held.throttleTimeMs > 0]).toEqual([['0-0'], true])
  const other = await ShareSession.connect(broker.port, name, 'a', { clientId: 'slow' })
  const throttled = await other.fetch(allOf(held, Accept), { ...WAIT, epoch: 1 })
  expect(throttled.partitions).toMatchObject([{ acknowledgeErrorCode: 0, acquired: [] }])
  expect(rangesOf(await (await member('b')).fetch([first]))).toEqual(['1-1'])
  for (const each of [slow, other]) each.client.close()
})

test('after a restart the records come from segment files, and those that were accepted stay away', async () => {
  const queue = await newQueue(broker, { partitions: 2, configs: { 'segment.bytes': 1 << 20 } })
  for (let i = 0; i < 120; i++) await queue.produce(50, i % 2, 'x'.repeat(1000))
  const before = await queue.member('a')
  await before.fetch([queue.first], { ...WAIT, maxRecords: 100 })
  await before.acknowledge([acknowledged(queue.first, 10, 99, Accept)])
  await broker.restart(SETTINGS)
  const offsets: number[][] = [[], []]
  const work = async (memberId: string) => {
    const session = await queue.member(memberId, broker.port)
    let fetched = await session.fetch(queue.partitions, WAIT)
    for (;;) {
      for (const { partition, offset } of recordsOf(fetched)) offsets[partition]!.push(offset)
      if (offsets.flat().length >= 5910) return
      fetched = await session.fetch(allOf(fetched, Accept), { maxWaitMs: 50 })
    }
  }
  await Promise.all(['a', 'b', 'c'].map(work))
  const all = Array.from({ length: 3000 }, (_, offset) => offset)
  expect(offsets.map((each) => each.sort((x, y) => x - y))).toEqual([all.filter((n) => n < 10 || n > 99), all])
  expect(await broker.metric('millrace_sendfile_bytes_total')).toBeGreaterThan(5_000_000)
})
