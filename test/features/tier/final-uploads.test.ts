// A stop and a deletion upload the records that the tier lacks, although their segment is not due for an hour.
import { renameSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { millrace } from '../../apps/cli/millrace.ts'
import { createTopics } from '../../kit/admin.ts'
import { batchOf } from '../../kit/batches.ts'
import { produce } from '../../kit/client.ts'
import { SmallCluster } from '../../kit/small-cluster.ts'
import { LONG } from '../../kit/tier.ts'
import { OFTEN, TIERED } from '../../kit/tiered-topic.ts'
import { endTransaction, initProducer, write } from '../../kit/transaction-client.ts'
import { until } from '../../kit/until.ts'
import { scratch, start } from './node.ts'

const SELDOM = { 'remote.log.manager.task.interval.ms': 600_000, 'transaction.state.log.num.partitions': 1 }
const GIVE_UP = 'config set --topic events remote.log.copy.disable=true local.retention.ms=-2 local.retention.bytes=-2'

test('a clean stop uploads the active segment, whatever the copy lag, and saves the state', async () => {
  const old = await start(SELDOM, { 'remote.copy.lag.ms': 3_600_000, 'local.retention.bytes': -2 })
  await produce(old.client, 'events', 0, batchOf(['a', 'b']))
  await old.command('topic create plain')
  await old.broker.stop()

  const successor = await start({ 'millrace.tier.url': `file://${old.directory}` }, null)
  expect(await successor.restore('--all --force')).toMatch(/^exit 0.*restored events.*plain/s)
  expect(await successor.command('consume events --until-end')).toBe('exit 0\na\nb')
})

test('a deleted topic comes back with its last records', async () => {
  const node = await start(SELDOM)
  await produce(node.client, 'events', 0, batchOf(['a', 'b']))
  expect(await node.command('topic delete events')).toMatch(/^exit 0/)
  await until(async () => !/ no /.test(await node.offline('tier list')))
  expect(await node.restore('--topic events')).toMatch(/^exit 0/)
  expect(await node.command('consume events --until-end')).toBe('exit 0\na\nb')
})

test('a partition without records holds up no deletion, and each deletion is marked in the store at once', async () => {
  const node = await start(SELDOM)
  await node.command('topic create sparse --partitions 3 --config remote.storage.enable=true')
  for (const topic of ['events', 'sparse']) {
    await produce(node.client, topic, 0, batchOf(['a']))
    expect(await node.command(`topic delete ${topic}`)).toMatch(/^exit 0/)
    // The other topic may be listed too, and is not deleted yet.
    const marked = new RegExp(`^${topic} +\\d+ +\\d+ +\\d{4}-`, 'm')
    await until(async () => marked.test(await node.offline('tier list')))
  }
})

test('a deletion is refused while the store fails, and the step that it names works', async () => {
  const node = await start(SELDOM)
  await produce(node.client, 'events', 0, batchOf(['a']))
  renameSync(node.directory, `${node.directory}.away`)
  onTestFinished(() => renameSync(`${node.directory}.away`, node.directory))
  const refusal = await node.command('topic delete events')
  expect(refusal).toMatch(/^exit 1.*last records of events-0 are not uploaded: the store may lack offsets 0 to 0/s)
  expect(refusal).toContain(GIVE_UP)
  expect(await node.command('consume events --until-end')).toBe('exit 0\na')

  expect(await node.command(GIVE_UP)).toMatch(/^exit 0/)
  expect(await node.command('topic delete events')).toMatch(/^exit 0/)
})

test('an open transaction holds back a deletion, but not the upload of the records before it', async () => {
  const node = await start(SELDOM)
  await produce(node.client, 'events', 0, batchOf(['a']))
  const producer = await initProducer(node.client, 'checkout')
  await write(node.client, producer, 'events', [[0, 'b']])
  expect(await node.command('topic delete events')).toMatch(/^exit 1.*offsets 1 to 1: a transaction is open/s)

  await endTransaction(node.client, producer, true)
  await expect.poll(() => node.command('topic delete events')).toMatch(/^exit 0/)
  await until(async () => !/ no /.test(await node.offline('tier list')))
  expect(await node.restore('--topic events')).toMatch(/^exit 0/)
  expect(await node.command('consume events --until-end')).toBe('exit 0\na\nb')
})

test('in a cluster every leader uploads before a deletion, and a stop says what it leaves behind', LONG, async () => {
  const directory = scratch()
  const store = `-o millrace.tier.url=file://${directory}`
  const cluster = await SmallCluster.start({ ...OFTEN, 'millrace.tier.url': `file://${directory}` })
  onTestFinished(() => cluster.close())
  const run = async (line: string, input: string[] = []) =>
    (await millrace(line, cluster.addressOf(1), { input })).join(' ')
  const configs = { ...TIERED, 'min.insync.replicas': '1' }
  await createTopics(cluster.anyClient, [
    {
      name: 'events',
      assignments: [
        [1, 2],
        [2, 3],
        [3, 1],
      ],
      configs,
    },
  ])
  for (const partition of [0, 1, 2]) await run(`produce events --partition ${partition}`, ['x\n'])

  expect(await run('topic delete events')).toMatch(/^exit 0/)
  await until(async () => !/ no /.test((await millrace(`tier list ${store}`)).join()))
  expect(await run(`tier restore --topic events ${store}`)).toMatch(/^exit 0/)
  expect(await run('consume events --until-end')).toBe('exit 0 x x x')

  await createTopics(cluster.anyClient, [{ name: 'single', assignments: [[3]], configs }])
  await run('produce single', ['x\n'])
  renameSync(directory, `${directory}.away`)
  onTestFinished(() => renameSync(`${directory}.away`, directory))
  const stopped = cluster.processOf(3)
  await cluster.stop(3)
  expect(stopped.log).toMatch(
    /single-0: the store may lack offsets 0 to 0.*stops with records that are not in the store/,
  )
  expect(await run('topic delete single')).toMatch(/^exit 1.*single-0 are not uploaded: no leader/)
})

test(
  "a restore gives a single node's topics the cluster's default, and no more replicas than brokers",
  LONG,
  async () => {
    const old = await start()
    await produce(old.client, 'events', 0, batchOf(['a']))
    await old.broker.stop()
    const url = { 'millrace.tier.url': `file://${old.directory}` }
    const cluster = await SmallCluster.start({ ...OFTEN, ...url, 'default.replication.factor': 3 })
    onTestFinished(() => cluster.close())
    const restore = `tier restore --all --force -o millrace.tier.url=file://${old.directory}`
    expect(await millrace(restore, cluster.addressOf(1))).toContain('exit 0')
    await expect.poll(async () => (await cluster.stateOf('events')).isr).toBe('1,2,3')

    const single = await start(url, null)
    expect(await single.restore('--topic events --as copy')).toMatch(/^exit 0.*topics that had more replicas get 1/s)
  },
)
