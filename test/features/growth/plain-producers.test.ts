// What becomes of the batches of producers without idempotence while a topic grows from one partition to two.

import { afterAll, beforeAll, expect, test } from 'vitest'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { viewOf } from '../../../src/base/lib/view-of.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { LATEST } from '../../../src/base/model/offset-marks.ts'
import { NO_TIMESTAMP, sealBatch, setBatchMaxTimestamp } from '../../../src/base/wire/record-batch.ts'
import { callController } from '../../../src/client/admin/private-calls.ts'
import { grownTopicsAt } from '../../../src/features/growth/admin/state.ts'
import { GROW_TOPIC } from '../../../src/features/growth/model/calls.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { withClient } from '../../kit/admin.ts'
import { batchOf } from '../../kit/batches.ts'
import { type Client, createTopic, offsetAt, produce, produceSilently, readAll } from '../../kit/client.ts'
import { keyFor } from '../../kit/keyed-records.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'

const { None, InvalidRecord } = ErrorCode
const STAYING = keyFor(0, 2)
const MOVING = keyFor(1, 2)
let broker: TestBroker

beforeAll(async () => {
  broker = await TestBroker.start({ 'millrace.shards': 2, 'millrace.http.listener': '127.0.0.1:0' })
})
afterAll(() => broker.destroy())

const keyed = (key: string | null, value: string, timestampMs = Date.now()) => ({ key, value, timestampMs })

async function topicNamed(topic: string) {
  const client = await broker.connect()
  await createTopic(client, topic, 1)
  const asAdmin = <Result>(use: Parameters<typeof withClient<Result>>[1]) => withClient({ port: broker.port }, use)
  const isCut = async () =>
    (await asAdmin((admin) => grownTopicsAt(admin, [topic])))[0]!.growth.steps.at(-1)!.cuts.every((cut) => cut >= 0)
  const announce = (from = 1) =>
    asAdmin((admin) =>
      callController(admin, GROW_TOPIC, {
        topic,
        from,
        to: 2 * from,
        hash: 'murmur2',
        awaitsReconnects: false,
        validateOnly: false,
      }),
    )
  return {
    client,
    announce,
    grow: (from = 1) => announce(from).then(() => until(isCut)),
    send: (sender: Client, partition: number, ...records: ReturnType<typeof keyed>[]) =>
      produce(sender, topic, partition, batchOf(records)),
    read: async (partition: number) => readAll(await broker.connect(), topic, partition),
  }
}

test.concurrent('a parent relays strays in order, and acknowledges them without an offset', async () => {
  const { client, grow, send, read } = await topicNamed('relayed')
  await grow()
  const results = await Promise.all([
    send(client, 0, keyed(MOVING, 'm1'), keyed(STAYING, 's1'), keyed(null, 'n1')),
    send(client, 0, keyed(STAYING, 's2')),
    send(client, 0, keyed(MOVING, 'm2'), keyed(STAYING, 's3')),
  ])
  expect(results.map(({ errorCode }) => errorCode)).toEqual([None, None, None])
  // Some clients add a record's place in its batch, whatever the sign.
  expect(results[0]!.baseOffset + 2).toBeLessThan(0)
  expect([await read(0), await read(1)]).toEqual([
    ['s1', 'n1', 's2', 's3'],
    ['m1', 'm2'],
  ])
  expect(await send(client, 0, keyed(STAYING, 's4'))).toMatchObject({ errorCode: None, baseOffset: 4 })
  expect(await broker.metric('millrace_relayed_batches_total')).toBeGreaterThanOrEqual(2)
})

test.concurrent('a closed child lets batches wait, and takes them in order', async () => {
  const { client, announce, send, read } = await topicNamed('waiting')
  await announce()
  const results = await Promise.all(['1', '2', '3'].map((value) => send(client, 1, keyed(MOVING, value))))
  expect(results.map(({ errorCode }) => errorCode)).toEqual([None, None, None])
  expect(await read(1)).toEqual(['1', '2', '3'])
})

