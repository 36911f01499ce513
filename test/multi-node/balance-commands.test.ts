// The operator's commands on four real nodes with two shards and two log directories each. `verify balance` has the
// faults under load.

import { readFileSync } from 'node:fs'
import { afterAll, expect, test } from 'vitest'
import { alterPartitionReassignmentsApi } from '../../src/base/wire/generated/45-alter-partition-reassignments.ts'
import type { Balance } from '../../src/client/admin/health/report.ts'
import { describeConfigs, incrementalAlterConfigs } from '../../src/client/apis.ts'
import { connect, upTo, valuesIn } from '../apps/node-api/package.ts'
import { partitionsOf } from '../kit/admin.ts'
import { millraceCommand } from '../kit/broker-process.ts'
import { Cluster } from '../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { run } from '../kit/run.ts'

class TwoDisks extends Cluster {
  override settingsOf(id: number) {
    return { ...super.settingsOf(id), 'log.dirs': `${this.dataOf(id)}/a,${this.dataOf(id)}/b` }
  }
}
const settings = {
  'millrace.shards': 2,
  'broker.heartbeat.interval.ms': 500,
  'millrace.balance.mode': 'plan',
  'millrace.log.level': 'info',
}
const cluster = await new TwoDisks(temporaryDirectory('balance'), {
  ids: [1, 2, 3, 4],
  settings,
  rolesOf: (id) => (id < 4 ? 'broker,controller' : 'broker'),
}).startAll()
const log = await connect({ bootstrap: cluster.addressOf(1), clientId: 'shop\u001b', onNotice() {} })
const orders = await log.topic('orders', { partitions: 4, replicas: 3 })
const values = upTo(20).map((i) => `${i}`.padEnd(50_000))
for (const value of values) await Promise.all(upTo(4).map((partition) => orders.send({ value }, { partition })))
afterAll(() =>
  log
    .close()
    .then(() => cluster.close())
    .then(() => removeDirectory(cluster.directory)),
)

const commandOf = (words: string) => millraceCommand([...words.split(' '), '-b', cluster.addressOf(1)])
const millrace = (words: string) =>
  run(commandOf(words)).then(({ code, stdout, stderr }) => `${code} ${stdout}${stderr}`)
const balance = async (): Promise<Balance> => JSON.parse((await millrace('cluster balance --json')).slice(2))
const partitions = (topic = 'orders') => cluster.withClient(1, (client) => partitionsOf(client, topic))

test('balance shows the shares, and connections shows a client with its traffic', async () => {
  await expect
    .poll(() => millrace('cluster balance'))
    .toMatch(/^0 .*mode is plan.*\n +4 +serves +1 +3 +[\d.]+ +[\d.]+ +3 +\d+\n/s)
  expect(await millrace('cluster connections')).toMatch(/PLAINTEXT +User:ANONYMOUS +shop\\x1b .* \d{6,7} +\d+ +\d+\n/)
})

test('a drained node leads nothing, also after its restart, until undrain', async () => {
  const leads = async () => (await partitions()).filter(({ leaderId }) => leaderId === 4).length
  expect([await millrace('cluster drain 4'), await leads()]).toEqual([expect.stringMatching(/^0 node 4 is drained/), 0])
  await cluster.stop(4)
  await cluster.start(4)
  await expect.poll(() => millrace('status')).toMatch(/^0 .*advice: node 4 is drained/s)
  expect([await leads(), await millrace('cluster undrain 4'), await leads()]).toEqual([
    0,
    expect.stringMatching(/^0 /),
    1,
  ])
})

test('a partition gets fewer replicas on request', async () => {
  await log.topic('lean', { partitions: 1, replicas: 3 })
  expect(await millrace('cluster reassign lean:0 1 --allow-fewer')).toMatch(/^0 /)
  await expect.poll(async () => (await partitions('lean'))[0]!.replicaNodes).toEqual([1])
  await log.admin.deleteTopic('lean')
})

test.each([
  ['cluster drain 9', 'no broker 9'],
  ['cluster reassign orders:0 1', 'has 3 replicas, and would keep only 1'],
  ['config set --broker= millrace.balance.mode=on', 'none of auto, plan, off'],
  ['config set --broker 2 millrace.balance.mode=off', 'only be set for all'],
  ['config set --broker= millrace.balance.state=leaving', 'only be set for one'],
  ['config set --broker 2 cordoned.log.dirs=/elsewhere', 'none of the log directories'],
  ['config set --broker 2 cordoned.log.dirs=*', 'needs a later metadata.version'],
])('%s is refused', async (words, why) => expect(await millrace(words)).toMatch(new RegExp(`^1 .*${why}`)))

