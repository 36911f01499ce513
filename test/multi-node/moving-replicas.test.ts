// Leaders and followers move between shards all the time, on three nodes, while producers write with acks=all.

import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterAll, expect, test } from 'vitest'
import { createTopics } from '../../src/client/apis.ts'
import { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import { formatNode } from '../../src/server/broker/directories/formatting.ts'
import { leadersOf, valuesIn } from '../kit/admin.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { freePort } from '../kit/ports.ts'
import { CLUSTER_ID, nodeSettings } from '../kit/settings.ts'
import { until } from '../kit/until.ts'

const IDS = [1, 2, 3]
/** Each node moves at least this many replicas. */
const MOVES = 6

const script = fileURLToPath(new URL('../scenarios/restless-broker.mjs', import.meta.url))
const base = temporaryDirectory('moving-replicas')
const nodes: ChildProcess[] = []
const moves = IDS.map(() => 0)
afterAll(async () => {
  for (const node of nodes) node.kill('SIGKILL')
  await removeDirectory(base)
})

async function start(index: number, ports: readonly number[]): Promise<Client> {
  const voters = IDS.map((id, i) => `${id}@127.0.0.1:${ports[i]}`).join()
  const settings = nodeSettings(base, IDS[index]!, voters, {
    'process.roles': 'broker,controller',
    listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${ports[index]}`,
    'broker.session.timeout.ms': 60_000,
    'millrace.shards': 2,
    'millrace.journal.bytes': 16 << 20,
  })
  const overrides = Object.entries(settings).map(([key, value]) => `${key}=${value}`)
  await formatNode({ overrides }, { clusterId: CLUSTER_ID })
  const node = spawn(process.execPath, [script, base, ...overrides], { stdio: ['ignore', 'pipe', 'pipe'] })
  nodes.push(node)
  createInterface({ input: node.stderr }).on('line', (line) => {
    if (line.includes('the load is gathered')) moves[index]! += JSON.parse(line).partitions
  })
  for await (const line of createInterface({ input: node.stdout })) {
    if (line.startsWith('port ')) return Client.connect({ host: '127.0.0.1', port: Number(line.slice(5)) })
  }
  throw new Error(`node ${IDS[index]} has ended`)
}

test('no produce is rejected, although it needs all three replicas, and every record is there once', async () => {
  const ports = await Promise.all(IDS.map(() => freePort()))
  const clients = await Promise.all(IDS.map((_, index) => start(index, ports)))
  const configs = [{ name: 'min.insync.replicas', value: '3' }]
  const topic = { name: 'orders', numPartitions: 3, replicationFactor: 3, assignments: [], configs }
  const create = () => clients[0]!.request(createTopics, { topics: [topic], timeoutMs: 20_000, validateOnly: false })
  await until(async () => (await create()).topics[0]!.errorCode === 0)
  for (const client of clients) await until(async () => (await leadersOf(client, 'orders')).length === 3)
  const write = async (leader: number, partition: number) => {
    const client = clients[leader - 1]!
    const values: string[] = []
    while (Math.min(...moves) < MOVES) {
      values.push(`${values.length}`)
      await produceRecords(client, 'orders', partition, [{ key: null, value: Buffer.from(values.at(-1)!) }])
    }
    expect(await valuesIn(client, 'orders', partition)).toEqual(values)
  }
  await Promise.all((await leadersOf(clients[0]!, 'orders')).map(write))
  for (const client of clients) client.close()
})