test.concurrent('the first batch for a child does not overtake the older strays that follow it', async () => {
  const { client, grow, send, read } = await topicNamed('overtaking')
  await grow()
  const olderMs = Date.now()
  let isAcknowledged = false
  const newer = send(await broker.connect(), 1, keyed(MOVING, 'newer')).finally(() => (isAcknowledged = true))
  const older: string[] = []
  // The backlog lasts well beyond the second that any first batch waits.
  while (Date.now() < olderMs + 3500 && !isAcknowledged) {
    older.push(`older ${older.length}`)
    await send(client, 0, keyed(MOVING, older.at(-1)!, olderMs))
  }
  expect((await newer).errorCode).toBe(None)
  expect(await read(1)).toEqual([...older, 'newer'])
})

test.concurrent('the strays of another producer do not keep a first batch out', async () => {
  const { client, grow, send } = await topicNamed('sharing')
  await grow()
  let isAcknowledged = false
  const first = send(await broker.connect(), 1, keyed(MOVING, 'first')).finally(() => (isAcknowledged = true))
  while (!isAcknowledged) await send(client, 0, keyed(MOVING, 'stray'))
  expect((await first).errorCode).toBe(None)
})

test.concurrent('a producer that has missed two growths loses nothing, also with acks=0', async () => {
  const { client, grow, send, read } = await topicNamed('twice')
  await grow()
  await grow(2)
  const records = [0, 1, 2, 3].map((partition) => keyed(keyFor(partition, 4), `${partition}`))
  produceSilently(client, 'twice', 0, batchOf(records))
  expect((await send(client, 0, ...records)).errorCode).toBe(None)
  for (const partition of [0, 1, 2, 3]) expect(await read(partition)).toEqual([`${partition}`, `${partition}`])
})

test.concurrent('the first batch for a child does not overtake one that waits in its parent', async () => {
  const { client, grow, send, read } = await topicNamed('chained')
  await grow()
  await grow(2)
  const other = await broker.connect()
  const key = keyFor(3, 4)
  await Promise.all([send(client, 1, keyed(key, 'older')), send(other, 3, keyed(key, 'newer'))])
  expect(await read(3)).toEqual(['older', 'newer'])
})

test.concurrent('a key that no number of partitions puts there is refused', async () => {
  const { client, grow, send } = await topicNamed('misplaced')
  await grow()
  expect((await send(client, 1, keyed(STAYING, 'wrong'))).errorCode).toBe(InvalidRecord)
})

test('a batch without the timestamp of its latest record, as Sarama sends it, is no backlog', async () => {
  const { client } = await topicNamed('unstamped')
  let isOver = false
  const growing = millrace('topic grow unstamped --times 2 --hash murmur2', `127.0.0.1:${broker.port}`).finally(
    () => (isOver = true),
  )
  while (!isOver) {
    const batch = batchOf([keyed(MOVING, 'prompt')])
    setBatchMaxTimestamp(viewOf(batch), 0, NO_TIMESTAMP)
    sealBatch(batch, crc32c)
    expect((await produce(client, 'unstamped', 0, batch)).errorCode).toBe(None)
  }
  expect((await growing)[0]).toBe('exit 0')
})

test('a shutdown stores the batches with acks=0 that wait in a child', async () => {
  const { client, grow, read } = await topicNamed('stopped')
  await grow()
  produceSilently(client, 'stopped', 1, batchOf([keyed(MOVING, 'silent')]))
  // The response shows that the broker has read the request before.
  await offsetAt(client, 'stopped', 0, LATEST)
  await broker.stop()
  await broker.start()
  expect(await read(1)).toEqual(['silent'])
})

test('the command refuses while a producer has a backlog, and names it', async () => {
  const { client, send } = await topicNamed('behind')
  let isOver = false
  const growing = millrace('topic grow behind --times 2 --hash murmur2', `127.0.0.1:${broker.port}`).finally(
    () => (isOver = true),
  )
  while (!isOver) await send(client, 0, keyed(MOVING, 'late', Date.now() - 5000))
  expect((await growing).join('\n')).toMatch(/without idempotence.*test at 127\.0\.0\.1.*enable\.idempotence=true/)
})
