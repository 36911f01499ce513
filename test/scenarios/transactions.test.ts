// Clients read transactions that Apache Kafka has left in a log, on the connection's shard and on another.
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import {
  FetchResponse,
  fetchApi,
  readFetchResponse,
  writeFetchRequest,
} from '../../src/base/wire/generated/01-fetch.ts'
import {
  listOffsetsApi,
  readListOffsetsResponse,
  writeListOffsetsRequest,
} from '../../src/base/wire/generated/02-list-offsets.ts'
import {
  readWriteTxnMarkersResponse,
  writeTxnMarkersApi,
  writeWriteTxnMarkersRequest,
} from '../../src/base/wire/generated/27-write-txn-markers.ts'
import {
  describeProducersApi,
  readDescribeProducersResponse,
  writeDescribeProducersRequest,
} from '../../src/base/wire/generated/61-describe-producers.ts'
import { fetchRequest } from '../../src/client/record-requests.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { type Client, createTopic, fetch, produce, rows } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { transactionalBatches } from '../storage/log/transactional-batches.ts'

const SETTINGS = { 'millrace.shards': 2 }
/** Whichever shard the connection is on, one of these is on the other. */
const PARTITIONS = [0, 1]
/** Producer 9 has a transaction open from offset 8 on. A record's timestamp is its offset plus 1000. */
const SEGMENTS = ['r p1 p2 p1- r', 'p2- p1 p1+ p9 r', 'p3 p3-']
const BASES = [0, 5, 10]
const END = 12

let broker: TestBroker
let client: Client

beforeAll(async () => {
  broker = await TestBroker.start(SETTINGS)
  await createTopic(await broker.connect(), 'left', PARTITIONS.length)
  await broker.stop()
  for (const name of await readdir(broker.directory)) {
    if (name.startsWith('millrace-shard-')) await rm(join(broker.directory, name))
  }
  for (const partition of PARTITIONS) {
    const directory = join(broker.directory, `left-${partition}`)
    await rm(directory, { recursive: true, force: true })
    await mkdir(directory)
    for (const [i, script] of SEGMENTS.entries()) {
      const path = join(directory, `${`${BASES[i]}`.padStart(20, '0')}.log`)
      await writeFile(path, Buffer.concat(transactionalBatches(script, BASES[i])))
    }
  }
  await broker.start(SETTINGS)
  client = await broker.connect()
})

afterAll(() => broker.destroy())

async function fetchFrom(partition: number, offset: number, isolationLevel: number) {
  const version = 11
  const bounds = { maxBytes: 1 << 20, partitionMaxBytes: 1 << 20 }
  const request = Object.assign(fetchRequest('left', [[partition, offset]], bounds), { isolationLevel })
  const reader = await client.request(fetchApi.key, version, (writer) => writeFetchRequest(writer, version, request))
  const response = readFetchResponse(reader, version, new FetchResponse())
  const data = response.responses.at(0).partitions.at(0)
  const { errorCode, highWatermark, lastStableOffset, abortedTransactions } = data
  const bytes = Buffer.from(reader.bytes.subarray(data.recordsOffset, data.recordsOffset + data.recordsLength))
  return {
    errorCode,
    highWatermark,
    lastStableOffset,
    offsets: recordsIn(bytes).map((record) => record.offset),
    aborted:
      abortedTransactions.count < 0
        ? null
        : rows(abortedTransactions).map(({ producerId, firstOffset }) => [producerId, firstOffset]),
  }
}

async function offsetAt(partition: number, timestamp: number, isolationLevel: number): Promise<number> {
  const version = 8
  const partitions = [{ partitionIndex: partition, currentLeaderEpoch: -1, timestamp }]
  const request = { replicaId: -1, isolationLevel, topics: [{ name: 'left', partitions }], timeoutMs: 0 }
  const write = (writer: Parameters<typeof writeListOffsetsRequest>[0]) =>
    writeListOffsetsRequest(writer, version, request)
  const reader = await client.request(listOffsetsApi.key, version, write)
  return readListOffsetsResponse(reader, version).topics[0]!.partitions[0]!.offset
}

