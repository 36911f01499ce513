// A mirror in a cluster: every replica has the source's log and forgets its producers, and every leader can copy.
import { afterAll, expect, test } from 'vitest'
import { produceBatch } from '../../../src/client/records.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf } from '../../kit/batches.ts'
import { deleteRecords, deleteTopic, produce } from '../../kit/client.ts'
import { Cluster } from '../../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { freePort } from '../../kit/ports.ts'
import { SmallCluster } from '../../kit/small-cluster.ts'
import { partitionsBy } from '../../verify/lib/cluster-admin.ts'
import { startSites, stopSites } from './sites.ts'

afterAll(stopSites)

test('followers begin at the start, follow a copy made anew, and take a mirrored producer id for a new one', async ({
  onTestFinished,
}) => {
  const { east } = await startSites({ east: {} })
  const west = await SmallCluster.start({
    'millrace.mirror.source.east.bootstrap.servers': `127.0.0.1:${east.broker.port}`,
    'millrace.shards': 2,
  })
  onTestFinished(() => west.close())
  const run = (line: string) => millrace(line, west.brokers.map(west.addressOf).join())
  const batch = (value: string, producerId: number) =>
    batchOf([value], { producerId, producerEpoch: 0, baseSequence: 0 })
  const untilInSync = () => expect.poll(async () => (await west.stateOf('orders')).isr).toBe('1,2,3')
  const killLeader = async () => {
    await untilInSync()
    const { leader } = await west.stateOf('orders')
    await west.kill(leader)
    return leader
  }
  await east.create('orders', {}, Array(100).fill('old'), ['a', 'b', 'c'])
  await deleteRecords(east.client, 'orders', [[0, 101]])
  expect(await run('mirror start east --topics orders --replication-factor 3')).toContain('exit 0')
  await expect.poll(() => run('consume orders --until-end')).toEqual(['exit 0', 'b', 'c'])
  let dead = await killLeader()
  await east.write('orders', ['d'])
  await expect.poll(() => run('consume orders --until-end')).toEqual(['exit 0', 'b', 'c', 'd'])

  await deleteTopic(east.client, 'orders')
  await east.create('orders', {})
  for (const id of [0, 1, 2]) await produce(east.client, 'orders', 0, batch('east', id))
  await expect.poll(async () => (await run('mirror status')).join()).toContain('created again')
  expect(await run('mirror resume east --discard')).toContain('exit 0')
  await expect.poll(() => run('consume orders --until-end')).toEqual(['exit 0', 'east', 'east', 'east'])
  expect(await run('mirror failover east')).toContain('exit 0')
  for (const id of [0, 1, 2]) {
    await west.atLeader('orders', (leader) =>
      produceBatch(leader, 'orders', 0, batch(`west-${id}`, id)).then(() => true),
    )
    await west.start(dead)
    dead = await killLeader()
    await west.atLeader('orders', (leader) =>
      produceBatch(leader, 'orders', 0, batch(`west-${id}`, id)).then(() => true),
    )
  }
  expect(await run('consume orders --until-end')).toEqual([
    'exit 0',
    'east',
    'east',
    'east',
    'west-0',
    'west-1',
    'west-2',
  ])
})

test('the dry run of a failover fails while too few replicas are in sync to end the copy', async ({
  onTestFinished,
}) => {
  const { east } = await startSites({ east: {} })
  const west = await SmallCluster.start({
    'millrace.mirror.source.east.bootstrap.servers': `127.0.0.1:${east.broker.port}`,
    'min.insync.replicas': 3,
  })
  onTestFinished(() => west.close())
  const run = async (line: string) => (await millrace(line, west.addressOf(1))).join()
  await east.create('orders', {}, ['a'])
  expect(await run('mirror start east --topics orders --replication-factor 3')).toMatch(/^exit 0/)
  expect(await run('mirror failover east --dry-run')).toMatch(/^exit 0/)

  await west.kill(3)
  await expect
    .poll(() => run('mirror failover east --dry-run'))
    .toMatch(/^exit 1.*would wait.*below min.insync.replicas/)
})

test('the balancer gives a new broker nothing until its file has the source', async ({ onTestFinished }) => {
  const { east } = await startSites({ east: {} })
  const withSource = new Set([1])
  class West extends Cluster {
    override settingsOf(id: number) {
      const source = { 'millrace.mirror.source.east.bootstrap.servers': `127.0.0.1:${east.broker.port}` }
      return { ...super.settingsOf(id), ...(withSource.has(id) && source) }
    }
  }
  const west = new West(temporaryDirectory('west'), {
    ids: [1, 2],
    rolesOf: (id) => (id === 1 ? 'broker,controller' : 'broker'),
    settings: { 'broker.heartbeat.interval.ms': 500, 'millrace.balance.imbalance.ms': 1000 },
  })
  onTestFinished(() => west.close().then(() => removeDirectory(west.directory)))
  const run = async (line: string) => (await millrace(line, west.addressOf(1))).join('\n')
  const leaders = async () => (await partitionsBy(west, 1, 'orders')).map(({ leaderId }) => leaderId).sort()

  await west.assignPorts()
  await Promise.all(west.ids.map((id) => west.format(id)))
  await west.start(1)
  await east.ok('topic create orders --partitions 2')
  expect(await run('mirror start east --topics orders')).toContain('exit 0')

  await west.start(2)
  await expect
    .poll(() => run('cluster balance'), { timeout: 20_000 })
    .toContain('it has no millrace.mirror.source.east')
  expect(await run('cluster spread -r 2')).toMatch(/^exit 1.*broker 2 is unconfigured/s)
  expect(await leaders()).toEqual([1, 1])

  await west.stop(2)
  withSource.add(2)
  await west.start(2)
  await expect.poll(leaders, { timeout: 30_000 }).toEqual([1, 2])
  for (const partition of [0, 1]) await produce(east.client, 'orders', partition, batchOf(['a']))
  await expect.poll(() => run('consume orders --until-end')).toBe('exit 0\na\na')
})

test("a cluster gives a single node's topic its default replicas, and is fenced by that node", async ({
  onTestFinished,
}) => {
  const port = await freePort()
  const east = await SmallCluster.start({
    'millrace.mirror.source.west.bootstrap.servers': `127.0.0.1:${port}`,
    'default.replication.factor': 2,
  })
  onTestFinished(() => east.close())
  const { west } = await startSites({
    west: {
      listeners: `PLAINTEXT://127.0.0.1:${port}`,
      'millrace.mirror.source.east.bootstrap.servers': east.addressOf(1),
    },
  })
  await east.create('orders', [1, 2, 3])
  await west.create('logs', {}, ['a'])
  await west.ok('mirror start east --topics orders')
  expect(await millrace('mirror start west --topics logs', east.addressOf(1))).toContain('exit 0')
  await expect.poll(async () => (await east.stateOf('logs')).isr).toMatch(/^\d,\d$/)

  expect(await west.ok('mirror promote east')).toContain('fenced in east: orders')
  expect((await millrace('produce orders', east.addressOf(1), { input: ['a\n'] })).join()).toContain('is fenced')
})
