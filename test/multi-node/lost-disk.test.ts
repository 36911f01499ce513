// Three nodes stop one after the other, and the last one comes back with an empty disk.
import { rm } from 'node:fs/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { setConfigs } from '../../src/client/admin/configs.ts'
import { SmallCluster } from '../kit/small-cluster.ts'

let cluster: SmallCluster

beforeAll(async () => {
  cluster = await SmallCluster.start({ 'min.insync.replicas': 2, 'unclean.leader.election.interval.ms': 200 })
  await cluster.create('replicated', [1, 2, 3])
  await cluster.create('single', [3])
  for (const topic of ['replicated', 'single']) await cluster.write(topic, 'before')
  // Node 3 is left alone in the ISR.
  for (const id of [1, 2]) await cluster.stop(id)
  await cluster.kill(3)
  await rm(cluster.dataOf(3), { recursive: true })
  await cluster.format(3)
  await Promise.all([1, 2, 3].map((id) => cluster.start(id)))
})

afterAll(() => cluster.close())

test('an eligible replica leads, and the new disk gets its records', async () => {
  await cluster.untilReplicas('replicated', [1, 2, 3])
  await cluster.write('replicated', 'after')
  expect(await cluster.valuesIn('replicated', 2)).toEqual(['before', 'after'])
})

test('a partition without another replica starts empty once its topic allows an unclean election', async () => {
  expect((await cluster.stateOf('single')).leader).toBe(-1)
  const allowed = [{ name: 'unclean.leader.election.enable', value: 'true' }]
  expect((await setConfigs(cluster.clients.get(1)!, { topic: 'single' }, allowed)).errors).toEqual([])
  await cluster.write('single', 'after')
  expect(await cluster.valuesIn('single', 1)).toEqual(['after'])
})