async function endTransaction(partition: number, producerId: number, coordinatorEpoch: number) {
  const version = 2
  const request = {
    producerId,
    producerEpoch: 0,
    transactionResult: false,
    coordinatorEpoch,
    transactionVersion: 0,
    topics: [{ name: 'left', partitionIndexes: [partition] }],
  }
  const reader = await client.request(writeTxnMarkersApi.key, version, (writer) =>
    writeWriteTxnMarkersRequest(writer, version, { markers: [request] }),
  )
  return readWriteTxnMarkersResponse(reader, version).markers[0]!.topics[0]!.partitions[0]!.errorCode
}

async function producersOf(partition: number) {
  const reader = await client.request(describeProducersApi.key, 0, (writer) =>
    writeDescribeProducersRequest(writer, 0, { topics: [{ name: 'left', partitionIndexes: [partition] }] }),
  )
  const { activeProducers } = readDescribeProducersResponse(reader, 0).topics[0]!.partitions[0]!
  return new Map(activeProducers.map((each) => [each.producerId, [each.coordinatorEpoch, each.currentTxnStartOffset]]))
}

test.each(PARTITIONS)('partition %i: read_committed consumers stop at the open transaction', async (partition) => {
  expect(await fetchFrom(partition, 0, 1)).toEqual({
    errorCode: 0,
    highWatermark: END,
    lastStableOffset: 8,
    offsets: [0, 1, 2, 3, 4],
    aborted: [
      [1, 1],
      [2, 2],
    ],
  })
  const second = await fetchFrom(partition, 5, 1)
  expect([second.offsets, second.aborted]).toEqual([[5, 6, 7], [[2, 2]]])
  const third = await fetchFrom(partition, 6, 1)
  expect([third.offsets, third.aborted]).toEqual([[6, 7], []])
  const stopped = await fetchFrom(partition, 8, 1)
  expect([stopped.errorCode, stopped.offsets, stopped.aborted]).toEqual([0, [], []])
})

test.each(PARTITIONS)(
  'partition %i: read_uncommitted consumers get all records, and no aborted transactions',
  async (partition) => {
    const { offsets, aborted, lastStableOffset } = await fetchFrom(partition, 5, 0)
    expect([offsets, aborted, lastStableOffset]).toEqual([[5, 6, 7, 8, 9], null, 8])
  },
)

test.each(PARTITIONS)(
  'partition %i: with read_committed, ListOffsets ends at the last stable offset, also by time',
  async (partition) => {
    const found = [-1, 1007, 1009].flatMap((timestamp) => [
      offsetAt(partition, timestamp, 0),
      offsetAt(partition, timestamp, 1),
    ])
    expect(await Promise.all(found)).toEqual([END, 8, 7, 7, 9, -1])
  },
)

test.each(PARTITIONS)(
  'partition %i: a marker from an operator ends the transaction, and survives a crash',
  async (partition) => {
    expect((await producersOf(partition)).get(9)).toEqual([-1, 8])
    expect((await producersOf(partition)).get(1)).toEqual([3, -1])
    // No coordinator has that epoch, so the marker would fence later ones.
    expect(await endTransaction(partition, 9, 1)).toBe(ErrorCode.InvalidRequest)
    expect(await endTransaction(partition, 9, 0)).toBe(ErrorCode.None)
    expect((await producersOf(partition)).get(9)).toEqual([0, -1])
    await produce(client, 'left', partition, batchOf(['after']))
    const expected = { offsets: [8, 9], aborted: [[9, 8]], lastStableOffset: END + 2 }
    expect(await fetchFrom(partition, 8, 1)).toMatchObject(expected)
    await broker.crash()
    await broker.start(SETTINGS)
    client = await broker.connect()
    expect(await fetchFrom(partition, 8, 1)).toMatchObject(expected)
    // This fetch is served from memory, where the marker is.
    expect(await fetchFrom(partition, END, 1)).toMatchObject({ offsets: [END, END + 1], aborted: [[9, 8]] })
    expect(recordsIn((await fetch(client, 'left', partition, END + 1)).bytes)[0]!.value).toBe('after')
  },
)

test('a marker is accepted for an unknown producer, and rejected for an unknown partition', async () => {
  const [partition] = PARTITIONS as [number]
  expect(await endTransaction(partition, 77, 0)).toBe(ErrorCode.None)
  expect((await producersOf(partition)).get(77)).toEqual([0, -1])
  expect(await endTransaction(PARTITIONS.length, 77, 0)).toBe(ErrorCode.UnknownTopicOrPartition)
})
