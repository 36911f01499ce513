// Topics with schema validation, on a broker with two shards.
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { batchOf, produceBatch, produceRecords, type RecordToProduce } from '../../../src/client/records.ts'
import { connect, createTopics, withClient } from '../../kit/admin.ts'
import { Random } from '../../kit/random.ts'
import { withSchemaId } from './codec.ts'
import { millracePackage, numbered, Rest } from './rest.ts'

const { Broker } = millracePackage
const configs = { 'confluent.value.schema.validation': 'TRUE' }
const broker = await Broker.start({ memory: true, shards: 2, schemaRegistry: true })
const rest = new Rest(broker.schemaRegistryUrl)
const client = await connect(broker)
await createTopics(client, [
  { name: 'orders', partitions: 40, configs },
  { name: 'keyed', configs: { 'confluent.key.schema.validation': 'true', 'compression.type': 'gzip' } },
])
const own = await rest.register('orders-value', numbered(1))
const foreign = await rest.register('keyed-key', numbered(2))
const framed = (id: number) => withSchemaId(id, Buffer.from('not parsed'))
const REFUSAL = /no schema id that is registered.*INVALID_RECORD/
afterAll(() => broker.close())

test.each([0, 1, 2, 3, 4])('with codec %i, one bad record refuses its batch', async (codec) => {
  const produce = (...records: RecordToProduce[]) =>
    produceBatch(client, 'orders', codec, compressedBatch(batchOf(records), codec, crc32c))
  const headed = ({ guid }: { guid: string }) => [
    { key: '__value_schema_id', value: Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex') },
  ]
  const good = [{ key: 'free', value: framed(own.id) }, { value: null }, { value: 'bare', headers: headed(own) }]
  for (const bad of [
    { value: 'text' },
    { value: '' },
    { value: framed(foreign.id) },
    { value: framed(own.id), headers: headed(foreign) },
  ])
    await expect(produce(...good, bad)).rejects.toThrow(REFUSAL)
  expect(await produce(...good)).toBe(0)
})

test('keys have their own config and subject', async () => {
  await expect(produceRecords(client, 'keyed', 0, [{ key: framed(own.id), value: 'free' }])).rejects.toThrow(REFUSAL)
  expect(await produceRecords(client, 'keyed', 0, [{ key: framed(foreign.id), value: 'free' }])).toBe(0)
})

test('an id passes as soon as it is registered, and no longer after its deletion', async () => {
  const produce = () =>
    produceRecords(client, 'orders', 5, [{ value: framed(foreign.id + 1) }]).catch(({ message }) => message)
  expect(await produce()).toMatch(REFUSAL)
  await rest.register('orders-value', numbered(3))
  expect(await produce()).toBe(0)
  await rest.call('DELETE /subjects/orders-value/versions/2')
  await expect.poll(async () => `${await produce()}`).toMatch(REFUSAL)
})

test('pipelined batches of many partitions keep their order', async () => {
  const offsets = await Promise.all(
    Array.from({ length: 600 }, (_, i) => produceRecords(client, 'orders', 10 + (i % 30), [{ value: framed(own.id) }])),
  )
  expect(offsets).toEqual(offsets.map((_, i) => Math.floor(i / 30)))
})

test.each([0, 3])('with codec %i, batches of a known id keep their place among others', async (codec) => {
  const { guid } = own
  const headers = [{ key: '__value_schema_id', value: Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex') }]
  const kinds: RecordToProduce[][] = [
    [{ value: framed(own.id) }],
    // The add-on decompresses this on a thread of its own.
    Array(3000).fill({ value: framed(own.id) }),
    [{ value: 'bare', headers }],
    [{ value: framed(own.id) }, { value: framed(foreign.id) }],
  ]
  const random = new Random(codec + 1)
  const sent = Array.from({ length: 200 }, () => random.oneOf(kinds))
  const offsets = await Promise.all(
    sent.map((records) =>
      produceBatch(client, 'orders', 6 + codec, compressedBatch(batchOf(records), codec, crc32c)).catch(
        () => 'refused',
      ),
    ),
  )
  let end = 0
  const expected = sent.map((records) => {
    if (records === kinds[3]) return 'refused'
    end += records.length
    return end - records.length
  })
  expect(offsets).toEqual(expected)
})

test('a broker without a registry refuses, and does not ignore the config', async () => {
  const plain = await Broker.start({ memory: true })
  onTestFinished(() => plain.close())
  await withClient(plain, async (client) => {
    await createTopics(client, [{ name: 'orders', configs }])
    await expect(produceRecords(client, 'orders', 0, [{ value: framed(1) }])).rejects.toThrow(
      'no millrace.schema.registry.listener',
    )
  })
})
