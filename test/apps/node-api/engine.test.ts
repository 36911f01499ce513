import { afterAll, expect, test } from 'vitest'
import type { Log } from '../../../src/index.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { until } from '../../kit/until.ts'
import { testAdmin } from './admin-suite.ts'
import { Engine, QUICK_GROUPS } from './package.ts'
import { testLog } from './suite.ts'

const engine = await Engine.open({ memory: true, shards: 2, settings: QUICK_GROUPS })
afterAll(() => engine.close())
testLog(() => engine)
testAdmin(() => engine, { clientId: expect.stringMatching(/^millrace-engine-/), retentionMs: -1 })

test('code for a cluster of three runs on the engine, also after its topic has got more partitions', async () => {
  const log: Log = engine
  const orders = await log.topic('replicated', { partitions: 1, replicas: 3 })
  await log.admin.addPartitions('replicated', 2)
  await log.admin.addPartitions('replicated', 3)
  const { acknowledged } = log.stats()
  expect(await orders.send({ value: 'a' }, { partition: 2 })).toMatchObject({ partition: 2, offset: 0 })
  expect(log.stats().acknowledged).toBe(acknowledged + 1)
  expect((await log.topic('replicated', { partitions: 1, replicas: 3 })).partitions).toBe(3)
  await expect(log.topic('replicated', { partitions: 4 })).rejects.toThrow('has 3 partitions, not 4')
  await expect(log.topic('replicated', { replicas: 0 })).rejects.toThrow('replicas')
  expect(await log.admin.createTopic('created', { replicas: 3 })).toBe(true)
})

test('an open topic follows its configs', async () => {
  const topic = await engine.topic('configured', { config: { 'millrace.durability': 'os' } })
  const record = { value: Buffer.alloc(2 << 20) }
  expect(topic.durability).toBe('os')
  await expect(topic.send(record)).rejects.toMatchObject({ code: 'ERR_RECORD_TOO_LARGE' })
  await engine.admin.setConfig({ topic: 'configured' }, { 'max.message.bytes': 3 << 20 })
  expect(await topic.send(record)).toMatchObject({ offset: 0 })
})

test('an engine on a disk refuses more than one copy, and the calls that it cannot serve', async () => {
  const dir = temporaryDirectory('engine-admin')
  const own = await Engine.open({ dir, shards: 0 })
  await expect(own.admin.createTopic('orders', { replicas: 3 })).rejects.toThrow('an engine keeps one copy')
  await expect(own.topic('orders', { replicas: 3 })).rejects.toThrow('an engine keeps one copy')
  expect(own.topics()).toEqual([])
  // @ts-expect-error The type lacks the call.
  await expect(own.admin.growTopicInOrder('orders', { times: 2 })).rejects.toMatchObject({ code: 'ERR_UNSUPPORTED' })
  await own.close()
  await expect(own.admin.listTopics()).rejects.toMatchObject({ code: 'ERR_ENGINE_CLOSED' })
  await removeDirectory(dir)
})

test('a consumer finds a topic that its shard did not know at first', async () => {
  const seen: string[] = []
  const consumer = engine.consume({ group: 'early', topics: ['late'] }, ({ value }) => seen.push(`${value}`))
  // The consumer's first lookup fails during these round trips.
  await engine.transaction('meanwhile', () => engine.topic('other'))
  await (await engine.topic('late')).send({ value: 'a' })
  await Promise.race([consumer.closed, until(() => seen.length > 0)])
  await consumer.close()
  expect(seen).toEqual(['a'])
})
