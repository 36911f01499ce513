// A mirror with three replicas: every one of them has the source's log, and forgets its producers.
import { afterAll, expect, test } from 'vitest'
import { produceBatch } from '../../src/client/records.ts'
import { millrace } from '../cli/millrace.ts'
import { batchOf } from '../kit/batches.ts'
import { deleteRecords, deleteTopic, produce } from '../kit/client.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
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
