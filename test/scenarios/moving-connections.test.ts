// A connection moves to the shard of its partitions, which its client must not notice.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { SOFTWARE } from '../../src/base/model/protocol-values.ts'
import { apiVersionsApi } from '../../src/base/wire/generated/18-api-versions.ts'
import { millrace } from '../apps/cli/millrace.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { type Client, createTopic, fetchAll, metadata, produce, readAll } from '../kit/client.ts'
import { seededRandom } from '../kit/random.ts'
import { TestBroker } from '../kit/test-broker.ts'

/** This is more than it takes for a connection to move. */
const REQUESTS = 40
let broker: TestBroker
beforeAll(async () => {
  broker = await TestBroker.start({ 'millrace.shards': 2 })
})
afterAll(() => broker.destroy())

const counted = (name: 'connectionsMoved' | 'openConnections' | 'peerProduces') =>
  broker.counters.reduce((sum, counters) => sum + counters[name], 0)

/** Produces with one request in flight. */
async function produceEach(client: Client, topic: string, partition: number, name: string): Promise<void> {
  for (let i = 0; i < REQUESTS; i++) {
    expect((await produce(client, topic, partition, batchOf([`${name}${i}`]))).errorCode).toBe(0)
  }
}

test('of two producers to one partition, the one on the other shard moves', async () => {
  const [first, second] = await broker.connectMany(2)
  await createTopic(first!, 'one', 1)
  const moved = counted('connectionsMoved')
  await Promise.all([produceEach(first!, 'one', 0, 'a'), produceEach(second!, 'one', 0, 'b')])
  expect(counted('connectionsMoved')).toBe(moved + 1)
  const crossed = counted('peerProduces')
  await Promise.all([produceEach(first!, 'one', 0, 'c'), produceEach(second!, 'one', 0, 'd')])
  expect(counted('peerProduces')).toBe(crossed)
  const values = await readAll(first!, 'one', 0)
  for (const name of ['a', 'b', 'c', 'd']) {
    expect(values.filter((value) => value.startsWith(name))).toEqual(
      Array.from({ length: REQUESTS }, (_, i) => `${name}${i}`),
    )
  }
  // Both connections close on their present shard.
  const open = counted('openConnections')
  first!.close()
  second!.close()
  const other = await broker.connect()
  while (counted('openConnections') !== open - 1) await metadata(other, ['one'])
})

test("a connection that has moved still names its client's software", async () => {
  const clients = await broker.connectMany(2)
  const software = { ...SOFTWARE, clientSoftwareName: 'till', clientSoftwareVersion: '7' }
  for (const client of clients) await client.call(apiVersionsApi, software, 3)
  await createTopic(clients[0]!, 'named', 1)
  const moved = counted('connectionsMoved')
  await Promise.all(clients.map((client) => produceEach(client, 'named', 0, 'a')))
  expect(counted('connectionsMoved')).toBe(moved + 1)
  const listed = (await millrace('cluster connections', `127.0.0.1:${broker.port}`)).join('\n')
  expect(listed.match(/till 7/g)).toHaveLength(2)
})

/** Reads a partition to its end. With `epoch` 0 it uses a fetch session (KIP-227), as Java's client does. */
async function follow(client: Client, topic: string, partition: number, epoch: number): Promise<string[]> {
  let session = { sessionId: 0, sessionEpoch: epoch }
  const values: string[] = []
  while (values.length < REQUESTS) {
    const options = { ...session, maxWaitMs: 20_000 }
    const { errorCode, sessionId, partitions } = await fetchAll(client, topic, [[partition, values.length]], options)
    expect([errorCode, sessionId > 0]).toEqual([0, epoch === 0])
    if (epoch === 0) session = { sessionId, sessionEpoch: session.sessionEpoch + 1 }
    for (const { bytes } of partitions) values.push(...recordsIn(bytes).map(({ value }) => value))
  }
  return values
}

test.each([
  ['with sessions stay', 0],
  ['without sessions move', -1],
])('readers %s, and miss nothing', async (_, epoch) => {
  const [writer, ...readers] = await broker.connectMany(5)
  const topic = `read${epoch}`
  await createTopic(writer!, topic, 2)
  // A fetch session keeps the writer's connection from moving.
  await fetchAll(writer!, topic, [[0, 0]], { sessionEpoch: 0, maxWaitMs: 0 })
  const moved = counted('connectionsMoved')
  // Each partition has one reader on each shard.
  const reading = readers.map((reader, number) => follow(reader, topic, number >> 1, epoch))
  for (let i = 0; i < REQUESTS; i++) {
    for (const partition of [0, 1]) await produce(writer!, topic, partition, batchOf([`${i}`]))
  }
  const expected = Array.from({ length: REQUESTS }, (_, i) => `${i}`)
  expect(await Promise.all(reading)).toEqual(readers.map(() => expected))
  expect(counted('connectionsMoved') > moved).toBe(epoch !== 0)
})

test('fragmented requests are all served, wherever the connection is by then', async () => {
  const random = seededRandom(7)
  const clients = await broker.connectMany(24)
  await createTopic(clients[0]!, 'pieces', 2)
  const moved = counted('connectionsMoved')
  // Half of each shard's clients produce to each partition.
  const partitionOf = (number: number) => (number >> 1) % 2
  await Promise.all(
    clients.map(async (client, number) => {
      const partition = partitionOf(number)
      const write = client.socket.write.bind(client.socket)
      let rest: Buffer = Buffer.alloc(0)
      // The end of a request arrives with the beginning of the next, or a little later.
      client.socket.write = ((bytes: Uint8Array) => {
        const all = Buffer.concat([rest, bytes])
        const split = random() % 2 === 0 ? all.length : all.length - (random() % 20)
        write(all.subarray(0, split))
        rest = all.subarray(split)
        if (rest.length > 0) setImmediate(() => client.socket.write(Buffer.alloc(0)))
        return true
      }) as typeof client.socket.write
      for (let i = 0; i < REQUESTS; i += 2) {
        const two = [i, i + 1].map((each) => produce(client, 'pieces', partition, batchOf([`${number}.${each}`])))
        expect((await Promise.all(two)).map(({ errorCode }) => errorCode)).toEqual([0, 0])
      }
    }),
  )
  expect(counted('connectionsMoved')).toBeGreaterThan(moved)
  const reader = await broker.connect()
  for (const partition of [0, 1]) {
    const values = await readAll(reader, 'pieces', partition)
    for (const number of clients.keys()) {
      if (partitionOf(number) !== partition) continue
      const sent = values.filter((value) => value.startsWith(`${number}.`))
      expect(sent).toEqual(Array.from({ length: REQUESTS }, (_, i) => `${number}.${i}`))
    }
  }
})