test('the log level changes at runtime, on the shards too', async () => {
  const isLogged = async (clientId: string) => {
    const other = await connect({ bootstrap: cluster.addressOf(2), clientId })
    for (const partition of upTo(4)) await valuesIn(await other.topic('orders'), partition)
    await other.close()
    return readFileSync(`${cluster.dataOf(2)}.stderr`, 'utf8').includes(clientId)
  }
  await millrace('config set --broker 2 millrace.log.level=error')
  expect(await isLogged('unheard')).toBe(false)
  await millrace('config delete --broker 2 millrace.log.level')
  await expect.poll(() => isLogged('audible')).toBe(true)

  // The broker keeps the change of its logger, and forwards the other.
  const logger = { resourceType: 8, resourceName: '2' }
  const resources = [
    { ...logger, configs: [{ name: 'root', value: 'ERROR', configOperation: 0 }] },
    {
      resourceType: 2,
      resourceName: 'orders',
      configs: [{ name: 'segment.ms', value: '7777777', configOperation: 0 }],
    },
  ]
  await cluster.withClient(2, async (client) => {
    const { responses } = await client.request(incrementalAlterConfigs, { resources, validateOnly: false })
    expect(responses).toMatchObject([{ errorCode: 0 }, { errorCode: 0 }])
    const options = { includeSynonyms: false, includeDocumentation: false }
    const { results } = await client.request(describeConfigs, {
      resources: [{ ...logger, configurationKeys: null }],
      ...options,
    })
    expect(results[0]!.configs).toMatchObject([{ name: 'root', value: 'ERROR', configSource: 6 }])
  })
  expect(await millrace('config describe --topic orders')).toContain('7777777')
  expect(await isLogged('silenced')).toBe(false)
  await millrace('config set --broker 2 millrace.log.level=info')
  await expect.poll(() => isLogged('restored')).toBe(true)
})

test("an operator's throttle takes the place of the default one, and stays", async () => {
  const topic = await log.topic('throttled', {
    partitions: 1,
    replicas: 1,
    config: { 'follower.replication.throttled.replicas': '*' },
  })
  for (const value of values) await topic.send({ value })
  const target = 1 + ((await partitions('throttled'))[0]!.leaderId % 4)
  await millrace('config set --broker= millrace.balance.bytes.per.second=1024')
  await millrace(`config set --broker ${target} follower.replication.throttled.rate=50000000`)
  const topics = [{ name: 'throttled', partitions: [{ partitionIndex: 0, replicas: [target] }] }]
  await cluster.withClient(1, (client) =>
    client.request(alterPartitionReassignmentsApi, { timeoutMs: 30_000, allowReplicationFactorChange: true, topics }),
  )
  await expect.poll(() => partitions('throttled')).toMatchObject([{ replicaNodes: [target] }])
  expect(await millrace('config describe --topic throttled')).toContain('throttled.replicas')
  expect(await millrace('topic delete throttled')).toMatch(/^0 /)
})

test('a cordoned broker gets no new partition', async () => {
  expect(await millrace('feature set metadata.version=30')).toMatch(/^0 /)
  expect(await millrace('config set --broker 4 cordoned.log.dirs=*')).toMatch(/^0 /)
  await expect.poll(() => millrace('topic create wide --replication-factor 4 --dry-run')).toMatch(/^1 .*only 3 broker/)
})

test('a removal is throttled, and outlives its command and its controller', async () => {
  await millrace('config set --broker= millrace.balance.bytes.per.second=1024')
  const removal = new NodeProcess(commandOf('cluster remove 4'), { stderrPath: `${cluster.directory}/remove` })
  await removal.waitForOutput(/node 4 is leaving/)
  await removal.kill()
  const running = async () =>
    (await balance()).moves
      .filter(({ kind, state }) => kind === 'replica' && state === 'running')
      .map(({ reason }) => reason)
  await expect.poll(running).toEqual(Array(3).fill('broker 4 is leaving'))
  const active = await cluster.activeController()
  await cluster.kill(active)
  await cluster.start(active)
  expect(await running()).toEqual(Array(3).fill('broker 4 is leaving'))
  await millrace('config delete --broker= millrace.balance.bytes.per.second')
  await expect.poll(() => millrace('cluster balance')).toContain('stop node 4 now')
  await cluster.stop(4)
  await expect.poll(async () => (await balance()).brokers.map(({ replicaCount }) => replicaCount)).toEqual([4, 4, 4])
  for (const partition of upTo(4)) expect(await valuesIn(orders, partition)).toEqual(values)
})

test('a connection limit that the brokers would use up is refused, and a higher one can be taken back', async () => {
  expect(await millrace('config set --broker 1 max.connections=10')).toMatch(/^1 .*may need 10 connections among/)
  expect(await millrace('config set --broker 1 max.connections=20')).toMatch(/^0 /)
  expect(await millrace('config delete --broker 1 max.connections')).toMatch(/^0 /)
})
