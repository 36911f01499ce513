// What the partitions of a growing topic respond to Produce, request by request.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { NEXT_RECORD } from '../../../src/base/model/offset-marks.ts'
import { SOFTWARE } from '../../../src/base/model/protocol-values.ts'
import { apiVersionsApi } from '../../../src/base/wire/generated/18-api-versions.ts'
import { callController } from '../../../src/client/admin/private-calls.ts'
import { topicsOf } from '../../../src/client/admin/topics.ts'
import * as apis from '../../../src/client/apis.ts'
import { Client as AdminClient } from '../../../src/client/client.ts'
import { offsetsAt } from '../../../src/client/offset-requests.ts'
import { produceRequest } from '../../../src/client/record-requests.ts'
import { grownTopicsAt } from '../../../src/features/growth/admin/state.ts'
import { GROW_TOPIC } from '../../../src/features/growth/model/calls.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf } from '../../kit/batches.ts'
import { alterTopic, type Client, createTopic, type ProduceOptions, produce, readAll } from '../../kit/client.ts'
import { listGroups } from '../../kit/group-client.ts'
import { keyFor } from '../../kit/keyed-records.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { endTransaction, initProducer, whenComplete, write } from '../../kit/transaction-client.ts'
import { until } from '../../kit/until.ts'

const { None, InvalidRecord, NotEnoughReplicas, NotLeaderOrFollower } = ErrorCode
const STAYING = keyFor(0, 2)
const MOVING = keyFor(1, 2)
/** In this version a nudge differs from a closed child, and comes for each batch by itself. */
const PLAIN_ERRORS = { version: 9 }
let broker: TestBroker

beforeAll(async () => {
  const http = { 'millrace.http.listener': '127.0.0.1:0' }
  broker = await TestBroker.start({ 'millrace.shards': 2, 'transaction.state.log.num.partitions': 1, ...http })
})
afterAll(() => broker.destroy())

async function asAdmin<Result>(use: (admin: AdminClient) => Promise<Result>): Promise<Result> {
  const admin = await AdminClient.connect({ host: '127.0.0.1', port: broker.port })
  return use(admin).finally(() => admin.close())
}

/** The topic begins with one partition. Its client reconnects after a hang-up. */
async function topicNamed(topic: string) {
  let client: Client = await broker.connect()
  await createTopic(client, topic, 1)
  const sequences = [0, 0]
  async function connected(): Promise<Client> {
    if (client.isEnded) client = await broker.connect()
    return client
  }
  const cut = async () => (await asAdmin((admin) => grownTopicsAt(admin, [topic])))[0]!.growth.steps[0]!.cuts[0]!

  /** Without `batch`, the records come from one idempotent producer. */
  async function send(
    partition: number,
    keys: (string | null)[],
    batch?: object,
    options: ProduceOptions = PLAIN_ERRORS,
  ) {
    const records = keys.map((key) => ({ key, value: `${key}` }))
    const producer = batch ?? { producerId: 1, producerEpoch: 0, baseSequence: sequences[partition]! }
    const { errorCode } = await produce(await connected(), topic, partition, batchOf(records, producer), options)
    if (errorCode === None && batch === undefined) sequences[partition]! += keys.length
    return errorCode
  }

  return {
    connected,
    cut,
    send,
    /** Resolves to the first response that asks for no retry. */
    async deliver(...request: Parameters<typeof send>): Promise<number> {
      let error: number = NotLeaderOrFollower
      await until(async () => {
        error = await send(...request).catch(() => NotLeaderOrFollower)
        return error !== NotLeaderOrFollower
      })
      return error
    },
    announce: () =>
      asAdmin((admin) =>
        callController(admin, GROW_TOPIC, {
          topic,
          from: 1,
          to: 2,
          hash: 'murmur2',
          awaitsReconnects: false,
          validateOnly: false,
        }),
      ),
    untilCut: () => until(async () => (await cut()) >= 0),
  }
}

test('a parent nudges and takes strays until its cut, and refuses them afterwards', async () => {
  const { announce, connected, cut, deliver, send, untilCut } = await topicNamed('flushed')
  await announce()
  expect(await deliver(1, [MOVING])).toBe(NotEnoughReplicas)

  let takenCount = 0
  await until(async () => {
    const error = await send(0, [MOVING]).catch(() => NotEnoughReplicas)
    if (error === None) takenCount++
    return error === NotLeaderOrFollower
  })
  expect(await deliver(0, [MOVING])).toBe(None)
  await untilCut()
  expect(await cut()).toBe(takenCount + 1)

  expect(await deliver(0, [STAYING, MOVING])).toBe(InvalidRecord)
  expect(await deliver(1, [STAYING])).toBe(InvalidRecord)
  expect([await deliver(0, [STAYING, null]), await deliver(1, [MOVING, null])]).toEqual([None, None])
  expect(await readAll(await connected(), 'flushed', 0, { from: takenCount + 1 })).toEqual([STAYING, 'null'])

  const described = await millrace('topic describe flushed', `127.0.0.1:${broker.port}`)
  expect(described.join('\n')).toContain('flushed has refused 2 batches of the client test at 127.0.0.1')
  expect(await broker.metric('millrace_misplaced_batches_total')).toBeGreaterThanOrEqual(2)

  expect(await alterTopic(await connected(), 'flushed', { 'millrace.growth.strays': 'accept' })).toBe(None)
  await until(async () => (await deliver(0, [MOVING])) === None)
})

