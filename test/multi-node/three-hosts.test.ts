// Runs the file and the commands of docs/cluster.md on three named hosts with equal ports: 127.0.0.1, .2 and .3, with
// two shards each. test/verify/hosts.ts runs the whole page, in network namespaces.

import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ZERO_UUID } from '../../src/base/model/uuid.ts'
import { metadata } from '../../src/client/apis.ts'
import { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import { millrace } from '../apps/cli/millrace.ts'
import { describeQuorum, valuesIn } from '../kit/admin.ts'
import { ClusterPage } from '../kit/cluster-page.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { Names } from '../kit/names.ts'
import { killNodes, NodeProcess } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import { until } from '../kit/until.ts'

const PROGRAM = fileURLToPath(new URL('../../dist/cli/millrace.js', import.meta.url))
const OVERRIDES = ['millrace.shards=2', 'broker.heartbeat.interval.ms=500', 'broker.session.timeout.ms=3000']
const TIMEOUT_MS = 90_000
const base = temporaryDirectory('hosts')
const page = new ClusterPage()
const names = new Names(base)
const nodes = new Map<number, NodeProcess>()
const addresses = new Map<number, string>()
let port: number

function setAddress(id: number, address: string): void {
  addresses.set(id, address)
  names.set(`node-${id}`, address)
}

/** Only the ports and the log directory differ from the page. */
async function format(id: number, line: string): Promise<void> {
  const folder = join(base, `host-${id}`)
  mkdirSync(folder, { recursive: true })
  const ports = page.fileOf(id).replace(/:(9092|9093)\b/g, (_, each) => `:${port + Number(each) - 9092}`)
  const file = join(folder, 'server.properties')
  writeFileSync(file, ports.replace('/var/lib/millrace', join(folder, 'data')))
  const words = line.replace(/^millrace | +#.*/g, '').replace('server.properties', file)
  expect((await millrace(words))[0]).toBe('exit 0')
}

function launch(id: number): NodeProcess {
  const cwd = join(base, `host-${id}`)
  const words = page.commandsOf(id)[1]!.replace(/^millrace | +#.*/g, '')
  const command = [process.execPath, PROGRAM, ...words.split(' '), ...OVERRIDES.flatMap((each) => ['-o', each])]
  nodes.set(id, new NodeProcess(command, { cwd, stderrPath: join(cwd, 'log'), environment: names.environment }))
  return nodes.get(id)!
}

async function at<Result>(id: number, use: (client: Client) => Promise<Result>): Promise<Result> {
  const client = await Client.connect({ host: addresses.get(id)!, port })
  return use(client).finally(() => client.close())
}

async function orders(id: number) {
  const request = { allowAutoTopicCreation: true, includeClusterAuthorizedOperations: false }
  const topics = [{ name: 'orders', topicId: ZERO_UUID }]
  const response = await at(id, (client) =>
    client.request(metadata, { ...request, topics, includeTopicAuthorizedOperations: false }),
  )
  return response.topics[0]!.partitions[0]!
}

const eventually = (condition: () => Promise<unknown>) =>
  until(() => condition().then(Boolean, () => false), TIMEOUT_MS)
const write = (id: number, value: string) =>
  eventually(async () =>
    at((await orders(id)).leaderId, (client) => produceRecords(client, 'orders', 0, [{ value }]).then(() => true)),
  )

beforeAll(async () => {
  port = await freePort([1])
})

afterAll(async () => {
  await killNodes()
  rmSync(base, { recursive: true, force: true })
})

test('the page forms one cluster, even if the name of a node resolves only after its start', async () => {
  for (const id of [1, 2]) setAddress(id, `127.0.0.${id}`)
  for (const id of [1, 2, 3]) await format(id, page.commandsOf(id)[0]!)
  for (const id of [1, 2, 3]) launch(id)
  await eventually(async () => nodes.get(3)!.log.includes('cannot listen on node-3 yet'))
  setAddress(3, '127.0.0.3')
  await Promise.all([...nodes.values()].map((node) => node.waitForOutput(/listening on/)))
  await eventually(async () => (await at(1, describeQuorum)).currentVoters.length === 3)
  await write(2, 'first')
  expect((await orders(2)).isrNodes.toSorted()).toEqual([1, 2, 3])
})

test('two nodes serve while the look-up of the dead third hangs, and neither has two in flight for it', async () => {
  names.set('node-1', 'silent')
  await nodes.get(1)!.kill()
  await eventually(async () => [2, 3].includes((await at(2, describeQuorum)).leaderId))
  await write(2, 'second')
  // The active controller keeps trying the dead voter. The other node may have no reason to look its name up again.
  const mostInFlight = () => Math.max(...[2, 3].map((id) => names.inFlight('node-1', nodes.get(id)!.pid)))
  await eventually(async () => mostInFlight() > 0)
  expect(mostInFlight()).toBe(1)
  const values = await at((await orders(2)).leaderId, (client) => valuesIn(client, 'orders', 0))
  expect([...new Set(values)]).toEqual(['first', 'second'])
})

test('a node is found at the new address of its name', async () => {
  await nodes.get(3)!.kill()
  setAddress(3, '127.0.0.4')
  await launch(3).waitForOutput(/listening on/)
  await write(2, 'third')
  expect((await orders(2)).isrNodes.toSorted()).toEqual([2, 3])
})

test('a member that is reformatted with --standalone is rejected, and says how to proceed', async () => {
  setAddress(1, '127.0.0.1')
  rmSync(join(base, 'host-1', 'data'), { recursive: true })
  await format(1, page.commandsOf(1)[0]!)
  expect(await launch(1).exited).toBe(1)
  const lastLine = nodes.get(1)!.log.trimEnd().split('\n').at(-1)
  expect(lastLine).toMatch(/node [23] at node-[23]:\d+ leads another quorum .* format it with --no-initial-controllers/)
})
