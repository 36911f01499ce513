// With acks=1, a batch is acknowledged before the fsync that makes it readable. A request for the log end after that
// acknowledgement still finds it.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { apis, Client, fetchRecords } from '../../src/apps/node-api/index.ts'
import { LATEST, MAX_TIMESTAMP } from '../../src/base/model/offset-marks.ts'
import { produceRequest } from '../../src/client/record-requests.ts'
import { batchOf } from '../kit/batches.ts'
import { createTopic, epochEnd, type Client as TestClient } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'

const TOPIC = 'orders'
const PARTITIONS = 3

let broker: TestBroker
let client: Client
let other: TestClient
/** The end offset of each partition, by the acknowledgements. */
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

/** Resolves to the record's offset and timestamp once it is acknowledged. */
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
  const response = await client.request(apis.listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 })
  return response.topics[0]!.partitions[0]!.offset
}

/** Sends a request after each of `count` records, and counts the responses that differ from `expected`. */
async function countMisses(
  count: number,
  send: (partition: number, record: { offset: number; timestampMs: number }) => Promise<number>,
  expected: (offset: number) => number,
): Promise<number> {
  let misses = 0
  for (let i = 0; i < count; i++) {
    const partition = i % PARTITIONS
    const record = await produceOne(partition)
    if ((await send(partition, record)) !== expected(record.offset)) misses++
  }
  return misses
}

const after = (offset: number) => offset + 1
const itself = (offset: number) => offset

test('the latest offset includes every acknowledged record', async () => {
  expect(await countMisses(500, (partition) => offsetFor(partition, LATEST), after)).toBe(0)
})

test('the record is found by its timestamp, and as the max timestamp', async () => {
  expect(await countMisses(50, (partition, { timestampMs }) => offsetFor(partition, timestampMs), itself)).toBe(0)
  expect(await countMisses(50, (partition) => offsetFor(partition, MAX_TIMESTAMP), itself)).toBe(0)
})

test('the end offset of the leader epoch includes the record', async () => {
  const endOf = async (partition: number) => (await epochEnd(other, TOPIC, partition, 0)).endOffset
  expect(await countMisses(50, endOf, after)).toBe(0)
})

test('a fetch without a wait returns the record', async () => {
  const fetchOne = async (partition: number, { offset }: { offset: number }) =>
    (await fetchRecords(client, TOPIC, partition, offset))[0]?.offset ?? -1
  expect(await countMisses(50, fetchOne, itself)).toBe(0)
})

test('DeleteRecords reaches the last acknowledged record', async () => {
  const deleteTo = async (partition: number, offset: number) => {
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex: partition, offset }] }]
    const response = await client.request(apis.deleteRecords, { topics, timeoutMs: 10_000 })
    return response.topics[0]!.partitions[0]!.lowWatermark
  }
  expect(await countMisses(10, (partition) => deleteTo(partition, -1), after)).toBe(0)
  expect(await countMisses(10, (partition, { offset }) => deleteTo(partition, offset + 1), after)).toBe(0)
})
