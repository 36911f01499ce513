// More partitions with a file of their own than the process may have open.
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { Client, createTopic, fetchAll, produceAll } from '../kit/client.ts'

const PARTITIONS = 120
// In memory: each partition's first record takes several syncs.
const directory = mkdtempSync('/dev/shm/millrace-descriptors-')
let broker: BrokerProcess
afterAll(async () => {
  await broker.kill()
  rmSync(directory, { recursive: true })
})

async function start(): Promise<Client> {
  const settings = { 'millrace.durability': 'os', 'millrace.journal.bytes': 12 << 20 }
  const tracer = ['sh', '-c', 'ulimit -n 128 && exec "$0" "$@"']
  broker = await startBroker({ directory: join(directory, 'data'), settings, tracer })
  return Client.connect(broker.port)
}

test('are written, and read after a kill', async () => {
  const writer = await start()
  await createTopic(writer, 'many', PARTITIONS)
  const batches = Array.from({ length: PARTITIONS }, (_, partition) => [partition, batchOf([`${partition}`])] as const)
  const answers = await produceAll(writer, 'many', batches)
  expect(answers.filter(({ errorCode }) => errorCode !== 0)).toEqual([])
  await broker.kill()
  const reader = await start()
  for (const [partition] of batches) {
    const { partitions } = await fetchAll(reader, 'many', [[partition, 0]])
    expect(recordsIn(partitions[0]!.bytes).map(({ value }) => value)).toEqual([`${partition}`])
  }
})
