// A replica of a mirror is down while the others drop their copy and make a new one.
import { afterAll, expect, test } from 'vitest'
import { fetchRecords } from '../../../src/client/records.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { deleteRecords, deleteTopic } from '../../kit/client.ts'
import { SmallCluster } from '../../kit/small-cluster.ts'
import { startSites, stopSites } from './sites.ts'

afterAll(stopSites)

test('an empty replica that has missed a copy made anew begins at its start', async ({ onTestFinished }) => {
  const { east } = await startSites({ east: {} })
  const west = await SmallCluster.start({
    'millrace.mirror.source.east.bootstrap.servers': `127.0.0.1:${east.broker.port}`,
  })
  onTestFinished(() => west.close())
  const run = (line: string) => millrace(line, west.brokers.map(west.addressOf).join())
  const readAt = (id: number, topic: string) => fetchRecords(west.clients.get(id)!, topic, 0, 0, 0)
  // The new topics end before, at and after the offset at which the old ones did.
  const counts = Object.entries({ shorter: 2, equal: 5, longer: 8 })
  for (const [topic] of counts) await east.create(topic, {}, Array(5).fill('old'))
  expect(await run('mirror start east --topics .* --replication-factor 3')).toContain('exit 0')
  for (const [topic] of counts) {
    await expect.poll(() => readAt(3, topic)).toHaveLength(5)
    await deleteRecords(east.client, topic, [[0, 5]])
    await expect.poll(() => readAt(3, topic).catch(String)).toMatch(/OUT_OF_RANGE|NOT_LEADER_OR_FOLLOWER/)
  }
  await west.stop(3)

  for (const [topic, count] of counts) {
    await deleteTopic(east.client, topic)
    await east.create(topic, {}, Array(count).fill('new'))
  }
  const findings = async () => (await run('mirror status')).join()
  await expect.poll(findings).toMatch(/(created again.*){3}|and 2 more.*created again/)
  expect(await run('mirror resume east --discard')).toContain('exit 0')
  for (const [topic, count] of counts) await expect.poll(() => readAt(1, topic)).toHaveLength(count)
  await west.start(3)
  for (const [topic] of counts) await expect.poll(async () => (await west.stateOf(topic)).isr).toBe('1,2,3')
  for (const [topic, count] of counts) await expect.poll(() => readAt(3, topic)).toHaveLength(count)
})
