// Transactions on one node, from the producer through the coordinator to the partitions.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { realDisk } from '../../src/base/lib/real-env.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { changeRunState, readRunState } from '../../src/storage/journal/run-state.ts'
import { type Client, createTopic, offsetAt } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'
import {
  addPartitions,
  describeTransaction,
  endTransaction,
  initProducer,
  listTransactions,
  readCommitted,
  whenComplete,
  write,
} from '../kit/transaction-client.ts'

const SETTINGS = { 'millrace.shards': 2, 'transaction.state.log.num.partitions': 5 }
const PARTITIONS = 4

let broker: TestBroker
let client: Client

beforeAll(async () => {
  broker = await TestBroker.start(SETTINGS)
  client = await broker.connect()
  await createTopic(client, 't', PARTITIONS)
})

afterAll(() => broker.destroy())

const ends = async () =>
  (await Promise.all(Array.from({ length: PARTITIONS }, (_, partition) => offsetAt(client, 't', partition, -1)))).map(
    ({ offset }) => offset,
  )

test('a transaction begins with its first partition, and ends with a marker in each', async () => {
  const producer = await initProducer(client, 'shop')
  expect(producer).toMatchObject({ errorCode: ErrorCode.None, producerEpoch: 0 })
  expect(await describeTransaction(client, 'shop')).toMatchObject({ transactionState: 'Empty', topics: [] })
  expect(await addPartitions(client, producer, 't', [0, 1, 3])).toEqual([0, 0, 0])
  const topics = [{ topic: 't', partitions: [0, 1, 3] }]
  expect(await describeTransaction(client, 'shop')).toMatchObject({ transactionState: 'Ongoing', topics })
  const before = await ends()
  const next = await endTransaction(client, producer, true)
  expect(next).toMatchObject({ errorCode: ErrorCode.None, producerId: producer.producerId, producerEpoch: 1 })
  expect(await whenComplete(client, 'shop')).toBe('CompleteCommit')
  expect((await ends()).map((end, partition) => end - before[partition]!)).toEqual([1, 1, 0, 1])
  const { transactionStates } = await listTransactions(client)
  expect(transactionStates.map(({ transactionalId }) => transactionalId)).toEqual(['shop'])
})

test('read_committed consumers get a transaction once it is committed, and nothing of an aborted one', async () => {
  await createTopic(client, 'orders', 2)
  const committed = async () => (await Promise.all([0, 1].map((i) => readCommitted(client, 'orders', i)))).flat()
  const first = await initProducer(client, 'till')
  expect(
    await write(client, first, 'orders', [
      [0, 'tea'],
      [1, 'milk'],
    ]),
  ).toEqual([0, 0])
  expect(await committed()).toEqual([])
  const second = await endTransaction(client, first, true)
  await whenComplete(client, 'till')
  expect(await committed()).toEqual(['tea', 'milk'])
  // The next transaction begins at once, with a new epoch (KIP-890).
  expect(
    await write(client, second, 'orders', [
      [0, 'salt'],
      [1, 'sand'],
    ]),
  ).toEqual([0, 0])
  const third = await endTransaction(client, second, false)
  expect(await write(client, third, 'orders', [[1, 'bread']])).toEqual([0])
  await endTransaction(client, third, true)
  await whenComplete(client, 'till')
  expect(await committed()).toEqual(['tea', 'milk', 'bread'])
})

test('after a power cut, a transaction that wrote to a topic without fsync can only be aborted', async () => {
  await createTopic(client, 'fast', 1, { 'millrace.durability': 'os' })
  await vi.waitFor(async () => expect((await readRunState(realDisk, broker.directory)).unsyncedTopics).toHaveLength(1))
  const old = await initProducer(client, 'old-client')
  const late = await initProducer(client, 'late')
  const safe = await initProducer(client, 'safe')
  for (const producer of [old, late]) expect(await write(client, producer, 'fast', [[0, 'perhaps lost']])).toEqual([0])
  expect(await write(client, safe, 't', [[0, 'synced']])).toEqual([0])
  const crash = async () => {
    await broker.crash()
    await broker.start(SETTINGS)
    client = await broker.connect()
  }
  await broker.crash()
  // Another boot id means that the machine has stopped too.
  await changeRunState(realDisk, broker.directory, () => ({ bootId: 'another' }))
  await broker.start(SETTINGS)
  // The next incarnation must know that as well.
  await crash()
  expect((await endTransaction(client, safe, true)).errorCode).toBe(ErrorCode.None)
  expect((await endTransaction(client, old, true, 3)).errorCode).toBe(ErrorCode.UnknownProducerId)
  expect((await endTransaction(client, late, true)).errorCode).toBe(ErrorCode.TransactionAbortable)
  const next = await endTransaction(client, late, false)
  expect(next.errorCode).toBe(ErrorCode.None)
  expect(await write(client, next, 'fast', [[0, 'there']])).toEqual([0])
  expect((await endTransaction(client, next, true)).errorCode).toBe(ErrorCode.None)
  await endTransaction(client, old, false, 3)
  for (const id of ['late', 'old-client']) await whenComplete(client, id)
  expect(await readCommitted(client, 'fast', 0)).toEqual(['there'])
})

test('a clean stop leaves no transaction half ended: the next start has no marker to write', async () => {
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition)
  const sizes = () => Promise.all(partitions.map((partition) => broker.logBytes(`t-${partition}`)))
  const ids = Array.from({ length: 30 }, (_, i) => `closing-${i}`)
  const producers = await Promise.all(ids.map((id) => initProducer(client, id)))
  await Promise.all(producers.map((producer) => addPartitions(client, producer, 't', partitions)))
  await Promise.all(producers.map((producer, i) => endTransaction(client, producer, i % 2 === 0)))
  await broker.stop()
  const before = await sizes()
  await broker.start(SETTINGS)
  client = await broker.connect()
  for (const [i, id] of ids.entries())
    expect(await whenComplete(client, id)).toBe(i % 2 === 0 ? 'CompleteCommit' : 'CompleteAbort')
  await broker.stop()
  expect(await sizes()).toEqual(before)
})
