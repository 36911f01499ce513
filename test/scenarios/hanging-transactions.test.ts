// A partition is restored from older files. If it loses a marker that way, the transaction hangs, and read_committed
// consumers wait until an operator aborts it (KIP-664). If the transaction log is restored instead, a partition may
// reject a marker.
import { cp, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { millrace } from '../apps/cli/millrace.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { createTopic, fetch, produce } from '../kit/client.ts'
import { runKafka, WITH_KAFKA } from '../kit/kafka.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { endTransaction, initProducer, readCommitted, whenComplete, write } from '../kit/transaction-client.ts'

const SETTINGS = { 'transaction.state.log.num.partitions': 1, 'millrace.http.listener': '127.0.0.1:0' }
const TOOL = 'org.apache.kafka.tools.TransactionsCommand'

let broker: TestBroker

afterEach(() => broker.destroy())

const command = (line: string) => millrace(`transaction ${line}`, `127.0.0.1:${broker.port}`)

/** Runs `happen` between two restarts, and then restores the partition's earlier files. */
async function forgetting(partition: string, happen: () => Promise<void>): Promise<void> {
  const folder = join(broker.directory, partition)
  const copy = `${broker.directory}.before`
  await broker.stop()
  await cp(folder, copy, { recursive: true })
  await broker.start(SETTINGS)
  await happen()
  await broker.stop()
  await rm(folder, { recursive: true })
  await rename(copy, folder)
  // The journals can go, since a clean stop has drained them into segments.
  for (const name of await readdir(broker.directory)) {
    if (name.startsWith('millrace-shard-')) await rm(join(broker.directory, name))
  }
  await broker.start(SETTINGS)
}

/** Resolves to the producer of a transaction that hangs in `orders-0` from offset 1 on. */
async function loseMarker() {
  broker = await TestBroker.start(SETTINGS)
  const client = await broker.connect()
  await createTopic(client, 'orders', 2)
  await produce(client, 'orders', 0, batchOf(['before']))
  const producer = await initProducer(client, 'till')
  await write(client, producer, 'orders', [
    [0, 'lost'],
    [1, 'kept'],
  ])
  await forgetting('orders-0', async () => {
    const client = await broker.connect()
    await endTransaction(client, producer, true)
    await whenComplete(client, 'till')
  })
  return producer
}

/** Checks that a waiting read_committed consumer gets further once `end` has ended the transaction. */
async function expectUnblockedBy(end: () => Promise<void>): Promise<void> {
  const client = await broker.connect()
  expect(await readCommitted(client, 'orders', 0)).toEqual(['before'])
  const waiting = fetch(client, 'orders', 0, 1, { isolationLevel: 1, maxWaitMs: 30_000 })
  const writer = await broker.connect()
  await produce(writer, 'orders', 0, batchOf(['after']))
  await end()
  expect(recordsIn((await waiting).bytes).map(({ value }) => value)).toContain('lost')
  expect(await readCommitted(writer, 'orders', 0)).toEqual(['before', 'after'])
}

test('a hanging transaction is listed, and aborted', async () => {
  const { producerId } = await loseMarker()
  await expectUnblockedBy(async () => {
    const [, , row] = await command('list --topic orders')
    expect(row!.split(/ +/)).toEqual([
      'orders',
      '0',
      '1',
      '2023-11-14T22:13:20.000Z',
      `${producerId}`,
      '0',
      '-',
      'Hanging',
    ])
    expect(await command('abort --topic orders:0 --start-offset 1')).toEqual([
      'exit 0',
      'aborted orders-0 from offset 1',
    ])
  })
})

test("Apache Kafka's tool finds a hanging transaction, and aborts it", WITH_KAFKA, async () => {
  const { producerId } = await loseMarker()
  const runTool = async (...parameters: string[]) =>
    (await runKafka(TOOL, '--bootstrap-server', `127.0.0.1:${broker.port}`, ...parameters)).trim().split('\n')
  await expectUnblockedBy(async () => {
    const found = (await runTool('find-hanging', '--broker-id', '1')).map((line) => line.trim().split(/\s+/))
    expect(found.filter(([topic]) => topic === 'orders')).toEqual([
      ['orders', '0', `${producerId}`, '0', '-1', '1', '1700000000000', expect.any(String)],
    ])
    await runTool('abort', '--topic', 'orders', '--partition', '0', '--start-offset', '1')
    expect((await runTool('find-hanging', '--broker-id', '1')).join('\n')).not.toContain('orders')
  })
})

test('a rejected marker is reported, and the transactional id continues once an operator has ended the transaction', async () => {
  broker = await TestBroker.start(SETTINGS)
  let client = await broker.connect()
  await createTopic(client, 'orders', 1)
  const first = await initProducer(client, 'till')
  await write(client, first, 'orders', [[0, 'one']])
  await forgetting('__transaction_state-0', async () => {
    const client = await broker.connect()
    const second = await endTransaction(client, first, true)
    await write(client, second, 'orders', [[0, 'two']])
    const third = await endTransaction(client, second, true)
    await write(client, third, 'orders', [[0, 'three']])
  })
  client = await broker.connect()
  // For the coordinator the first transaction is still open. The partition has seen a later one.
  await endTransaction(client, first, true)
  while ((await broker.metrics('millrace_transaction_marker_refused')).length === 0);
  expect((await command('describe till')).at(-1)).toMatch(/^till +PrepareCommit .* orders +0 +4 +producer epoch 2$/)
  expect((await millrace('status', `127.0.0.1:${broker.port}`)).join('\n')).toMatch(
    /^exit 1\n.*\n.*orders-0 rejects the marker of transaction "till".* --topic orders:0 --start-offset 4\n/,
  )
  expect(await command('abort till')).toEqual(['exit 0', 'committed till'])
  expect(await whenComplete(client, 'till')).toBe('CompleteCommit')
  expect(await broker.metrics('millrace_transaction_marker_refused')).toEqual([])
  expect(await readCommitted(client, 'orders', 0)).toEqual(['one', 'two', 'three'])
  expect((await initProducer(client, 'till')).errorCode).toBe(0)
})
