// A producer with acks=1 is answered before the sync that lets readers have its records. Whoever asks for the end of the log
// after that answer finds them all the same.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { apis, Client, fetchRecords } from '../../src/client/index.ts'
import { produceRequest } from '../../src/client/record-requests.ts'
import { LATEST, MAX_TIMESTAMP } from '../../src/model/offset-marks.ts'
import { batchOf } from '../kit/batches.ts'
import { createTopic, epochEnd, type Client as TestClient } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'

const TOPIC = 'orders'
const PARTITIONS = 3

let broker: TestBroker
let client: Client
let other: TestClient
/** Of the partitions, by what producers were told. */
const ends = new Array<number>(PARTITIONS).fill(0)

beforeAll(async () => {
  broker = await TestBroker.start({ 'millrace.shards': 2 })
  other = await broker.connect()
  client = await Client.connect({ host: '127.0.0.1', port: broker.port })
  await createTopic(other, TOPIC, PARTITIONS)
})

afterAll(async () => {
  client.close()
  await broker.destroy()
})

/** Resolves to the record's offset and time, when the broker has answered. */
async function produceOne(partition: number): Promise<{ offset: number; timestampMs: number }> {
  const timestampMs = 1_700_000_000_000 + ends[partition]!
  const batch = batchOf([{ value: 'a kettle', timestampMs }])
  const { responses } = await client.request(apis.produce, produceRequest(TOPIC, [[partition, batch]], 1))
  const offset = responses.at(0).partitionResponses.at(0).baseOffset
  ends[partition] = offset + 1
  return { offset, timestampMs }
}

async function offsetFor(partition: number, timestamp: number): Promise<number> {
  const partitions = [{ partitionIndex: partition, currentLeaderEpoch: -1, timestamp }]
  const topics = [{ name: TOPIC, partitions }]
  const answer = await client.request(apis.listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 })
  return answer.topics[0]!.partitions[0]!.offset
}

/** Asks after each of `count` records; says how often the answer was not `expected`. */
async function countMisses(
  count: number,
  ask: (partition: number, record: { offset: number; timestampMs: number }) => Promise<number>,
  expected: (offset: number) => number,
): Promise<number> {
  let misses = 0
  for (let i = 0; i < count; i++) {
    const partition = i % PARTITIONS
    const record = await produceOne(partition)
    if ((await ask(partition, record)) !== expected(record.offset)) misses++
  }
  return misses
}

const behind = (offset: number) => offset + 1
const itself = (offset: number) => offset

test('"latest" is never behind an answered record', async () => {
  expect(await countMisses(500, (partition) => offsetFor(partition, LATEST), behind)).toBe(0)
})

test('the record is found by its time, and as the newest', async () => {
  expect(await countMisses(50, (partition, { timestampMs }) => offsetFor(partition, timestampMs), itself)).toBe(0)
  expect(await countMisses(50, (partition) => offsetFor(partition, MAX_TIMESTAMP), itself)).toBe(0)
})

test('the end of the leader epoch is behind the record', async () => {
  const endOf = async (partition: number) => (await epochEnd(other, TOPIC, partition, 0)).endOffset
  expect(await countMisses(50, endOf, behind)).toBe(0)
})

test('a fetch that waits for nothing brings the record', async () => {
  const fetchOne = async (partition: number, { offset }: { offset: number }) =>
    (await fetchRecords(client, TOPIC, partition, offset))[0]?.offset ?? -1
  expect(await countMisses(50, fetchOne, itself)).toBe(0)
})

test('all records are deleted, up to the last that was answered', async () => {
  const deleteTo = async (partition: number, offset: number) => {
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex: partition, offset }] }]
    const answer = await client.request(apis.deleteRecords, { topics, timeoutMs: 10_000 })
    return answer.topics[0]!.partitions[0]!.lowWatermark
  }
  expect(await countMisses(10, (partition) => deleteTo(partition, -1), behind)).toBe(0)
  expect(await countMisses(10, (partition, { offset }) => deleteTo(partition, offset + 1), behind)).toBe(0)
})
