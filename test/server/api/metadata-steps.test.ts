import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { type MetadataRequest, metadataApi, metadataCodec } from '../../../src/base/wire/generated/03-metadata.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import type { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { metadata } from '../../../src/server/api/03-metadata.ts'
import { STEP_WORK } from '../../../src/server/api/metadata-body.ts'
import { brokerRecord, partitionChange, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { decode, imageOf, serve, shardContext, versionsOf } from './harness.ts'

const LONG = 2 * STEP_WORK + 100

class CountingWriter extends Writer {
  readonly errors: number[] = []

  override noteError(code: number): void {
    this.errors.push(code)
  }
}

function topic(name: string, id: number, count: number, state = {}): MetadataRecord[] {
  return [topicRecord(name, id), ...Array.from({ length: count }, (_, index) => partitionRecord(id, index, state))]
}

/** `changes[n]` is applied after step n. */
async function respond(
  image: MetadataImage,
  version: number,
  names: string[] | null,
  changes: MetadataRecord[][] = [],
) {
  let stepCount = 1
  const runSteps = async (steps: Iterator<void>) => {
    for (; !steps.next().done; stepCount++) {
      image.apply({ offset: image.offset + 1, epoch: 1, records: changes[stepCount - 1] ?? [] })
    }
  }
  const request: MetadataRequest = {
    topics: names?.map((name) => ({ name, topicId: ZERO_UUID })) ?? null,
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: true,
    includeTopicAuthorizedOperations: true,
  }
  const writer = new CountingWriter()
  const response = await serve(metadata, request, shardContext(image, { apiVersion: version, runSteps }))
  metadata.writeResponse(writer, version, response)
  const bytes = writer.written()
  const decoded = decode(bytes, metadataCodec.readResponse, version, 1 << 26)
  const sizes = decoded.topics.map(({ name, errorCode, partitions }) => [name, errorCode, partitions.length])
  return { ...decoded, bytes, sizes, stepCount, errors: writer.errors }
}

test.each(versionsOf(metadataApi))(
  'v%i: the steps give the bytes and errors of the generated writer',
  async (version) => {
    const leaderless = { leader: 2, replicas: [1, 2], isr: [2] }
    const image = imageOf(brokerRecord(1, { rack: 'r' }), ...topic('a', 1, 3), ...topic('b', 2, LONG, leaderless))
    const response = await respond(image, version, ['a', 'b', 'missing'])
    const generated = new CountingWriter()
    metadataCodec.writeResponse(generated, version, response)
    expect(Buffer.compare(response.bytes, generated.written())).toBe(0)
    expect(response.errors).toEqual(generated.errors)
    expect(response.topics[1]!.partitions.every(({ partitionIndex }, i) => partitionIndex === i)).toBe(true)
    expect(response.stepCount).toBe(4)
  },
)

test('a short response takes one step, and many small topics take several', async () => {
  const topics = Array.from({ length: STEP_WORK }, (_, i) => topic(`t${i}`, i + 1, 1))
  const image = imageOf(brokerRecord(1), ...topics.flat())
  expect((await respond(image, 12, ['t1'])).stepCount).toBe(1)
  const all = await respond(image, 12, null)
  expect(all.sizes).toEqual(topics.map((_, i) => [`t${i}`, 0, 1]))
  expect(all.stepCount).toBeGreaterThanOrEqual(5)
})

test('a topic that is deleted between two steps is left out, or unknown if it was requested', async () => {
  const image = () => imageOf(brokerRecord(1), ...topic('a', 1, 1), ...topic('b', 2, LONG), ...topic('c', 3, 1))
  const changes: MetadataRecord[][] = [[], [{ type: 'RemoveTopicRecord', topicId: uuid(2) }]]
  expect((await respond(image(), 12, null, changes)).sizes).toEqual([
    ['a', 0, 1],
    ['c', 0, 1],
  ])
  expect((await respond(image(), 12, ['a', 'b'], changes)).sizes).toEqual([
    ['a', 0, 1],
    ['b', ErrorCode.UnknownTopicOrPartition, 0],
  ])
})

test('a topic that is created again between two steps appears once', async () => {
  const image = () => imageOf(brokerRecord(1), ...topic('a', 1, 1), ...topic('b', 2, LONG))
  const again = (name: string, id: number): MetadataRecord[] => [
    { type: 'RemoveTopicRecord', topicId: uuid(id) },
    ...topic(name, 9, 2),
  ]
  expect((await respond(image(), 12, null, [[], again('a', 1)])).sizes.map(([name]) => name)).toEqual(['a', 'b'])
  expect((await respond(image(), 12, ['b'], [[], again('b', 2)])).sizes).toEqual([['b', 0, 2]])
})

test('a topic that grows between two steps keeps the count that was written', async () => {
  const image = imageOf(brokerRecord(1), ...topic('a', 1, LONG))
  expect((await respond(image, 12, null, [[], [partitionRecord(1, LONG)]])).sizes).toEqual([['a', 0, LONG]])
})

test('the leaders before and after a failover between two steps are both listed', async () => {
  const image = imageOf(brokerRecord(1), ...topic('a', 1, LONG, { replicas: [1, 2], isr: [1, 2] }))
  const failover: MetadataRecord[] = [
    brokerRecord(2),
    ...Array.from({ length: LONG }, (_, index) => partitionChange(1, index, { leader: 2 })),
    { type: 'UnregisterBrokerRecord', brokerId: 1, brokerEpoch: image.brokers.get(1)!.epoch },
  ]
  const { brokers, topics } = await respond(image, 12, null, [[], failover])
  expect([...new Set(topics[0]!.partitions.map(({ leaderId }) => leaderId))]).toEqual([1, 2])
  expect(brokers.map(({ nodeId }) => nodeId)).toEqual([1, 2])
})
