// Apache Kafka and the previous release take over a transaction log with millrace's own tag for a bumped epoch.
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, test } from 'vitest'
import { millrace } from '../apps/cli/millrace.ts'
import { type BrokerOptions, startBroker } from '../kit/broker-process.ts'
import { Client, createTopic } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { WITH_KAFKA } from '../kit/kafka.ts'
import { formatKafka, startKafka } from '../kit/kafka-process.ts'
import { killNodes } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import { QUICK_SETTINGS, soleController } from '../kit/settings.ts'
import { addPartitions, describeTransaction, initProducer } from '../kit/transaction-client.ts'
import { installRelease, LAST_RELEASE } from '../verify/lib/releases.ts'

const base = temporaryDirectory('handed-transactions')

afterEach(killNodes)
afterAll(() => removeDirectory(base))

async function using<Result>({ port }: { port: number }, action: (client: Client) => Promise<Result>) {
  const client = await Client.connect(port)
  return action(client).finally(() => client.close())
}

/** Returns the producer, whose repeated bump has shown that the stopped node has stored the tag. */
async function storeBump(options: BrokerOptions, level: number) {
  const broker = await startBroker(options)
  const lowered = await millrace(`feature set transaction.version=${level} --downgrade`, `127.0.0.1:${broker.port}`)
  expect(lowered).toContain('exit 0')
  const first = await using(broker, async (client) => {
    await createTopic(client, 't', 1)
    const producer = await initProducer(client, 'writer')
    await initProducer(client, 'writer', producer)
    return producer
  })
  await broker.stop()

  const again = await startBroker(options)
  const bumped = await using(again, (client) => initProducer(client, 'writer', first))
  expect(bumped).toMatchObject({ errorCode: 0, producerId: first.producerId, producerEpoch: 1 })
  await again.stop()
  return bumped
}

async function expectToGoOn(client: Client, producer: Awaited<ReturnType<typeof storeBump>>) {
  const { producerId, producerEpoch } = producer
  await expect
    .poll(() => describeTransaction(client, 'writer'))
    .toMatchObject({ errorCode: 0, transactionState: 'Empty', producerId, producerEpoch })
  expect(await addPartitions(client, producer, 't', [0])).toEqual([0])
}

async function nodeIn(name: string) {
  const node = { 'node.id': 1, 'process.roles': 'broker,controller', ...(await soleController(await freePort())) }
  return { directory: join(base, name), settings: { ...node, ...QUICK_SETTINGS } }
}

// At level 0 the tag also raises the record's version.
describe.each([0, 2])('at transaction.version %i, the producer goes on', (level) => {
  test('with Apache Kafka', WITH_KAFKA, async () => {
    const options = await nodeIn(`kafka-${level}`)
    await formatKafka(options)
    const producer = await storeBump(options, level)
    await using(await startKafka(options), (client) => expectToGoOn(client, producer))
  })

  test('with the previous release', async () => {
    const options = { directory: join(base, `release-${level}`), settings: QUICK_SETTINGS }
    const release = installRelease(LAST_RELEASE.commit)
    await (await startBroker({ ...options, release })).stop()
    const producer = await storeBump(options, level)
    await using(await startBroker({ ...options, release }), (client) => expectToGoOn(client, producer))
  })
})