test('a closed child and a nudge name the leader, but a nudge not to librdkafka', async () => {
  const { announce, untilCut } = await topicNamed('hints')
  let nextId = 10
  async function nudgeFor(clientSoftwareName: string, partition = 0): Promise<number[]> {
    const client = await broker.connect()
    await client.call(apiVersionsApi, { ...SOFTWARE, clientSoftwareName })
    const request = produceRequest(
      'hints',
      [
        [
          partition,
          batchOf([{ key: MOVING, value: 'v' }], { producerId: nextId++, producerEpoch: 0, baseSequence: 0 }),
        ],
      ],
      -1,
    )
    const { errorCode, currentLeader } = (await client.call(apis.produce, request)).responses
      .at(0)
      .partitionResponses.at(0)
    return [errorCode, currentLeader.leaderId]
  }
  await announce()
  expect(await nudgeFor('confluent-kafka-python', 1)).toEqual([NotLeaderOrFollower, 1])
  await untilCut()
  expect(await nudgeFor('kgo')).toEqual([NotLeaderOrFollower, 1])
  expect(await nudgeFor('confluent-kafka-python')).toEqual([NotLeaderOrFollower, -1])
})

test('a later batch does not overtake the one that a closed child has refused', async () => {
  const { announce, deliver, untilCut } = await topicNamed('sequences')
  const numbered = (baseSequence: number) => ({ producerId: 77, producerEpoch: 0, baseSequence })
  await announce()
  expect(await deliver(1, [MOVING], numbered(5))).toBe(NotEnoughReplicas)
  await untilCut()
  expect(await deliver(1, [MOVING], numbered(6))).toBe(NotEnoughReplicas)
  await until(async () => (await deliver(1, [MOVING], numbered(5))) === None)
  expect(await deliver(1, [MOVING], numbered(6))).toBe(None)
})

test('the retry of a stray that was appended before the cut is acknowledged', async () => {
  const { announce, connected, deliver, untilCut } = await topicNamed('retried')
  const first = { producerId: 78, producerEpoch: 0, baseSequence: 0 }
  expect(await deliver(0, [MOVING], first)).toBe(None)
  await announce()
  await untilCut()
  expect(await deliver(0, [MOVING], first)).toBe(None)
  expect(await readAll(await connected(), 'retried', 0)).toEqual([MOVING])
})

test('an idle idempotent producer is hung up on, and an admin client of millrace is not', async () => {
  const { announce, connected, send, untilCut } = await topicNamed('idle')
  await send(0, [MOVING])
  const producer = await connected()
  await asAdmin(async (admin) => {
    await topicsOf(admin, ['idle'])
    await announce()
    await producer.closed
    await untilCut()
    expect((await topicsOf(admin, ['idle']))[0]!.partitions).toHaveLength(2)
  })
})

test('no connection of another topic is closed, and none of a producer without idempotence', async () => {
  const others = await Promise.all(Array.from({ length: 60 }, (_, i) => topicNamed(`other-${i}`)))
  for (const { send } of others) await send(0, [MOVING])
  const { announce, connected, send, untilCut } = await topicNamed('alone')
  await send(0, [MOVING], {})
  const unused = await broker.connect()
  await unused.call(apiVersionsApi, { ...SOFTWARE, clientSoftwareName: 'confluent-kafka-python' })
  const clients = [unused, await connected(), ...(await Promise.all(others.map((each) => each.connected())))]
  await announce()
  await untilCut()
  for (const client of clients) expect((await listGroups(client)).errorCode).toBe(None)
})

test('an idempotent producer with an old version of Produce is refused once as a whole, whatever its keys are', async () => {
  const { announce, deliver, send, untilCut } = await topicNamed('old')
  await announce()
  await untilCut()
  expect(await send(0, [STAYING], {}, { version: 7 })).toBe(None)
  expect(await send(0, [STAYING], undefined, { version: 7 })).toBe(NotLeaderOrFollower)
  expect(await deliver(0, [STAYING], undefined, { version: 7 })).toBe(None)
})

test.each([true, false])('the cut waits for no transaction, and a reader does: commit %s', async (commits) => {
  const topic = `open-${commits}`
  const { announce, connected, untilCut } = await topicNamed(topic)
  const producer = await initProducer(await connected(), topic)
  await write(await connected(), producer, topic, [[0, 'open']])
  await announce()
  await untilCut()

  const range = { topic, partition: 0, fromOffset: 0, toOffset: 1 }
  const nextRecord = async () => (await asAdmin((admin) => offsetsAt(admin, [range], NEXT_RECORD)))[0]!.offset
  expect(await nextRecord()).toBe(0)
  const client = await broker.connect()
  await endTransaction(client, producer, commits)
  await whenComplete(client, topic)
  expect(await nextRecord()).toBe(commits ? 0 : 1)
})
