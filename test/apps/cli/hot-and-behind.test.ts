// `millrace topic hot`, and the time until a group loses data, against a broker in memory.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { fetch } from '../../../src/client/apis.ts'
import { Client as RecordsClient } from '../../../src/client/client.ts'
import { batchOf, produceBatch, produceRecords } from '../../../src/client/records.ts'
import { Client } from '../../kit/client.ts'
import { commit, findCoordinators } from '../../kit/group-client.ts'
import { seededFractions } from '../../kit/random.ts'
import { LONG } from '../../kit/tier.ts'
import { until } from '../../kit/until.ts'
import { millrace as run } from './millrace.ts'

type Package = typeof import('../../../src/index.ts')
const { Broker } = (await import(new URL('../../../dist/esm/index.js', import.meta.url).href)) as Package
const PARTITIONS = 8
const RECORDS = 200_000
let broker: Awaited<ReturnType<typeof Broker.start>>
let producer: RecordsClient

const millrace = (line: string) => run(line, `127.0.0.1:${broker.port}`)
const json = async (line: string) => JSON.parse((await millrace(`${line} --json`)).slice(1).join('\n'))

beforeAll(async () => {
  broker = await Broker.start({ memory: true })
  producer = await RecordsClient.connect({ host: '127.0.0.1', port: broker.port })
})

afterAll(async () => {
  producer.close()
  await broker.close()
})

/** Produces keys with these weights in batches of every codec. Resolves to each key's true share. */
async function fill(topic: string, weights: readonly number[]): Promise<number[]> {
  await millrace(`topic create ${topic} -p ${PARTITIONS}`)
  const random = seededFractions(1)
  let sum = 0
  const bounds = weights.map((weight) => (sum += weight))
  const keys = Array.from({ length: RECORDS }, () => random() * sum).map((at) =>
    bounds.findIndex((bound) => at < bound),
  )
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const records = keys
      .filter((key) => key % PARTITIONS === partition)
      .map((key) => ({ key: `customer-${key}`, value: 'x' }))
    for (let codec = 0; records.length > 0; codec = (codec + 1) % 5) {
      const batch = batchOf(records.splice(0, 700))
      await produceBatch(producer, topic, partition, codec === 0 ? batch : compressedBatch(batch, codec, crc32c))
    }
  }
  return weights.slice(0, 5).map((_, key) => keys.filter((each) => each === key).length / RECORDS)
}

test('of Zipf keys the five hottest are named, each share within 3 points', LONG, async () => {
  const shares = await fill(
    'zipf',
    Array.from({ length: 1000 }, (_, rank) => 1 / (rank + 1) ** 1.2),
  )
  const { keys, records } = await json('topic hot zipf')
  const found = shares.map((_, key) =>
    keys.slice(0, 5).find((each: { key: { text: string } }) => each.key.text === `customer-${key}`),
  )
  expect(records).toBe(RECORDS)
  expect(found.map((each) => each?.partition)).toEqual([0, 1, 2, 3, 4])
  const errorMax = Math.max(...shares.map((share, key) => Math.abs(found[key].share - share)))
  process.stdout.write(`the largest error of a share is ${(100 * errorMax).toFixed(2)} points\n`)
  expect(errorMax).toBeLessThan(0.03)
  expect((await millrace('topic hot zipf')).slice(2, 4)).toEqual([
    expect.stringMatching(/^partition 0 takes \d\d % of the topic$/),
    expect.stringMatching(/^key "customer-0" is \d\d % of partition 0, and \d\d % of the topic$/),
  ])
})

test.each([8, 64, 1000])('%i uniform keys name none', LONG, async (count) => {
  await fill(`uniform-${count}`, new Array(count).fill(1))
  expect((await millrace(`topic hot uniform-${count}`)).slice(2)).toEqual(['no partition is hot', 'no key is hot'])
})

test('records count when they come, whatever their timestamps, and also after they are deleted', async () => {
  await millrace('topic create backfill -p 3')
  const yesterdays = { key: 'big', value: 'x', timestampMs: Date.now() - 86_400_000 }
  await produceRecords(producer, 'backfill', 0, new Array(900).fill(yesterdays))
  await produceRecords(producer, 'backfill', 1, new Array(100).fill({ value: 'x' }))
  const found = async () => (await millrace('topic hot backfill')).slice(2)
  const findings = ['partition 0 takes 90 % of the topic', 'key "big" is 100 % of partition 0, and 90 % of the topic']
  expect(await found()).toEqual(findings)

  // Retention passes between the look-up of the offsets and the first fetch.
  const { request } = RecordsClient.prototype
  const spy = vi.spyOn(RecordsClient.prototype, 'request').mockImplementation(async function (
    this: RecordsClient,
    ...given
  ) {
    if ((given[0] as unknown) === fetch) {
      spy.mockRestore()
      expect(await millrace('topic delete-records backfill:0 --before 800')).toContain('exit 0')
    }
    return request.apply(this, given)
  })
  expect([await found(), await found()]).toEqual([findings, findings])
  await millrace('topic delete-records backfill:0 --before 900')
  expect(await found()).toEqual([
    findings[0],
    'no sampled key is hot',
    expect.stringMatching(/^the keys of partition 0 are unknown/),
  ])
})

test('an idle topic says so, and an unknown one is an error', async () => {
  await millrace('topic create idle')
  expect((await millrace('topic hot idle')).at(-1)).toBe('no record was produced in this time')
  expect(await millrace('topic hot missing')).toEqual(['exit 1', expect.stringContaining('there is no topic missing')])
})

test('a group that stands still is told when its oldest unread record expires', async () => {
  await millrace('topic create orders --config retention.ms=3600000')
  const agesMinutes = [59, 58, 30, 0]
  await produceRecords(
    producer,
    'orders',
    0,
    agesMinutes.map((age) => ({ value: 'x', timestampMs: Date.now() - age * 60_000 })),
  )
  const client = await Client.connect(broker.port)
  await findCoordinators(client, ['slow'])
  for (const [group, offset] of Object.entries({ slow: 1, done: 4 }))
    await until(async () => (await commit(client, group, 'orders', { 0: offset }))[0] === 0)
  client.close()
  const [slow, done] = await json('group describe slow done')
  expect(Math.abs(slow.offsets[0].secondsToDataLoss - 120)).toBeLessThan(24)
  expect(done.offsets[0]).not.toHaveProperty('secondsToDataLoss')
  expect((await millrace('group describe slow')).at(-1)).toMatch(
    /^slow: unread records of orders-0 will be past their retention in [23] min at this pace$/,
  )
})
