// A broker with more segment files than it may have file descriptors.
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { Client, createTopic, fetchAll, produceAll } from '../kit/client.ts'

const PARTITIONS = 120
// The data is on tmpfs, because each partition's first record takes several fsyncs.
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

test('partitions that outnumber the file descriptors keep their records through a kill and a clean stop', async () => {
  const all = Array.from({ length: PARTITIONS }, (_, partition) => partition)
  let client = await start()
  await createTopic(client, 'many', PARTITIONS)
  for (const [round, end] of (['kill', 'stop'] as const).entries()) {
    const batches = all.map((partition) => [partition, batchOf([`${partition}`])] as const)
    const responses = await produceAll(client, 'many', batches)
    expect(responses.filter(({ errorCode }) => errorCode !== 0)).toEqual([])
    await broker[end]()
    client = await start()
    for (const partition of all) {
      const { partitions } = await fetchAll(client, 'many', [[partition, 0]])
      expect(recordsIn(partitions[0]!.bytes).map(({ value }) => value)).toEqual(Array(round + 1).fill(`${partition}`))
    }
  }
})
