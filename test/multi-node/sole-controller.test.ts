// A broker that is also the only controller, as in the server.properties that Apache Kafka ships: it starts
// unformatted, and brokers join.

import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { describeCluster } from '../../src/client/apis.ts'
import { Client } from '../../src/client/client.ts'
import { formatNode } from '../../src/server/broker/directories/formatting.ts'
import { millrace } from '../apps/cli/millrace.ts'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { killNodes } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { until } from '../kit/until.ts'

const base = temporaryDirectory('sole')
let common: NodeSettings
let first: BrokerProcess
let second: BrokerProcess
let startFirst: () => Promise<BrokerProcess>

const run = async (line: string, input: string[] = []) =>
  (await millrace(line, `127.0.0.1:${first.port}`, { input })).join('\n')
const brokerSettings = () => ({ ...common, 'node.id': 2, 'process.roles': 'broker' })
const startSecond = (folder: string) => startBroker({ directory: join(base, folder), settings: brokerSettings() })

async function cluster() {
  const client = await Client.connect({ host: '127.0.0.1', port: first.port })
  const request = { includeClusterAuthorizedOperations: false, endpointType: 1, includeFencedBrokers: false }
  return client.request(describeCluster, request).finally(() => client.close())
}

beforeAll(async () => {
  const port = await freePort()
  common = {
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.bootstrap.servers': `127.0.0.1:${port}`,
    'broker.heartbeat.interval.ms': 200,
    'broker.session.timeout.ms': 2000,
    'offsets.topic.num.partitions': 1,
  }
  const settings = { ...common, listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${port}` }
  startFirst = () => startBroker({ directory: join(base, 'first'), settings })
  first = await startFirst()
})

afterAll(async () => {
  await killNodes()
  rmSync(base, { recursive: true, force: true })
})

test('it serves groups by itself, also after a kill', async () => {
  await run('topic create notes --partitions 1 --config millrace.durability=os')
  await run('produce notes', ['kept\n'])
  await first.kill()
  first = await startFirst()
  expect(await run('consume notes --group readers --from beginning --until-end')).toMatch(/^exit 0\nkept/)
})

test('another broker joins it, and gets replicas', async () => {
  const overrides = Object.entries({ ...brokerSettings(), 'log.dirs': join(base, 'second') })
  await formatNode({ overrides: overrides.map((pair) => pair.join('=')) }, { clusterId: (await cluster()).clusterId })
  second = await startSecond('second')
  await run('topic create orders --partitions 1 --replication-factor 2 --config min.insync.replicas=2')
  expect(await run('produce orders', ['twice\n'])).toMatch(/^exit 0/)
})

test('a suspended broker exits with the reason when a copy of it has registered meanwhile', async () => {
  process.kill(second.pid, 'SIGSTOP')
  cpSync(join(base, 'second'), join(base, 'successor'), { recursive: true })
  await until(async () => (await cluster()).brokers.length === 1)
  const successor = await startSecond('successor')
  process.kill(second.pid, 'SIGCONT')
  expect(await second.exited).toBe(1)
  expect(second.log.trimEnd().split('\n').at(-1)).toContain(
    `another process has registered as broker 2, at PLAINTEXT://127.0.0.1:${successor.port}`,
  )
  await successor.kill()
})

test('it does not start as a single node while another broker has replicas', async () => {
  await first.kill()
  await expect(startBroker({ directory: join(base, 'first') })).rejects.toThrow(
    /broker 2 has a replica of (orders|notes)/,
  )
})
