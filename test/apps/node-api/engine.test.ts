import { afterAll, expect, test } from 'vitest'
import { until } from '../../kit/until.ts'
import { Engine, QUICK_GROUPS } from './package.ts'
import { testLog } from './suite.ts'

const engine = await Engine.open({ memory: true, shards: 2, settings: QUICK_GROUPS })
afterAll(() => engine.close())
testLog(() => engine)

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
